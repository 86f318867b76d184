package storetest

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

// deriver is a group whose state follows from its log. The head holds the index of the last applied entry.
type deriver struct {
	id      uint32
	states  []map[string]string // after each entry; the first one is empty
	applied uint64
	// written is the last entry whose changes were not derived. It is durable after the next sync.
	written uint64
}

func (d *deriver) prefix() string { return fmt.Sprintf("g%d/", d.id) }
func (d *deriver) head() string   { return fmt.Sprint("head", d.id) }

// changes returns the changes of an entry: always the same ones.
func (d *deriver) changes(index uint64) (ops []kv.Op) {
	random := rand.New(rand.NewPCG(uint64(d.id), index))
	key := func() string { return fmt.Sprintf("%s%02d", d.prefix(), random.IntN(40)) }
	for range 1 + random.IntN(5) {
		switch n := random.IntN(20); {
		case n == 0:
			ops = append(ops, delRange(key(), key()))
		case n < 5:
			ops = append(ops, del(key()))
		case n < 7:
			ops = append(ops, set(key(), ""))
		case n < 11:
			ops = append(ops, recipe(key(), fmt.Sprint(index, n)))
		default:
			ops = append(ops, set(key(), fmt.Sprint(index, n)))
		}
	}
	return ops
}

// step adds the next entry and its changes to w. The entry is new, unless a crash has taken its changes.
func (d *deriver) step(w *kv.Write, derived, truncate bool) {
	d.applied++
	ops := d.changes(d.applied)
	next := maps.Clone(d.states[d.applied-1])
	for i, op := range ops {
		switch op.Kind {
		case kv.Set:
			_, exists := next[string(op.Key)]
			next[string(op.Key)], ops[i].New = string(op.Made()), !exists
		case kv.Delete:
			delete(next, string(op.Key))
		case kv.DeleteRange:
			maps.DeleteFunc(next, func(k, _ string) bool { return k >= string(op.Key) && k < string(op.Value) })
		}
	}
	if d.applied == uint64(len(d.states)) {
		d.states = append(d.states, next)
		w.Log = append(w.Log, kv.LogOp{Group: d.id, Append: entries(d.applied, d.applied+1, 1)})
	}
	if truncate {
		w.Log = append(w.Log, kv.LogOp{Group: d.id, Truncate: &kv.Position{Index: d.applied, Term: 1}})
	}
	from := len(w.State)
	w.State = append(append(w.State, ops...), set(d.head(), fmt.Sprint(d.applied)))
	if derived {
		w.Derived = append(w.Derived, kv.Derived{Group: d.id, From: from, To: len(w.State)})
	} else {
		d.written = d.applied
	}
}

// load checks the group after a start, and continues from its head. All Writes were synced. It returns the number of entries whose
// changes were lost.
func (d *deriver) load(t *testing.T, s kv.Store) (lost uint64) {
	t.Helper()
	head, _ := s.Get([]byte(d.head())) // without one, no entry is applied
	applied, _ := strconv.ParseUint(string(head), 10, 64)
	if applied < d.written || applied > d.applied {
		t.Fatalf("group %d has applied %d entries after the start; want %d to %d", d.id, applied, d.written, d.applied)
	}
	var want []pair
	for _, k := range slices.Sorted(maps.Keys(d.states[applied])) {
		want = append(want, pair{k, d.states[applied][k]})
	}
	wantDump(t, s, d.prefix(), d.prefix()+"~", want...)
	last := uint64(len(d.states)) - 1
	wantEntries(t, s, d.id, applied+1, last+1, unlimited, entries(applied+1, last+1, 1))
	lost, d.applied = d.applied-applied, applied
	return lost
}

// After a crash, the state of each group is that after one of its entries, not before the last change that was not derived, and the
// log continues from there. Close loses nothing.
func testDerived(t *testing.T, h Harness) {
	random := rand.New(rand.NewPCG(1, 2))
	var all []*deriver
	for id := range uint32(3) {
		all = append(all, &deriver{id: id + 1, states: []map[string]string{{}}})
	}
	lost := uint64(0)
	for round := range 30 {
		for range random.IntN(60) {
			var w kv.Write
			for _, d := range all {
				if random.IntN(3) > 0 {
					d.step(&w, random.IntN(15) > 0, random.IntN(8) == 0)
				}
			}
			apply(t, h.Store(), false, w)
			// A truncation by itself is not derived.
			if d := all[0]; random.IntN(30) == 0 && d.applied > 0 {
				logOps(t, h.Store(), kv.LogOp{Group: d.id, Truncate: &kv.Position{Index: d.applied, Term: 1}})
			}
		}
		state(t, h.Store(), set("round", fmt.Sprint(round)))
		closed := round%6 == 5
		if closed {
			h.Reopen(t)
		} else {
			h.Crash(t)
		}
		wantGet(t, h.Store(), "round", fmt.Sprint(round))
		for _, d := range all {
			n := d.load(t, h.Store())
			if closed && n > 0 {
				t.Fatalf("Close has lost the changes of %d entries", n)
			}
			lost += n
		}
	}
	if h.Exact() && lost == 0 {
		t.Error("the store withholds no derived change")
	}
}

func testDerivedRefusals(t *testing.T, h Harness) {
	ops := []kv.Op{set("a", "1"), del("b"), set("head", "1")}
	for _, parts := range [][]kv.Derived{
		{{From: -1, To: 1}}, {{From: 0, To: 4}}, {{From: 1, To: 1}}, {{From: 0, To: 2}}, {{From: 0, To: 3}, {Group: 1, From: 2, To: 3}},
	} {
		if _, err := h.Store().Apply(&kv.Write{State: ops, Derived: parts}, false); !errors.Is(err, kv.ErrInvalid) {
			t.Errorf("the parts %v: %v", parts, err)
		}
	}
	wantNone(t, h.Store(), "a")
}
