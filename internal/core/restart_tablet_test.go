package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// Two of five nodes are lost, and some tablets lose their majority. An operator restarts those with the remaining
// replica. If the lost nodes return, their replicas neither vote nor serve.
func TestRestartTablets(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newRing(t, 480+seed, 5)
		calls := map[string]*sim.Call{}
		w.writeKeys(200*time.Millisecond, 10*time.Millisecond, calls, w.nodes...)
		w.run(time.Second)
		lost := w.nodes[3:]
		for _, n := range lost {
			n.Kill()
		}
		w.run(5 * time.Second)
		restarted := 0
		for tab := range slots.Tablets() {
			i := slices.IndexFunc(w.nodes[:3], func(n *sim.Machine) bool { return n.Core().Replica(tab) != nil })
			if i < 0 {
				t.Fatalf("tablet %d has no replica left", tab)
			}
			survivor := w.nodes[i]
			var answer admin.Restart
			var failed error
			ended := false
			survivor.Do(func(c *core.Core) {
				survivor.Core().Remedies().RestartTablet(tab, false, func(r admin.Restart, err error) { answer, failed, ended = r, err, true })
			})
			w.until(10*time.Second, "the record of the restart", func() bool { return ended })
			if failed != nil && strings.Contains(failed.Error(), "has a majority") {
				continue
			}
			if failed != nil || !strings.Contains(answer.Answer, lost[0].Node().Short()) {
				t.Errorf("tablet %d: %q, %v", tab, answer.Answer, failed)
			}
			restarted++
		}
		if restarted == 0 {
			t.Error("no tablet lost its majority: the test proves nothing")
		}
		w.settled(2 * time.Minute)
		keys := acknowledged(calls)
		w.checkKeys(w.nodes[0], keys)
		w.must(w.nodes[0], "SET", key(3*tabletSlots), "after")

		for _, n := range lost {
			n.Join(w.nodes[0])
		}
		w.settled(2 * time.Minute)
		w.checkKeys(lost[0], keys)
		if got := w.must(lost[0], "GET", key(3*tabletSlots)); got != "$5\r\nafter\r\n" {
			t.Errorf("GET: %q", got)
		}
	}
}

// A client has watched a write that the restart loses. No later write of the key may pass for that one.
func TestAWatchOutlastsARestart(t *testing.T) {
	w := newRing(t, 497, 5)
	tab := uint32(tabletSlots)
	held := w.Leader(tab).Core().Replica(tab).Descriptor().Nodes()
	nodes := slices.DeleteFunc(slices.Clone(w.nodes), func(n *sim.Machine) bool { return !slices.Contains(held, n.Node()) })
	survivor, changed, same := nodes[0], key(tab), "{"+key(tab)+"}same"
	w.want("SET", w.client(survivor, "SET", same, "kept"), "+OK\r\n")
	w.run(time.Second)
	survivor.Kill()
	w.run(3 * time.Second)
	const writes = 30
	for range writes {
		w.want("SET", w.client(nodes[1], "SET", changed, "lost"), "+OK\r\n")
	}
	ofChanged, ofSame := w.watch(nodes[1], changed), w.watch(nodes[1], same)
	nodes[1].Kill()
	nodes[2].Kill()
	survivor.Join(w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return !slices.Contains(nodes, n) })])
	w.run(8 * time.Second)
	survivor.Do(func(c *core.Core) {
		c.Remedies().RestartTablet(tab, false, func(_ admin.Restart, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	})
	w.run(5 * time.Second)
	exec := func(watched []eval.WatchedKey) string { // it only reads, so the writes get every index
		c := request.NewCommand((&eval.Transaction{Watched: watched}).Encode(false)...)
		return w.reply(direct(survivor, request.Level{}, c))
	}
	for range writes {
		w.want("SET", w.client(survivor, "SET", changed, "new"), "+OK\r\n")
		w.want("EXEC after another write", exec(ofChanged), "*-1\r\n")
	}
	w.want("EXEC of an unchanged key", exec(ofSame), "*0\r\n")
}

// A node cannot reach the two other nodes that hold a tablet, but these go on with it. Restarting the tablet at this
// node would delete their replicas, with acknowledged writes.
func TestRestartSparesATabletBehindABrokenLink(t *testing.T) {
	w := newRing(t, 495, 5)
	tab := uint32(0)
	held := w.Leader(tab).Core().Replica(tab).Descriptor().Nodes()
	nodes := slices.DeleteFunc(slices.Clone(w.nodes), func(n *sim.Machine) bool { return !slices.Contains(held, n.Node()) })
	apart := nodes[0]
	w.Sever(apart, nodes[1])
	w.Sever(apart, nodes[2])
	w.run(5 * time.Second)
	w.must(nodes[1], "SET", key(tab), "x")
	var failed error
	ended := false
	apart.Do(func(c *core.Core) {
		apart.Core().Remedies().RestartTablet(tab, false, func(_ admin.Restart, err error) { failed, ended = err, true })
	})
	w.until(10*time.Second, "an answer", func() bool { return ended })
	if failed == nil || !strings.Contains(failed.Error(), nodes[1].Node().Short()) {
		t.Errorf("the restart is not refused, or does not name the nodes that are up: %v", failed)
	}
	w.run(5 * time.Second)
	if got := w.must(nodes[1], "GET", key(tab)); got != "$1\r\nx\r\n" {
		t.Errorf("an acknowledged write is lost: %q", got)
	}
}

// A node was down while its tablets moved to others, and the nodes that held them with it were removed. Until it hears
// of that, it believes that the tablets have lost their majority.
func TestRestartSparesATabletThatHasMoved(t *testing.T) {
	w := newRing(t, 496, 3)
	old, tab := w.nodes[0], uint32(0)
	old.Kill()
	for range 3 {
		w.join()
	}
	w.run(2 * replaceAfter)
	w.settled(time.Minute)
	w.must(w.nodes[3], "SET", key(tab), "x")
	for _, n := range w.nodes[1:3] {
		w.leave(n)
	}
	w.settled(time.Minute)
	old.Join(w.nodes[3])
	w.until(5*time.Second, "it is connected", func() bool { return old.Core().Metrics().Members >= 4 })
	var failed error
	ended := false
	old.Do(func(c *core.Core) {
		old.Core().Remedies().RestartTablet(tab, false, func(_ admin.Restart, err error) { failed, ended = err, true })
	})
	w.until(10*time.Second, "an answer", func() bool { return ended })
	if failed == nil || strings.Contains(failed.Error(), "has a majority") {
		t.Errorf("the restart is not refused for what the others know: %v", failed)
	}
	w.run(5 * time.Second)
	if got := w.must(w.nodes[3], "GET", key(tab)); got != "$1\r\nx\r\n" {
		t.Errorf("an acknowledged write is lost: %q", got)
	}
}

// A node was down during a split, and the two other nodes with the tablet are lost. An operator is not sent to a command that refuses
// the remaining replica, but to the one that recovers both halves.
func TestAnUndividedReplicaIsRecoveredWithTheWholeCluster(t *testing.T) {
	w := newRing(t, 497, 5)
	leader := w.Leader(0)
	held := leader.Core().Replica(0).Descriptor().Nodes()
	others := slices.DeleteFunc(slices.Clone(w.nodes), func(n *sim.Machine) bool { return n == leader || !slices.Contains(held, n.Node()) })
	late := others[0]
	late.Kill()
	w.run(5 * time.Second)
	w.split(leader, 0)
	w.run(time.Second) // the nodes without a replica hear of it
	leader.Kill()
	others[1].Kill()
	late.Start()
	w.run(5 * time.Second)
	var failed error
	ended := false
	late.Do(func(c *core.Core) {
		c.Remedies().RestartTablet(0, false, func(_ admin.Restart, err error) { failed, ended = err, true })
	})
	w.until(10*time.Second, "an answer", func() bool { return ended })
	status := strings.Join(late.Core().StatusInfo().Why, "; ")
	for _, text := range []string{status, fmt.Sprint(failed)} {
		if !strings.Contains(text, "quord recover --dir") || strings.Contains(text, "--tablet") {
			t.Errorf("the advice is %q", text)
		}
	}
}

// A tablet that has a majority, or no replica on this node, cannot be restarted.
func TestRestartIsRefused(t *testing.T) {
	w := newRing(t, 490, 4)
	n := w.nodes[0]
	for tab := range slots.Tablets() {
		want := "has a majority"
		if n.Core().Replica(tab) == nil {
			want = "holds no replica"
		}
		n.Core().Remedies().RestartTablet(tab, false, func(_ admin.Restart, err error) {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("tablet %d: %v, want %q", tab, err, want)
			}
		})
	}
	n.Core().Remedies().RestartTablet(1, false, func(_ admin.Restart, err error) {
		if err == nil || !strings.Contains(err.Error(), "there is no tablet 1:") {
			t.Errorf("a tablet that does not exist: %v", err)
		}
	})
}
