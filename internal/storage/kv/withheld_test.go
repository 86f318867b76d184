package kv

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

func headOf(group uint32) []byte { return fmt.Appendf(nil, "head%06d", group) }

func withhold(h *Withheld[uint32], group uint32) {
	*h.Note(&Write{State: []Op{{Kind: Set, Key: headOf(group)}}}, Derived{Group: group, To: 1}) = group
}

// A Write needs the notes of exactly those groups whose heads it changes, however notes come and go between deleted ranges.
func TestAWriteTakesTheNotesOfItsHeads(t *testing.T) {
	const groups = 40
	r := rand.New(rand.NewPCG(1, 2))
	var h Withheld[uint32]
	var noted [groups]bool
	for step := range 5000 {
		from, to := r.Uint32N(groups), r.Uint32N(groups)
		op := Op{Kind: DeleteRange, Key: headOf(from), Value: headOf(to)}
		switch r.IntN(8) {
		case 0:
		case 1:
			op, to = Op{Kind: Set, Key: headOf(from)}, from+1
		default:
			withhold(&h, from)
			noted[from] = true
			continue
		}
		var got, want []uint32
		for _, note := range h.TakeNeeded(nil, &Write{State: []Op{op}}) {
			got = append(got, *note)
		}
		for group := from; group < to; group++ {
			if noted[group] {
				want, noted[group] = append(want, group), false
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("step %d: a change of the heads [%d, %d) took %v, want %v", step, from, to, got, want)
		}
	}
}

// Each snapshot deletes ranges, and a new node gets one for each tablet. A visit to every head for each range would not end in time.
func TestManyRangesBesideManyHeads(t *testing.T) {
	short.Skip(t, short.Size)
	const groups = 500_000
	var h Withheld[uint32]
	for group := range uint32(groups) {
		withhold(&h, group)
	}
	w := &Write{State: []Op{{Kind: DeleteRange, Key: []byte("data"), Value: []byte("date")}}}
	for range groups {
		if notes := h.TakeNeeded(nil, w); len(notes) > 0 {
			t.Fatalf("a range without heads took %d notes", len(notes))
		}
	}
	if n := len(h.TakeAll(nil)); n != groups {
		t.Errorf("%d notes are left, want %d", n, groups)
	}
}
