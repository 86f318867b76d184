package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

var stamped = slot.Keyspace{Prefix: "cart:"}

// phasesAre reports whether all running nodes know a phase of the keyspace stamped.
func (w *world) phasesAre(p slot.Phase) bool {
	for _, n := range w.nodes {
		if c := n.Core(); c != nil && c.Slots().Layout().PhaseOf(stamped) != p {
			return false
		}
	}
	return true
}

// newStamping returns a world of three nodes and four tablets, in which the keyspace stamped is always writable.
func newStamping(t *testing.T) *world {
	t.Helper()
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 4}, 3)
	w.change(w.nodes[0], registry.Command{Writable: &registry.SetWritable{Keyspace: stamped, On: true}})
	w.until(10*time.Second, "the keyspace is open", func() bool { return w.phasesAre(slot.Open) })
	w.until(10*time.Second, "the tablets know it", func() bool {
		for tab := range w.nodes[0].Core().Slots().Tablets() {
			if l := w.Leader(tab); l == nil || l.Core().Replica(tab).Layout().PhaseOf(stamped) != slot.Open {
				return false
			}
		}
		return true
	})
	return w
}

// stampedKey returns a key of the keyspace in the tablet with an index.
func (w *world) stampedKey(index int, name string) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(stamped.Prefix, name, i); w.nodes[0].Core().Slots().At(index).Contains(slot.Of([]byte(key))) {
			return key
		}
	}
}

// mergeByHand merges hints on one key, with the numbers from 1 on. It uses no hints of the nodes.
func (w *world) mergeByHand(key string, serial uint64, at int64, lines ...string) hint.Merged {
	w.t.Helper()
	n := w.nodes[len(w.nodes)-1]
	slots := n.Core().Slots()
	m := hint.Merge{Slots: slots.Range(slots.TabletOf(0, []byte(key))), Run: hint.Run{Stream: hint.Stream{Serial: serial}}}
	for i, l := range lines {
		m.Add(hint.Hint{Number: uint64(i + 1), Time: at, Command: line(strings.Fields(strings.ReplaceAll(l, "KEY", key))...)})
	}
	merged, err := hint.ParseMerged([]byte(w.reply(n.Submit(m.Request(slots.Layout().Number())))))
	if err != nil {
		w.t.Fatal(err)
	}
	return merged
}

// moment returns a tablet time that is later than all writes so far, and earlier than all that follow.
func (w *world) moment() int64 {
	w.run(time.Second)
	at := w.mergeByHand(stamped.Prefix, 0, 0).Time
	w.run(time.Second)
	return at
}

// A batch sends its tablets only the new records. The stamps have to tell what its commands did.
func TestTransactionsAcrossTabletsSetStamps(t *testing.T) {
	w := newStamping(t)
	n := w.nodes[1]
	counter, replaced, members, absent := w.stampedKey(0, "n"), w.stampedKey(1, "r"), w.stampedKey(2, "m"), w.stampedKey(3, "a")
	w.plain(n, "SADD", members, "kept")
	at := w.moment()
	w.reply(n.Coordinate(multi(nil, "INCR "+counter, "SET "+replaced+" 5", "SADD "+members+" kept", "DEL "+absent)))
	w.mergeByHand(counter, 1, at, "INCR KEY")
	w.mergeByHand(replaced, 1, at, "INCR KEY")
	w.mergeByHand(members, 1, at, "SREM KEY kept", "SADD KEY added")
	w.mergeByHand(absent, 1, at, "SET KEY hint")
	w.want("both increments", w.plain(n, "GET", counter), bulk("2"))
	w.want("the later value", w.plain(n, "GET", replaced), bulk("5"))
	w.want("both members", w.plain(n, "SCARD", members), ":2\r\n")
	w.want("the later deletion", w.plain(n, "EXISTS", absent), ":0\r\n")

	w.coordinated(n, "FLUSHDB")
	for serial, all := range [][]string{{"FLUSHALL"}, {"FLUSHDB"}, {"SWAPDB", "0", "1"}} {
		at = w.moment()
		w.want(all[0], w.coordinated(n, all...), "+OK\r\n")
		w.mergeByHand(absent, uint64(2+serial), at, "SET KEY hint")
		w.want("a key after "+all[0], w.plain(n, "EXISTS", absent), ":0\r\n")
	}
}

func TestNewReplicasAndHalvesHaveStampsAndMarks(t *testing.T) {
	w := newStamping(t)
	counter, replaced := w.stampedKey(1, "n"), w.stampedKey(1, "r")
	at := w.moment()
	w.plain(w.nodes[0], "SET", replaced, "later")
	w.mergeByHand(counter, 1, at, "INCR KEY")
	w.split(w.nodes[0], w.nodes[0].Core().Slots().At(1).Tablet())
	old := w.nodes[:3:3]
	for _, n := range old {
		w.join()
		w.settled(time.Minute)
		w.leave(n)
	}
	w.mergeByHand(counter, 1, at, "INCR KEY", "INCR KEY")
	w.mergeByHand(replaced, 2, at, "SET KEY hint")
	n := w.nodes[len(w.nodes)-1]
	w.want("the counter", w.plain(n, "GET", counter), bulk("2"))
	w.want("the later value", w.plain(n, "GET", replaced), bulk("later"))
}

// A write in a tablet that keeps no stamps yet could not supersede an earlier hint.
func TestNodesTakeHintsOnlyWhenAllTabletsKeepStamps(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 8}, 3)
	n := w.nodes[0]
	n.Do(func(c *core.Core) {
		c.Change(registry.Command{Writable: &registry.SetWritable{Keyspace: stamped, On: true}}, func(error) {})
	})
	w.until(10*time.Second, "a node takes hints", func() bool {
		return slices.ContainsFunc(w.nodes, func(n *sim.Machine) bool { return n.Core().Slots().Layout().TakesHints(0, []byte("cart:1")) })
	})
	for tab := range n.Core().Slots().Tablets() {
		if !w.Leader(tab).Core().Replica(tab).Layout().Stamps(0, []byte("cart:1")) {
			t.Errorf("tablet %d keeps no stamps", tab)
		}
	}
}

// A member that is down may hold hints.
func TestStampsGoOnUntilEveryMemberHasReported(t *testing.T) {
	w := newStamping(t)
	key := w.stampedKey(0, "k")
	w.nodes[0].Kill()
	w.run(2 * time.Second)
	w.change(w.nodes[1], registry.Command{Writable: &registry.SetWritable{Keyspace: stamped}})
	at := w.moment()
	w.plain(w.nodes[1], "SET", key, "later")
	w.run(5 * time.Second)
	if !w.phasesAre(slot.Draining) || w.nodes[1].Core().Slots().Layout().TakesHints(0, []byte(key)) {
		t.Fatalf("the layout is %+v", w.nodes[1].Core().Slots().Layout())
	}
	w.mergeByHand(key, 1, at, "SET KEY hint")
	w.want("the later value", w.plain(w.nodes[1], "GET", key), bulk("later"))
	w.nodes[0].Start()
	w.until(20*time.Second, "the end of the keyspace", func() bool { return w.nodes[0].Core().Slots() != nil && w.phasesAre(0) })
}

func TestLeadersRemoveOldStamps(t *testing.T) {
	w := newStamping(t)
	key := w.stampedKey(2, "k")
	at := w.moment()
	w.plain(w.nodes[0], "DEL", key)
	w.setClocks(8 * 24 * time.Hour)
	w.run(10 * time.Second)
	for tab := range w.nodes[0].Core().Slots().Tablets() {
		w.reply(w.nodes[0].Submit(&request.Request{
			Tablet: tab, TabletEnd: w.nodes[0].Core().Slots().Range(tab).End, Layout: request.AnyLayout, Write: true, Commands: []request.Command{line("_settime")},
		}))
	}
	w.run(2 * time.Minute)
	w.mergeByHand(key, 1, at, "SET KEY hint")
	tab := w.nodes[0].Core().Slots().At(2).Tablet()
	if got := w.Leader(tab).Core().Replica(tab).Rejected(); got.Kept != 1 {
		t.Errorf("a hint of eight days ago is not rejected: %+v", got)
	}
}

// The first merge leaves a key that has expired by now. The next one extends its TTL in time.
func TestNoSweepComesBetweenTwoMerges(t *testing.T) {
	w := newStamping(t)
	key := w.stampedKey(0, "k")
	at := w.moment()
	w.run(time.Minute)
	w.mergeByHand(key, 1, at, "SADD KEY a", "EXPIRE KEY 30")
	w.run(700 * time.Millisecond)
	w.mergeByHand(key, 2, at+20_000, "SADD KEY b", "EXPIRE KEY 60")
	w.want("the members", w.plain(w.nodes[0], "SCARD", key), ":2\r\n")
	w.run(time.Minute)
	if n := w.Leader(0).Core().Replica(0).Sizes().Keys.Total(); n != 0 {
		t.Errorf("%d keys are left after their TTL", n)
	}
}

// The batch is in doubt for as long as the test likes. Earlier hints need not wait for it.
func TestAMergeStopsAtALockedKey(t *testing.T) {
	w := newStamping(t)
	free, locked := w.stampedKey(0, "f"), w.stampedKey(0, "l")
	b := w.fetchByHand(w.nodes[0], 0, locked)
	b.mustPrepare()
	lines := []string{"INCR KEY", "INCR " + locked, "INCR KEY"}
	if got := w.mergeByHand(free, 1, 0, lines...); got.Mark != 1 || got.Stop != hint.Locked {
		t.Errorf("beside the locks: %+v", got)
	}
	b.finish(false)
	w.mergeByHand(free, 1, 0, lines...)
	w.want("the counter", w.plain(w.nodes[0], "GET", free), bulk("2"))
	w.want("the key that was locked", w.plain(w.nodes[0], "GET", locked), bulk("1"))
}
