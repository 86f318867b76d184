package statemachine

import (
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"pgregory.net/rapid"
)

// keep applies a SetLayout.
func (p *part) keep(version uint64, prefixes ...string) {
	l := &slot.Layout{Version: version}
	for _, prefix := range prefixes {
		l.Kept = slot.With(l.Kept, slot.Keyspace{Prefix: prefix}, true)
	}
	p.apply(Entry{Kind: SetLayout, Commands: LayoutCommands(l)})
}

// mustCountKept fails unless the state knows the sizes of all slots in which keys are kept together.
func (p *part) mustCountKept(kept int) {
	p.t.Helper()
	p.flush()
	if len(p.state.KeptSlots()) != kept {
		p.t.Fatalf("tablet %d knows the sizes of %d slots, want %d", p.tablet, len(p.state.KeptSlots()), kept)
	}
	for _, k := range p.state.KeptSlots() {
		want := KeptSlot{Slot: k.Slot}
		for db := range record.Database(record.Databases) {
			lower, upper := record.Range(record.Head, db, k.Slot, k.Slot)
			if err := p.store.Scan(lower, upper, func(stored, value []byte) bool {
				r, err := record.Decode(stored, value)
				want.Keys[db]++
				want.Bytes[db] += int64(len(stored)+r.Size()) + collection.ElementBytes(&r)
				return err == nil
			}); err != nil {
				p.t.Fatal(err)
			}
		}
		if k != want {
			p.t.Fatalf("slot %d: counted %v, stored %v", k.Slot, k, want)
		}
	}
}

// An operator sees how much there is in a slot in which keys are kept together, whatever clients do with the keys, and after a
// split of the tablet.
func TestSizesOfKeptSlots(t *testing.T) {
	short.AllCases(t)
	const one, two, three = "k1", "k2", "k3"
	upperHalf := func(prefix string) bool { return slot.Keyspace{Prefix: prefix}.Slot() >= slot.Count/2 }
	if upperHalf(one) == upperHalf(two) {
		t.Fatal("a split does not separate the keyspaces: the test checks too little")
	}
	largest := int64(0)
	rapid.Check(t, func(t *rapid.T) {
		state := NewState(slot.All, someTime)
		p := newPart(t)
		p.state = &state
		p.resume()
		p.keep(1, one, two)
		for number := range uint64(rapid.IntRange(1, 40).Draw(t, "writes")) {
			w := drawWrite(t, number+1)
			if rapid.IntRange(0, 9).Draw(t, "clear") == 0 {
				w.commands = []request.Command{words("_clear")}
			}
			e := w.entry(someTime)
			e.Layout = 1
			if r := p.apply(e); r.Outcome != request.Done {
				t.Fatalf("%q: %v", w.commands[0].Args, r.Outcome)
			}
		}
		p.mustCountKept(2)
		for _, k := range p.state.KeptSlots() {
			largest = max(largest, k.Keys.Total())
		}
		p.prepare()
		upper := p.split(p.count())
		p.mustCountKept(1)
		upper.mustCountKept(1)
		for _, half := range []*part{p, upper} {
			before := slices.Clone(half.state.KeptSlots())
			half.keep(2, one, two, three)
			half.keep(3, one, two)
			if !slices.Equal(before, half.state.KeptSlots()) {
				t.Fatalf("another keyspace has changed the sizes from %v to %v", before, half.state.KeptSlots())
			}
		}
	})
	if largest < 3 {
		t.Errorf("a slot had at most %d keys: the test checks too little", largest)
	}
}

// A script that is stopped has no effect on the sizes either.
func TestSizesOfKeptSlotsAfterAnUndo(t *testing.T) {
	state := NewState(slot.All, someTime)
	p := newPart(t)
	p.state = &state
	p.resume()
	p.keep(1, "k")
	for i, args := range [][]string{
		{"SET", "k1", "a"},
		{"EVAL", "redis.call('SET', KEYS[1], 'a') while true do end", "1", "k2"},
	} {
		e := (&write{number: uint64(i + 1), commands: []request.Command{words(args...)}}).entry(someTime)
		e.Layout = 1
		p.apply(e)
		p.mustCountKept(1)
	}
	if n := p.state.KeptSlots()[0].Keys.Total(); n != 1 {
		t.Errorf("%d keys, want 1", n)
	}
}
