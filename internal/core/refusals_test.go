package core_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/sim"
)

// mustRefuse sends a command through each of the nodes. Its client must read the cause, and the node must count the reason.
func (w *world) mustRefuse(nodes []*sim.Machine, tab uint32, command request.Command, reason, cause string) {
	w.t.Helper()
	for _, n := range nodes {
		c := n.Submit(&request.Request{
			Tablet: tab, TabletEnd: n.Core().Slots().Range(tab).End, Write: command.Spec.IsWrite(), Commands: []request.Command{command},
			Deadline: n.Now().Mono + 55*time.Millisecond,
		})
		w.until(10*time.Second, "the refusal", c.Over)
		if got := c.Reply(); !strings.Contains(got, "TRYAGAIN") || !strings.Contains(got, cause) {
			w.t.Errorf("%s through %s gets %q, want TRYAGAIN and %q", command.Args[0], n.Name(), got, cause)
		}
		refusals := n.Core().Metrics().Refusals
		if counts := maps.Collect(refusals.All); counts[reason] == 0 || counts["unknown"] > 0 {
			w.t.Errorf("%s counts the refusals %v, want some for %s", n.Name(), counts, reason)
		}
	}
}

// A client that gets TRYAGAIN reads the cause, whether its node leads the tablet or not.
func TestARefusalNamesItsCause(t *testing.T) {
	t.Run("a lock", func(t *testing.T) {
		w := newRing(t, 1, 6)
		stopped := []*sim.Machine{w.Leader(0), w.Follower(0)} // so that nobody decides the transaction
		tab := uint32(tabletSlots)
		for stopped[0].Core().Replica(tab) != nil && stopped[1].Core().Replica(tab) != nil {
			tab += tabletSlots
		}
		b := w.fetchByHand(w.Leader(tab), tab)
		b.mustPrepare()
		for _, n := range stopped {
			n.Kill()
		}
		w.run(3 * time.Second)
		nodes := []*sim.Machine{w.Leader(tab), w.Follower(tab)}
		w.mustRefuse(nodes, tab, line("SET", b.key, "v"), "locked", "has locked a key")
		w.mustRefuse(nodes, tab, line("GET", b.key), "locked", "has locked a key")
	})
	t.Run("a restore", func(t *testing.T) { // these requests have passed no session, like those of a node that does not know of the restore
		w, leader, followers := oneTablet(t, 3)
		record := func(restore string) {
			w.change(leader, registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{admin.RestoreParameter: restore}}})
			w.run(time.Second)
		}
		record(`{"loading":true}`)
		for _, write := range []request.Command{line("SET", "n", "7"), line("_clearall")} {
			w.mustRefuse([]*sim.Machine{leader, followers[0]}, 0, write, "restoring", "a restore of all keys")
		}
		record("")
		if got := w.must(followers[0], "INCR", "n"); got != ":1\r\n" {
			t.Errorf("after the restore, INCR answers %q", got)
		}
	})
	t.Run("a split", func(t *testing.T) {
		w, leader, followers := oneTablet(t, 3)
		leader.Do(func(c *core.Core) { c.Split(0, false, func(admin.Split, error) {}) })
		for _, n := range followers {
			n.HoldSyncs()
		}
		for begun := w.Now(); !leader.Core().Replica(0).Splitting(); w.run(10 * time.Millisecond) {
			if w.Now() > begun+10*time.Second {
				t.Fatal("the split is not proposed")
			}
			followers[0].EndSync()
			followers[1].EndSync()
		}
		w.mustRefuse([]*sim.Machine{leader, followers[0]}, 0, line("_clear"), "splitting", "is being split")
	})
	t.Run("a full queue", func(t *testing.T) {
		w, leader, followers := oneTablet(t, 3)
		w.run(time.Second - w.Now()%time.Second) // the test ends before the world next checks the length of the logs
		for _, n := range followers {
			n.HoldSyncs()
		}
		set := line("SET", "k", "v")
		r := tablet.Request{ID: statemachine.RequestID{Node: ident.NodeID{1}, Boot: 1}, Commands: []request.Command{set}, Waiter: new(keptReplies)}
		for leader.Core().Replica(0).Write(leader.Now().Mono, &r, tablet.Fullness{}) == request.Accepted {
			r.ID.Number++
		}
		w.mustRefuse([]*sim.Machine{leader, followers[0]}, 0, set, "queue_full", "too many requests wait")
	})
}
