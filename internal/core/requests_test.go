package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/sim"
)

// encoded returns a command as a request of another node contains it.
func encoded(args ...string) []byte {
	cmd := make([][]byte, len(args))
	for i, a := range args {
		cmd[i] = []byte(a)
	}
	return statemachine.AppendCommands(nil, []request.Command{request.NewCommand(cmd...)})
}

// responses makes a node receive a request from another node, and returns the responses that it sends at once.
func (w *world) responses(n *sim.Machine, from ident.NodeID, m *wire.Request) (got []wire.Response) {
	w.t.Helper()
	frame := frameOf(m)
	n.Do(func(c *core.Core) {
		w.receive(c, from, frame)
		c.BeforeSync(func(to ident.NodeID, f []byte) {
			if to != from {
				return
			}
			if err := wire.Each(slices.Clone(f), func(m any) error {
				if r, ok := m.(*wire.Response); ok {
					got = append(got, *r)
				}
				return nil
			}); err != nil {
				w.t.Error(err)
			}
		})
	})
	return got
}

// A node that is not a member may only ask for its own admission. It can neither read nor write data, nor remove a
// node, also not in a member's name: the log would attribute its writes to the member.
func TestStrangerMayOnlyAskToBeAdmitted(t *testing.T) {
	w := newRing(t, 202, 3)
	stranger := ident.NodeID{0xee}
	at := w.Leader(core.System)
	tab := uint32(0)
	for w.Leader(tab) != at {
		tab += tabletSlots
	}
	if got := w.responses(at, stranger, &wire.Request{
		ID: 1, Tablet: tab, Write: true, Boot: 1, Number: 1, Low: 1, Commands: encoded("SET", key(tab), "stranger"),
	}); len(got) != 1 || got[0].Outcome != request.NotLeader {
		t.Errorf("a write by a non-member got the response %+v", got)
	}
	b, err := (&registry.Command{Remove: &registry.Remove{ID: w.nodes[1].Node(), Force: true}}).Encode()
	if err != nil {
		t.Fatal(err)
	}
	for i, name := range []ident.NodeID{{}, w.nodes[1].Node()} {
		got := w.responses(at, stranger, &wire.Request{
			ID: 2, Tablet: core.System, Write: true, ForwardedFor: name, Boot: 1 << 40, Number: uint64(i + 1), Low: 1,
			Commands: encoded("_SYSTEM", string(b)),
		})
		if len(got) != 1 || got[0].Outcome != request.Invalid || !strings.Contains(got[0].Text, "only ask to be admitted") {
			t.Errorf("a removal by a non-member got the response %+v", got)
		}
	}
	w.run(2 * time.Second)
	if got := w.must(at, "GET", key(tab)); got != "_\r\n" {
		t.Errorf("a non-member's value was written: %q", got)
	}
	if w.state(w.nodes[1]) != registry.Up {
		t.Error("a non-member removed a member")
	}
}

// A client of a node that has just joined does not wait because a member has not heard of the new node.
func TestFirstRequestAtANewNode(t *testing.T) {
	for seed := range uint64(short.Choose(20, 3)) {
		w := newRing(t, 960+seed, 2)
		for range 3 {
			n := w.join()
			w.until(time.Minute, "the new node is a member", func() bool {
				r := n.Core().Membership().Registry()
				return r != nil && n.Core().Membership().IsMember(n.Node())
			})
			begun := w.Now()
			w.must(n, "SET", key(uint32(seed%4)*tabletSlots), "v")
			if took := w.Now() - begun; took > 500*time.Millisecond {
				t.Errorf("seed %d: the first write at %s took %v", seed, n.Name(), took)
			}
		}
	}
}

// A member that sends invalid commands for a tablet gets an error, and none of them reaches the log. One that asks for
// nothing must not end the node that it asks.
func TestCommandsOfOthersAreChecked(t *testing.T) {
	w := newRing(t, 203, 2)
	tab := uint32(0)
	k, other := key(tab), key(tab+tabletSlots)
	n := w.Leader(tab)
	from := w.Follower(tab).Node()
	for _, bad := range []struct {
		write    bool
		commands []byte
	}{
		{true, encoded("NOSUCH", k)},
		{true, encoded("SET", k)},
		{true, encoded("GET", k)},
		{false, encoded("SET", k, "v")},
		{true, encoded("_SYSTEM", "x")},
		{true, statemachine.AppendCommands(nil, nil)},
		{false, statemachine.AppendCommands(nil, nil)},
	} {
		got := w.responses(n, from, &wire.Request{ID: 1, Tablet: tab, Write: bad.write, Boot: 1, Number: 1, Low: 1, Commands: bad.commands})
		if len(got) != 1 || got[0].Outcome != request.Invalid {
			t.Errorf("%q, write %t: %+v", bad.commands, bad.write, got)
		}
	}
	// The replicas refuse the keys of other tablets.
	w.tell(n, from, &wire.Request{ID: 1, Tablet: tab, Write: true, Boot: 1, Number: 1, Low: 1, Commands: encoded("SET", other, "v")})
	w.run(time.Second)
	w.must(n, "SET", k, "v")
	if got := w.must(n, "GET", other); got != "_\r\n" {
		t.Errorf("a key of another tablet was written: %q", got)
	}
}

// A new member sends a request through another node before the leader knows of its admission. The client has to wait a
// moment, but gets its answer and no error.
func TestRelayForMemberUnknownYet(t *testing.T) {
	w := newRing(t, 513, 3)
	tab := uint32(tabletSlots)
	got := w.responses(w.Leader(tab), w.Follower(tab).Node(), &wire.Request{
		ID: 1, Tablet: tab, Write: true, ForwardedFor: ident.NodeID{0xee}, Boot: 1, Number: 1, Low: 1, Commands: encoded("INCR", key(tab)),
	})
	if len(got) != 1 || got[0].Outcome != request.Busy {
		t.Errorf("the leader answers %+v, want Busy", got)
	}
}

// When a leader dies, requests under way wait for the election and not for their timeout. A node that refuses a request
// and names the new leader is believed, and unresponsive nodes are not asked again and again. In a ring of five, the
// node that takes the requests holds no replica of some tablets and has to rely on such hints.
func TestRequestsUnderWayOutliveALeader(t *testing.T) {
	const bound = 2 * time.Second
	for seed := range uint64(4) {
		w := newRing(t, 130+seed, 5)
		taker := w.nodes[0]
		for tab := range slots.Tablets() {
			w.must(taker, "SET", key(tab), "0")
		}
		victim := w.leaderElsewhere(taker)
		var calls []*sim.Call
		for range 8 { // all within one network round trip
			for tab := range slots.Tablets() {
				calls = append(calls, taker.Ask("INCR", key(tab)), taker.Ask("GET", key(tab)))
			}
			w.run(50 * time.Microsecond)
		}
		waiting := 0
		for i, c := range calls {
			if !c.Over() && w.Leader(slots.At(i/2%worldTablets).Tablet()) == victim {
				waiting++
			}
		}
		if waiting < 16 {
			t.Fatalf("only %d requests wait for the leader that is to die", waiting)
		}
		killed := w.Now()
		victim.Kill()
		w.answered(10*time.Second, calls...)
		for i, c := range calls {
			if took := c.Begun + c.Took - killed; took > bound || !c.OK() {
				t.Errorf("seed %d: request %d ended %v after the leader's death: %s", seed, i, took, c.Reply())
			}
		}
		for tab := range slots.Tablets() {
			if got := w.must(taker, "GET", key(tab)); got != "$1\r\n8\r\n" {
				t.Errorf("seed %d: tablet %d: %q after 8 increments", seed, tab, got)
			}
		}
	}
}

// leaderElsewhere returns the node that leads the most tablets of which n holds no replica.
func (w *world) leaderElsewhere(n *sim.Machine) *sim.Machine {
	w.t.Helper()
	led := map[*sim.Machine]int{}
	var most *sim.Machine
	for tab := range slots.Tablets() {
		if n.Core().Replica(tab) != nil {
			continue
		}
		l := w.Leader(tab)
		led[l]++
		if most == nil || led[l] > led[most] {
			most = l
		}
	}
	if most == nil {
		w.t.Fatalf("%s holds a replica of every tablet", n.Name())
	}
	return most
}

// All nodes except one that is marked down are killed and restarted together. They are a majority, so they recreate the
// ring without it. Requests do not even wait for the ring, because the replicas know each other.
func TestRequestsDoNotWaitForTheRing(t *testing.T) {
	w := newRing(t, 991, 5)
	w.nodes[4].Kill()
	w.run(4 * time.Second)
	for _, n := range w.Running() {
		n.Kill()
	}
	w.run(300 * time.Millisecond)
	for _, n := range w.nodes[:4] {
		n.Start()
	}
	var calls []*sim.Call
	for _, n := range w.Running() {
		for tab := range slots.Tablets() {
			calls = append(calls, n.Ask("SET", key(tab), "x"))
		}
	}
	w.answered(time.Second, calls...)
	for _, c := range calls {
		if !c.OK() {
			t.Errorf("a write failed: %s", c.Reply())
		}
	}
	if w.Apart() == "" {
		t.Error("the ring exists already: the test proves nothing")
	}
	const promise = 3 * time.Second // if the votes are divided, the ring waits until they have expired (ring.Ring.Revive)
	w.eventually(promise+3*time.Second, w.Apart)
}

// A node that shuts down hands over leadership first, so that clients do not have to wait for an election.
func TestHandOver(t *testing.T) {
	w := newRing(t, 250, 3)
	load := w.Load(w.nodes[:2]...)
	n := w.nodes[2]
	w.run(time.Second)
	load.Longest = 0
	begun := w.Now()
	for left := -1; left != 0; {
		n.Do(func(c *core.Core) { left = c.HandOver() })
		w.run(20 * time.Millisecond)
		if w.Now() > begun+3*time.Second {
			t.Fatalf("the leadership of %d tablets was not handed over\n%s", left, w.Standing())
		}
	}
	if took := w.Now() - begun; took > 500*time.Millisecond {
		t.Errorf("the handover took %v", took)
	}
	w.run(2 * time.Second)
	if f := n.Core().Metrics(); f.Leads > 0 {
		t.Errorf("the node leads %d tablets again", f.Leads)
	}
	n.Kill()
	w.run(2 * time.Second)
	load.Stop()
	load.Check()
	if load.Uncertain+load.Refused > 0 {
		t.Errorf("%d uncertain, %d refused", load.Uncertain, load.Refused)
	}
	if load.Longest > 50*time.Millisecond {
		t.Errorf("a request took %v", load.Longest)
	}
}

// A stopping node ends each of its requests once, with an exact outcome. The order is that of arrival, so that two runs
// with the same seed are equal.
func TestStopEndsWhatIsUnderWay(t *testing.T) {
	w := newRing(t, 251, 3)
	n := w.nodes[0]
	w.nodes[1].Kill()
	w.nodes[2].Kill()
	w.run(500 * time.Millisecond) // until no lease allows local reads
	var ended []int
	var calls []*sim.Call
	for i := range 2 * worldTablets {
		k := key(slots.At(i / 2).Tablet())
		cmd := [][]string{{"SET", k, "v"}, {"GET", k}}[i%2]
		calls = append(calls, n.AskAll(func(*sim.Call) { ended = append(ended, i) }, [][]string{cmd}))
	}
	c := n.Core()
	c.Stop(&request.Failure{Outcome: request.Busy, Message: "this node is stopping"})
	w.run(time.Millisecond)
	if len(ended) != len(calls) || !slices.IsSorted(ended) {
		t.Errorf("%d requests ended in the order %v", len(calls), ended)
	}
	for i, c := range calls {
		if i%2 == 1 && c.Outcome() != request.Busy {
			t.Errorf("a read ended with %s", c.Reply())
		}
	}
	if got := c.Metrics(); got.Pending != 0 || got.Sending != 0 {
		t.Errorf("unfinished requests remain: %+v", got)
	}
}

// A small share of lost frames, as from full queues, costs time, but few requests.
func TestLoss(t *testing.T) {
	w := newRing(t, 40, 3)
	load := w.Load()
	w.Lose(0.05)
	w.run(20 * time.Second)
	w.Heal()
	w.run(6 * time.Second)
	load.Stop()
	w.settled(time.Minute)
	load.Check()
	if load.Uncertain+load.Refused > load.OK/10 {
		t.Errorf("%d ok, %d uncertain, %d refused", load.OK, load.Uncertain, load.Refused)
	}
}

// An orderly leave costs no request. The data directory can no longer be used.
func TestLeave(t *testing.T) {
	w := newRing(t, 70, 4)
	load := w.Load(w.nodes[:3]...)
	w.run(time.Second)
	gone := w.nodes[3]
	w.leave(gone)
	w.run(2 * time.Second)
	load.Stop()
	w.settled(time.Minute)
	load.Check()
	if load.Uncertain+load.Refused > 0 {
		t.Errorf("an orderly leave caused %d uncertain and %d refused requests", load.Uncertain, load.Refused)
	}
	if _, ok := w.nodes[0].Core().Membership().Registry().Removed(gone.Node()); !ok {
		t.Error("the registry does not record the removal")
	}
	gone.Join(w.nodes[0])
	w.run(5 * time.Second)
	if gone.Running() && gone.Core().Ready() == nil {
		t.Error("a node that has left is up again")
	}
}

// The command has no valid sources, but its destination still decides the tablet.
func TestAnInvalidNumberOfKeysBesideADestination(t *testing.T) {
	w := newRing(t, 1, 1)
	for tablet := range slots.Tablets() {
		q := w.nodes[0].Plan([][]string{{"ZINTERSTORE", key(tablet), "max", "a", "b"}})
		q.Send()
		w.until(10*time.Second, "the reply", q.Over)
		w.want("ZINTERSTORE", q.Replies[0], "-ERR value is not an integer or out of range\r\n")
	}
}
