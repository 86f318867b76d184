package store_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// diskBytes returns the size of the tables that are in use, and of all files of the journal.
func (h *harness) diskBytes(t *testing.T) int64 {
	t.Helper()
	n, dir := h.store.TableBytes(), h.mem.PathJoin(h.cfg.Dir, "journal")
	names, err := h.mem.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if info, err := h.mem.Stat(h.mem.PathJoin(dir, name)); err == nil { // the store may have removed it since
			n += info.Size()
		}
	}
	return n
}

// The space of deleted and overwritten values returns without further writes, and also while writes go on.
func TestSpaceReturns(t *testing.T) {
	const keys, size = 200, 100_000
	key := func(i int) []byte { return fmt.Appendf(nil, "key%03d", i) }
	each := func(kind kv.OpKind) (ops []kv.Op) {
		for i := range keys {
			ops = append(ops, kv.Op{Kind: kind, Key: key(i)})
		}
		return ops
	}
	for _, c := range short.First(1, []struct {
		name                 string
		ops                  []kv.Op
		restart, busy, blobs bool
	}{
		{name: "keys", ops: each(kv.Delete)},
		{name: "a range", ops: []kv.Op{{Kind: kv.DeleteRange, Key: key(0), Value: key(keys)}}},
		{name: "shorter values", ops: each(kv.Set)},
		{name: "before a restart", ops: each(kv.Delete), restart: true},
		{name: "while writes go on", ops: each(kv.Delete), busy: true},
		{name: "in blob files, before a restart", ops: each(kv.Set), restart: true, blobs: true},
	}) {
		t.Run(c.name, func(t *testing.T) {
			h := newHarness(t, store.Config{CheckpointBytes: 2 << 20})
			defer h.Close()
			if c.blobs {
				h.separate(t)
			}
			reclaim := func(data int64) {
				t.Helper()
				if err := h.store.Reclaim(t.Context(), data); err != nil {
					t.Fatal(err)
				}
			}
			h.derive(t, "kept", []byte("1"))
			random := rand.NewChaCha8([32]byte{})
			for i := range keys {
				value := make([]byte, size)
				random.Read(value)
				h.sync(t, &kv.Write{State: []kv.Op{{Kind: kv.Set, Key: key(i), Value: value}}})
			}
			if err := h.store.Checkpoint(); err != nil {
				t.Fatal(err)
			}
			reclaim(keys * size)
			h.sync(t, &kv.Write{State: c.ops})
			if n := h.diskBytes(t); n < keys*size {
				t.Fatalf("only %d bytes are on disk before", n)
			}
			if c.restart {
				h.Crash(t)
			}
			reclaim(0)
			for i := 1; c.busy && i < store.Patience; i++ {
				h.sync(t, &kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte("busy"), Value: make([]byte, size)}}})
				reclaim(0)
			}
			if n := h.diskBytes(t); n > keys*size/4 {
				t.Errorf("%d bytes are still on disk", n)
			}
			h.Crash(t)
			if !h.has(t, "kept") {
				t.Error("another key is lost")
			}
		})
	}
}
