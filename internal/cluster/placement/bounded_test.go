package placement

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// fewTablets returns the tablets of a cluster that has just enough of them for n nodes, and has split some more. Most
// splits are of one of the largest tablets.
func fewTablets(random *rand.Rand, n, more int) *slot.Map {
	m := slot.Uniform(1)
	for m.Len() < 2*(n-3)+more {
		at := random.IntN(m.Len())
		for i := range m.Len() {
			if r, most := m.At(i), m.At(at); r.End-r.First > most.End-most.First && random.IntN(20) > 0 {
				at = i
			}
		}
		m = m.Split(m.At(at).Tablet())
	}
	return m
}

// changes counts the tablets of now that have a target which they did not have before.
func changes(before, now *Map) (copies int) {
	for t := range now.slots.Tablets() {
		old := before.Targets(before.slots.Tablet(uint16(t)))
		for _, node := range now.Targets(t) {
			if !slices.Contains(old, node) {
				copies++
			}
		}
	}
	return copies
}

// With few tablets no node has more than its share, rounded up, and a join or a split moves little more than it must. Run
// with -v to see the figures.
func TestFewTablets(t *testing.T) {
	for _, size := range short.First(5, []int{3, 4, 5, 6, 8, 12, 20}) {
		var joined, fair, split, splits float64
		worst := 0.0
		for seed := range uint64(3) {
			random := rand.New(rand.NewPCG(seed, uint64(size)))
			tokens := grow(t, 500+seed, balanced, 3, nil, slices.Repeat([]float64{1}, size), func([]ring.Token) {})
			last := ident.NodeOf(key((500+seed)<<32 + uint64(size-1)))
			without := slices.DeleteFunc(slices.Clone(tokens), func(t ring.Token) bool { return t.Node == last })
			for more := range 2 * size {
				slots := fewTablets(random, size, more)
				m := newTestMap(t, tokens, slots, 3, nil)
				checkBounds(t, m)
				copies, share := float64(changes(newTestMap(t, without, slots, 3, nil), m)), float64(slots.Len()*m.width)/float64(size)
				joined, fair, worst = joined+copies, fair+share, max(worst, copies/share)
				next := slots.Split(slots.At(random.IntN(slots.Len())).Tablet())
				split, splits = split+float64(changes(m, newTestMap(t, tokens, next, 3, nil))), splits+1
			}
		}
		t.Logf("%2d nodes: a join moves %.2f of the fair share (at most %.2f), a split %.1f replicas", size, joined/fair, worst, split/splits)
		if joined > 1.6*fair || worst > 3.5 || split > 5*splits {
			t.Errorf("%d nodes: a join moves %.2f of the fair share, at most %.2f, and a split %.1f replicas", size, joined/fair, worst, split/splits)
		}
	}
}

// checkBounds fails if a node without a zone has more than its bounds.
func checkBounds(t *testing.T, m *Map) {
	t.Helper()
	leads, holds := m.fair(1), m.fair(m.width)
	for i, l := range m.load {
		if float64(l.First) > math.Ceil(1.15*leads[i]) || float64(l.Holds) > math.Ceil(1.15*holds[i]) {
			t.Errorf("%d nodes, %d tablets: one has %d of %.2f first targets and %d of %.2f replicas", len(m.load), m.slots.Len(), l.First, leads[i], l.Holds, holds[i])
		}
	}
}

// The bounds hold for all weights, zones and tablets.
func TestBounds(t *testing.T) {
	for seed := range uint64(short.Choose(40, 8)) {
		random := rand.New(rand.NewPCG(seed, 1))
		weights := make([]float64, 3+random.IntN(8))
		zones, zone := 1+random.IntN(5), map[ident.NodeID]string{}
		for i := range weights {
			weights[i] = []float64{0.5, 1, 1, 1, 2}[random.IntN(5)]
			zone[ident.NodeOf(key((600+seed)<<32+uint64(i)))] = strconv.Itoa(random.IntN(zones))
		}
		zoneOf := func(id ident.NodeID) string { return zone[id] }
		tokens := grow(t, 600+seed, balanced, 3, zoneOf, weights, func([]ring.Token) {})
		for more := range 20 {
			checkBounds(t, newTestMap(t, tokens, fewTablets(random, len(weights), more), 1+random.IntN(5), zoneOf))
		}
	}
}

// The placement is computed anew after each change of the registry, also in the largest clusters.
func BenchmarkLargeMap(b *testing.B) {
	var tokens []ring.Token
	for i := range uint64(500) {
		indices := make([]uint32, 64)
		for k := range indices {
			indices[k] = uint32(k) * Candidates
		}
		tokens = append(tokens, Tokens(key(i), indices)...)
	}
	zone := func(n ident.NodeID) string { return string(rune('a' + n[0]%3)) }
	for b.Loop() {
		newTestMap(b, tokens, slot.Uniform(slot.Count), 3, zone)
	}
}
