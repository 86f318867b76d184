package tablet

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// ask proposes a write with a given request id on a node and returns its waiter after the outcome is known.
func (w *world) ask(n *node, o statemachine.RequestID, args ...string) *countingWaiter {
	w.Helper()
	t := &countingWaiter{}
	n.do(func() {
		if r := n.group.Write(w.now, writeOf(o, []request.Command{words(args...)}, t), Fullness{}); r != request.Accepted {
			w.fatalf("%q was refused: %v", args, r)
		}
	})
	w.until("the write is answered", func() bool { return t.done+t.lost+t.spent > 0 })
	return t
}

// A retried write gets the first answer from whichever replica leads, and is not applied again. Otherwise a lost
// response would count an INCR twice.
func TestRepeatedWrite(t *testing.T) {
	w := grown(t, 1, 3, 3)
	o := statemachine.RequestID{Node: nodeID(50), Boot: 3, Number: 7, Low: 7}
	if got := w.ask(w.nodes[0], o, "INCR", key("n")); got.reply != ":1\r\n" {
		t.Fatalf("first: %+v", got)
	}
	if got := w.ask(w.nodes[0], o, "INCR", key("n")); got.reply != ":1\r\n" {
		t.Fatalf("again: %+v", got)
	}
	w.targets = nil
	w.nodes[0].crash()
	w.until("another leads", func() bool { return w.leader() != nil })
	if got := w.ask(w.leader(), o, "INCR", key("n")); got.reply != ":1\r\n" {
		t.Fatalf("at another leader: %+v", got)
	}
	// Results below the session's low mark and those of an earlier boot are no longer stored.
	w.ask(w.leader(), statemachine.RequestID{Node: o.Node, Boot: 3, Number: 9, Low: 9}, "INCR", key("n"))
	if got := w.ask(w.leader(), o, "INCR", key("n")); got.spent != 1 {
		t.Fatalf("below the mark: %+v", got)
	}
	if got := w.ask(w.leader(), statemachine.RequestID{Node: o.Node, Boot: 4, Number: 1, Low: 1}, "INCR", key("n")); got.reply != ":3\r\n" {
		t.Fatalf("a later boot: %+v", got)
	}
	if got := w.ask(w.leader(), statemachine.RequestID{Node: o.Node, Boot: 3, Number: 10, Low: 9}, "INCR", key("n")); got.spent != 1 {
		t.Fatalf("an earlier boot: %+v", got)
	}
	w.mustAgree()
}

// Large results are stored for retries too, and deleted when they are no longer needed.
func TestLargeResult(t *testing.T) {
	w := grown(t, 2, 3, 3)
	value := strings.Repeat("x", 8<<10)
	want := fmt.Sprintf("$%d\r\n%s\r\n", len(value), value)
	w.ask(w.nodes[0], statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: 1, Low: 1}, "SET", key("a"), value)
	o := statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: 2, Low: 2}
	for range 2 {
		if got := w.ask(w.nodes[0], o, "GETDEL", key("a")); got.reply != want {
			t.Fatalf("%d bytes, want %d", len(got.reply), len(want))
		}
	}
	w.targets = nil
	w.nodes[0].crash()
	w.until("another leads", func() bool { return w.leader() != nil })
	if got := w.ask(w.leader(), o, "GETDEL", key("a")); got.reply != want {
		t.Fatalf("at another leader: %d bytes, want %d", len(got.reply), len(want))
	}
	w.ask(w.leader(), statemachine.RequestID{Node: o.Node, Boot: 1, Number: 3, Low: 3}, "DEL", key("b"))
	if keys := w.leader().longResults(); len(keys) > 0 {
		t.Errorf("%q are still there", keys)
	}
	w.nodes[0].restart()
	w.mustAgree()
}

// A restarted node uses the same serial numbers as before. It must never receive the results of its earlier boot.
func TestNoAnswerOfAnEarlierBoot(t *testing.T) {
	w := grown(t, 3, 3, 3)
	w.targets = nil
	n := w.nodes[0]
	earlier, later := &countingWaiter{}, &countingWaiter{}
	n.do(func() {
		n.group.Write(w.now, writeOf(statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: 1, Low: 1},
			[]request.Command{words("SET", key("a"), "earlier")}, earlier), Fullness{})

		n.group.Write(w.now, writeOf(statemachine.RequestID{Node: nodeID(50), Boot: 2, Number: 1, Low: 1},
			[]request.Command{words("STRLEN", key("a")), words("INCR", key("n"))}, later), Fullness{})
	})
	w.until("both are answered", func() bool { return earlier.done+earlier.lost > 0 && later.done+later.lost > 0 })
	if later.done != 1 || later.reply != ":7\r\n" {
		t.Fatalf("the later boot was told %+v", *later)
	}
}

// A retry that arrives while the first attempt is in progress waits for that attempt. Retries do not add entries to
// the log.
func TestImpatience(t *testing.T) {
	w := grown(t, 4, 3, 3)
	w.targets = nil
	n := w.nodes[0]
	w.isolate(0)
	var waiters []*countingWaiter
	last := n.group.log.last
	for range 100 {
		t := &countingWaiter{}
		waiters = append(waiters, t)
		n.do(func() {
			n.group.Write(w.now, writeOf(statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: 1, Low: 1},
				[]request.Command{words("INCR", key("n"))}, t), Fullness{})
		})
		w.pass(time.Millisecond)
	}
	if grew := n.group.log.last - last; grew != 1 {
		t.Errorf("one write asked for a hundred times made %d entries", grew)
	}
	w.heal()
	w.until("the write is answered", func() bool { return waiters[99].done == 1 })
	if waiters[99].reply != ":1\r\n" {
		t.Errorf("the last attempt got %q", waiters[99].reply)
	}
	for i, other := range waiters[:99] {
		if other.done+other.lost+other.spent > 1 {
			t.Errorf("attempt %d got %+v", i, *other)
		}
	}
}

// The number of waiting requests in a group is bounded. Further requests are refused at once.
func TestWaitingIsBounded(t *testing.T) {
	w := grown(t, 5, 3, 3)
	w.targets = nil
	w.isolate(0)
	g := w.nodes[0].group
	w.pass(g.cfg.Timing.leaseDuration())
	commands := []request.Command{words("INCR", key("n"))}
	for i := range maxWaiting {
		if r := g.Write(w.now, writeOf(statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: uint64(i), Low: 0}, commands, &countingWaiter{}), Fullness{}); r != request.Accepted {
			t.Fatalf("write %d was refused: %v", i, r)
		}
		if r := g.Read(w.now, readOf([]request.Command{words("GET", key("n"))}, &countingWaiter{})); r != request.Accepted {
			t.Fatalf("read %d was refused: %v", i, r)
		}
	}
	if r := g.Write(w.now, writeOf(statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: 1 << 20}, commands, &countingWaiter{}), Fullness{}); r != request.QueueFull {
		t.Errorf("one write more: %v, want QueueFull", r)
	}
	if r := g.Read(w.now, readOf([]request.Command{words("GET", key("n"))}, &countingWaiter{})); r != request.QueueFull {
		t.Errorf("one read more: %v, want QueueFull", r)
	}
}

// A node loses changes that it had applied but not synced. Its state goes back, its log does not, and it applies the
// same entries again. No acknowledged write is lost, and none is applied twice.
func TestApplyIsRepeatedExactlyAfterACrash(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		w := born(t, seed, 3)
		if seed%2 == 0 {
			w = grown(t, seed, 3, 3)
		}
		w.until("a leader", func() bool { return w.leader() != nil })
		c := w.newClient(0)
		rolledBack := false
		for i := 1; i <= 60; i++ {
			c.expect(fmt.Sprintf(":%d\r\n", i), "INCR", key("n"))
			if i%10 != 0 {
				continue
			}
			n := w.leader()
			before := n.group.Applied()
			n.crashKeeping(nil)
			n.restart()
			if h, err := n.store.Get(headKey(theTablet)); err != nil {
				t.Fatal(err)
			} else if head, err := decodeHead(h); err != nil {
				t.Fatal(err)
			} else if head.applied.Index < before {
				rolledBack = true
			}
		}
		if !rolledBack {
			t.Errorf("seed %d: no crash lost what was applied", seed)
		}
		c.expect(bulk(60), "GET", key("n"))
		w.mustAgree()
	}
}
