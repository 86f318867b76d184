package store_test

import (
	"errors"
	"fmt"
	"runtime"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// derive applies a derived part of group 1 that sets a key and the head.
func (h *harness) derive(t *testing.T, key string, value []byte) {
	t.Helper()
	h.sync(t, &kv.Write{
		State:   []kv.Op{{Kind: kv.Set, Key: []byte(key), Value: value}, {Kind: kv.Set, Key: []byte("head"), Value: []byte(key)}},
		Derived: []kv.Derived{{Group: 1, To: 2}},
	})
}

func (h *harness) sync(t *testing.T, w *kv.Write) {
	t.Helper()
	p, err := h.store.Apply(w, true)
	if err == nil {
		err = p.Wait()
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (h *harness) has(t *testing.T, key string) bool {
	t.Helper()
	_, err := h.store.Get([]byte(key))
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		t.Fatal(err)
	}
	return err == nil
}

// The journal gets derived changes only when another change needs them, and then only the last value of each key.
func TestDerivedChangesAreNotJournaled(t *testing.T) {
	const writes, size = 100, 10_000
	for name, needs := range map[string]kv.Write{
		"a new head":     {State: []kv.Op{{Kind: kv.Set, Key: []byte("head")}}},
		"a deleted head": {State: []kv.Op{{Kind: kv.DeleteRange, Key: []byte("h"), Value: []byte("i")}}},
		"a new log":      {Log: []kv.LogOp{{Group: 1, Reset: &kv.Position{Index: 7}}}},
		"no log":         {Log: []kv.LogOp{{Group: 1, Destroy: true}}},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, store.Config{})
			defer h.Close()
			for range writes {
				h.derive(t, "key", make([]byte, size))
			}
			h.sync(t, &kv.Write{Log: []kv.LogOp{{Group: 2, Destroy: true}}, State: []kv.Op{{Kind: kv.Set, Key: []byte("another head")}}})
			if n := h.store.Backlog(); n >= size {
				t.Errorf("the journal has %d bytes", n)
			}
			h.sync(t, &needs)
			if n := h.store.Backlog(); n >= 2*size {
				t.Errorf("the journal has %d bytes for one value", n)
			}
			h.Crash(t)
			if !h.has(t, "key") {
				t.Error("the derived change is lost")
			}
		})
	}
}

// The notes of short-lived keys may be most of a node's memory. They take little more than the keys, and parts that span chunks lose none.
func TestNotesTakeAboutTheSizeOfTheirKeys(t *testing.T) {
	const writes, keys, length = 20, 1500, 24
	h := newHarness(t, store.Config{})
	defer h.Close()
	key := func(k int) string { return fmt.Sprintf("%0*d", length, k) }
	for w := range writes {
		var ops []kv.Op
		for k := range keys {
			ops = append(ops, kv.Op{Kind: kv.Set, Key: []byte(key(w*keys + k))})
		}
		h.sync(t, &kv.Write{State: append(ops, kv.Op{Kind: kv.Set, Key: []byte("head")}), Derived: []kv.Derived{{Group: 1, To: keys + 1}}})
	}
	if each := h.store.NoteBytes() / (writes * keys); each > length+4 {
		t.Errorf("the note of a key of %d bytes takes %d", length, each)
	}
	h.sync(t, &kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte("head")}}})
	h.Crash(t)
	for k := range writes * keys {
		if !h.has(t, key(k)) {
			t.Fatalf("the derived change of key %d is lost", k)
		}
	}
}

// A checkpoint may never end. So a change that needs derived ones cannot rely on it.
func TestARunningCheckpointWithholdsNothing(t *testing.T) {
	h := newHarness(t, store.Config{})
	defer h.Close()
	h.derive(t, "before", []byte("1"))
	h.store.BeginCheckpoint()
	h.derive(t, "during", []byte("1"))
	h.sync(t, &kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte("head")}}})
	h.Crash(t)
	if !h.has(t, "before") || !h.has(t, "during") {
		t.Error("a derived change is lost")
	}
}

// A few short entries may take long to apply. A start after a crash must not take as long.
func TestEffortTriggersACheckpoint(t *testing.T) {
	h := newHarness(t, store.Config{})
	defer h.Close()
	h.derive(t, "key", []byte("1"))
	h.store.Evaluated(store.MaxEffort / 2)
	h.store.Evaluated(store.MaxEffort / 2)
	for h.store.Backlog() > 0 { // the limit of the test run ends this
		runtime.Gosched()
	}
	h.Crash(t)
	if !h.has(t, "key") {
		t.Error("the checkpoint lacks the derived change")
	}
}

// A node moves its derived changes to Pebble before replicas move.
func TestCheckpointSoon(t *testing.T) {
	h := newHarness(t, store.Config{})
	defer h.Close()
	h.derive(t, "key", []byte("1"))
	own, before := h.store.Withheld(1)
	if other, _ := h.store.Withheld(2); own != int64(len("key1headkey")) || other != 0 {
		t.Errorf("the store withholds %d bytes of the group, and %d of another one", own, other)
	}
	h.store.CheckpointSoon()
	for after := before; h.store.Backlog() > 0 || own > 0 || after == before; own, after = h.store.Withheld(1) { // the limit of the test run ends this
		runtime.Gosched()
	}
	if h.Crash(t); !h.has(t, "key") {
		t.Error("the checkpoint lacks the derived change")
	}
}

// A node whose disk has failed must be able to exit, although its derived changes need a checkpoint.
func TestCloseDoesNotWaitForAWedgedCheckpoint(t *testing.T) {
	h := newHarness(t, store.Config{})
	h.derive(t, "key", []byte("1"))
	free := h.store.WedgeCheckpoint()
	if err := h.store.Close(); !errors.Is(err, kv.ErrFailed) { // the limit of the test run ends a wait
		t.Errorf("close: %v", err)
	}
	if err := free(); err != nil {
		t.Error(err)
	}
}
