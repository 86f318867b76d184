package scrub

import (
	"testing"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// An idle node with little data must not write, and a damaged record must not keep a node from starting.
func TestOnlyLongRoundsAreStored(t *testing.T) {
	store, writes := memstore.New(), 0
	write := func(w *kv.Write) {
		writes++
		if _, err := store.Apply(w, true); err != nil {
			t.Fatal(err)
		}
	}
	p := Load(store, 0)
	for i, parts := range []int{saveEvery - 1, saveEvery - 1, saveEvery, 1} {
		for range parts {
			p.Advance(tablet.Cursor{})
			p.Save(write)
		}
		p.EndRound(int64(i) * 1000)
		p.Save(write)
	}
	if p = Load(store, 9000); writes != 2 || p.Report(9000) != (wire.Scrub{Round: wire.LaterRound, Seconds: 7}) {
		t.Errorf("after %d writes, the next process reports %+v", writes, p.Report(9000))
	}
	store.FlipBit(key, 3)
	if p = Load(store, 9000); p.Report(9000) != (wire.Scrub{Round: wire.FirstRound}) {
		t.Errorf("with a damaged record, it reports %+v", p.Report(9000))
	}
}

func FuzzDecode(f *testing.F) {
	f.Fuzz(func(t *testing.T, b []byte) {
		p, ok := decode(b)
		p.due = ok
		p.Save(func(w *kv.Write) {
			record := w.State[0].Value
			if again, ok := decode(record[:len(record)-4]); !ok || again.Tablet != p.Tablet || string(again.Cursor.Append(nil)) != string(p.Cursor.Append(nil)) {
				t.Fatalf("%+v becomes %+v", p, again)
			}
		})
	})
}
