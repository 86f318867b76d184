package membership

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
)

var errNotYet = errors.New("not yet")

// A node leaves when it has handed over its replicas, and not before.
func TestLeave(t *testing.T) {
	w := newWorld(t, 3)
	n, left := w.nodes[2], errNotYet
	n.holds = true
	n.Leave(func(err error) { left = err })
	w.run(5 * time.Second)
	if w.state(n) != registry.Leaving || !errors.Is(left, errNotYet) {
		t.Fatalf("while it holds replicas, it is %v, and Leave returned %v", w.state(n), left)
	}
	n.holds = false
	w.until("the end of the leave", func() bool { return n.Membership == nil })
	w.run(2 * time.Second)
	if known := len(w.nodes[0].Membership.peers); known != 2 {
		t.Errorf("a member keeps state of %d nodes, want itself and another one", known)
	}
	if _, gone := w.registry.Removed(n.id); !gone || left != nil || !errors.Is(n.ended, ErrLeft) {
		t.Errorf("removed %t; Leave returned %v; the process ended with %v", gone, left, n.ended)
	}
}

// A node has handed over its replicas and left the ring when it is marked down and up again. If it then has to stay, it
// must rejoin the ring.
func TestLeaverThatHadGoneStays(t *testing.T) {
	w := newWorld(t, 2)
	n := w.nodes[1]
	var left error
	n.phase, n.leave.cancelled, n.leave.done = phaseLeaving, true, func(err error) { left = err }
	n.recordLeaving(true)
	n.ring.Leave(w.now)
	n.drainRing()
	w.until("the node up again", func() bool { return n.phase == phaseUp })
	for _, token := range n.ring.State().Tokens {
		if token.Phase != ring.Member {
			t.Errorf("token %s is %v", token.ID.Short(), token.Phase)
		}
	}
	if left == nil {
		t.Error("Leave reported success for a node that stayed")
	}
	n.stop()
	n.start()
	w.until("the node up after its restart", func() bool { return n.phase == phaseUp })
}

// A node is asked to leave right after a restart, and marked down before the others notice that it is back. It must
// still leave, because its caller was promised so.
func TestLeaveOfANodeThatHasJustStarted(t *testing.T) {
	w := newWorld(t, 4)
	n, left := w.nodes[3], errNotYet
	n.stop()
	w.until("the node marked down", func() bool { return w.state(n) == registry.Down })
	n.start()
	n.changes.at = w.now + 8*time.Second // delays the report that it is back
	n.Leave(func(err error) {
		if err == nil || !strings.Contains(err.Error(), "try again") {
			t.Errorf("before the node was connected, Leave returned %v", err)
		}
	})
	w.run(tick)
	n.Leave(func(err error) { left = err })
	w.until("the node leaving", func() bool { return w.state(n) == registry.Leaving })
	w.run(100 * time.Millisecond)
	w.split(n, true)
	w.until("the node marked down", func() bool { return w.state(n) == registry.Down })
	if n.phase != phaseAdmitted {
		t.Fatal("the node is up already: the test proves nothing")
	}
	w.split(n, false)
	w.until("the end of the leave", func() bool { return n.Membership == nil })
	if left != nil {
		t.Errorf("Leave returned %v", left)
	}
}

// A node loses power as soon as it starts to leave, and is marked down. It continues to leave after its restart, even
// if that happens twice.
func TestLeaveSurvivesAStart(t *testing.T) {
	w := newWorld(t, 4)
	n := w.nodes[3]
	n.holds = true
	n.Leave(func(error) {})
	w.until("the start of its leave", func() bool { return n.phase == phaseLeaving })
	n.stop()
	w.until("the node marked down", func() bool { return w.state(n) == registry.Down })
	n.start()
	w.until("its state down in its own registry", func() bool {
		m, _ := n.Registry().Member(n.id)
		return m.State == registry.Down
	})
	n.stop() // again, before it has sent anything
	n.start()
	n.holds = false
	w.until("the end of the leave", func() bool { return n.Membership == nil })
	if !errors.Is(n.ended, ErrLeft) {
		t.Errorf("the process ended with %v", n.ended)
	}
}

// A node stays because no other node is left. If it is asked to leave again meanwhile, the current members decide about
// the new request.
func TestLeaveAgainWhileItStays(t *testing.T) {
	w := newWorld(t, 3)
	n, left := w.nodes[1], errNotYet
	n.phase, n.leave.cancelled = phaseLeaving, true
	n.recordLeaving(true)
	n.Leave(func(err error) { left = err })
	w.until("the end of the leave", func() bool { return n.Membership == nil })
	if left != nil {
		t.Errorf("Leave returned %v", left)
	}
}
