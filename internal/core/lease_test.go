package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// tryRead reads a key on the client's goroutine, a while from now. ok is false if the node did not allow that.
func tryRead(n *sim.Machine, tab uint32, after time.Duration) (reply string, ok bool) {
	r := request.Request{Tablet: tab, TabletEnd: slots.Range(tab).End, Commands: []request.Command{sim.Command("GET", key(tab))}}
	if !n.Core().TryRead(n.Now().Mono+after, &r) {
		return "", false
	}
	return string(r.Replies[0]), true
}

// At the leader, clients read without the worker and without messages while the lease lasts. After it expires, one read
// goes through the worker and renews it. Each read compares the lease with the current time, so a process that was
// suspended does not use an expired lease.
func TestReadsAtTheLeader(t *testing.T) {
	w := newRing(t, 300, 3)
	const tab = 3 * tabletSlots
	l := w.Leader(tab)
	w.must(l, "SET", key(tab), "v")
	w.must(l, "GET", key(tab))
	for d := time.Duration(0); d < 100*time.Millisecond; d += time.Millisecond {
		if got, ok := tryRead(l, tab, d); !ok || got != "$1\r\nv\r\n" {
			t.Fatalf("%v after a read: %q %t", d, got, ok)
		}
	}
	for _, d := range []time.Duration{300 * time.Millisecond, time.Second, time.Hour} {
		if _, ok := tryRead(l, tab, d); ok {
			t.Fatalf("a process that was suspended for %v used its expired lease", d)
		}
	}
	w.run(5 * time.Second)
	if _, ok := tryRead(l, tab, 0); ok {
		t.Error("an unused tablet has a lease")
	}
	w.must(l, "GET", key(tab)) // asks a majority
	w.must(l, "GET", key(tab)) // publishes the lease
	if _, ok := tryRead(l, tab, 0); !ok {
		t.Error("the read lease is not published")
	}
	for _, n := range w.nodes {
		if _, ok := tryRead(n, tab, 0); ok && n != l {
			t.Error("a follower allows local reads")
		}
	}
}

// A partitioned leader serves reads until its lease expires, and none once another node leads.
func TestReadsOfACutOffLeader(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newRing(t, 310+seed, 3)
		const tab = 5 * tabletSlots
		l := w.Leader(tab)
		w.must(l, "SET", key(tab), "old")
		w.must(l, "GET", key(tab))
		w.Split(l)
		answered := 0
		w.until(5*time.Second, "another leader", func() bool {
			if got, ok := tryRead(l, tab, 0); ok {
				answered++
				if got != "$3\r\nold\r\n" || w.Leader(tab) != l {
					t.Fatalf("seed %d: %s served a local read of %q while another node leads", seed, l.Name(), got)
				}
			}
			return w.Leader(tab) != l
		})
		if answered == 0 {
			t.Errorf("seed %d: the leader had no lease: the test proves nothing", seed)
		}
		w.must(w.Leader(tab), "SET", key(tab), "new")
		late := l.Ask("GET", key(tab))
		w.run(time.Second)
		if late.OK() {
			t.Fatalf("seed %d: the old leader answered %q while another node leads", seed, late.Reply())
		}
		if _, ok := tryRead(l, tab, 0); ok {
			t.Fatalf("seed %d: the old leader still allows local reads", seed)
		}
		w.Heal()
		w.settled(time.Minute)
		if got := w.must(l, "GET", key(tab)); got != "$3\r\nnew\r\n" {
			t.Fatal(got)
		}
	}
}

// A leader revokes its leases before it sends the messages that transfer leadership, because the new leaders may write
// at once.
func TestGateClosesBeforeATransfer(t *testing.T) {
	w := newRing(t, 320, 3)
	const tab = 7 * tabletSlots
	l := w.Leader(tab)
	w.must(l, "SET", key(tab), "v")
	w.must(l, "GET", key(tab))
	if _, ok := tryRead(l, tab, 0); !ok {
		t.Fatal("no read lease is published")
	}
	receive := func(c *core.Core, from ident.NodeID, frame []byte) {
		if err := c.Receive(from, frame); err != nil {
			t.Fatal(err)
		}
	}
	c := l.Core()
	c.At(l.Now())
	c.HandOver()
	c.Tick()
	c.Turn()
	c.BeforeSync(func(to ident.NodeID, frame []byte) { // a heartbeat, which the other node answers
		for _, n := range w.nodes {
			if n.Node() == to {
				o := n.Core()
				o.At(n.Now())
				receive(o, l.Node(), frame)
				o.Turn()
				o.BeforeSync(func(_ ident.NodeID, answer []byte) { receive(c, to, answer) })
			}
		}
	})
	c.Applied()
	c.Syncs().Persisted(func(ident.NodeID, []byte) {})
	c.Turn()
	const transferType = 14 // raftpb.MsgTimeoutNow
	transfers := 0
	c.BeforeSync(func(_ ident.NodeID, frame []byte) {
		err := wire.Each(frame, func(m any) error {
			r, ok := m.(wire.Raft)
			if !ok || r.Tablet == core.System || r.Body[0] != transferType {
				return nil
			}
			transfers++
			if _, ok := tryRead(l, r.Tablet, 0); ok {
				t.Errorf("the transfer of tablet %d was sent before its read lease was revoked", r.Tablet)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
	if transfers == 0 {
		t.Error("no leadership is transferred: the test proves nothing")
	}
}

// A client's goroutine may read only while no other node can acknowledge a write: without limit if the group has a
// single voter, otherwise until the lease expires. The simulator checks that no lease outlives the leadership.
func TestGateClosesBeforeMembershipGrows(t *testing.T) {
	w := newWorld(t, sim.Config{Seed: 204})
	n := w.nodes[0]
	w.settled(time.Minute)
	for tab := range slots.Tablets() {
		w.must(n, "SET", key(tab), "v")
		if _, ok := tryRead(n, tab, time.Hour); !ok {
			t.Errorf("the only replica of tablet %d does not allow local reads", tab)
		}
	}
	w.join()
	w.join()
	w.Until(4*time.Second, func() bool {
		for tab := range slots.Tablets() {
			if _, ok := tryRead(n, tab, time.Second); !ok {
				continue
			}
			for _, o := range w.nodes[1:] {
				g := o.Core().Replica(tab)
				if g == nil || !g.Initialized() {
					continue
				}
				if r, ok := g.Descriptor().Find(o.Node()); ok && r.Role.Votes() {
					t.Fatalf("%s has an unlimited read lease on tablet %d, in which %s votes", n.Name(), tab, o.Name())
				}
			}
		}
		return false
	})
	w.settled(time.Minute)
	w.run(time.Second)
	if _, ok := tryRead(n, 0, 0); ok {
		t.Error("a local read succeeded without a lease")
	}
	for _, tab := range []uint32{core.System, 1, 1 << 14} {
		if n.Core().TryRead(n.Now().Mono, &request.Request{Tablet: tab}) {
			t.Errorf("a local read of tablet %d", int32(tab))
		}
	}
}

// After the death of a leader, its keys can be written again within half a second: the lease expires, the next voter is
// elected, and waiting requests are retried at once. Keys with other leaders are not affected.
func TestWritesAfterALeadersDeath(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newRing(t, 330+seed, 3)
		victim := w.nodes[w.rng.IntN(3)]
		led := map[uint32]bool{}
		last, gap := map[uint32]time.Duration{}, map[uint32]time.Duration{}
		stopped := false
		var next func(tab uint32)
		next = func(tab uint32) {
			n := w.nodes[w.rng.IntN(3)]
			for n == victim {
				n = w.nodes[w.rng.IntN(3)]
			}
			n.AskAll(func(c *sim.Call) {
				if at, ok := last[tab]; ok && c.OK() {
					gap[tab] = max(gap[tab], w.Now()-at)
				}
				if c.OK() {
					last[tab] = w.Now()
				}
				if !stopped {
					next(tab)
				}
			}, [][]string{{"INCR", key(tab)}})
		}
		for tab := range slots.Tablets() {
			led[tab] = w.Leader(tab) == victim
			next(tab)
		}
		w.run(time.Second)
		clear(gap)
		victim.Kill()
		w.run(2 * time.Second)
		stopped = true
		t.Logf("seed %d: %v", seed, gap)
		for tab, longest := range gap {
			switch {
			case led[tab] && longest > 350*time.Millisecond:
				t.Errorf("seed %d: tablet %d could not be written for %v", seed, tab, longest)
			case !led[tab] && longest > 50*time.Millisecond:
				t.Errorf("seed %d: tablet %d, led by another node, could not be written for %v", seed, tab, longest)
			}
		}
	}
}

// slowDisk is a disk that runs a function before its next read.
type slowDisk struct {
	sim.Disk
	before func()
}

func (d *slowDisk) GetAt(version uint64, key []byte) ([]byte, error) {
	if fn := d.before; fn != nil {
		d.before = nil
		fn()
	}
	return d.Disk.GetAt(version, key)
}

// A client's goroutine checks the lease and begins to read. The disk is so slow that the tablet moves to other nodes in
// the meantime and the local data is deleted. The read must not report missing keys.
func TestReadsAreNotOfARemovedReplica(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 830, NewDisk: func() sim.Disk { return &slowDisk{Disk: sim.NewDisk()} }}, 4)
	const tab = 5 * tabletSlots
	k := key(tab)
	n := w.Leader(tab)
	r := request.Request{Tablet: tab, TabletEnd: slots.Range(tab).End}
	for i := range 4 {
		k := fmt.Sprintf("{%s}%d", k, i)
		w.must(n, "SET", k, "value")
		r.Commands = append(r.Commands, request.NewCommand([]byte("GET"), []byte(k)))
	}
	w.must(n, "GET", k)
	d := n.Disk().(*slowDisk)
	d.before = func() {
		n.Leave(func(error) {})
		w.until(time.Minute, "the removal of the replica", func() bool { return !n.Running() || n.Core().Replica(tab) == nil })
	}
	here := n.Core().TryRead(n.Now().Mono, &r)
	if d.before != nil {
		t.Fatal("no local read was allowed: the test proves nothing")
	}
	if !here {
		return // the request goes to the current leader
	}
	for i, reply := range r.Replies {
		if string(reply) != "$5\r\nvalue\r\n" {
			t.Errorf("GET %d returned %q", i, reply)
		}
	}
}

// A client reads a field that has expired without the worker and the log, if the log has a later time already. A million such reads would
// otherwise wait for as many entries.
func TestExpiredFieldsAreReadAtTheLeader(t *testing.T) {
	w := newRing(t, 302, 3)
	const tab = 3 * tabletSlots
	l := w.Leader(tab)
	const fields = 10_000 // some are left when the client reads
	hash := []string{"HSETEX", key(tab), "PX", "100", "FIELDS", fmt.Sprint(fields)}
	for i := range fields {
		hash = append(hash, fmt.Sprint(i), "v")
	}
	w.must(l, hash...)
	w.run(110 * time.Millisecond)           // the leader's clock may be slow
	w.must(l, "SET", "{"+key(tab)+"}", "v") // has a time in the log
	r := request.Request{Tablet: tab, TabletEnd: slots.Range(tab).End, Commands: []request.Command{sim.Command("HGET", key(tab), fmt.Sprint(fields-1))}}
	if !l.Core().TryRead(l.Now().Mono, &r) || string(r.Replies[0]) != "_\r\n" {
		t.Errorf("HGET of an expired field needs the worker, or replies %q", r.Replies)
	}
}
