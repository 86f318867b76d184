package store_test

import (
	"context"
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
