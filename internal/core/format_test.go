package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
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

// A command of a later format must not run before the raise, on any way to a tablet.
func TestLaterCommandsWaitForTheRaise(t *testing.T) {
	tried := 0
	for f := format.Oldest + 1; f <= format.Newest; f++ {
		w := newCluster(t, sim.Config{Seed: 1, Format: uint32(f - 1)}, 1)
		n, calls := w.nodes[0], map[string]*sim.Call{}
		for _, s := range command.List() {
			if s.Format != f || s.Eval == nil || !s.IsWrite() {
				continue
			}
			tried++
			args := [][]byte{[]byte(s.Name)}
			for len(args) < max(s.Arity, -s.Arity) {
				args = append(args, []byte("1"))
			}
			direct := request.NewCommand(args...)
			exec := request.NewCommand((&eval.Transaction{Commands: []eval.Command{{Args: args}}}).Encode(true)...)
			for way, c := range map[string]request.Command{"directly": direct, "in MULTI": exec} {
				calls[s.Name+" "+way] = n.Submit(&request.Request{Layout: request.AnyLayout, TabletEnd: tabletSlots, Write: true, Commands: []request.Command{c}})
				calls[s.Name+" across tablets, "+way] = n.Coordinate(c)
			}
			const script = "return redis.pcall(ARGV[1])"
			replies := []string{w.must(n, "EVAL", script, "1", key(0), s.Name)}
			if (f - 1).Has(format.Transactions) {
				replies = append(replies, w.coordinated(n, "EVAL", script, "2", key(0), key(tabletSlots), s.Name))
			}
			for _, got := range replies {
				if !strings.Contains(got, "Unknown Redis command") && !strings.Contains(got, "not allowed from script") {
					t.Errorf("a script of format %d calls %s: %q", f-1, s.Name, got)
				}
			}
		}
		for name, c := range calls {
			if w.answered(20*time.Second, c); c.OK() {
				t.Errorf("format %d has evaluated %s: %q", f-1, name, c.Reply())
			}
		}
	}
	if tried == 0 {
		t.Error("no command needs a later format: the test checks nothing")
	}
}

// A script across tablets has the results of the old format until all its tablets have the new one.
func TestABatchFollowsTheOldestOfItsTablets(t *testing.T) {
	rule, mixed := format.SortedIntegers, 0
	for seed := range uint64(4) {
		w := newCluster(t, sim.Config{Seed: seed + 1, Format: uint32(rule.Since - 1)}, 3)
		var other uint32 // has another leader than tablet 0, so it follows the raise at another time
		for w.Leader(other) == w.Leader(0) {
			other += tabletSlots
		}
		n := w.Leader(0)
		w.coordinated(n, "SADD", key(other), "10", "9")
		has := func(t uint32) bool { return w.Leader(t).Core().Replica(t).Format().Has(rule) }
		sorted := func() bool {
			got := w.coordinated(n, "EVAL", "return redis.call('smembers', KEYS[2])[1]", "2", key(0), key(other))
			if got != "$1\r\n9\r\n" && got != "$2\r\n10\r\n" {
				t.Fatalf("the script answers %q", got)
			}
			return strings.Contains(got, "9")
		}
		if sorted() {
			t.Fatalf("a batch in a cluster of format %d has a rule of the next one", rule.Since-1)
		}
		n.Do(func(c *core.Core) { c.Replica(0).RaiseFormat(n.Now().Mono, rule.Since) }) // as if its leader were the first to hear of the raise
		w.must(n, "SET", key(0), "v")
		if has(0) && !has(other) {
			mixed++
			if sorted() {
				t.Fatal("a batch is evaluated in a format that one of its tablets lacks")
			}
		}
		w.raiseFormat(n, uint32(rule.Since))
		w.until(10*time.Second, "the tablets follow", func() bool { return has(0) && has(other) })
		if !sorted() {
			t.Fatal("after the raise, a batch has the old result")
		}
	}
	if mixed == 0 {
		t.Error("the tablets never had different formats: the test checks too little")
	}
}

// A script may raise the format twice within a second. Tablets that nobody uses follow both times.
func TestIdleTabletsFollowTwoQuickRaises(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Format: 1}, 3)
	for _, to := range []uint32{2, 3} {
		w.raiseFormat(w.nodes[0], to)
		w.until(5*time.Second, fmt.Sprint("format ", to, " in all tablets"), func() bool {
			for tab := range slots.Tablets() {
				if uint32(w.nodes[0].Core().Replica(tab).Format()) != to {
					return false
				}
			}
			return true
		})
	}
}
