package core_test

import (
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// largeNodes is large enough that most members are distant, and that a heartbeat does not go to all of them.
const largeNodes = 60

// newLarge returns a world with a settled cluster in three zones. Its last machines hold few replicas, or none.
func newLarge(t *testing.T, cfg sim.Config, nodes int) *world {
	t.Helper()
	cfg.Seed, cfg.Zones, cfg.ReplaceAfter = 1+*shift<<32, 3, time.Hour
	w := &world{World: sim.New(cfg), t: t}
	var err error
	if w.nodes, err = w.FoundMany(nodes); err != nil {
		t.Fatal(err)
	}
	w.settled(2 * time.Minute)
	w.run(3 * time.Second)
	return w
}

// everywhere advances the time until cond holds at all running nodes.
func (w *world) everywhere(limit time.Duration, what string, cond func(*core.Core) bool) {
	w.t.Helper()
	w.eventually(limit, func() string {
		if i := slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return n.Running() && !cond(n.Core()) }); i >= 0 {
			return w.nodes[i].Name() + " still waits for: " + what
		}
		return ""
	})
}

// The steps share one cluster, because its start takes longest.
func TestALargeCluster(t *testing.T) {
	short.Skip(t, short.Size)
	w := newLarge(t, sim.Config{}, largeNodes)
	for _, step := range []func(*world){
		idleNodesWatchFewMembers, aJoinSendsOneWholeRegistry, allConfirmASetting, aBrokenLinkClosesNoOther,
		allNoticeASilentNode, theLossOfAZoneIsRepaired, anIsolatedNodeNoticesIt,
	} {
		step(w)
	}
}

func idleNodesWatchFewMembers(w *world) {
	w.run(10 * time.Second) // until the ring rests
	before, watched := w.Traffic(), 0
	w.run(4 * time.Second)
	if ring := int(w.Traffic().Since(before).Messages[wire.KindRing]) / 4 / largeNodes; ring > 25 {
		w.t.Fatalf("an idle node sends %d messages of the ring a second", ring)
	}
	for _, n := range w.nodes {
		if others := len(n.Core().Membership().Others()); others != largeNodes-1 {
			w.t.Fatalf("%s has %d connections", n.Name(), others)
		}
		watched += n.Watched()
	}
	statuses := int(w.Traffic().Since(before).Messages[wire.KindNodeStatus]) / 4
	if watched > 7*largeNodes || statuses > watched+32*largeNodes {
		w.t.Fatalf("an idle node pings %d members, and sends %d statuses a second", watched/largeNodes, statuses/largeNodes)
	}
}

func aJoinSendsOneWholeRegistry(w *world) {
	before, n := w.Traffic(), w.Add()
	w.nodes = append(w.nodes, n)
	n.Join(w.nodes[0])
	w.everywhere(2*time.Second, "the new member", func(c *core.Core) bool {
		reg := c.Membership().Registry()
		return reg != nil && slices.ContainsFunc(reg.Members(), func(m registry.Member) bool { return m.ID == n.Node() && m.State == registry.Up })
	})
	t := w.Traffic().Since(before)
	if whole, changes := t.Messages[wire.KindRegistry], t.BytesOf[wire.KindRegistryChanges]; whole != 1 || changes > 2000*largeNodes {
		w.t.Fatalf("a join sends %d whole registries, and %d bytes of changes for each node", whole, changes/largeNodes)
	}
	w.settled(time.Minute)
	w.run(3 * time.Second)
}

func allConfirmASetting(w *world) {
	via := w.nodes[largeNodes-1]
	w.change(via, registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{"notify-keyspace-events": "K$"}}})
	members := via.Core().Membership()
	w.until(time.Second, "the confirmations of all members", func() bool {
		return len(members.Registry().Parameters()) > 0 && !slices.ContainsFunc(members.Others(), func(id ident.NodeID) bool {
			n, _ := members.Node(id)
			return n.Status.Revision < members.Registry().Revision()
		})
	})
}

func aBrokenLinkClosesNoOther(w *world) {
	a, b := w.Leader(core.System), w.Follower(core.System)
	revision := a.Core().Membership().Registry().Revision()
	w.Sever(a, b)
	for range 50 {
		w.run(100 * time.Millisecond)
		w.everywhere(0, "its connections", func(c *core.Core) bool {
			m := c.Membership()
			return m.Registry().Revision() == revision && (len(m.Others()) == largeNodes || c == a.Core() || c == b.Core())
		})
	}
	w.Heal()
	w.settled(time.Minute)
	w.run(3 * time.Second)
}

// A node that pings all members notices a silent one within 1.25 s.
func allNoticeASilentNode(w *world) {
	dead := w.Leader(0)
	dead.Cut()
	w.everywhere(1400*time.Millisecond, "the end of the connection to the silent node", func(c *core.Core) bool { return !c.Membership().Live(dead.Node()) })
	w.until(300*time.Millisecond, "a new leader", func() bool { return w.Leader(0) != nil })
	w.everywhere(3*time.Second, "the mark in the registry", func(c *core.Core) bool {
		m, _ := c.Membership().Registry().Member(dead.Node())
		return m.State == registry.Down
	})
	w.eventually(3*time.Second, w.Apart)
	dead.Start()
	w.settled(time.Minute)
	w.run(3 * time.Second)
}

func anIsolatedNodeNoticesIt(w *world) {
	n := w.nodes[largeNodes-1]
	w.Split(n)
	w.until(2*time.Second, "the end of all its connections", func() bool { return len(n.Core().Membership().Others()) == 0 })
}

func theLossOfAZoneIsRepaired(w *world) {
	w.setAll(w.nodes[largeNodes-1], "before")
	w.run(3 * time.Second) // until the pings to the leaders have ended
	for i := 1; i < len(w.nodes); i += 3 {
		w.nodes[i].Cut()
	}
	began := w.Now()
	w.setAll(w.nodes[largeNodes-1], "value")
	if took := w.Now() - began; took > 2*time.Second {
		w.t.Fatalf("writes to all tablets took %v after the loss of a zone", took)
	}
}

// Nodes of format 1 expect pings and a status from all members.
func TestFormat1HasNoDistantMembers(t *testing.T) {
	const nodes = 26
	w := newLarge(t, sim.Config{Format: 1}, nodes)
	n := w.nodes[nodes-1]
	if n.Watched() != nodes-1 {
		t.Errorf("with format 1 a node pings %d members", n.Watched())
	}
	w.raiseFormat(n, 2)
	w.run(5 * time.Second)
	if n.Watched() > nodes/2 {
		t.Errorf("with format 2 a node pings %d members", n.Watched())
	}
}
