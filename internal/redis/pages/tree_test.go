package pages

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// disk implements Home.
type disk struct {
	stored      map[uint64][]byte
	loads, work int
}

func (d *disk) Load(number uint64) []byte { d.loads++; return d.stored[number] }

func (d *disk) CountRead(bytes int) { d.work += 1 + bytes }

func (d *disk) CountChanges(edits, bytes, touched int) { d.work += edits + bytes + touched }

// replica is a tree with its disk.
type replica struct {
	Tree
	disk    disk
	journal Journal
}

func newReplica(shape Shape) *replica {
	r := &replica{disk: disk{stored: map[uint64][]byte{}}}
	r.Tree = Tree{Shape: shape, Space: &Space{File: &File{Journal: &r.journal}, Home: &r.disk}}
	return r
}

func (r *replica) flush() {
	r.Space.File.Changes(func(c Change) {
		if _, stored := r.disk.stored[c.Number]; stored == c.New {
			panic(fmt.Sprintf("page %d is new: %t", c.Number, c.New))
		}
		r.disk.stored[c.Number] = c.Content
		if c.Content == nil {
			delete(r.disk.stored, c.Number)
		}
	})
	r.journal = Journal{}
	r.Space.File = &File{Journal: &r.journal}
	if r.Space.Trail != nil {
		r.Space.Trail.Forget()
	}
}

// savepoint returns a function that undoes all later changes, as a command does.
func (r *replica) savepoint() func() {
	mark, root, length, last := r.journal.Mark(), r.Root, r.Len, r.Space.Last
	return func() {
		r.journal.Rollback(mark)
		r.Root, r.Len, r.Space.Last = root, length, last
	}
}

type element struct{ key, value string }

// check fails unless the stored pages are exactly one tree with these elements.
func (r *replica) check(t *testing.T, want []element) {
	t.Helper()
	var got []element
	pages := 0
	var visit func(number uint64, level int) int
	visit = func(number uint64, level int) (elements int) {
		n := node(r.disk.stored[number])
		pages++
		if n == nil || n.len() == 0 || level >= 0 && int(n[0]) != level || n.start(n.len()) != len(n) {
			t.Fatalf("page %d of level %d: %x", number, level, []byte(n))
		}
		if n.leaf() && n.len() > 1 && len(n) > r.Shape.Leaf {
			t.Fatalf("leaf %d has %d bytes and %d elements", number, len(n), n.len())
		}
		for i := range n.len() {
			if n.leaf() {
				key, value := n.at(i)
				got, elements = append(got, element{string(key), string(value)}), elements+1
				continue
			}
			below := visit(n.child(i), int(n[0])-1)
			if r.Shape.Counted && below != n.count(i) {
				t.Fatalf("cell %d of page %d counts %d of %d elements", i, number, n.count(i), below)
			}
			elements += below
		}
		return elements
	}
	if r.Root != 0 {
		visit(r.Root, -1)
	}
	if !slices.Equal(got, want) || r.Len != len(want) || pages != len(r.disk.stored) {
		t.Fatalf("%d elements in %d of %d pages, Len is %d; want %d elements", len(got), pages, len(r.disk.stored), r.Len, len(want))
	}
}

// generator makes operations on a model and on trees.
type generator struct {
	*rand.Rand
	t     *testing.T
	keyed bool
	grows bool
	model []element
}

func (g *generator) key() string {
	key := fmt.Sprintf("%05d", g.IntN(3000))
	if g.IntN(5) == 0 { // long separators make a tree deep
		key = strings.Repeat("1", 300) + key
	}
	return key
}

func (g *generator) value() string {
	lengths := []int{0, 3, 3, 3, 3, 10, 20, 40, 150, 700}
	return strings.Repeat(string(rune('a'+g.IntN(26))), lengths[g.IntN(len(lengths))])
}

func (g *generator) find(key string) (int, bool) {
	return slices.BinarySearchFunc(g.model, key, func(e element, key string) int { return strings.Compare(e.key, key) })
}

// next changes the model, and returns the same operation on a tree, which checks its result.
func (g *generator) next(counted bool) func(*Tree) {
	choice, n := g.IntN(10), len(g.model)
	if !g.grows && choice < 5 {
		choice = 6
	}
	at := []int{0, n - 1, g.IntN(n + 1), g.IntN(n + 1)}[g.IntN(4)]
	at = max(0, min(at, n-1))
	e := element{value: g.value()}
	if g.keyed {
		e.key = g.key()
	}
	switch {
	case choice <= 5 && g.keyed:
		i, found := g.find(e.key)
		old := ""
		if found {
			old, g.model[i] = g.model[i].value, e
		} else {
			g.model = slices.Insert(g.model, i, e)
		}
		return func(t *Tree) {
			if size, ok := t.Put([]byte(e.key), []byte(e.value)); ok != found || size != len(old) {
				g.t.Fatalf("Put returns %d, %t, want %d, %t", size, ok, len(old), found)
			}
		}
	case choice < 5 || n == 0 && !g.keyed:
		at += g.IntN(2) * min(n, 1)
		g.model = slices.Insert(g.model, at, e)
		return func(t *Tree) { t.Insert(at, []byte(e.value)) }
	case n == 0:
		return func(*Tree) {}
	case choice == 5:
		g.model[at] = e
		return func(t *Tree) { t.Set(at, []byte(e.value)) }
	case choice == 6 && g.keyed && (!counted || g.IntN(2) == 0):
		key := g.model[at].key
		g.model = slices.Delete(g.model, at, at+1)
		return func(t *Tree) {
			if _, ok := t.Delete([]byte(key)); !ok {
				g.t.Fatalf("%q is missing", key)
			}
		}
	case choice == 6:
		count := 1
		if g.IntN(50) == 0 {
			count += g.IntN(min(n-at, 200))
		}
		g.model = slices.Delete(g.model, at, at+count)
		return func(t *Tree) { t.Remove(at, count) }
	}
	return g.read(e.key, at, counted)
}

func (g *generator) read(key string, at int, counted bool) func(*Tree) {
	return func(t *Tree) {
		var got []element
		add := func(key, value []byte) bool {
			got = append(got, element{string(key), string(value)})
			return len(got) < 30
		}
		must := func(what string, want []element) {
			if want = want[:min(len(want), 30)]; !slices.Equal(got, want) {
				g.t.Fatalf("%s: %.20q, want %.20q", what, got, want)
			}
			got = nil
		}
		if counted {
			t.ScanAt(at, add)
			must("ScanAt", g.model[at:])
			add([]byte(g.model[at].key), t.At(at))
			must("At", g.model[at:at+1])
		}
		if !g.keyed {
			return
		}
		i, found := g.find(key)
		if value, ok := t.Get([]byte(key)); ok != found || found && string(value) != g.model[i].value {
			g.t.Fatalf("Get %q: %q, %t", key, value, ok)
		}
		if counted && t.Rank([]byte(key)) != i {
			g.t.Fatalf("Rank %q: %d, want %d", key, t.Rank([]byte(key)), i)
		}
		t.Scan([]byte(key), []byte(g.model[at].key), add)
		must("Scan", g.model[i:max(i, at)])
		down := slices.Clone(g.model[max(min(at, i), i-30):i])
		slices.Reverse(down)
		t.Descend([]byte(g.model[at].key), []byte(key), add)
		must("Descend", down)
	}
}

// A tree holds what a sorted slice holds, while it grows to several levels and shrinks to nothing. A replica that writes its pages after
// each command, and one that does so rarely and follows its trail, have the same pages, totals and work, also if parts of commands are
// undone.
func TestTreesFollowTheirOperationsAlone(t *testing.T) {
	for seed, c := range []struct {
		shape Shape
		keyed bool
	}{
		{Shape{Leaf: 256}, true},
		{Shape{Leaf: 256, Counted: true}, true},
		{Shape{Leaf: 512, Counted: true, Appends: true}, true},
		{Shape{Leaf: 128, Counted: true}, false},
		{Shape{Leaf: 1024, Counted: true}, false},
	} {
		g := generator{Rand: rand.New(rand.NewPCG(uint64(seed), 1)), t: t, keyed: c.keyed}
		eager, lazy := newReplica(c.shape), newReplica(c.shape)
		lazy.Space.Trail = new(Trail)
		both := []*replica{eager, lazy}
		levels, emptied := byte(0), false
		for command := range 2400 {
			g.grows = command%1200 < 480
			for _, r := range both {
				r.journal.Reset()
			}
			var undo []func()
			for range 1 + g.IntN(12) {
				switch g.IntN(12) {
				case 0, 1:
					model, a, b := slices.Clone(g.model), eager.savepoint(), lazy.savepoint()
					undo = append(undo, func() { g.model = slices.Clone(model); a(); b() })
				case 2:
					if len(undo) > 0 {
						undo = undo[:1+g.IntN(len(undo))]
						undo[len(undo)-1]()
					}
				default:
					op := g.next(c.shape.Counted)
					op(&eager.Tree)
					op(&lazy.Tree)
				}
			}
			if eager.journal.Totals != lazy.journal.Totals || eager.disk.work != lazy.disk.work {
				t.Fatalf("%+v: %+v and work %d, but %+v and work %d", c, eager.journal.Totals, eager.disk.work, lazy.journal.Totals, lazy.disk.work)
			}
			eager.flush()
			if g.IntN(30) == 0 {
				lazy.flush()
				lazy.check(t, g.model)
				if !maps.EqualFunc(eager.disk.stored, lazy.disk.stored, bytes.Equal) {
					t.Fatalf("%+v: the replicas have different pages", c)
				}
			}
			if eager.Root != 0 {
				levels = max(levels, eager.disk.stored[eager.Root][0]+1)
			}
			emptied = emptied || !g.grows && eager.Root == 0
		}
		if levels < 2 || c.shape.Leaf <= 256 && levels < 3 || !emptied {
			t.Errorf("%+v: %d levels, emptied: %t; the test checks too little", c, levels, emptied)
		}
	}
}

// A long element is neither copied nor written again when its neighbours change.
func TestALongElementHasItsOwnLeaf(t *testing.T) {
	r := newReplica(Shape{Leaf: 1024})
	for i := range 200 {
		if i == 10 {
			r.Put([]byte("100"), make([]byte, 1<<20))
		}
		r.flush()
		if key := fmt.Sprintf("%03d", i*37%200); key != "100" {
			r.Put([]byte(key), []byte("short"))
		}
		if r.journal.Touched > 4096 {
			t.Fatalf("short element %d has changed %d bytes", i, r.journal.Touched)
		}
	}
}

// LTRIM of a long list takes time for its pages, but does not read them.
func TestRemoveReadsOnlyTheLeavesAtItsEnds(t *testing.T) {
	r := newReplica(Shape{Leaf: 2048, Counted: true})
	for i := range 20_000 {
		r.Insert(i, make([]byte, 100))
	}
	r.flush()
	pages := len(r.disk.stored)
	if full := 20_000 * 105 / 2048; pages > full*11/10 {
		t.Errorf("%d pages, where %d are enough", pages, full)
	}
	r.disk.loads = 0
	r.Remove(5, 19_990)
	r.flush()
	r.check(t, slices.Repeat([]element{{value: string(make([]byte, 100))}}, 10))
	if r.disk.loads > pages/20 {
		t.Errorf("%d of %d pages were read", r.disk.loads, pages)
	}
}

// The expiry of fields is not evaluated under a recover, so a damaged tree must neither panic nor loop.
func TestOperationsOnMissingPagesDoNothing(t *testing.T) {
	for missing := uint64(1); ; missing++ {
		r := newReplica(Shape{Leaf: 64, Counted: true})
		for i := range 40 {
			r.Put(fmt.Appendf(nil, "%02d", i), nil)
		}
		r.flush()
		if missing > r.Space.Last {
			return
		}
		delete(r.disk.stored, missing)
		seen := 0
		r.Scan(nil, nil, func(_, _ []byte) bool { seen++; return true })
		if seen >= 40 {
			t.Errorf("without page %d, %d elements are left", missing, seen)
		}
		for i := range 40 {
			r.Put(fmt.Appendf(nil, "%02d+", i), nil)
			r.Delete(fmt.Appendf(nil, "%02d", i))
		}
		r.Remove(0, r.Len)
	}
}

// A trail leads to a leaf as it was. After a change or an undo, a descent must not follow it.
func TestATrailEndsWithAChange(t *testing.T) {
	r := newReplica(Shape{Leaf: 256, Counted: true})
	r.Space.Trail = new(Trail)
	for i := range 100 {
		r.Insert(i, fmt.Appendf(nil, "%03d", i))
	}
	r.flush()
	undo := r.savepoint()
	r.Set(50, []byte("new"))
	if got := r.At(50); string(got) != "new" {
		t.Errorf("the trail shows %q after a change", got)
	}
	undo()
	if got := r.At(50); string(got) != "050" {
		t.Errorf("the trail shows %q after an undo", got)
	}
}
