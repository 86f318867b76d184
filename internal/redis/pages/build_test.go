package pages

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// prefetchingDisk implements Prefetcher.
type prefetchingDisk struct{ *disk }

func (prefetchingDisk) Prefetch([Together]uint64) {}

// A tree that was built is like one that has grown: it holds the same, counts no more work, and takes all further operations.
func FuzzBuilder(f *testing.F) {
	for seed, n := range []uint16{0, 1, 2, 3, 10, 40, 41, 300, 301, 1500, 1501, 1502} {
		f.Add(uint64(seed), n)
	}
	f.Fuzz(func(t *testing.T, seed uint64, n uint16) {
		shape := Shape{Leaf: 256, Counted: seed%3 > 0}
		g := generator{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, keyed: seed%3 < 2}
		for range n % 2000 {
			if key := g.key(); !g.keyed {
				g.model = append(g.model, element{"", g.value()})
			} else if i, found := g.find(key); !found {
				g.model = slices.Insert(g.model, i, element{key, g.value()})
			}
		}
		built, grown := newReplica(shape), newReplica(shape)
		b := built.Build()
		for i, e := range g.model {
			b.Add([]byte(e.key), []byte(e.value))
			if g.keyed {
				grown.Put([]byte(e.key), []byte(e.value))
			} else {
				grown.Insert(i, []byte(e.value))
			}
		}
		b.Finish()
		if got, want := built.journal.Totals, grown.journal.Totals; got.Edits != want.Edits || got.Bytes != want.Bytes || built.disk.work > grown.disk.work {
			t.Fatalf("%+v and the work %d, want %+v and at most %d", got, built.disk.work, want, grown.disk.work)
		}
		built.flush()
		built.check(t, g.model)
		for i := range 500 {
			g.grows = i < 100
			g.next(shape.Counted)(&built.Tree)
		}
		built.flush()
		built.check(t, g.model)
	})
}

// GetMany returns and counts what Get does, also if pages are missing.
func FuzzGetMany(f *testing.F) {
	for seed, n := range []uint16{0, 1, 30, 300, 1900} {
		f.Add(uint64(seed), n)
	}
	f.Fuzz(func(t *testing.T, seed uint64, n uint16) {
		g, r := generator{Rand: rand.New(rand.NewPCG(seed, 0))}, newReplica(Shape{Leaf: 256})
		known := []string{""}
		for i := range n % 2000 {
			known = append(known, g.key())
			r.Put([]byte(known[i+1]), []byte(g.value()))
		}
		r.flush()
		for range 20 {
			var keys [][]byte
			for range g.IntN(Together/2 + 1) {
				keys = append(keys, []byte(g.key()), []byte(known[g.IntN(len(known))]))
			}
			var results []string
			note := func(value []byte, ok bool) bool {
				results = append(results, fmt.Sprintf("%s %t %d", value, ok, r.disk.work))
				r.disk.work = 0
				return true
			}
			r.Space.File, r.Space.Home, r.disk.work = new(File), prefetchingDisk{&r.disk}, 0
			r.GetMany(keys, note)
			for _, key := range keys {
				note(r.Get(key))
			}
			if got, want := results[:len(keys)], results[len(keys):]; !slices.Equal(got, want) {
				t.Fatalf("got %q, want %q", got, want)
			}
			delete(r.disk.stored, g.Uint64N(r.Space.Last+1))
		}
	})
}
