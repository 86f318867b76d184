package store

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/store/fileguard"
)

// Pebble does not ask whether a compaction fits, and nobody knows its output beforehand. So a compaction gives up when its next write would
// take the room of the journal and the checkpoints. Pebble deletes its output, and avoids the same tables for half a minute.

const (
	// compactionCategory is the category with which Pebble creates the output of a compaction.
	compactionCategory vfs.DiskWriteCategory = "pebble-compaction"
	// restAfterGivingUp is the pause of all compactions. Pebble would repeat one within its first level at once.
	restAfterGivingUp = time.Second
	// busyFor is how long after a checkpoint more writes are expected.
	busyFor = time.Second
	// A compaction measures the disk after each measureEvery bytes, unless plenty were spare at the latest measurement.
	measureEvery, plenty = 64 << 10, 2 << 30
)

// errGaveUp is returned to Pebble for a compaction that would fill the disk.
var errGaveUp = errors.New("the disk has no room for the compaction")

// givingUp is the state of that rule.
type givingUp struct {
	busyAt  atomic.Pointer[time.Time]               // when writes have last caused a checkpoint, or nil
	waiting atomic.Pointer[context.CancelCauseFunc] // ends the wait of compactSlice, or nil
	open    sync.Map                                // by its name, each compactionOutput that was given up and is not closed
}

// givingUpFS is the outermost file system of Pebble. It watches the tables that compactions write. Their blob files are left alone, because
// Pebble would not delete an unfinished one.
type givingUpFS struct {
	vfs.FS
	store *Store
}

func (fs givingUpFS) Unwrap() vfs.FS { return fs.FS }

func (fs givingUpFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, category)
	if err != nil || category != compactionCategory || !strings.HasSuffix(name, fileguard.TableSuffix) {
		return f, err
	}
	return &compactionOutput{File: f, store: fs.store, name: name}, nil
}

// Remove first closes a table that was given up. Pebble may leave it open, which would never free its space.
func (fs givingUpFS) Remove(name string) error {
	if f, open := fs.store.space.givingUp.open.Load(name); open {
		_ = f.(*compactionOutput).Close() // the guard of the files reports an error
	}
	return fs.FS.Remove(name)
}

// compactionOutput is a table that a compaction writes.
type compactionOutput struct {
	vfs.File
	store             *Store
	name              string
	written, admitted int64 // the disk is measured again when written exceeds admitted
}

func (f *compactionOutput) Write(p []byte) (int, error) {
	s, end := f.store, f.written+int64(len(p))
	if end > f.admitted {
		if !s.admitOutput(int64(len(p)) + min(f.written, fileguard.TableBufferBytes)) {
			s.space.givingUp.open.Store(f.name, f)
			return 0, errGaveUp
		}
		f.admitted = end + measureEvery
	}
	f.written = end
	return f.File.Write(p)
}

func (f *compactionOutput) Close() error {
	f.store.space.givingUp.open.Delete(f.name)
	return f.File.Close()
}

// admitOutput reports whether a compaction may write so many more bytes. If not, all compactions rest.
func (s *Store) admitOutput(bytes int64) bool {
	floor := s.space.room.floor.Load()
	if floor == 0 {
		return true
	}
	if at := s.space.givingUp.busyAt.Load(); s.checkpointDue(1) || at != nil && time.Since(*at) < busyFor {
		bytes += floor / 2 // the node takes writes until it notices that the disk is low
	} else if 2*s.backlog.Load() >= s.cfg.CheckpointBytes {
		bytes += s.cfg.CheckpointBytes // a few deletions may cause the next checkpoint
	}
	if s.space.room.spare() > plenty+bytes || bytes <= s.measure() {
		return true
	}
	s.compactions.rest(restAfterGivingUp)
	if cancel := s.space.givingUp.waiting.Load(); cancel != nil {
		(*cancel)(errGaveUp)
	}
	return false
}

// compactSlice compacts a range of Pebble's keys. If any compaction gives up meanwhile, the next call of Reclaim tries again: Pebble
// prefers its own ones, so this one might wait for ever.
func (s *Store) compactSlice(ctx context.Context, lower, upper []byte) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s.space.givingUp.waiting.Store(&cancel)
	err := s.db.Compact(ctx, lower, upper, false)
	if err != nil && errors.Is(context.Cause(ctx), errGaveUp) {
		s.space.postpone(1)
		return nil
	}
	return err
}
