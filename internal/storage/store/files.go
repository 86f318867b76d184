package store

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/fileguard"
)

// The error of a store wraps one of these if its directory was removed or overwritten while it was open.
var (
	ErrDirGone  = fileguard.ErrDirGone
	ErrOverlaid = fileguard.ErrOverlaid
)

// SpaceAt returns the free and the total bytes of the file system with a path. Both are 0 if they are unknown.
func SpaceAt(path string) (free, total uint64) {
	usage, _ := fileguard.DiskUsage(vfs.Default, path) // it is zero after an error
	return usage.AvailBytes, usage.TotalBytes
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

// KeepBallast reserves disk space, which is freed when the disk is full. It returns an error if the file system cannot reserve space.
func (s *Store) KeepBallast(bytes int64) error {
	if !s.reads.enter() {
		return kv.ErrClosed
	}
	defer s.reads.leave()
	return s.files.KeepBallast(bytes)
}

// RemoveBallast removes the ballast, if there is one.
func (s *Store) RemoveBallast() error { return s.files.RemoveBallast() }

// WritesFiles reports whether a file is being created, written or synced at this moment, other than through a kv.Queue.
func (s *Store) WritesFiles() bool { return s.files.Writing() }

// CheckDir returns the error of the store. If the directory is gone, or a copy was put over it, it makes the store fail first. A sync
// notices only that the directory was removed, so the node calls CheckDir about once a second.
func (s *Store) CheckDir() error {
	if !s.reads.enter() {
		return kv.ErrClosed
	}
	defer s.reads.leave()
	s.files.CheckDir(s.journal.Last)
	return s.Err()
}
