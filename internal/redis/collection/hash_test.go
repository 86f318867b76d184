package collection_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"pgregory.net/rapid"
)

func openHash(t rapid.TB, v *memview.View) collection.Hash {
	h, ok := collection.OpenHash(v, key)
	if !ok {
		t.Fatal("the key holds another kind of value")
	}
	return h
}

// Fields expire at their time and are then deleted, whether they were added before or after the hash became large. An expired
// field that stays would take space for ever.
func TestFieldsExpire(t *testing.T) {
	short.AllCases(t)
	type field struct {
		value  string
		expiry int64
	}
	grown := 0
	rapid.Check(t, func(t *rapid.T) {
		v, model := &memview.View{Time: 1, Rules: drawFormat(t)}, map[string]field{}
		h := openHash(t, v)
		if n := drawFill(t); n > 0 {
			var fields []collection.Field
			for i := range n {
				f := field{value: fmt.Sprint(i)}
				if i%5 == 0 {
					f.expiry = int64(2 + i%20)
				}
				model[fmt.Sprint(i)] = f
				fields = append(fields, collection.Field{Name: fmt.Append(nil, i), Value: []byte(f.value), ExpireAt: f.expiry})
			}
			h.Fill(fields)
		}
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				f := field{value: string(draw(t, "value"))}
				if rapid.Bool().Draw(t, "expires") {
					f.expiry = v.Time + int64(rapid.IntRange(1, 20).Draw(t, "life"))
				}
				name := string(draw(t, "field"))
				_, had := model[name]
				if h.Set([]byte(name), []byte(f.value), f.expiry) == had {
					t.Fatalf("%q is new: %t", name, !had)
				}
				model[name] = f
			},
			"grow": func(t *rapid.T) {
				f := field{value: strings.Repeat("x", 5000)}
				h.Set([]byte("long"), []byte(f.value), 0)
				model["long"] = f
			},
			"delete": func(t *rapid.T) {
				name := string(draw(t, "field"))
				_, had := model[name]
				if h.Delete([]byte(name)) != had {
					t.Fatalf("%q was there: %t", name, had)
				}
				delete(model, name)
			},
			"pass": func(t *rapid.T) {
				h.Save() // time stands still within a command
				v.Time += int64(rapid.IntRange(1, 10).Draw(t, "time"))
				h = openHash(t, v)
				for name, f := range model {
					if f.expiry != 0 && f.expiry <= v.Time {
						delete(model, name)
					}
				}
			},
			"sweep": func(t *rapid.T) {
				for len(h.ExpireFields(3)) > 0 {
				}
				if h.Len() != len(model) {
					t.Fatalf("%d fields are left, want %d", h.Len(), len(model))
				}
			},
			"save": func(t *rapid.T) {
				h.Save()
				if r, _ := v.Get(key); r.Elements.Number != 0 && r.PartsExpireAt != 0 {
					grown++
				}
				h = openHash(t, v)
			},
			"": func(t *rapid.T) {
				got := map[string]field{}
				h.Each(func(name, value []byte, expiry int64) bool {
					got[string(name)] = field{string(value), expiry}
					return true
				})
				if diff := cmp.Diff(model, got, cmpopts.EquateEmpty(), cmp.AllowUnexported(field{})); diff != "" {
					t.Fatal(diff)
				}
				if h.Live() != len(model) {
					t.Fatalf("%d live fields, want %d", h.Live(), len(model))
				}
				if len(model) > 0 {
					name, value := h.Random(func() uint64 { return rapid.Uint64().Draw(t, "random") })
					if f, ok := model[string(name)]; !ok || f.value != string(value) {
						t.Fatalf("a random field is %q %q", name, value)
					}
				}
			},
		})
	})
	if grown < 20 {
		t.Errorf("%d large hashes with expiries were stored: the test checks too little", grown)
	}
}

// A hash that becomes large keeps the expiry of its older fields.
func TestAGrowingHashKeepsExpiries(t *testing.T) {
	v := &memview.View{Time: 1}
	h := openHash(t, v)
	h.Set([]byte("old"), []byte("1"), 10)
	for i := range 200 {
		h.Set(fmt.Append(nil, i), []byte("1"), 0)
	}
	v.Time = 10
	if n := len(h.ExpireFields(100)); n != 1 || h.Len() != 200 {
		t.Errorf("%d fields were deleted, %d are left", n, h.Len())
	}
}
