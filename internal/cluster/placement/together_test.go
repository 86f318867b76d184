package placement

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/ring"
)

func randomSlots(random *rand.Rand, n int) (slots []uint16) {
	for range n {
		slots = append(slots, uint16(random.IntN(slot.Count)))
	}
	return slots
}

func newEvenMap(t *testing.T, tokens []ring.Token, slots *slot.Map, replicas int, zone ZoneOf, together []uint16) *Map {
	t.Helper()
	m, err := NewMap(tokens, slots, replicas, zone, together...)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// busiest returns the most slots that one node has as one of the first targets.
func busiest(m *Map, slots []uint16, targets int) (most int) {
	has := map[ident.NodeID]int{}
	for _, s := range slots {
		for _, n := range m.Targets(m.slots.Tablet(s))[:targets] {
			has[n]++
			most = max(most, has[n])
		}
	}
	return most
}

// Twelve nodes share the work of 24 queues, of which the fair share is to lead 2 and hold 6. Run with -v to see the figures.
func TestSlotsThatAreKeptTogetherAreShared(t *testing.T) {
	const runs = 100
	tokens := grow(t, 700, balanced, 3, nil, slices.Repeat([]float64{1}, 12), func([]ring.Token) {})
	plain := newTestMap(t, tokens, slot.Uniform(32), 3, nil)
	var ledBefore, heldBefore, led, held, copies float64
	for seed := range uint64(runs) {
		queues := randomSlots(rand.New(rand.NewPCG(seed, 2)), 24)
		m := newEvenMap(t, tokens, plain.slots, 3, nil, queues)
		ledBefore, heldBefore = ledBefore+float64(busiest(plain, queues, 1))/runs, heldBefore+float64(busiest(plain, queues, 3))/runs
		led, held = led+float64(busiest(m, queues, 1))/runs, held+float64(busiest(m, queues, 3))/runs
		some := queues[:1+seed%24]
		copies += float64(changes(newEvenMap(t, tokens, plain.slots, 3, nil, some[1:]), newEvenMap(t, tokens, plain.slots, 3, nil, some))) / runs
	}
	t.Logf("the busiest node leads %.1f instead of %.1f, and holds %.1f instead of %.1f; a further queue moves %.1f replicas", led, ledBefore, held, heldBefore, copies)
	if led > 3.5 || held > 6.5 || copies > 7 {
		t.Error("want at most 3.5, 6.5 and 7")
	}
}

// With as many nodes as replicas, only leaders can be evened out.
func TestThreeNodesShareTheLead(t *testing.T) {
	tokens := grow(t, 701, balanced, 3, nil, []float64{1, 1, 1}, func([]ring.Token) {})
	plain := newTestMap(t, tokens, slot.Uniform(16), 3, nil)
	var queues []uint16
	for tablet := range plain.slots.Tablets() {
		if plain.Targets(tablet)[0] == plain.Targets(0)[0] && len(queues) < 3 {
			queues = append(queues, uint16(tablet))
		}
	}
	if before, after := busiest(plain, queues, 1), busiest(newEvenMap(t, tokens, plain.slots, 3, nil, queues), queues, 1); before != 3 || after != 1 {
		t.Errorf("one node leads %d of three queues, and %d before", after, before)
	}
}

// Exchanges cost no tablet a replica or a zone, and give no node more tablets. The order of the slots does not matter.
func TestExchangesKeepZonesAndShares(t *testing.T) {
	exchanged := 0
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 3))
		weights := make([]float64, 3+random.IntN(8))
		zones, zone := 1+random.IntN(5), map[ident.NodeID]string{}
		for i := range weights {
			weights[i] = []float64{0.5, 1, 1, 1, 2}[random.IntN(5)]
			zone[ident.NodeOf(key((800+seed)<<32+uint64(i)))] = strconv.Itoa(random.IntN(zones))
		}
		zoneOf := func(id ident.NodeID) string { return zone[id] }
		distinct := func(nodes []ident.NodeID) [2]int {
			ids, names := map[ident.NodeID]bool{}, map[string]bool{}
			for _, n := range nodes {
				ids[n], names[zone[n]] = true, true
			}
			return [2]int{len(ids), len(names)}
		}
		tokens := grow(t, 800+seed, balanced, 3, zoneOf, weights, func([]ring.Token) {})
		for more := range 20 {
			slots, replicas, together := fewTablets(random, len(weights), more), 1+random.IntN(5), randomSlots(random, 1+random.IntN(40))
			plain, m := newTestMap(t, tokens, slots, replicas, zoneOf), newEvenMap(t, tokens, slots, replicas, zoneOf, together)
			checkBounds(t, m)
			exchanged += changes(plain, m)
			counted := map[ident.NodeID]Load{}
			for tablet := range slots.Tablets() {
				if got, want := distinct(m.Targets(tablet)), distinct(plain.Targets(tablet)); got != want {
					t.Fatalf("seed %d: tablet %d has %v nodes and zones, want %v", seed, tablet, got, want)
				}
				for rank, n := range m.Targets(tablet) {
					l := counted[n]
					counted[n] = Load{Tokens: plain.Load(n).Tokens, First: l.First + 1 - min(rank, 1), Holds: l.Holds + 1}
				}
			}
			for n, l := range counted {
				if l.Holds != plain.Load(n).Holds || l != m.Load(n) {
					t.Fatalf("seed %d: a node has %+v and reports %+v, want %+v", seed, l, m.Load(n), plain.Load(n))
				}
			}
			slices.Reverse(together)
			if !slices.Equal(m.targets, newEvenMap(t, tokens, slots, replicas, zoneOf, together).targets) {
				t.Fatalf("seed %d: the order of the slots matters", seed)
			}
		}
	}
	if exchanged == 0 {
		t.Error("no target was exchanged")
	}
}
