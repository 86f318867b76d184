package pages

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

// keeper is a replica that keeps its file in a cache.
type keeper struct {
	*replica
	shelf *Shelf
	// given holds the latest operations, with their values at the time of their Flush.
	given   map[*kv.Op][]byte
	recipes int
}

func newKeeper(shape Shape, c *Cache) *keeper {
	k := &keeper{replica: newReplica(shape), shelf: c.NewShelf(), given: map[*kv.Op][]byte{}}
	k.Space.File = k.shelf.Open([]byte("p"), &k.journal)
	return k
}

func (k *keeper) flush(t *testing.T) {
	t.Helper()
	for _, op := range k.Space.File.Flush(nil, true) {
		number := uint64(op.Key[len(op.Key)-2])<<8 | uint64(op.Key[len(op.Key)-1])
		if _, stored := k.disk.stored[number]; stored == op.New {
			t.Fatalf("page %d is new: %t", number, op.New)
		}
		if op.Kind == kv.Delete {
			delete(k.disk.stored, number)
			continue
		}
		if op.Make != nil {
			k.recipes++
		}
		k.given[&op] = bytes.Clone(op.Made())
		content, err := kv.Unseal(op.Key, op.Made())
		if err != nil {
			t.Fatal(err)
		}
		k.disk.stored[number] = content
	}
	k.journal.Flushed()
	k.shelf.Put(k.Space.File)
	k.Space.File = k.shelf.Open([]byte("p"), &k.journal)
}

// A snapshot and a reader on another goroutine use what the store has got, while the file goes on. A replica that keeps its pages, or loses
// them now and then, has the same pages, totals and work as one that keeps none, also if commands are undone.
func TestKeptPagesAreOnlyACache(t *testing.T) {
	for seed, shape := range []Shape{{Leaf: 256}, {Leaf: 1024, Counted: true}, {Leaf: 512, Counted: true, Appends: true}} {
		g := generator{Rand: rand.New(rand.NewPCG(uint64(seed), 2)), t: t, keyed: true}
		plain, kept := newReplica(shape), newKeeper(shape, &Cache{Bytes: []int{64 << 20, 400 << 10}[seed%2]})
		for command := range 3000 {
			g.grows = command%1500 < 700
			plain.journal.Reset()
			kept.journal.Reset()
			for range 1 + g.IntN(4) {
				model, undoPlain, undoKept := append([]element(nil), g.model...), plain.savepoint(), kept.savepoint()
				op := g.next(shape.Counted)
				op(&plain.Tree)
				op(&kept.Tree)
				if g.IntN(8) == 0 {
					g.model = model
					undoPlain()
					undoKept()
				}
			}
			if plain.journal.Totals != kept.journal.Totals || plain.disk.work != kept.disk.work {
				t.Fatalf("%+v: %+v and work %d, but %+v and work %d", shape, plain.journal.Totals, plain.disk.work, kept.journal.Totals, kept.disk.work)
			}
			plain.flush()
			if g.IntN(3) == 0 {
				continue
			}
			kept.flush(t)
			if !maps.EqualFunc(plain.disk.stored, kept.disk.stored, bytes.Equal) {
				t.Fatalf("%+v: the replicas store different pages", shape)
			}
		}
		for op, value := range kept.given {
			if !bytes.Equal(op.Made(), value) {
				t.Fatalf("%+v: a page has changed after the store got it", shape)
			}
		}
		if kept.recipes < 1000 {
			t.Errorf("%+v: %d recipes: the test checks too little", shape, kept.recipes)
		}
	}
}

func TestAKeptPageIsNotLoadedAgain(t *testing.T) {
	k := newKeeper(Shape{Leaf: 1024, Counted: true}, &Cache{Bytes: 1 << 20})
	for i := range 2000 {
		k.Put(fmt.Appendf(nil, "%04d", i*37%2000), nil)
		k.flush(t)
	}
	if k.disk.loads > 0 {
		t.Errorf("%d pages were loaded", k.disk.loads)
	}
}

// The cache is a part of --memory.
func TestTheCacheHasABound(t *testing.T) {
	c := &Cache{Bytes: 100 << 10}
	shelves := []*Shelf{c.NewShelf(), c.NewShelf()}
	var j Journal
	fill := func(s *Shelf, prefix string, elements int) {
		f := s.Open([]byte(prefix), &j)
		tree := Tree{Shape: Shape{Leaf: 1024}, Space: &Space{File: f, Home: new(disk)}}
		for i := range elements {
			tree.Put(fmt.Appendf(nil, "%04d", i), make([]byte, 100))
		}
		f.Flush(nil, true)
		j.Flushed()
		s.Put(f)
	}
	for i := range 100 {
		fill(shelves[i%2], fmt.Sprint(i), 50)
	}
	fill(shelves[0], "large", 1000)
	content := 0
	for _, s := range shelves {
		content += len(s.files) * 50 * 100
	}
	if content > c.Bytes || content < c.Bytes/4 || shelves[0].files["large"] != nil || shelves[1].files["99"] == nil {
		t.Errorf("the cache keeps %d bytes of elements: %v and %v", content, shelves[0].files, shelves[1].files)
	}
	shelves[0].Clear()
	shelves[1].Clear()
	if c.held != 0 || c.newest != nil || c.oldest != nil {
		t.Errorf("the empty cache counts %d bytes", c.held)
	}
}
