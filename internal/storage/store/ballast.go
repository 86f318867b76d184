package store

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
)

// ballastFile reserves disk space, which is freed when the disk is full. Then Pebble can complete its current write,
// and the node can start again. The file gets its final name after the space is allocated.
const (
	ballastFile = "BALLAST"
	newBallast  = "BALLAST.new"
)

// ballast records whether the file exists, and how often it was removed because the disk was full.
type ballast struct {
	mu       sync.Mutex
	exists   bool // guarded by mu
	removals atomic.Uint64
}

// DiskSpace returns the free and the total size of the store's file system in bytes. Both are 0 if they are unknown.
func (s *Store) DiskSpace() (free, total uint64, err error) {
	if !s.reads.enter() {
		return 0, 0, kv.ErrClosed
	}
	defer s.reads.leave()
	usage, err := s.cfg.FS.GetDiskUsage(s.cfg.Dir)
	if err != nil && !errors.Is(err, vfs.ErrUnsupported) {
		return 0, 0, fmt.Errorf("store: measure the disk: %w", err)
	}
	return usage.AvailBytes, usage.TotalBytes, nil
}

// KeepBallast allocates a ballast of this size unless there is one. It returns an error if the file system cannot
// reserve space.
func (s *Store) KeepBallast(bytes int64) error {
	if !s.reads.enter() {
		return kv.ErrClosed
	}
	defer s.reads.leave()
	s.ballast.mu.Lock()
	defer s.ballast.mu.Unlock()
	if s.ballast.exists {
		return nil
	}
	name := s.bareFS.PathJoin(s.cfg.Dir, newBallast)
	f, err := s.bareFS.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("store: set room aside: %w", err)
	}
	err = errors.Join(f.Preallocate(0, bytes), f.Close())
	if err == nil {
		err = s.bareFS.Rename(name, s.bareFS.PathJoin(s.cfg.Dir, ballastFile))
	}
	if err != nil {
		return errors.Join(fmt.Errorf("store: set room aside: %w", err), s.bareFS.Remove(name))
	}
	s.ballast.exists = true
	return nil
}

// freeBallast removes the ballast after a write has failed because the disk is full. It reports whether the write
// should be retried. before is the value of removals at its start. If it has changed, another write has already removed
// the ballast.
func (s *Store) freeBallast(before uint64) bool {
	b := &s.ballast
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.removals.Load() != before {
		return true
	}
	if !b.exists {
		return false
	}
	b.exists = false
	b.removals.Add(1)
	err := s.bareFS.Remove(s.bareFS.PathJoin(s.cfg.Dir, ballastFile))
	s.cfg.Logger.Warn("the disk is full: the room set aside for this is given up", "dir", s.cfg.Dir, "error", err)
	return err == nil
}

// findBallast looks for the ballast of an earlier process. It removes a ballast that was not completely allocated.
func (s *Store) findBallast() error {
	err := s.bareFS.Remove(s.bareFS.PathJoin(s.cfg.Dir, newBallast))
	if err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return err
	}
	_, err = s.bareFS.Stat(s.bareFS.PathJoin(s.cfg.Dir, ballastFile))
	if err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return err
	}
	s.ballast.exists = err == nil
	return nil
}
