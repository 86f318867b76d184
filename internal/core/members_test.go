package core_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// The last node cannot leave. It must refuse, or the caller would wait forever.
func TestLastNodeCannotLeave(t *testing.T) {
	w := newRing(t, 71, 1)
	n := w.nodes[0]
	var left error
	told := false
	n.Leave(func(err error) { left, told = err, true })
	w.until(6*time.Second, "an answer", func() bool { return told })
	if left == nil {
		t.Error("the last node left")
	}
	w.run(time.Second)
	if s := w.state(n); s != registry.Up {
		t.Errorf("the last node is %s afterwards", s)
	}
	w.must(n, "SET", "a", "b")
}

// The final command of a leaving node may be delayed. By then the node may have been marked down and up again, which
// ends its leave, and hold new replicas. The command must not remove it, or those tablets would lose the replicas for
// good.
func TestALateFarewellRemovesNobody(t *testing.T) {
	for _, states := range [][]registry.State{{registry.Down}, {registry.Down, registry.Up}} {
		w := newRing(t, 73, 4)
		gone := w.nodes[3]
		gone.Leave(func(error) {})
		w.until(time.Minute, "the handover of all replicas", func() bool { return gone.Core().ReplicaCount() == 0 })
		l := w.Leader(core.System)
		l.Do(func(c *core.Core) {
			for _, s := range states {
				c.Change(registry.Command{SetState: &registry.SetState{ID: gone.Node(), State: s, Boot: gone.Core().Membership().Process().Boot}}, func(err error) {
					if err != nil {
						t.Errorf("the node could not be marked %s: %v", s, err)
					}
				})
			}
		})
		var last registry.State
		seen := map[registry.State]bool{}
		w.until(time.Minute, "the end of the leave", func() bool {
			if m, ok := l.Core().Membership().Registry().Member(gone.Node()); ok {
				last, seen[m.State] = m.State, true
			} else if last != registry.Leaving {
				t.Fatalf("the node was removed while it was marked %s", last)
			}
			return !gone.Running()
		})
		if !seen[registry.Down] && !seen[registry.Up] {
			t.Error("the node was leaving all the time: the test proves nothing")
		}
		w.settled(time.Minute)
	}
}

// A node that is marked down while it leaves still leaves after its return, even if the next registry that it receives
// no longer says so.
func TestLeaveSurvivesSilence(t *testing.T) {
	for seed := range uint64(4) {
		w := newRing(t, 72+seed, 4)
		gone := w.nodes[3]
		left := errors.New("not yet")
		gone.Leave(func(err error) { left = err })
		w.until(5*time.Second, "leaving", func() bool { return w.state(gone) == registry.Leaving })
		w.change(w.nodes[0], registry.Command{SetState: &registry.SetState{ID: gone.Node(), State: registry.Down}})
		w.until(time.Minute, "the end of the leave", func() bool { return !gone.Running() })
		if left != nil {
			t.Errorf("seed %d: Leave ended with %v", seed, left)
		}
		w.settled(time.Minute)
	}
}

// A node that was removed while it was away learns the reason when it returns, and stops.
func TestRemovedNodeEnds(t *testing.T) {
	w := newRing(t, 73, 4)
	gone := w.nodes[3]
	gone.Kill()
	if _, _, err := w.nodes[0].Core().Remedies().RemovalOf(gone.Node().Short(), false); err == nil {
		t.Error("a node that was alive a moment ago may be removed")
	}
	w.until(5*time.Second, "the node marked down", func() bool { return w.state(gone) == registry.Down })
	_, cmd, err := w.nodes[0].Core().Remedies().RemovalOf(gone.Node().Short(), false)
	if err != nil {
		t.Fatal(err)
	}
	w.change(w.nodes[0], cmd)
	w.settled(time.Minute)
	gone.MayEnd()
	gone.Join(w.nodes[0])
	w.run(10 * time.Second)
	if gone.Running() || gone.Ended() == nil || !strings.Contains(gone.Ended().Error(), "removed from cluster") {
		t.Errorf("the removed node ended with %v", gone.Ended())
	}
	w.settled(10 * time.Second)
}

// A node stops with an error when it learns that it was removed.
func TestRemovedWhileRunning(t *testing.T) {
	w := newRing(t, 253, 4)
	n := w.nodes[3]
	n.MayEnd()
	w.change(w.nodes[0], registry.Command{Remove: &registry.Remove{ID: n.Node(), Force: true}})
	w.until(time.Second, "the end of the process", func() bool { return !n.Running() })
	if n.Ended() == nil || errors.Is(n.Ended(), membership.ErrLeft) || !strings.Contains(n.Ended().Error(), "removed from cluster") {
		t.Errorf("the process ended with %v", n.Ended())
	}
	w.settled(time.Minute)
}

// One of two nodes leaves while the other one restarts. The restarting node's first token has just joined the ring of
// the leaving node, and stands alone when that is gone. The remaining node creates a new ring.
func TestWhoStaysStartsAgainWhileTheOtherLeaves(t *testing.T) {
	for seed := range uint64(5) {
		w := newRing(t, 760+seed, 2)
		stays, gone := w.nodes[0], w.nodes[1]
		stays.Kill()
		w.run(3 * time.Second)
		stays.Join(gone)
		inRing := func() (n int) {
			s, _ := stays.Core().Membership().RingState()
			for _, token := range s.Tokens {
				if token.Phase == ring.Member {
					n++
				}
			}
			return n
		}
		w.until(time.Minute, "one token in the ring", func() bool { return inRing() == 1 })
		alone := stays.Core().Membership().Registry().Clone()
		if res := alone.Apply(registry.Command{Remove: &registry.Remove{ID: gone.Node(), Force: true}}, stays.Now().Wall); res.Err() != nil {
			t.Fatal(res.Err())
		}
		stays.Do(func(c *core.Core) { c.Membership().Adopt(alone) })
		gone.Kill()
		s, _ := stays.Core().Membership().RingState()
		w.until(time.Minute, "a ring of the remaining node", func() bool { return inRing() == len(s.Tokens) })
	}
}

// Two clusters never merge.
func TestOtherCluster(t *testing.T) {
	w := newRing(t, 74, 1)
	err := w.nodes[0].Core().Membership().CheckPeer(ident.NodeID{1}, ident.ClusterID{2}, membership.Process{Boot: 1})
	if err == nil || !strings.Contains(err.Error(), "never merge") {
		t.Errorf("a node of another cluster may connect: %v", err)
	}
}

// The system group grows to three and five voters with the cluster, and shrinks with it.
func TestSystemGroupFollowsTheCluster(t *testing.T) {
	w := newRing(t, 76, 3)
	for range 2 {
		w.join()
		w.settled(time.Minute)
	}
	for _, gone := range []*sim.Machine{w.nodes[4], w.nodes[3]} {
		w.leave(gone)
		w.settled(time.Minute)
	}
}

// A cluster can shrink to one node, which then works alone.
func TestLeaveTwoToOne(t *testing.T) {
	w := newRing(t, 254, 2)
	for tab := range slots.Tablets() {
		w.must(w.nodes[1], "SET", key(tab), "v")
	}
	w.leave(w.nodes[1])
	w.settled(time.Minute)
	for tab := range slots.Tablets() {
		if got := w.must(w.nodes[0], "GET", key(tab)); got != "$1\r\nv\r\n" {
			t.Errorf("tablet %d: %q", tab, got)
		}
	}
}

// One node joins while another one leaves, under load.
func TestJoinWhileLeaving(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newRing(t, 80+seed, 3)
		load := w.Load(w.nodes[:2]...)
		w.run(time.Second)
		w.join()
		w.run(time.Duration(seed) * 300 * time.Millisecond)
		w.leave(w.nodes[2])
		w.run(time.Second)
		load.Stop()
		w.settled(time.Minute)
		load.Check()
	}
}

// Members that return at other addresses are found: one of three, and then all at once, which only their seeds connect.
func TestOtherAddresses(t *testing.T) {
	w := newRing(t, 100, 3)
	n := w.nodes[1]
	n.Kill()
	n.Move()
	n.Start()
	w.settled(time.Minute)
	w.nodes[0].Kill()
	w.nodes[0].Start() // now the others have to connect to the new address
	w.settled(time.Minute)
	for _, n := range w.nodes {
		n.Kill()
		n.Move()
	}
	for i, n := range w.nodes {
		n.Join(w.nodes[:i]...)
	}
	w.settled(time.Minute)
}

// Frames get lost while nodes join. Every request is repeated, so each node still becomes a member.
func TestJoinUnderLoss(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newWorld(t, sim.Config{Seed: 210 + seed})
		w.Lose(0.3)
		w.join()
		w.join()
		w.run(10 * time.Second)
		w.Heal()
		w.settled(2 * time.Minute)
	}
}

// A node that loses power at any point of joining becomes a member after its restart, and only one member.
func TestCrashWhileJoining(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newRing(t, 220+seed, 2)
		n := w.join()
		for range 12 {
			n.CutAt(1 + w.rng.IntN(12))
			w.run(time.Duration(w.rng.IntN(1500)) * time.Millisecond)
			if !n.Running() {
				n.Start()
			}
		}
		n.CutAt(0)
		w.settled(2 * time.Minute)
		if got := len(w.nodes[0].Core().Membership().Registry().Members()); got != 3 {
			t.Errorf("the cluster has %d members, want 3", got)
		}
	}
}

// While a node was away, all other members were replaced. The current members find it, since they know it, and send it
// the registry.
func TestANodeThatKnowsNoneOfTheMembers(t *testing.T) {
	w := newRing(t, 992, 3)
	n := w.nodes[0]
	n.Kill()
	w.until(5*time.Second, "the node marked down", func() bool { return w.state(n) == registry.Down })
	for range 3 {
		w.join()
	}
	w.settled(time.Minute)
	for _, o := range w.nodes[1:3] {
		w.leave(o)
	}
	n.Start()
	w.until(20*time.Second, "the node up", func() bool { return n.Core().Joined() == nil })
	w.settled(time.Minute)
}

// The grace period protects users from needless copying. It also applies after a restart of all other nodes.
func TestGraceOutlivesRestart(t *testing.T) {
	w := newRing(t, 61, 4)
	before := map[uint32]uint64{}
	for tab := range slots.Tablets() {
		before[tab] = w.Leader(tab).Core().Replica(tab).Descriptor().Epoch
	}
	w.nodes[3].Kill()
	w.until(5*time.Second, "the silent node marked down", func() bool { return w.state(w.nodes[3]) == registry.Down })
	w.run(2 * time.Second)
	for _, n := range w.nodes[:3] {
		n.Kill()
	}
	for _, n := range w.nodes[:3] {
		n.Start()
	}
	w.run(replaceAfter / 2)
	for tab := range slots.Tablets() {
		l := w.Leader(tab)
		if l == nil {
			t.Fatalf("tablet %d has no leader\n%s", tab, w.Standing())
		}
		if d := l.Core().Replica(tab).Descriptor(); d.Epoch != before[tab] {
			t.Errorf("tablet %d was changed within the grace period: %s", tab, d)
		}
	}
	w.run(replaceAfter)
	w.settled(time.Minute)
}
