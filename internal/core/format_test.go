package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/sim"
)

// callsMSetEX is a script that succeeds from format 2 on. In format 1 it changes nothing.
const callsMSetEX = "return redis.pcall('msetex', 1, KEYS[1], ARGV[1])"

func (w *world) raiseFormat(n *sim.Machine, to uint32) {
	w.t.Helper()
	w.change(n, registry.Command{ChangeSettings: &registry.ChangeSettings{Format: &to}})
}

// mustNotHaveDiverged fails if a replica has differed from the others.
func (w *world) mustNotHaveDiverged() {
	w.t.Helper()
	w.settled(time.Minute)
	for _, n := range w.nodes {
		if d := n.Core().Metrics().Diverged; d > 0 {
			w.t.Errorf("%d replicas of %s have diverged", d, n.Name())
		}
	}
}

// Until the operator raises the format, the log has only what the old version evaluates in the same way.
func TestFormat1KeepsLaterCommandsOutOfTheLog(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1, Format: 1}, 3)
	keys := func() uint64 { return w.Leader(0).Core().Metrics().Keys }
	for _, n := range w.nodes {
		c := n.Ask("MSETEX", "1", "k", "v")
		w.answered(20*time.Second, c)
		if c.OK() {
			t.Errorf("a command of format 2 has entered a log of format 1: %q", c.Reply())
		}
		if got := w.must(n, "EVAL", callsMSetEX, "1", "k", "v"); !strings.Contains(got, "Unknown Redis command") {
			t.Errorf("a script of format 1 calls MSETEX: %q", got)
		}
	}
	if u := w.nodes[0].Core().StatusInfo().Upgrade; keys() != 0 || u.Format != 1 || !strings.Contains(u.NextStep, fmt.Sprint("quord set format ", registry.Format)) {
		t.Errorf("%d keys, and the upgrade is %+v", keys(), u)
	}
}

// All replicas of a tablet change their format at the same entry, although they hear of the raise at different times: also those
// that are idle, away, split afterwards or copied afterwards.
func TestEveryReplicaFollowsTheRaise(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Format: 1}, 3)
	away := w.nodes[2]
	away.Kill()
	w.run(5 * time.Second) // the tablets become quiescent
	var calls []*sim.Call
	write := func(every time.Duration) {
		for range 20 {
			calls = append(calls, w.nodes[len(calls)%2].Ask("EVAL", callsMSetEX, "1", key(0), fmt.Sprint(len(calls))))
			w.run(every)
		}
	}
	write(time.Millisecond)
	w.raiseFormat(w.nodes[0], registry.Format)
	calls = append(calls, w.nodes[0].Ask("MSETEX", "1", key(tabletSlots), "at once"))
	write(time.Millisecond)
	write(100 * time.Millisecond) // a leader may hear of the raise only with the next status
	w.answered(10*time.Second, calls...)
	if first, direct, last := calls[0].Reply(), calls[20].Reply(), calls[60].Reply(); first[0] != '-' || direct != ":1\r\n" || last != ":1\r\n" {
		t.Errorf("before the raise %q, at it %q, after it %q", first, direct, last)
	}
	w.run(3 * time.Second)
	if u := w.nodes[1].Core().StatusInfo().Upgrade; u.Format != int(registry.Format) || u.TabletsBehind != 0 || u.NextStep != "" {
		t.Errorf("idle tablets have not followed: %+v", u)
	}

	away.Start()
	w.join()
	w.settled(time.Minute)
	w.split(w.nodes[0], 0)
	for i := range 100 {
		if got := w.must(w.nodes[i%4], "EVAL", callsMSetEX, "1", fmt.Sprint("k", i), "v"); got != ":1\r\n" {
			t.Fatalf("a tablet still has format 1: %q", got)
		}
	}
	w.run(3 * time.Second)
	w.mustNotHaveDiverged()
}
