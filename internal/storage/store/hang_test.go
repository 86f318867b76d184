package store_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
	"github.com/quorddb/quord/internal/storage/store/hungdisk"
)

// While the journal's sync hangs, the worker still applies entries, and INFO and /metrics still answer. The journal gets no second
// write, which a power cut could keep without the first.
func TestHangingSyncBlocksNothingElse(t *testing.T) {
	var armed atomic.Bool
	began, resume := make(chan struct{}), make(chan struct{})
	s, err := store.Open(store.Config{Dir: "data", FS: hungdisk.Wrap(vfs.NewMem(), func(name string) bool {
		if strings.Contains(name, "journal") && armed.Swap(false) {
			close(began)
			<-resume
		}
		return false
	})})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := put(s, "before"); err != nil { // begins a file
		t.Fatal(err)
	}
	armed.Store(true)
	synced := make(chan error, 1)
	go func() { synced <- put(s, "first") }()
	<-began
	before, err := s.Metrics()
	if err != nil {
		t.Error(err)
	}
	if _, err := s.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte("long"), Value: make([]byte, 4<<20)}}}, false); err != nil {
		t.Error(err)
	}
	if m, err := s.Metrics(); err != nil {
		t.Error(err)
	} else if n := m.JournalWrittenBytes - before.JournalWrittenBytes; n > 0 {
		t.Errorf("the journal has written %d bytes during a sync", n)
	}
	close(resume)
	if err := <-synced; err != nil {
		t.Error(err)
	}
	if err := put(s, "last"); err != nil {
		t.Error(err)
	}
	if m, err := s.Metrics(); err != nil || m.JournalWrittenBytes < 4<<20 {
		t.Errorf("the journal has written %d bytes, %v", m.JournalWrittenBytes, err)
	}
}

// beforeCompaction is a file system that calls a function before a compaction creates a file.
type beforeCompaction struct {
	vfs.FS
	fn func()
}

func (fs beforeCompaction) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == "pebble-compaction" {
		fs.fn()
	}
	return fs.FS.Create(name, category)
}

// A node that has ended with compactions due serves at once, and catches up on them meanwhile. One of them may copy gigabytes.
func TestOpenWaitsForNoCompaction(t *testing.T) {
	disk := vfs.NewMem()
	s, err := store.Open(store.Config{Dir: "data", FS: disk})
	if err != nil {
		t.Fatal(err)
	}
	s.HoldCompactions()
	for range 10 {
		err = errors.Join(err, put(s, "key"), s.Checkpoint())
	}
	if err := errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}

	hanging, resume := context.WithTimeout(t.Context(), time.Minute)
	defer resume()
	began := make(chan struct{})
	s, err = store.Open(store.Config{Dir: "data", FS: beforeCompaction{disk, sync.OnceFunc(func() {
		close(began)
		<-hanging.Done()
	})}})
	if err != nil {
		t.Fatal(err)
	}
	if hanging.Err() != nil {
		t.Error("Open has waited for a compaction")
	}
	select {
	case <-began:
	case <-time.After(time.Minute):
		t.Error("no compaction begins without further writes")
	}
	if _, err := s.Get([]byte("key")); err != nil {
		t.Error(err)
	}
	resume()
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

// onMessage is a slog.Handler that calls a function with the text of each warning.
type onMessage struct {
	slog.Handler
	fn func(text string)
}

func (onMessage) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelWarn }

func (h onMessage) Handle(_ context.Context, r slog.Record) error {
	h.fn(r.Message)
	return nil
}

// A sync of Pebble that hangs in the background is logged.
func TestSlowDiskIsLogged(t *testing.T) {
	t.Parallel()
	var hangs atomic.Bool
	logged := make(chan struct{})
	once := sync.OnceFunc(func() { close(logged) })
	s, err := store.Open(store.Config{
		Dir: "data", FS: hungdisk.Wrap(vfs.NewMem(), func(name string) bool { return hangs.Load() && strings.HasSuffix(name, ".sst") }),
		Logger: slog.New(onMessage{slog.DiscardHandler, func(text string) {
			if text == "the disk is slow" {
				once()
			}
		}}),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := put(s, "key"); err != nil {
		t.Fatal(err)
	}
	hangs.Store(true)
	ended := make(chan error, 1)
	go func() { ended <- s.Checkpoint() }()
	select {
	case <-logged:
	case <-time.After(time.Minute):
		t.Error("nothing was logged")
	}
	hangs.Store(false)
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
