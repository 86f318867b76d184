package recovery

import (
	"cmp"
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
)

// A node that lagged may hold a replica from before a split, which has slots that belong to another tablet by now. So the
// tablets of the new cluster follow from the copies that are left, slot by slot: the tablet that was created last wins,
// because it has all writes of the slot since the split. Tablets are numbered by their first slots, so it is the one with
// the highest number.

// winners returns the plan for each tablet of which a copy is left, by number.
func (p *Plan) winners(dirs []Directory, system uint32, load []int) (all []Tablet) {
	var tablets []uint32
	for i := range dirs {
		for t := range dirs[i].Copies {
			if t != system {
				tablets = append(tablets, t)
			}
		}
	}
	slices.Sort(tablets)
	for _, t := range slices.Compact(tablets) {
		all = append(all, p.choose(dirs, t, load))
	}
	return all
}

// divide plans the tablets of the new cluster. old are those of the lost one.
func (p *Plan) divide(dirs []Directory, old *slot.Map, winners []Tablet, load []int) (*slot.Map, error) {
	owners := make([]*Tablet, slot.Count)
	for i := range winners {
		for s := winners[i].Slots.First; s < winners[i].Slots.End; s++ {
			owners[s] = &winners[i] // later ones have a higher number
		}
	}
	others := outdated(dirs, winners)
	for s := range owners {
		for i := 0; owners[s] == nil && i < len(others); i++ {
			if others[i].Slots.Contains(uint16(s)) {
				owners[s] = &others[i]
			}
		}
	}
	var add func(slot.Range)
	add = func(r slot.Range) {
		whole := !slices.ContainsFunc(owners[r.First:r.End], func(o *Tablet) bool { return o != owners[r.First] })
		if whole && (owners[r.First] != nil || old.Range(old.Tablet(r.First)).End >= r.End) {
			p.Tablets = append(p.Tablets, p.part(dirs, owners[r.First], r, load))
			return
		}
		lower, upper := r.Halves()
		add(lower)
		add(upper)
	}
	add(slot.All)
	var first []uint16
	for i := range p.Tablets {
		first = append(first, p.Tablets[i].Slots.First)
	}
	return slot.NewMap(first)
}

// outdated returns the copies that have not won their tablet, the best ones first.
func outdated(dirs []Directory, winners []Tablet) (all []Tablet) {
	for _, w := range winners {
		for i := range dirs {
			if c, ok := dirs[i].Copies[w.Tablet]; ok && i != w.Dir {
				w.Dir, w.Copy, w.Slots, w.Restart.Node = i, c, c.Slots, dirs[i].Node
				all = append(all, w)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Tablet) int {
		return cmp.Or(cmp.Compare(b.Tablet, a.Tablet), cmp.Compare(b.Copy.Last.Term, a.Copy.Last.Term), cmp.Compare(b.Copy.Last.Index, a.Copy.Last.Index))
	})
	return all
}

// part returns the plan for a tablet with the slots r. from is the plan for the copy that has them, or nil.
func (p *Plan) part(dirs []Directory, from *Tablet, r slot.Range, load []int) Tablet {
	t := uint32(r.First)
	if from == nil {
		out := p.choose(dirs, t, load)
		out.Slots, out.Restart.Slots = r, r
		return out
	}
	out := *from
	if out.Tablet != t {
		out.Tablet, out.Loss, out.Diverged = t, NewestWrites, nil
	}
	out.Slots, out.Restart.Tablet, out.Restart.Slots = r, t, r
	return out
}
