package ring

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// All nodes of a cluster lose power and restart in any order within seconds. One of them recreates the ring and all
// others join it. Two rings would split the cluster, and without a ring it would stay unavailable.
func TestReviveMakesOneRing(t *testing.T) {
	for seed := range uint64(30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			cfg := LAN()
			cfg.Successors, cfg.MaxSuccessors = 2, 8
			w := newWorld(t, cfg, seed)
			w.delay = func(_, _ ident.NodeID) time.Duration {
				return time.Millisecond + time.Duration(w.rng.Int64N(int64(20*time.Millisecond)))
			}
			n := 1 + int(seed)%5
			var all []ident.NodeID
			for i := range n {
				all = append(all, nodeID(i+1))
			}
			w.rng.Shuffle(n, func(i, j int) { all[i], all[j] = all[j], all[i] })
			for _, id := range all {
				r := w.node(id, w.randomID(), w.randomID(), w.randomID(), w.randomID())
				if err := r.Revive(w.now, all, nil); err != nil {
					t.Fatal(err)
				}
				w.collect(id)
				w.run(time.Duration(w.rng.Int64N(int64(time.Second))))
			}
			w.until(20*time.Second, "one ring of all", w.settled)
			created := 0
			for _, line := range w.log {
				if strings.Contains(line, Created.String()) {
					created++
				}
			}
			if created != 4 {
				t.Errorf("%d tokens created a ring, want the 4 of one node", created)
			}
		})
	}
}

// A minority that is cut off does not create a ring, because the other nodes may be in one.
func TestReviveNeedsMajority(t *testing.T) {
	cfg := LAN()
	cfg.Successors, cfg.MaxSuccessors = 2, 8
	w := newWorld(t, cfg, 1)
	members := []ident.NodeID{nodeID(1), nodeID(2), nodeID(3), nodeID(4)}
	for _, id := range members[:2] {
		if err := w.node(id, w.randomID(), w.randomID(), w.randomID()).Revive(0, members, nil); err != nil {
			t.Fatal(err)
		}
	}
	w.run(time.Minute)
	if got := w.members(); len(got) > 0 {
		t.Errorf("two of four nodes created a ring: %v", got)
	}
	if err := w.node(nodeID(3), w.randomID(), w.randomID(), w.randomID()).Revive(w.now, members, nil); err != nil {
		t.Fatal(err)
	}
	w.until(20*time.Second, "one ring of three", w.settled)
}

// A node that restarts while the others are still in a ring joins that ring.
func TestReviveJoinsTheRingThatIs(t *testing.T) {
	cfg := LAN()
	cfg.Successors, cfg.MaxSuccessors = 2, 8
	w := newWorld(t, cfg, 1)
	if err := w.node(nodeID(2), w.randomID(), w.randomID(), w.randomID()).Create(0); err != nil {
		t.Fatal(err)
	}
	w.collect(nodeID(2))
	r := w.node(nodeID(1), w.randomID(), w.randomID(), w.randomID())
	if err := r.Revive(0, []ident.NodeID{nodeID(1), nodeID(2)}, nil); err != nil {
		t.Fatal(err)
	}
	w.until(20*time.Second, "one ring of both", w.settled)
	if err := r.Revive(w.now, w.order, nil); !errors.Is(err, ErrMember) {
		t.Errorf("reviving a member: %v", err)
	}
}

// If a node restarts before the others have noticed its absence, their lists still contain its tokens, and its queries
// lead back to itself. Its own answer must not count as another node's vote, or it would create a ring alone.
func TestReviveDoesNotAskItself(t *testing.T) {
	for seed := range uint64(20) {
		w, all, tokens := threeRevived(t, seed)
		w.log = nil
		back := all[seed%3]
		w.kill(back)
		if err := w.node(back, tokens[back]...).Revive(w.now, all, nil); err != nil {
			t.Fatal(err)
		}
		w.collect(back)
		w.until(20*time.Second, "one ring again", w.settled)
		for _, line := range w.log {
			if strings.Contains(line, Created.String()) {
				t.Fatalf("seed %d: the node created a second ring: %s", seed, line)
			}
		}
	}
}

// A node whose registry wrongly marks all others as down rejoins their ring, because its records may be outdated. In a
// ring of its own it would answer for the whole cluster until the two rings had merged.
func TestReviveAsksThoseCalledDown(t *testing.T) {
	for seed := range uint64(20) {
		w, all, tokens := threeRevived(t, seed)
		back := all[seed%3]
		w.kill(back)
		w.run(time.Duration(w.rng.Int64N(int64(5 * time.Second))))
		w.log = nil
		if err := w.node(back, tokens[back]...).Revive(w.now, []ident.NodeID{back}, all); err != nil {
			t.Fatal(err)
		}
		w.collect(back)
		w.until(20*time.Second, "one ring again", w.settled)
		for _, line := range w.log {
			if strings.Contains(line, Created.String()) {
				t.Fatalf("seed %d: the node created a second ring: %s", seed, line)
			}
		}
	}
}

// The surviving nodes of a cluster do not wait for ever for members that are marked down and stay away.
func TestReviveGoesOnWithoutTheDead(t *testing.T) {
	cfg := LAN()
	cfg.Successors, cfg.MaxSuccessors = 2, 8
	for n := 1; n <= 3; n++ {
		w := newWorld(t, cfg, uint64(n))
		left := []ident.NodeID{nodeID(1), nodeID(2), nodeID(3)}[:n]
		for _, id := range left {
			r := w.node(id, w.randomID(), w.randomID(), w.randomID())
			if err := r.Revive(w.now, left, []ident.NodeID{nodeID(4), nodeID(5), nodeID(6)}); err != nil {
				t.Fatal(err)
			}
			w.collect(id)
		}
		w.until(20*time.Second, "one ring of the surviving nodes", w.settled)
		if w.now < 3*cfg.StabilizeEvery {
			t.Errorf("%d nodes made a ring after %v, before the others could answer", n, w.now)
		}
	}
}

// A majority of all members does not wait for members that are marked down and are dead. If those are in a ring, the
// majority finds that ring.
func TestAMajorityDoesNotWaitForTheDead(t *testing.T) {
	cfg := LAN()
	cfg.Successors, cfg.MaxSuccessors = 2, 8
	for seed := range uint64(20) {
		for _, dead := range []bool{true, false} {
			w := newWorld(t, cfg, seed)
			all := []ident.NodeID{nodeID(1), nodeID(2), nodeID(3), nodeID(4), nodeID(5)}
			w.rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
			back, down := all[:3], all[3:]
			for _, id := range down {
				if dead {
					continue
				}
				if err := w.node(id, w.randomID(), w.randomID(), w.randomID()).Revive(w.now, down, nil); err != nil {
					t.Fatal(err)
				}
				w.collect(id)
			}
			w.run(10 * time.Second)
			w.log = nil
			began := w.now
			for _, id := range back {
				r := w.node(id, w.randomID(), w.randomID(), w.randomID())
				for _, other := range down {
					r.NodeDown(w.now, other) // not connected yet, or no longer
				}
				if err := r.Revive(w.now, back, down); err != nil {
					t.Fatal(err)
				}
				w.collect(id)
			}
			if dead {
				w.until(cfg.StabilizeEvery, "a ring of the present nodes", func() bool { return len(w.members()) > 0 })
			}
			w.until(20*time.Second, "one ring", func() bool { return len(w.members()) >= 3*len(back) && w.settled() })
			for _, line := range w.log {
				if !dead && strings.Contains(line, Created.String()) {
					t.Fatalf("seed %d: a second ring was created beside that of the nodes marked down: %s", seed, line)
				}
			}
			if dead {
				t.Logf("seed %d: %v", seed, w.now-began)
			}
		}
	}
}

// A node that waits for another node's vote stops waiting when that node has left for good.
func TestReviveGoesOnWithoutWhoHasLeft(t *testing.T) {
	cfg := LAN()
	cfg.Successors, cfg.MaxSuccessors = 2, 8
	w := newWorld(t, cfg, 1)
	self, other := nodeID(1), nodeID(2)
	r := w.node(self, w.randomID(), w.randomID(), w.randomID())
	if err := r.Revive(w.now, []ident.NodeID{self, other}, nil); err != nil {
		t.Fatal(err)
	}
	w.run(20 * time.Second)
	if !r.Reviving() {
		t.Fatal("one of two nodes created a ring or stopped waiting")
	}
	if err := r.Revive(w.now, []ident.NodeID{self}, nil); err != nil {
		t.Fatal(err)
	}
	w.collect(self)
	w.until(20*time.Second, "a ring of its own", w.settled)
}

// threeRevived returns a world in which three nodes with four tokens each have recreated their ring.
func threeRevived(t *testing.T, seed uint64) (w *world, all []ident.NodeID, tokens map[ident.NodeID][]ID) {
	t.Helper()
	cfg := LAN()
	cfg.Successors, cfg.MaxSuccessors = 2, 8
	w = newWorld(t, cfg, seed)
	all, tokens = []ident.NodeID{nodeID(1), nodeID(2), nodeID(3)}, map[ident.NodeID][]ID{}
	for _, id := range all {
		tokens[id] = []ID{w.randomID(), w.randomID(), w.randomID(), w.randomID()}
		if err := w.node(id, tokens[id]...).Revive(w.now, all, nil); err != nil {
			t.Fatal(err)
		}
		w.collect(id)
	}
	w.until(20*time.Second, "one ring", w.settled)
	return w, all, tokens
}

// A node that leaves the ring to rejoin at another position does not vote for a node that restarts at the same time.
// The two would be a majority of three and create a second ring, while the third node continues the existing one.
func TestWhoChangesPlacesMakesNoRing(t *testing.T) {
	for seed := range uint64(20) {
		w, all, tokens := threeRevived(t, seed)
		starts, moves := all[seed%3], all[(seed+1)%3]
		w.kill(starts)
		w.run(time.Second)
		w.log = nil
		w.rings[moves].Leave(w.now)
		w.collect(moves)
		w.kill(moves)
		r := w.node(moves, w.randomID(), w.randomID(), w.randomID(), w.randomID())
		r.Abstain(w.now)
		if err := r.Revive(w.now, all, nil); err != nil {
			t.Fatal(err)
		}
		w.collect(moves)
		if err := w.node(starts, tokens[starts]...).Revive(w.now, all, nil); err != nil {
			t.Fatal(err)
		}
		w.collect(starts)
		w.until(20*time.Second, "one ring again", w.settled)
		for _, line := range w.log {
			if strings.Contains(line, Created.String()) {
				t.Fatalf("seed %d: a second ring was created: %s", seed, line)
			}
		}
	}
}

// A node that has left for good but still runs does not vote either.
func TestWhoHasLeftMakesNoRing(t *testing.T) {
	for seed := range uint64(20) {
		w, all, tokens := threeRevived(t, seed)
		starts, leaves := all[seed%3], all[(seed+1)%3]
		w.kill(starts)
		w.run(time.Second)
		w.log = nil
		w.rings[leaves].Leave(w.now)
		w.collect(leaves)
		if err := w.node(starts, tokens[starts]...).Revive(w.now, all, nil); err != nil {
			t.Fatal(err)
		}
		w.collect(starts)
		w.run(10 * time.Second)
		for _, line := range w.log {
			if strings.Contains(line, Created.String()) {
				t.Fatalf("seed %d: a second ring was created: %s", seed, line)
			}
		}
	}
}

// A node that joins for the first time does not vote either: it does not know whether a ring exists.
func TestWhoComesAnewMakesNoRing(t *testing.T) {
	cfg := LAN()
	cfg.Successors, cfg.MaxSuccessors = 2, 8
	for seed := range uint64(20) {
		w := newWorld(t, cfg, seed)
		all := []ident.NodeID{nodeID(1), nodeID(2), nodeID(3)}
		starts, stays, comes := all[seed%3], all[(seed+1)%3], all[(seed+2)%3]
		tokens := map[ident.NodeID][]ID{}
		for _, id := range []ident.NodeID{starts, stays} {
			tokens[id] = []ID{w.randomID(), w.randomID(), w.randomID(), w.randomID()}
			if err := w.node(id, tokens[id]...).Revive(w.now, []ident.NodeID{starts, stays}, nil); err != nil {
				t.Fatal(err)
			}
			w.collect(id)
		}
		w.until(20*time.Second, "one ring", w.settled)
		w.kill(starts)
		w.log = nil
		if err := w.node(comes, w.randomID(), w.randomID(), w.randomID()).Join(w.now, []ident.NodeID{starts, stays}); err != nil {
			t.Fatal(err)
		}
		w.collect(comes)
		if err := w.node(starts, tokens[starts]...).Revive(w.now, all, nil); err != nil {
			t.Fatal(err)
		}
		w.collect(starts)
		w.until(20*time.Second, "one ring again", w.settled)
		for _, line := range w.log {
			if strings.Contains(line, Created.String()) {
				t.Fatalf("seed %d: a second ring was created: %s", seed, line)
			}
		}
	}
}

// A bare majority of many nodes restarts after all have failed. Unconnected nodes must be asked last and one at a time,
// or the votes of the present nodes would expire before all of them have been asked.
func TestABareMajorityMakesTheRing(t *testing.T) {
	cfg := LAN()
	cfg.Successors, cfg.MaxSuccessors = 2, 8
	for _, n := range []int{9, 21, 41} {
		w := newWorld(t, cfg, uint64(n))
		var all []ident.NodeID
		for i := range n {
			all = append(all, nodeID(i+1))
		}
		w.rng.Shuffle(n, func(i, j int) { all[i], all[j] = all[j], all[i] })
		back, away := all[:n/2+1], all[n/2+1:]
		for _, id := range back {
			r := w.node(id, w.randomID(), w.randomID(), w.randomID())
			for _, gone := range away {
				r.NodeDown(w.now, gone)
			}
			if err := r.Revive(w.now, all, nil); err != nil {
				t.Fatal(err)
			}
			w.collect(id)
		}
		w.until(10*time.Second, fmt.Sprintf("a ring of %d of %d", len(back), n), func() bool { return len(w.members()) > 0 })
		w.until(20*time.Second, "one ring", w.settled)
	}
}

// Two nodes restart at the same time, and one of them remembers fewer members than there are, so that the two are a
// majority of its list. They must not create a ring, because the other node looks for the existing one before it votes.
func TestWhoHasNotLookedGivesNoVote(t *testing.T) {
	cfg := Local()
	cfg.Successors, cfg.MaxSuccessors = 2, 8
	for seed := range uint64(20) {
		w := newWorld(t, cfg, seed)
		var all []ident.NodeID
		tokens := map[ident.NodeID][]ID{}
		for i := range 5 {
			id := nodeID(i + 1)
			tokens[id] = []ID{w.randomID(), w.randomID(), w.randomID(), w.randomID()}
			r, err := w.node(id, tokens[id]...), error(nil)
			if i == 0 {
				err = r.Create(w.now)
			} else {
				err = r.Join(w.now, all)
			}
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, id)
			w.collect(id)
			w.until(20*time.Second, "one ring", w.settled)
		}
		w.kill(all[0])
		w.kill(all[1])
		w.run(4 * time.Second)
		w.log = nil
		for i, known := range [][]ident.NodeID{all[:3], all} {
			if err := w.node(all[i], tokens[all[i]]...).Revive(w.now, known, nil); err != nil {
				t.Fatal(err)
			}
			w.collect(all[i])
		}
		w.until(20*time.Second, "one ring again", w.settled)
		for _, line := range w.log {
			if strings.Contains(line, Created.String()) {
				t.Fatalf("seed %d: a second ring was created: %s", seed, line)
			}
		}
	}
}
