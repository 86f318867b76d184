package ring

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/short"
)

var merges = flag.Uint64("merges", 1, "how many seeds of each kind of merging rings are told")

// parted is a world in which a partition splits the machines into sides. Every node is acquainted with all others,
// including dead ones.
type parted struct {
	*churn
	side   map[ident.NodeID]int
	placed map[ident.NodeID][]time.Duration // times at which each node asked another for the place of a token
}

// newParted returns a world whose machines have converged to one ring.
func newParted(t *testing.T, seed uint64, r, machines, tokens int) *parted {
	t.Helper()
	cfg := LAN()
	cfg.Successors, cfg.MaxSuccessors = r, 4*r
	p := &parted{
		churn: newChurn(t, cfg, seed, machines, tokens), side: map[ident.NodeID]int{},
		placed: map[ident.NodeID][]time.Duration{},
	}
	p.after = nil
	p.until(time.Minute, "one ring to begin with", p.settled)
	p.setMergeContacts()
	p.cut = func(from, to ident.NodeID) bool { return p.side[from] != p.side[to] }
	p.trace = func(from, _ ident.NodeID, m *Message) {
		if m.Kind == Find && m.To == (ID{}) && !m.Joining {
			p.placed[from] = append(p.placed[from], p.now)
		}
	}
	return p
}

func (p *parted) setMergeContacts() {
	for _, id := range p.order {
		if r := p.rings[id]; r != nil {
			r.SetMergeContacts(p.now, p.order)
		}
	}
}

// split assigns each machine to a random side; no side stays empty.
func (p *parted) split(sides int) {
	all := slices.Clone(p.order)
	p.rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	for i, id := range all {
		p.side[id] = p.rng.IntN(sides)
		if i < sides {
			p.side[id] = i
		}
	}
}

// others returns the live nodes of all other sides.
func (p *parted) others(side int) (ids []ident.NodeID) {
	for _, id := range p.order {
		if p.alive(id) && p.side[id] != side {
			ids = append(ids, id)
		}
	}
	return ids
}

// apart reports whether the tokens of each side form one ideal ring of their own.
func (p *parted) apart(sides int) bool {
	for side := range sides {
		if !p.alone(side, p.settled) {
			return false
		}
	}
	return true
}

// alone evaluates cond as if only the nodes of one side existed.
func (p *parted) alone(side int, cond func() bool) bool {
	all := p.rings
	p.rings = map[ident.NodeID]*Ring{}
	for id, r := range all {
		if p.side[id] == side {
			p.rings[id] = r
		}
	}
	ok := cond()
	p.rings = all
	return ok
}

// change kills or adds a machine on one side. It stays within Zave's assumption from that side's view, in which all
// other sides are dead.
func (p *parted) change(side, tokens int) {
	id := p.order[p.rng.IntN(len(p.order))]
	switch gone := append(p.others(side), id); {
	case p.rng.IntN(2) == 0 && p.side[id] == side && p.alive(id) && p.violation(true, gone...) == "":
		p.kill(id)
		p.did["death"]++
	case len(p.order) < 16:
		n := len(p.order) + 1
		p.side[nodeID(n)] = side
		p.enter(n, 1+p.rng.IntN(tokens))
	}
	p.setMergeContacts()
}

// heal ends the partition and waits for one ring; it returns the time taken. Until then every member must keep a live
// successor and every list its order.
func (p *parted) heal() time.Duration {
	p.t.Helper()
	clear(p.side)
	begun := p.now
	p.after = func() {
		if !p.changed() {
			return
		}
		for _, c := range p.chains(false) {
			if len(p.rings) > 1 && !slices.ContainsFunc(c.List, func(t Token) bool { return p.alive(t.Node) }) || !inOrder(c.Head.ID, c.List) {
				p.dump()
				p.t.Fatalf("while the rings merge, %v has %v", c.Head, c.List)
			}
		}
	}
	p.until(2*time.Minute, "one ring again", p.settled)
	took := p.now - begun
	// From here on the invariant must hold again, and no two tokens may own the same identifier.
	p.after, p.alarms = p.check, nil // alarms during the partition are expected
	p.gentle = true
	p.run(20 * time.Second)
	p.after = nil
	for range 20 {
		key := p.randomID()
		at := p.members()[0].Node
		if res := p.lookup(at, key, Mode(p.rng.IntN(2))); res.Err != nil || res.Owner != p.successorOf(key) {
			p.t.Fatalf("after the merge %v is found on %v (%v), want %v", key.Short(), res.Owner, res.Err, p.successorOf(key))
		}
	}
	return took
}

// paced checks the cost of merging: a node places at most mergeWidth tokens in an interval.
func (p *parted) paced() {
	p.t.Helper()
	for id, times := range p.placed {
		for i := range times {
			// The first query of a sweep may arrive late, which brings the second one closer to it.
			if j := i + mergeWidth + 1; j < len(times) && times[j]-times[i] < p.cfg.StabilizeEvery-100*time.Millisecond {
				p.t.Errorf("node %v placed %d tokens within %v", id.Short(), j-i+1, times[j]-times[i])
			}
		}
	}
}

// rounds returns the maximum number of stabilization intervals for merging the rings of these tests: a few to detect
// the other ring, one per mergeWidth tokens of a node, and a few to detect failures and update lists.
func rounds(tokens int) time.Duration { return time.Duration(20 + tokens/mergeWidth) }

// A long partition leaves two or three rings, and machines die and join on each side. After the partition heals there
// must be one ring again, soon and at a bounded cost, and Zave's invariant must hold in it. Otherwise lookups would
// lead clients to nodes that never held their keys.
func TestRingsMerge(t *testing.T) {
	for _, c := range short.First(3, []struct{ r, machines, tokens, sides int }{
		{2, 9, 4, 2}, {2, 10, 3, 3}, {3, 12, 2, 2}, {4, 6, 17, 2}, {2, 12, 1, 2},
	}) {
		for seed := range uint64(*merges) {
			t.Run(fmt.Sprintf("r=%d/tokens=%d/sides=%d/seed=%d", c.r, c.tokens, c.sides, seed), func(t *testing.T) {
				p := newParted(t, seed, c.r, c.machines, c.tokens)
				p.split(c.sides)
				p.run(30 * time.Second)
				if c.tokens > c.r && !p.apart(c.sides) { // the only token of a side cannot form a ring
					p.dump()
					t.Fatal("the sides have no rings of their own")
				}
				for range 6 {
					p.change(p.rng.IntN(c.sides), c.tokens)
					p.run(time.Duration(p.rng.Int64N(int64(4 * time.Second))))
				}
				took := p.heal()
				if limit := rounds(c.tokens) * p.cfg.StabilizeEvery; took > limit {
					t.Errorf("it took %v until there was one ring, want at most %v", took, limit)
				}
				p.paced()
				t.Logf("%d nodes, %d tokens, %v: one ring after %v", len(p.rings), len(p.members()), p.did, took.Round(time.Millisecond))
			})
		}
	}
}

// Rings also merge after an unstable partition, or one that blocked messages in one direction only.
func TestRingsMergeAfterAnUnsteadyPartition(t *testing.T) {
	for seed := range uint64(*merges) {
		for _, what := range []string{"flapping", "one direction"} {
			t.Run(fmt.Sprintf("%s/seed=%d", what, seed), func(t *testing.T) {
				p := newParted(t, 100+seed, 2, 10, 3)
				p.split(2)
				if what == "one direction" {
					p.cut = func(from, to ident.NodeID) bool { return p.side[from] < p.side[to] }
					p.run(time.Minute)
				} else {
					apart := false
					p.cut = func(from, to ident.NodeID) bool { return apart && p.side[from] != p.side[to] }
					for range 30 {
						apart = !apart
						p.run(time.Duration(p.rng.Int64N(int64(6 * time.Second))))
					}
				}
				if took, limit := p.heal(), rounds(3)*p.cfg.StabilizeEvery; took > limit {
					t.Errorf("it took %v until there was one ring, want at most %v", took, limit)
				}
			})
		}
	}
}

// In a ring that winds around twice every token sees a valid ring, but half of the lookups fail. No step of the papers
// repairs it; placing tokens through other nodes does.
func TestRingThatWindsTwiceIsMended(t *testing.T) {
	cfg := LAN()
	cfg.Bits, cfg.Successors, cfg.MaxSuccessors = 6, 2, 2
	wind := func() *world {
		w := newWorld(t, cfg, 1)
		turn := []uint64{2, 12, 22, 32, 42, 52, 7, 17, 27, 37, 47, 57} // each token is followed by its successor
		at := func(i int) Token {
			n := turn[(i+len(turn))%len(turn)]
			return Token{six.Of(n), nodeID(int(n))}
		}
		for i := range turn {
			list := []Token{at(i + 1), at(i + 2)}
			if !inOrder(at(i).ID, list) {
				list = list[:1]
			}
			s := Snapshot{Node: at(i).Node, Tokens: []TokenState{
				{ID: at(i).ID, Phase: Member, Confirmed: true, Predecessor: at(i - 1), Successors: list},
			}}
			if err := w.node(at(i).Node, at(i).ID).Restore(0, s); err != nil {
				t.Fatal(err)
			}
		}
		return w
	}
	w := wind()
	w.run(time.Minute)
	if w.settled() {
		t.Fatal("a ring that winds twice mends by itself: this test shows nothing")
	}
	w = wind()
	for _, r := range w.rings {
		r.SetMergeContacts(0, w.order)
	}
	w.until(rounds(1)*time.Second, "one ring that winds once", w.settled)
}

// While there is only one ring, the search for others costs an occasional lookup. A dead member costs one unanswered
// message; it must not make a node suspect another ring, and no state may grow.
func TestSearchForRingsIsCheap(t *testing.T) {
	p := newParted(t, 200, 2, 6, 4)
	p.kill(nodeID(3))
	p.until(time.Minute, "the others are one ring", p.settled)
	clear(p.placed)
	const span = 10 * time.Minute
	p.log = nil
	p.run(span)
	for id, times := range p.placed {
		if most := int(span/p.cfg.withDefaults().MergeEvery) * 3 / 2; len(times) > most {
			t.Errorf("node %v asked %d others in %v, want at most %d", id.Short(), len(times), span, most)
		}
	}
	for id, r := range p.rings {
		if !r.merge.through.IsZero() || len(r.merge.contacts) > maxMergeContacts || len(r.lookups.flight) > 2 {
			t.Errorf("node %v: %+v, %d lookups in flight", id.Short(), r.merge, len(r.lookups.flight))
		}
	}
	many := make([]ident.NodeID, 3*maxMergeContacts)
	for i := range many {
		many[i] = nodeID(i + 1)
	}
	r := p.rings[nodeID(1)]
	r.SetMergeContacts(p.now, many)
	if len(r.merge.contacts) != maxMergeContacts {
		t.Errorf("%d nodes are known, want %d", len(r.merge.contacts), maxMergeContacts)
	}
	r.SetMergeContacts(p.now, nil)
	if r.nextMerge() != 1<<63-1 {
		t.Error("a node without acquaintances still schedules a search")
	}
}
