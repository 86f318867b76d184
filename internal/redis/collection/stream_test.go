package collection_test

import (
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"pgregory.net/rapid"
)

// A stream holds the entries that were added and not deleted, and knows their size. Without the size, streams would escape the limit
// for the data, and their tablets would never be split.
func TestStream(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v := &memview.View{Rules: drawFormat(t)}
		x, _, _ := collection.OpenStream(v, key)
		var model []collection.StreamID
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				for range rapid.IntRange(1, 200).Draw(t, "count") {
					id := collection.StreamID{Time: x.Last.Time + 1}
					x.Add(id, [][]byte{draw(t, "field"), []byte("value")})
					model = append(model, id)
				}
			},
			"delete": func(t *rapid.T) {
				id := collection.StreamID{Time: uint64(rapid.IntRange(0, 300).Draw(t, "id"))}
				at := slices.Index(model, id)
				if x.Delete(id) != (at >= 0) {
					t.Fatalf("%v was at %d", id, at)
				}
				if at >= 0 {
					model = slices.Delete(model, at, at+1)
				}
			},
			"trim": func(t *rapid.T) {
				length, limit := rapid.IntRange(0, 900).Draw(t, "length"), rapid.IntRange(0, 900).Draw(t, "limit")
				below := collection.LastStreamID
				if rapid.Bool().Draw(t, "by ID") {
					below = collection.StreamID{Time: uint64(rapid.IntRange(0, 900).Draw(t, "ID"))}
				}
				older := slices.IndexFunc(model, func(id collection.StreamID) bool { return id.Compare(below) >= 0 })
				if older < 0 {
					older = len(model)
				}
				deleted := x.Trim(uint64(length), below, uint64(limit))
				if int(deleted) != min(limit, older, max(len(model)-length, 0)) {
					t.Fatalf("%d of %d entries were deleted, down to %d, below %v, at most %d", deleted, len(model), length, below, limit)
				}
				model = model[deleted:]
			},
			"set a lower ID": func(*rapid.T) {
				last := collection.StreamID{}
				if len(model) > 0 {
					last = model[len(model)-1]
				}
				x.Create()
				x.SetLast(last, nil, nil)
			},
			"save": func(t *rapid.T) {
				x.Save()
				mustKnowSize(t, v)
				x, _, _ = collection.OpenStream(v, key)
			},
			"": func(t *rapid.T) {
				var got, down []collection.StreamID
				x.Range(collection.StreamID{}, collection.LastStreamID, func(id collection.StreamID, _ collection.Fields) bool {
					got = append(got, id)
					return true
				})
				x.RangeDown(collection.StreamID{}, collection.LastStreamID, func(id collection.StreamID, _ collection.Fields) bool {
					down = append(down, id)
					return true
				})
				slices.Reverse(down)
				if !slices.Equal(got, model) || !slices.Equal(down, model) || int(x.Length) != len(model) {
					t.Fatalf("%d entries, %d in descending order, length %d, want %d", len(got), len(down), x.Length, len(model))
				}
			},
		})
	})
}
