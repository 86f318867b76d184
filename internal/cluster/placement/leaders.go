package placement

import (
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
)

// The bound of NewMap lets one of six nodes lead four of 16 tablets, and another node one. A lower bound would move more data at each
// change. A leadership moves without data, so the leaders are evened out afterwards, among the targets that each tablet has.

// EvenLeaders returns a Map with the same targets in another order. Each node is the first target of its fair share of the tablets, rounded
// up or down, if any order achieves that.
func (m *Map) EvenLeaders() *Map {
	return m.withLeaders(m.fair(1), nil)
}

// PreferLeaders returns a Map with the same targets, the preferred nodes first. These are the first targets of shares of the tablets that
// are in proportion to their tokens, as far as any order achieves that.
func (m *Map) PreferLeaders(preferred func(ident.NodeID) bool) *Map {
	sorted := *m
	sorted.targets, sorted.load = slices.Clone(m.targets), slices.Clone(m.load)
	others, tokens, tablets := make([]bool, len(m.load)), 0, 0
	for i, node := range m.circle.nodes {
		if others[i] = !preferred(node); !others[i] {
			tokens += m.load[i].Tokens
		}
	}
	if tokens == 0 {
		return m
	}
	for targets := range slices.Chunk(sorted.targets, m.width) {
		sorted.load[targets[0]].First--
		front := 0
		for i, node := range targets {
			if !others[node] {
				copy(targets[front+1:], targets[front:i])
				targets[front] = node
				front++
			}
		}
		sorted.load[targets[0]].First++
		tablets += min(front, 1)
	}
	shares := make([]float64, len(m.load))
	for i := range shares {
		if !others[i] {
			shares[i] = float64(tablets*m.load[i].Tokens) / float64(tokens)
		}
	}
	return sorted.withLeaders(shares, others)
}

// withLeaders returns a Map in which each node is the first target of its share of the tablets. The excluded nodes get no further ones.
// excluded may be nil.
func (m *Map) withLeaders(shares []float64, excluded []bool) *Map {
	even := *m
	if m.width < 2 {
		return &even
	}
	even.targets, even.load = slices.Clone(m.targets), slices.Clone(m.load)
	l := leaders{Map: &even, led: make([][]int32, len(m.load)), excluded: excluded}
	for _, t := range bySplits(m.slots) {
		first := l.of(t)[0]
		l.led[first] = append(l.led[first], t)
	}
	most, least := make([]int, len(m.load)), make([]int, len(m.load))
	for i, share := range shares {
		most[i], least[i] = int(math.Ceil(share-1e-6)), int(share+1e-6)
	}
	l.level(most)
	l.level(least)
	return &even
}

// leaders reorders the targets of a Map.
type leaders struct {
	*Map
	led      [][]int32 // for each node: the indices of the tablets whose first target it is
	excluded []bool
	// reached marks the nodes that a search has visited. by is the tablet through which it came to each.
	reached []bool
	by      []int32
}

// of returns the targets of the tablet with an index.
func (l *leaders) of(t int32) []int32 { return l.targets[int(t)*l.width:][:l.width] }

// level moves leaderships from the nodes with more than their mark to those with fewer.
func (l *leaders) level(marks []int) {
	l.reached, l.by = make([]bool, len(marks)), make([]int32, len(marks))
	copy(l.reached, l.excluded) // so no search begins at them or visits them
	for from := range int32(len(marks)) {
		for l.load[from].First > marks[from] && !l.reached[from] {
			for to := l.search(from, marks); to != from; {
				to = l.handOver(l.by[to], to)
			}
		}
	}
}

// search returns the nearest node below its mark that a chain of handovers reaches: an augmenting path, as in a bipartite matching. Each
// node in between gets one tablet and gives up another. If there is no such node, search returns from. The visited nodes then stay marked,
// because no later search can succeed through them.
func (l *leaders) search(from int32, marks []int) int32 {
	queue := []int32{from}
	l.reached[from] = true
	for i := 0; i < len(queue); i++ {
		for _, t := range slices.Backward(l.led[queue[i]]) { // the tablets of the latest splits first
			for _, to := range l.of(t)[1:] {
				if l.reached[to] {
					continue
				}
				l.reached[to], l.by[to], queue = true, t, append(queue, to)
				if l.load[to].First < marks[to] {
					for _, visited := range queue {
						l.reached[visited] = false
					}
					return to
				}
			}
		}
	}
	return from
}

// handOver makes another target of a tablet its first one, and returns the former first one.
func (l *leaders) handOver(t, to int32) int32 {
	targets := l.of(t)
	from, rank := targets[0], slices.Index(targets, to)
	targets[0], targets[rank] = to, from
	at := slices.Index(l.led[from], t)
	l.led[from], l.led[to] = slices.Delete(l.led[from], at, at+1), append(l.led[to], t)
	l.load[from].First--
	l.load[to].First++
	return from
}
