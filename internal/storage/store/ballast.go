package store

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"math"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
)

// ballastFile reserves disk space, which is freed when the disk is full. Then Pebble can complete its current write,
// and the node can start again. The file gets its final name after the space is allocated.
const (
	ballastFile = "BALLAST"
	newBallast  = "BALLAST.new"
)

// ballast records the space that the file reserves, and how often it was removed because the disk was full.
type ballast struct {
	mu       sync.Mutex
	bytes    int64 // guarded by mu; 0 if there is no ballast
	removals atomic.Uint64
}

// DiskSpace returns the free and the total size of the store's file system in bytes. Both are 0 if they are unknown. The store
// plans its own work by the latest result, so the caller should ask at least every second.
func (s *Store) DiskSpace() (free, total uint64, err error) {
	if !s.reads.enter() {
		return 0, 0, kv.ErrClosed
	}
	defer s.reads.leave()
	usage, err := s.cfg.FS.GetDiskUsage(s.cfg.Dir)
	if err != nil && !errors.Is(err, vfs.ErrUnsupported) {
		return 0, 0, fmt.Errorf("store: %w", err)
	}
	s.space.room.set(usage.AvailBytes, usage.TotalBytes)
	return usage.AvailBytes, usage.TotalBytes, nil
}

// Grown returns a channel that has a value after writes have caused a checkpoint. The caller should then call DiskSpace, because fast
// writes use up the floor of a small disk within a tenth of a second.
func (s *Store) Grown() <-chan struct{} { return s.checkpointer.grown }

// KeepBallast allocates a ballast of this size unless there is one of more than half of it. It returns an error if the
// file system cannot reserve space.
func (s *Store) KeepBallast(bytes int64) error {
	if !s.reads.enter() {
		return kv.ErrClosed
	}
	defer s.reads.leave()
	s.ballast.mu.Lock()
	defer s.ballast.mu.Unlock()
	if s.ballast.bytes > bytes/2 {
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
	s.ballast.bytes = bytes
	return nil
}

// RemoveBallast removes the ballast, if there is one.
func (s *Store) RemoveBallast() error {
	s.ballast.mu.Lock()
	defer s.ballast.mu.Unlock()
	s.ballast.bytes = 0
	return s.bareFS.RemoveAll(s.bareFS.PathJoin(s.cfg.Dir, ballastFile))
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
	if b.bytes == 0 {
		return false
	}
	b.bytes = 0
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
	info, err := s.bareFS.Stat(s.bareFS.PathJoin(s.cfg.Dir, ballastFile))
	if errors.Is(err, iofs.ErrNotExist) {
		return nil
	}
	if err == nil {
		s.ballast.bytes = reservedBy(info)
	}
	return err
}

// reservedBy returns the disk space of a ballast. That space lies behind the end of the file, so a copy by cp, tar or rsync has none.
// If the file system does not tell, the ballast counts as large enough.
func reservedBy(info iofs.FileInfo) int64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Blocks * 512
	}
	return math.MaxInt64
}
