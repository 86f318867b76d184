package placement

import (
	"math"
	"math/bits"
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
)

// With few tablets, plain consistent hashing gives some nodes twice their share. So this is consistent hashing with bounded
// loads (Mirrokni, Thorup, Zadimoghaddam, SODA 2018): a walk skips the nodes that are full. All tablets get their first
// target, then all their second one, and so on. First targets have a bound of their own, because they lead.

// slack is how much more than its fair share a node may have. The result is rounded up to whole tablets.
const slack = 1.15

// spreader assigns the targets of a Map.
type spreader struct {
	*Map
	order []int32 // indices of the tablets: from the earliest splits to the latest ones
	rank  int     // the targets that are being assigned: 0 for the first ones
	// next leads from the token of a full node to a later token. All nodes between them are full.
	next         []int32
	leads, holds []int     // the most first targets and replicas of each node
	fair         []float64 // fair share of the replicas of each node
	zones        int       // number of zones in which each tablet has targets
}

func (m *Map) spread() {
	s := spreader{
		Map: m, order: bySplits(m.slots), next: make([]int32, len(m.circle.at)),
		fair: m.fair(m.width), zones: min(m.width, m.circle.zones),
	}
	s.leads, s.holds = bounds(m.fair(1)), bounds(s.fair)
	for ; s.rank < m.width; s.rank++ {
		if s.rank < 2 { // the first targets have other bounds
			for i := range s.next {
				s.next[i] = int32((i + 1) % len(s.next))
			}
		}
		for i, t := range s.order {
			s.assign(i, t)
		}
	}
}

// bySplits returns the indices of the tablets in an order that a split hardly changes: the new tablet comes after those of
// the same size or a larger one.
func bySplits(slots *slot.Map) []int32 {
	order := make([]int32, 0, slots.Len())
	for i := range uint16(slot.Count) {
		first := bits.Reverse16(i) >> slotShift
		if at, ok := slots.Index(uint32(first)); ok {
			order = append(order, int32(at))
		}
	}
	return order
}

// fair returns the fair share of each node if a tablet has the given number of replicas.
func (m *Map) fair(replicas int) []float64 {
	tokens := make([]int, len(m.load))
	for i := range m.load {
		tokens[i] = m.load[i].Tokens
	}
	return fairShares(tokens, m.circle, m.slots.Len(), replicas)
}

// bounds returns how much each node may have, given its fair share. The conversion prevents that the operations are fused.
func bounds(fair []float64) []int {
	out := make([]int, len(fair))
	for i, x := range fair {
		out[i] = int(math.Ceil(float64(x*slack) - 1e-6))
	}
	return out
}

func (s *spreader) full(node int32) bool {
	l := &s.load[node]
	return l.Holds >= s.holds[node] || s.rank == 0 && l.First >= s.leads[node]
}

// chosen returns the targets that a tablet has so far.
func (s *spreader) chosen(t int32) []int32 {
	first := int(t) * s.width
	return s.targets[first : first+s.rank]
}

// fits reports whether a node can join the given targets of a tablet: it is not among them, and it is in a new zone if the
// tablet needs more zones.
func (s *spreader) fits(node int32, targets []int32) bool {
	if slices.Contains(targets, node) {
		return false
	}
	if s.zones <= 1 {
		return true
	}
	taken, same := 0, false
	for i, n := range targets {
		z := s.circle.zone[n]
		if !slices.ContainsFunc(targets[:i], func(o int32) bool { return s.circle.zone[o] == z }) {
			taken++
		}
		same = same || z == s.circle.zone[node]
	}
	return !same || taken >= s.zones
}

// find returns the first node clockwise from a tablet that is not full and fits the given targets, or -1.
func (s *spreader) find(t int32, targets []int32) int32 {
	size := len(s.next)
	first := int(s.start[t])
	for passed := 0; passed < size; {
		i := (first + passed) % size
		node := s.circle.at[i]
		if s.full(node) {
			// Skip the tokens that are known to belong to full nodes, and shorten the way for the next walk.
			to := s.next[i]
			if s.full(s.circle.at[to]) {
				to = s.next[to]
				s.next[i] = to
			}
			passed += (int(to)-i+size-1)%size + 1
			continue
		}
		if s.fits(node, targets) {
			return node
		}
		passed++
	}
	return -1
}

// assign assigns the next target of a tablet. place is its place in order.
func (s *spreader) assign(place int, t int32) {
	targets := s.chosen(t)
	node := s.find(t, targets)
	if node < 0 {
		node = s.exchange(place, t, targets)
	}
	if node < 0 {
		node = s.lightest(targets)
	}
	s.targets[int(t)*s.width+s.rank] = node
	s.load[node].Holds++
	if s.rank == 0 {
		s.load[node].First++
	}
}

// maxExchange bounds the tablets with which an exchange is tried.
const maxExchange = 64

// exchange finds a target for a tablet that fits none of the nodes with room: another tablet replaces one of its targets by
// such a node. It returns the replaced node, or -1 if there is no such tablet. First targets are never replaced, because
// there is always a node with room for them.
func (s *spreader) exchange(place int, t int32, targets []int32) int32 {
	size := len(s.order)
	for back := 1; back <= min(size-1, maxExchange); back++ {
		o := s.order[(place-back+size)%size]
		has := s.targets[int(o)*s.width:][:s.rank]
		if back <= place {
			has = has[:s.rank+1]
		}
		for k := len(has) - 1; k > 0; k-- {
			node := has[k]
			if !s.fits(node, targets) {
				continue
			}
			others := append(append(make([]int32, 0, MaxReplicas), has[:k]...), has[k+1:]...)
			if to := s.find(o, others); to >= 0 {
				has[k] = to
				s.load[to].Holds++
				s.load[node].Holds--
				return node
			}
		}
	}
	return -1
}

// lightest returns the node that fits and has the least of its fair share.
func (s *spreader) lightest(targets []int32) int32 {
	best := int32(-1)
	for i := range int32(len(s.load)) {
		if !s.fits(i, targets) {
			continue
		}
		if best < 0 || float64(s.load[i].Holds)*s.fair[best] < float64(s.load[best].Holds)*s.fair[i] {
			best = i
		}
	}
	return best
}
