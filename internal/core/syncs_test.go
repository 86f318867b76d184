package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// aWhile is long enough for a write, and too short for an election.
const aWhile = 30 * time.Millisecond

// oneTablet returns a cluster with one tablet, its leader, and the other nodes.
func oneTablet(t *testing.T, nodes int) (w *world, leader *sim.Machine, followers []*sim.Machine) {
	t.Helper()
	w = newCluster(t, sim.Config{Seed: 1, Tablets: 1}, nodes)
	w.run(5 * time.Second)
	leader = w.Leader(0)
	w.must(leader, "SET", "k", "before")
	w.run(aWhile)
	for _, n := range w.nodes {
		if n != leader {
			followers = append(followers, n)
		}
	}
	return w, leader, followers
}

// eachWaitsForItsSync sends two writes to a node, the second one during the sync of the first at the node that is held. Each must end with
// its own sync there. between runs after the first sync.
func (w *world) eachWaitsForItsSync(at, held *sim.Machine, key string, between func()) {
	w.t.Helper()
	defer held.HoldSyncs()()
	var calls []*sim.Call
	for _, value := range []string{"1", "2"} {
		calls = append(calls, at.Ask("SET", key, value))
		w.run(aWhile)
	}
	for i, c := range calls {
		if c.Over() {
			w.t.Fatalf("write %d is answered before its own sync", i+1)
		}
		held.EndSync()
		if w.run(aWhile); !c.OK() {
			w.t.Fatalf("write %d is not answered after its sync", i+1)
		}
		if i == 0 {
			between()
		}
	}
}

// A follower takes entries during a sync. It acknowledges them only after the next one, or a power cut could lose an acknowledged write.
func TestAnAcknowledgementWaitsForItsOwnSync(t *testing.T) {
	w, leader, followers := oneTablet(t, 3)
	defer followers[0].Pause()()
	w.eachWaitsForItsSync(leader, followers[1], "k", func() {})
}

// A leader counts its own log only as far as it has synced it.
func TestALeadersOwnMatchWaitsForItsOwnSync(t *testing.T) {
	w, leader, followers := oneTablet(t, 3)
	defer followers[0].Pause()()
	w.eachWaitsForItsSync(leader, leader, "k", func() {})
}

// Nobody sees a write of the only replica before its sync, so a power cut takes back nothing that was seen.
func TestTheOnlyReplicaShowsNothingBeforeItsSync(t *testing.T) {
	w := newWorld(t, sim.Config{Seed: 1, Tablets: 1})
	n := w.nodes[0]
	w.run(15 * time.Second) // until the fast path is on
	w.change(n, registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{"notify-keyspace-events": "K$"}}})
	const leastRounds, mostRounds = 8, 64
	lost := 0
	for round := uint64(0); round < leastRounds || lost == 0 && round < mostRounds; round++ {
		w.cutDuringSync(n, round+1)
		n.Start()
		if w.run(15 * time.Second); strings.Contains(w.must(n, "GET", "k"), "before") {
			lost++
		}
	}
	if lost == 0 {
		t.Error("no power cut has lost the write: the test checks nothing")
	}
	w.must(n, "SET", "k", "before")
	w.eachWaitsForItsSync(n, n, "k", func() { w.script(n, "GET k -> $1 1") })
}

// The only replica evaluates a write during its sync. It is answered with the sync's end, and a power cut before that takes back nothing
// that the store or a subscriber has seen.
func TestTheOnlyReplicaEvaluatesDuringItsSync(t *testing.T) {
	w := newWorld(t, sim.Config{Seed: 1, Tablets: 1, Meanwhile: []driver.Meanwhile{driver.Evaluation}})
	n := w.nodes[0]
	w.run(15 * time.Second) // until the fast path is on
	w.change(n, registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{"notify-keyspace-events": "K$"}}})
	published := 0
	w.OnPublish = func(pubsub.Message) { published++ }
	var acknowledged, ahead, lost int
	for round := range 24 {
		w.run(aWhile)
		before, told, entries := n.Core().Replica(0).Applied(), published, n.Core().Metrics().LogEntries
		release := n.HoldSyncs()
		write := n.Ask("INCR", "n")
		if w.run(aWhile); write.Over() || published > told {
			t.Fatal("the write is answered or published before its own sync")
		}
		if n.Core().Replica(0).Applied() > before {
			ahead++
		}
		if got := n.Core().Metrics().LogEntries; got != entries {
			t.Fatalf("the metrics count %d entries before their sync", got-entries)
		}
		if round%2 == 0 {
			release()
			w.run(aWhile)
			if acknowledged++; !strings.Contains(write.Reply(), fmt.Sprint(acknowledged)) {
				t.Fatalf("INCR answers %q, want %d", write.Reply(), acknowledged)
			}
			if published == told {
				t.Fatal("the write is not published after its sync")
			}
			continue
		}
		n.Cut()
		release()
		n.Start()
		w.run(15 * time.Second)
		switch got := w.must(n, "INCRBY", "n", "0"); got {
		case fmt.Sprintf(":%d\r\n", acknowledged):
			lost++
		case fmt.Sprintf(":%d\r\n", acknowledged+1):
			acknowledged++
		default:
			t.Fatalf("the counter is %q after %d acknowledged writes", got, acknowledged)
		}
	}
	if ahead < 12 || lost == 0 {
		t.Errorf("%d writes were evaluated during their sync, and power cuts have lost %d: the test checks too little", ahead, lost)
	}
}

// While a node without others waits for a sync, reads go on, and writes wait for the next one, in their order.
func TestWritesAreHeldDuringASync(t *testing.T) {
	w := newWorld(t, sim.Config{Seed: 1, Tablets: 1, Meanwhile: []driver.Meanwhile{driver.Reads}})
	n := w.nodes[0]
	w.run(15 * time.Second)
	w.must(n, "SET", "k", "v")
	release := n.HoldSyncs()
	first := n.Ask("INCR", "n")
	w.run(aWhile)
	second, third := n.Ask("INCR", "n"), n.Ask("INCR", "n")
	read := n.SubmitTogether(&request.Request{Commands: []request.Command{line("GET", "k")}})[0]
	w.run(aWhile)
	if pending := n.Core().Metrics().Pending; !read.OK() || pending != 1 {
		t.Fatalf("the read has got %q, and the core has %d requests: want the read answered, and only the first write", read.Reply(), pending)
	}
	release()
	w.want("the writes", w.reply(first)+w.reply(second)+w.reply(third), ":1\r\n:2\r\n:3\r\n")
}

// Entries are evaluated early only during the sync that covers them, and only if no committed ones would have to wait for it.
func TestOnlyItsOwnSyncIsAnticipated(t *testing.T) {
	// The test takes the turns. w is a turn with a write to the next tablet, b begins a sync, a applies entries, and p ends the sync.
	for _, c := range []struct {
		when, steps string
		want        bool
	}{
		{"during its own sync", "wb", true},
		{"before its sync", "w", false},
		{"during the sync of an earlier turn", "wbaw", false},
		{"beside a committed one", "wbapwb", false},
	} {
		w := newWorld(t, sim.Config{Seed: 1})
		n := w.nodes[0]
		w.run(15 * time.Second) // until the fast path is on
		w.until(time.Second, "the end of a sync", func() bool { return !n.Syncing() })
		node, tablet := n.Core(), uint32(0)
		for _, step := range c.steps {
			switch step {
			case 'w':
				tablet += tabletSlots
				node.Submit([]*request.Request{{
					Tablet: tablet, TabletEnd: slots.Range(tablet).End, Layout: node.Slots().Layout().Number(), Write: true,
					Commands: []request.Command{line("SET", key(tablet), "v")}, Owner: new(endedRequest),
				}})
				w.write(n, &node.Turn().Write)
			case 'b':
				node.Syncs().Begin()
			case 'a':
				for changes := node.Apply(); changes != nil; changes = node.Apply() {
					w.write(n, changes)
				}
				node.Applied()
			case 'p':
				node.Syncs().Persisted(func(ident.NodeID, []byte) {})
			}
		}
		if got := node.Syncs().Anticipate(); got != c.want {
			t.Errorf("an entry is evaluated %s: %t", c.when, got)
		}
	}
}

// Requests time out while the only node waits for the sync of entries that it has evaluated, also those of its coordinator. Whichever sync
// of a transaction over two tablets hangs, the transaction is applied whole or not at all, and leaves no locks.
func TestATransactionTimesOutAheadOfTheDisk(t *testing.T) {
	w := newWorld(t, sim.Config{Seed: 1, Meanwhile: []driver.Meanwhile{driver.Evaluation}})
	n := w.nodes[0]
	w.run(15 * time.Second) // until the fast path is on
	a, b := key(tabletSlots), key(2*tabletSlots)
	both := func() *sim.Call { return n.Coordinate(multi(nil, "INCR "+a, "INCR "+b)) }
	expired := 0
	for round := range 12 {
		release := n.HoldSyncs()
		call := both()
		w.run(aWhile)
		for range round % 4 {
			n.EndSync()
			w.run(aWhile)
		}
		if c := n.Core(); core.Ahead(c) && !call.Over() {
			w.run(10 * time.Second)
			c.At(n.Now())
			if c.ExpireRequests(); !call.Over() || call.OK() {
				t.Fatalf("round %d: at its deadline, the transaction has got %q", round, call.Reply())
			}
			expired++
		}
		release()
		w.run(time.Second)
		if got := strings.Fields(w.reply(both())); len(got) != 3 || got[0] != "*2" || got[1] != got[2] {
			t.Fatalf("round %d: the next transaction answers %q, want two equal numbers", round, got)
		}
		w.run(aWhile)
	}
	if expired < 3 {
		t.Errorf("%d transactions have timed out ahead of the disk: the test checks too little", expired)
	}
}

// cutDuringSync sets the key k at the only node, and cuts the power during the sync. Before that it looks for the write in every way.
func (w *world) cutDuringSync(n *sim.Machine, backup uint64) {
	w.t.Helper()
	var published []string
	w.OnPublish = func(m pubsub.Message) { published = append(published, fmt.Sprintf("%s %s", m.Channel, m.Payload)) }
	n.Core().Notices().Watch(true)
	w.must(n, "SET", "k", "before")
	if w.run(aWhile); len(published) != 2 {
		w.t.Fatalf("a synced write publishes %q, want a notification and an invalidation", published)
	}
	published = nil
	synced := n.Core().Replica(0).Applied()

	defer n.HoldSyncs()()
	write := n.Ask("SET", "k", "unsynced")
	if w.run(aWhile); write.Over() {
		w.t.Error("the write is answered before its own sync")
	}
	read := n.Ask("GET", "k")
	if w.run(aWhile); read.Over() && strings.Contains(read.Reply(), "unsynced") {
		w.t.Error("a read shows the write before its sync")
	}
	if len(published) > 0 {
		w.t.Errorf("%q is published before the sync", published)
	}
	snapshot, err := n.Core().Replica(0).Snapshot()
	if err != nil {
		w.t.Fatal(err)
	}
	if snapshot.Position.Index > synced {
		w.t.Error("a snapshot has the write before its sync")
	}
	if err := snapshot.Close(); err != nil {
		w.t.Fatal(err)
	}
	if _, err := w.askForCut(n, backup); err != nil {
		w.t.Fatal(err)
	}
	if w.run(aWhile); n.Core().Backups().Snapshots() > 0 {
		w.t.Error("a backup has the write before its sync")
	}
	n.Cut()
}

// A hint that arrives during a sync is answered after the next one.
func TestAHintWaitsForItsOwnSync(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 1}, 3)
	n := w.nodes[0]
	w.part(n)
	w.script(n, "SET cart:k before -> +OK")
	w.eachWaitsForItsSync(n, n, "cart:k", func() {})
	w.merged()
}

// Clients do not wait for a leader's slow disk if a majority of the others has their writes. These survive the loss of its power.
func TestALeaderAnswersDuringItsSync(t *testing.T) {
	w, leader, followers := oneTablet(t, 3)
	release := leader.HoldSyncs()
	for i := range 5 {
		c := leader.Ask("INCR", "n")
		if w.run(aWhile); !c.OK() || !leader.Syncing() {
			t.Fatalf("write %d waits for the leader's disk", i+1)
		}
	}
	leader.Cut()
	release()
	leader.Start()
	w.settled(time.Minute)
	w.script(leader, "GET n -> $1 5")
	w.script(followers[0], "INCR n -> :6")
	w.repaired(time.Minute)
}

// A write that wants all three replicas does wait for the leader's disk.
func TestAllCopiesIncludeTheLeadersSync(t *testing.T) {
	w, leader, _ := oneTablet(t, 3)
	release := leader.HoldSyncs()
	c := leader.AskCopies(3, []string{"SET", "k", "v"})
	if w.run(aWhile); c.Over() {
		t.Fatal("the write is answered before the third sync")
	}
	release()
	if w.run(aWhile); !c.OK() {
		t.Fatalf("the write got %q", c.Reply())
	}
}

// A node whose disk hangs keeps only a few megabytes for its next sync.
func TestTurnsDuringASyncAreBounded(t *testing.T) {
	w, leader, _ := oneTablet(t, 3)
	release := leader.HoldSyncs()
	const size, writes = 256 << 10, 40
	value := strings.Repeat("v", size)
	for i := range writes {
		c := leader.Ask("SET", fmt.Sprint("k", i), value)
		if !w.Until(aWhile, c.Over) {
			release()
			if w.answered(time.Second, c); i == 0 || !c.OK() {
				t.Fatalf("write %d got %q", i+1, c.Reply())
			}
			return
		}
	}
	t.Fatalf("%d MiB wait for one sync", size*writes>>20)
}
