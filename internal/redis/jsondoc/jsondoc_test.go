package jsondoc_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

type store map[string][]byte

func (s store) Get(key []byte) ([]byte, bool) { return s[string(key)], s[string(key)] != nil }
func (s store) Put(key, value []byte)         { s[string(key)] = bytes.Clone(value) }
func (s store) Delete(key []byte)             { delete(s, string(key)) }

// key is a stored document.
type key struct {
	record []byte
	pieces store
}

func (k *key) open() *jsondoc.Document {
	var pieces jsondoc.Store
	if k.pieces != nil {
		pieces = k.pieces
	}
	d := jsondoc.Open(k.record, pieces, &jsontext.Meter{Left: math.MaxInt64})
	return &d
}

func (k *key) save(d *jsondoc.Document) {
	k.record = d.Save(func() jsondoc.Store {
		k.pieces = store{}
		return k.pieces
	})
	if !d.HasPieces() {
		k.pieces = nil
	}
}

func newKey(text string) *key {
	k := &key{}
	d := k.open()
	d.SetRoot([]byte(text))
	k.save(d)
	return k
}

// node is the model of a value. text is that of a scalar, or the brackets of a container.
type node struct {
	name, text string
	children   []*node
}

func (n *node) append(dst []byte) []byte {
	if n.text != "[]" && n.text != "{}" {
		return append(dst, n.text...)
	}
	dst = append(dst, n.text[0])
	for i, child := range n.children {
		if i > 0 {
			dst = append(dst, ',')
		}
		if n.text == "{}" {
			dst = append(append(dst, child.name...), ':')
		}
		dst = child.append(dst)
	}
	return append(dst, n.text[1])
}

type generator struct {
	*rand.Rand
	names int
}

// value returns a value of about size bytes at most.
func (g *generator) value(size int) *node {
	g.names++
	n := &node{name: fmt.Sprintf(`"m%d"`, g.names), text: fmt.Sprint(g.IntN(1000))}
	switch kind := g.IntN(5); {
	case size < 16:
	case kind == 0:
		n.text = `"` + strings.Repeat(`a,]\"\\`, g.IntN(size/7)) + `"`
	default:
		n.text = []string{"[]", "{}"}[kind%2]
		count := g.IntN(1 + []int{4, size / 200, size / 10}[g.IntN(3)])
		for range count {
			n.children = append(n.children, g.value(size/(count+1)))
		}
	}
	return n
}

func (g *generator) size() int { return []int{1, 1, 100, 1500, 5000, 20_000}[g.IntN(6)] }

// change makes the same random change to the model and to the document.
func (g *generator) change(root *node, d *jsondoc.Document) {
	n, path := root, []jsondoc.Step(nil)
	for len(n.children) > 0 && g.IntN(2) == 0 {
		i := g.IntN(len(n.children))
		n, path = n.children[i], append(path, stepTo(n, i))
	}
	added, i := g.value(g.size()), g.IntN(len(n.children)+1)
	text := added.append(nil)
	d.Update(path, func(v jsondoc.Value) jsondoc.Value {
		switch choice := g.IntN(8); {
		case choice < 3 && i < len(n.children):
			s := stepTo(n, i)
			n.children = slices.Delete(n.children, i, i+1)
			return d.Change(v, s, func(child jsondoc.Value) jsondoc.Value { d.Drop(child); return nil })
		case choice == 3 && n != root:
			n.text, n.children = added.text, added.children
			return d.Replace(v, text)
		case n.text == "[]":
			remove := g.IntN(len(n.children)-i+1) >> (2 * g.IntN(8))
			n.children = slices.Replace(n.children, i, i+remove, added)
			return d.Splice(v, i, remove, text)
		case n.text == "{}":
			n.children = append(n.children, added)
			return d.Change(v, jsondoc.Step{Name: []byte(added.name)}, func(jsondoc.Value) jsondoc.Value { return d.New(text) })
		case n.text[0] == '"':
			suffix := strings.Repeat(`\n`, g.size()/2) + `"`
			n.text = n.text[:len(n.text)-1] + suffix
			return d.Concat(v, []byte(`"`+suffix))
		}
		return v
	})
}

func stepTo(parent *node, i int) jsondoc.Step {
	if parent.text == "{}" {
		return jsondoc.Step{Name: []byte(parent.children[i].name)}
	}
	return jsondoc.Step{Index: i}
}

// check compares a value and some of its descendants with the model.
func (g *generator) check(t *testing.T, n *node, d *jsondoc.Document, v jsondoc.Value) {
	t.Helper()
	want := n.append(nil)
	if got := d.Text(v); !bytes.Equal(got, want) || v.Size() != len(want) || d.Err() != nil {
		t.Fatalf("%d bytes, said to be %d, want %d: %v\n%.200s\n%.200s", len(got), v.Size(), len(want), d.Err(), got, want)
	}
	if v.Kind().IsContainer() && d.Len(v) != len(n.children) || v.Kind() == jsontext.String && d.Len(v) != len(jsontext.Unquote(want)) {
		t.Fatalf("the length of %.100s is %d", want, d.Len(v))
	}
	if len(n.children) > 0 {
		i := g.IntN(len(n.children))
		g.check(t, n.children[i], d, d.Child(v, stepTo(n, i)))
	}
}

// checkPieces checks that the record counts all pieces, and that the document uses all of them.
func (k *key) checkPieces(t *testing.T) {
	t.Helper()
	want := 0
	for _, piece := range k.pieces {
		want += len(piece) + 17
	}
	if got, _ := binary.Uvarint(k.record); int(got) != want {
		t.Fatalf("the record counts %d bytes of pieces, want %d", got, want)
	}
	if k.pieces == nil {
		return
	}
	emptied := key{k.record, maps.Clone(k.pieces)}
	d := emptied.open()
	d.Root = d.Replace(d.Root, []byte(`"`+strings.Repeat("x", 4095)+`"`))
	if emptied.save(d); len(emptied.pieces) > 5 {
		t.Fatalf("%d pieces remain for a string of 4 KiB", len(emptied.pieces))
	}
}

func TestChangesAgreeWithAModel(t *testing.T) {
	for seed := range uint64(short.Choose(12, 2)) {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 1))}
		root := &node{text: []string{"[]", "{}"}[seed%2]}
		k := newKey(root.text)
		for step := range 150 {
			d := k.open()
			for range 1 + g.IntN(3) {
				g.change(root, d)
			}
			if step%50 == 10 {
				d.SetRoot(root.append(nil))
			}
			k.save(d)
			d = k.open()
			g.check(t, root, d, d.Root)
			k.checkPieces(t)
		}
	}
}

// A container that grows to several levels of pieces gives them back as it shrinks.
func TestAContainerGrowsAndShrinks(t *testing.T) {
	const n = 4000
	for _, brackets := range []string{"[]", "{}"} {
		g, root, k := &generator{Rand: rand.New(rand.NewPCG(1, 2))}, &node{text: brackets}, newKey(brackets)
		for step := range 2 * n {
			d := k.open()
			if step < n {
				added, i := g.value(1), len(root.children)
				added.text = fmt.Sprintf(`"%0200d"`, step)
				if brackets == "[]" {
					i = g.IntN(i + 1)
					d.Root = d.Splice(d.Root, i, 0, []byte(added.text))
				} else {
					d.Root = d.Change(d.Root, jsondoc.Step{Name: []byte(added.name)}, func(jsondoc.Value) jsondoc.Value { return []byte(added.text) })
				}
				root.children = slices.Insert(root.children, i, added)
			} else {
				i := g.IntN(len(root.children))
				d.Update([]jsondoc.Step{stepTo(root, i)}, func(jsondoc.Value) jsondoc.Value { return nil })
				root.children = slices.Delete(root.children, i, i+1)
			}
			if k.save(d); len(k.pieces) > 2+d.Root.Size()/200 {
				t.Fatalf("%d pieces hold %d bytes", len(k.pieces), d.Root.Size())
			}
			if d = k.open(); step%500 == 499 {
				g.check(t, root, d, d.Root)
				k.checkPieces(t)
			}
		}
		if string(k.record) != "\x00"+brackets {
			t.Errorf("the empty container is stored as %q", k.record)
		}
	}
}

// A coordinator evaluates a command before it has all pieces, and a disk may lose one.
func TestAMissingPieceIsReported(t *testing.T) {
	g := &generator{Rand: rand.New(rand.NewPCG(3, 4))}
	root := &node{text: "{}"}
	for range 12 {
		root.children = append(root.children, g.value(12_000))
	}
	whole := newKey(string(root.append(nil)))
	if len(whole.pieces) < 20 {
		t.Fatalf("only %d pieces", len(whole.pieces))
	}
	for _, lost := range slices.Sorted(maps.Keys(whole.pieces)) {
		k := key{whole.record, maps.Clone(whole.pieces)}
		delete(k.pieces, lost)
		reader, writer := k.open(), k.open()
		reader.Text(reader.Root)
		writer.Drop(writer.Root)
		if !errors.Is(reader.Err(), jsondoc.ErrDamaged) || !errors.Is(writer.Err(), jsondoc.ErrDamaged) {
			t.Fatalf("without the piece %x: %v, %v", lost, reader.Err(), writer.Err())
		}
	}
}

// Later releases must read these bytes, and replicas must write the same ones.
func TestTheStoredForm(t *testing.T) {
	k := newKey(`{"a":[1,"` + strings.Repeat("x", 4095) + `"],"b":null}`)
	got := fmt.Sprintf("%x", k.record)
	for _, id := range slices.Sorted(maps.Keys(k.pieces)) {
		got += fmt.Sprintf("\n%x %d %.32x", id, len(k.pieces[id]), k.pieces[id])
	}
	const want = `af210707000794200207011802
0000000000100000 1026 8008787878787878787878787878787878787878787878787878787878787878
0000000000200000 1026 8008787878787878787878787878787878787878787878787878787878787878
0000000000300000 1026 8008787878787878787878787878787878787878787878787878787878787878
0000000000400000 1025 ff07787878787878787878787878787878787878787878787878787878787878
0000000000500000 12 020101020201020301020401
0000000000600000 12 01310900058120ff1f050401
0000000000700000 25 0001032261220800068520020602000203226222046e756c6c`
	if got != want {
		t.Errorf("the record and the pieces:\n%s", got)
	}
}
