package collection_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"pgregory.net/rapid"
)

// A list has the elements of a slice, in its order, whether it is small or large.
func TestList(t *testing.T) {
	short.AllCases(t)
	large := 0
	rapid.Check(t, func(t *rapid.T) {
		v, model := &memview.View{Rules: drawFormat(t)}, []string{}
		open := func() collection.List {
			l, ok := collection.OpenList(v, key)
			if !ok {
				t.Fatal("the key holds another kind of value")
			}
			return l
		}
		l := open()
		estimated := false // the size of the elements, after many were removed at once
		insert := func(index int, value []byte) {
			l.Insert(index, value)
			model = slices.Insert(model, index, string(value))
		}
		index := func() int { return rapid.IntRange(0, max(len(model)-1, 0)).Draw(t, "index") }
		remove := func(from, n int) {
			n = min(n, len(model)-from)
			estimated = estimated || n > 128
			l.Remove(from, n)
			model = slices.Delete(model, from, from+max(n, 0))
		}
		if n := drawFill(t); n > 0 {
			var values [][]byte
			for i := range n {
				values, model = append(values, fmt.Append(nil, i)), append(model, fmt.Sprint(i))
			}
			l.Fill(values)
		}
		t.Repeat(map[string]func(*rapid.T){
			"push left":  func(t *rapid.T) { insert(0, draw(t, "value")) },
			"push right": func(t *rapid.T) { insert(len(model), draw(t, "value")) },
			"push many": func(t *rapid.T) {
				left := rapid.Bool().Draw(t, "left")
				for i := range rapid.IntRange(1, 300).Draw(t, "count") {
					at := len(model)
					if left {
						at = 0
					}
					insert(at, []byte{byte(i)})
				}
			},
			"insert": func(t *rapid.T) { insert(index(), draw(t, "value")) },
			"insert many": func(t *rapid.T) { // at random places, or one after the other
				at, scattered := index(), rapid.Bool().Draw(t, "scattered")
				for i := range rapid.IntRange(1, 40).Draw(t, "count") {
					if scattered {
						at = (at*31 + 7) % (len(model) + 1)
					}
					insert(at, []byte{byte(i)})
					at++
				}
			},
			"set": func(t *rapid.T) {
				if len(model) > 0 {
					i, value := index(), draw(t, "value")
					l.Set(i, value)
					model[i] = string(value)
				}
			},
			"pop":    func(t *rapid.T) { remove(rapid.SampledFrom([]int{0, max(len(model)-1, 0)}).Draw(t, "end"), 1) },
			"remove": func(t *rapid.T) { remove(index(), rapid.IntRange(0, 200).Draw(t, "count")) },
			"remove many": func(t *rapid.T) {
				for at := index(); at < len(model); at += 3 {
					remove(at, 1)
				}
			},
			"save": func(t *rapid.T) {
				l.Save()
				if r, _ := v.Get(key); r.Elements.Number > 0 {
					large++
				}
				if estimated = estimated && len(model) > 0; !estimated { // an empty list is deleted with its estimate
					mustKnowSize(t, v)
				}
				l = open()
			},
			"": func(t *rapid.T) {
				from, got := rapid.IntRange(0, len(model)).Draw(t, "from"), []string{}
				l.Each(from, func(value []byte) bool { got = append(got, string(value)); return true })
				if l.Len() != len(model) || !slices.Equal(got, model[from:]) {
					t.Fatalf("%d elements, want %d; from %d: %q, want %q", l.Len(), len(model), from, got, model[from:])
				}
				if got = got[:0]; from < len(model) {
					l.EachFromEnd(func(value []byte) bool {
						got = append(got, string(value))
						return from == 0 || len(got) < len(model)-from
					})
				}
				if slices.Reverse(got); !slices.Equal(got, model[from:]) {
					t.Fatalf("from the end to %d: %q, want %q", from, got, model[from:])
				}
				if len(model) > 0 {
					i := index()
					if value := l.Get(i); string(value) != model[i] {
						t.Fatalf("element %d is %q, want %q", i, value, model[i])
					}
				}
			},
		})
	})
	if large < 20 {
		t.Errorf("%d large lists were stored: the test checks too little", large)
	}
}
