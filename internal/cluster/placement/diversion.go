package placement

import (
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
)

// Diversion keeps some tablets away from nodes that have no room for them. It names slots, so both halves of a split inherit it.
type Diversion struct {
	// The diversion applies to the tablets that begin at the slots from First to End-1.
	First uint16 `json:"first"`
	End   uint16 `json:"end"`
	// Avoid lists the nodes that have given these tablets up. Prefer lists those that take their places, the best one first.
	Avoid  []ident.NodeID `json:"avoid"`
	Prefer []ident.NodeID `json:"prefer,omitempty"`
}

// Divert returns a Map in which each avoided target is replaced: by a preferred node, or else by the next one clockwise. An avoided node
// stays a target if the tablet would otherwise have fewer replicas or zones. All other targets stay. The diversions must ascend.
func (m *Map) Divert(diversions []Diversion) *Map {
	if len(diversions) == 0 || m.width == 0 {
		return m
	}
	out := *m
	out.targets, out.load = slices.Clone(m.targets), slices.Clone(m.load)
	s := spreader{Map: &out, zones: min(m.width, m.circle.zones)}
	for t := range m.slots.Len() {
		first := m.slots.At(t).First
		for len(diversions) > 0 && diversions[0].End <= first {
			diversions = diversions[1:]
		}
		if len(diversions) > 0 && diversions[0].First <= first {
			s.divert(t, &diversions[0])
		}
	}
	return &out
}

// divert replaces the avoided targets of the tablet with an index.
func (s *spreader) divert(t int, d *Diversion) {
	targets := s.targets[t*s.width:][:s.width]
	avoided := func(node int32) bool { return slices.Contains(d.Avoid, s.circle.nodes[node]) }
	var preferred []int32
	for _, id := range d.Prefer {
		if node := slices.Index(s.circle.nodes, id); node >= 0 {
			preferred = append(preferred, int32(node))
		}
	}
	original, chosen := slices.Clone(targets), slices.DeleteFunc(slices.Clone(targets), avoided)
	fits := func(node int32) bool { return s.fits(node, chosen) }
	substitute := func() int32 {
		for _, nodes := range [][]int32{preferred, s.circle.at[s.start[t]:], s.circle.at[:s.start[t]]} {
			if i := slices.IndexFunc(nodes, func(node int32) bool { return !avoided(node) && fits(node) }); i >= 0 {
				return nodes[i]
			}
		}
		return original[slices.IndexFunc(original, fits)] // these have enough nodes and zones, so one of them fits
	}
	for rank, from := range original {
		if !avoided(from) {
			continue
		}
		to := substitute()
		targets[rank], chosen = to, append(chosen, to)
		s.load[from].Holds--
		s.load[to].Holds++
	}
	s.load[original[0]].First--
	s.load[targets[0]].First++
}
