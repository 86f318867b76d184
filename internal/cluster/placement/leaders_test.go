package placement

import (
	"fmt"
	"hash/fnv"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// drawnRing returns a ring whose nodes have 32 tokens, or up to heaviest times as many.
func drawnRing(random *rand.Rand, nodes, heaviest int) (tokens []ring.Token) {
	for range nodes {
		indices := make([]uint32, 32*(1+random.IntN(heaviest)))
		for k := range indices {
			indices[k] = uint32(k) * Candidates
		}
		tokens = append(tokens, Tokens(key(random.Uint64()), indices)...)
	}
	return tokens
}

// No node does more than its share of the leaders' work, and no data moves for that. The result is part of the format: nodes that
// disagreed would hand a tablet back and forth.
func TestEvenLeaders(t *testing.T) {
	random, sum := rand.New(rand.NewPCG(1, 2)), fnv.New64a()
	for _, c := range []struct{ nodes, tablets, heaviest, zones int }{
		{3, 1, 1, 1}, {3, 16, 1, 1}, {4, 8, 1, 3}, {6, 16, 1, 1}, {12, 32, 1, 1}, {12, 128, 1, 1}, {8, 64, 3, 1}, {9, 64, 2, 2},
	} {
		for range 10 {
			zone := func(n ident.NodeID) string { return strconv.Itoa(int(n[0]) % c.zones) }
			m := newTestMap(t, drawnRing(random, c.nodes, c.heaviest), slot.Uniform(c.tablets), 3, zone)
			before, even := slices.Clone(m.targets), m.EvenLeaders()
			if changes(m, even)+changes(even, m) > 0 || !slices.Equal(before, m.targets) {
				t.Fatalf("%+v: the replicas or the first map have changed", c)
			}
			leads := map[ident.NodeID]int{}
			for tablet := range m.slots.Tablets() {
				leads[even.Targets(tablet)[0]]++
			}
			for i, fair := range m.fair(1) {
				load, n := even.load[i], leads[m.circle.nodes[i]]
				if n != load.First || float64(n) >= fair+1 || n < min(int(math.Floor(fair)), load.Holds) {
					t.Errorf("%+v: a node with %+v leads %d tablets, and its share is %.2f", c, load, n, fair)
				}
			}
			if !slices.Equal(even.EvenLeaders().targets, even.targets) {
				t.Errorf("%+v: leaders move although they are even", c)
			}
			fmt.Fprint(sum, even.targets)
		}
	}
	if got := sum.Sum64(); got != 0x4fe4ba7d460e9172 {
		t.Errorf("the placement has the checksum %#x: a change needs a new format", got)
	}
}

// With leader zones no data moves, a preferred node leads each tablet that has one, and these nodes lead even shares, as far as their replicas allow.
func TestPreferLeaders(t *testing.T) {
	random, sum := rand.New(rand.NewPCG(3, 4)), fnv.New64a()
	for _, c := range []struct{ nodes, tablets, zones, preferred int }{{3, 16, 3, 2}, {6, 64, 3, 1}, {9, 64, 3, 2}, {12, 128, 6, 1}, {4, 8, 2, 0}} {
		tokens, zones := drawnRing(random, c.nodes, 1), map[ident.NodeID]int{}
		for _, token := range tokens {
			if _, known := zones[token.Node]; !known {
				zones[token.Node] = len(zones) % c.zones
			}
		}
		preferred := func(n ident.NodeID) bool { return zones[n] < c.preferred }
		m := newTestMap(t, tokens, slot.Uniform(c.tablets), 3, func(n ident.NodeID) string { return strconv.Itoa(zones[n]) }).EvenLeaders()
		near, leads := m.PreferLeaders(preferred), map[ident.NodeID]int{}
		if changes(m, near)+changes(near, m) > 0 || c.preferred == 0 && near != m {
			t.Fatalf("%+v: the placement has changed", c)
		}
		for tablet := range m.slots.Tablets() {
			targets := near.Targets(tablet)
			leads[targets[0]]++
			if other := slices.IndexFunc(targets, func(n ident.NodeID) bool { return !preferred(n) }); other >= 0 && slices.ContainsFunc(targets[other:], preferred) {
				t.Errorf("%+v: a preferred node follows another one in tablet %d", c, tablet)
			}
		}
		for a := range zones {
			for b := range zones {
				if preferred(a) && preferred(b) && leads[a] > leads[b]+1 && leads[b] < near.Load(b).Holds || leads[a] != near.Load(a).First {
					t.Errorf("%+v: a node with %+v leads %d tablets, and another one %d", c, near.Load(a), leads[a], leads[b])
				}
			}
		}
		fmt.Fprint(sum, near.targets)
	}
	if got := sum.Sum64(); got != 0x4e357af59822c8e3 {
		t.Errorf("the placement has the checksum %#x: a change needs a new format", got)
	}
}

func BenchmarkEvenLeaders(b *testing.B) {
	for _, nodes := range []int{3, 500, 4096} {
		m := newTestMap(b, drawnRing(rand.New(rand.NewPCG(1, 2)), nodes, 1), slot.Uniform(slot.Count), 3, nil)
		b.Run(strconv.Itoa(nodes), func(b *testing.B) {
			for b.Loop() {
				m.EvenLeaders()
			}
		})
	}
}
