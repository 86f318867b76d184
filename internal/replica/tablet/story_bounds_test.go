package tablet

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// replyWaiter is a Waiter that records the replies. There may be fewer than commands.
type replyWaiter struct {
	countingWaiter
	replies [][]byte
}

func (p *replyWaiter) Ended(o request.Outcome, replies [][]byte) {
	p.countingWaiter.Ended(o, replies)
	p.replies = replies
}

// rewrite returns a short command that writes all of a string again, with one more byte. It replies like APPEND.
func rewrite(key string) request.Command {
	return words("EVAL", "redis.call('set', KEYS[1], redis.call('get', KEYS[1]) .. 'y') return redis.call('strlen', KEYS[1])", "1", key)
}

// A short command can rewrite a long value. Without a bound, a client could send a few hundred bytes whose entry
// needs a huge Write and crashes every replica, again after each restart, because the entry stays in the log.
func TestWhatAnEntryChangesIsBounded(t *testing.T) {
	const size, appends = 2 << 20, 11 // four of them exceed the limit of an entry
	w := grown(t, 1, 3, 3)
	o := statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: 1, Low: 1}
	w.ask(w.nodes[0], o, "SET", key("a"), strings.Repeat("x", size))
	var run []request.Command
	for range appends {
		run = append(run, rewrite(key("a")))
	}
	length, requests := size, 0
	for len(run) > 0 {
		var p *replyWaiter
		for range 2 { // a retry gets the same answer
			again := &replyWaiter{}
			w.nodes[0].do(func() {
				o.Number, o.Low = uint64(2+requests), uint64(2+requests)
				if r := w.nodes[0].group.Write(w.now, writeOf(o, run, again), Fullness{}); r != request.Accepted {
					w.fatalf("refused: %d", r)
				}
			})
			w.until("the write is answered", func() bool { return again.done > 0 })
			if p != nil && fmt.Sprintf("%q", again.replies) != fmt.Sprintf("%q", p.replies) {
				t.Fatalf("answered %q, and then %q", p.replies, again.replies)
			}
			p = again
		}
		requests++
		for _, reply := range p.replies {
			length++
			if string(reply) != fmt.Sprintf(":%d\r\n", length) {
				t.Fatalf("the value has %d bytes, the answer is %q", length, reply)
			}
		}
		if len(p.replies) > 4 {
			t.Errorf("one entry did %d commands", len(p.replies))
		}
		run = run[len(p.replies):]
	}
	if requests != 3 {
		t.Errorf("%d commands took %d requests", appends, requests)
	}
	w.mustAgree()
}

// Large changes that are committed at once are applied in several Writes.
func TestWhatOneTurnAppliesIsBounded(t *testing.T) {
	short.Skip(t, short.Size)
	const size, entries = maxStateBytes / 2, 14
	w := grown(t, 1, 1, 1)
	n := w.nodes[0]
	w.ask(n, statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: 1, Low: 1}, "SET", key("a"), strings.Repeat("x", size))
	n.chunks = nil
	asked := [entries]countingWaiter{}
	n.do(func() {
		for i := range asked {
			o := statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: uint64(2 + i), Low: 2}
			if r := n.group.Write(w.now, writeOf(o, []request.Command{rewrite(key("a"))}, &asked[i]), Fullness{}); r != request.Accepted {
				w.fatalf("refused: %d", r)
			}
		}
	})
	w.until("all are answered", func() bool { return asked[entries-1].done > 0 })
	for i := range asked {
		if want := fmt.Sprintf(":%d\r\n", size+i+1); asked[i].reply != want {
			t.Errorf("entry %d: %q, want %q", i, asked[i].reply, want)
		}
	}
	if len(n.chunks) < 3 {
		t.Errorf("applied in Writes of %d bytes", n.chunks)
	}
	for _, c := range n.chunks {
		if c > 2*maxStateBytes {
			t.Errorf("one Write has %d bytes", c)
		}
	}
	w.pass(0)
	n.crash()
	n.restart()
	w.mustAgree()
}

// A replica that has fallen behind applies short changes over several turns. Otherwise the clients of its node would wait for seconds.
func TestShortChangesInOneTurnAreBounded(t *testing.T) {
	const keys, entries = 1000, 20
	w := grown(t, 1, 1, 1)
	n := w.nodes[0]
	asked := [entries]countingWaiter{}
	n.changes = nil
	n.do(func() {
		for i := range asked {
			run := []string{"MSET"}
			for k := range keys {
				run = append(run, key(fmt.Sprint(i, ":", k)), "x")
			}
			o := statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: uint64(1 + i), Low: 1}
			if r := n.group.Write(w.now, writeOf(o, []request.Command{words(run...)}, &asked[i]), Fullness{}); r != request.Accepted {
				w.fatalf("refused: %d", r)
			}
		}
	})
	w.until("all are answered", func() bool { return asked[entries-1].done > 0 })
	if most := slices.Max(n.changes); most < maxTurnChanges || most > maxTurnChanges+2*keys {
		t.Errorf("one turn has applied %d of %d changes", most, keys*entries)
	}
}

// A follower applies slow entries over several turns, however few changes they make, because its node's clients wait for each turn.
// A leader must not: between its turns it would be silent without an excuse, and lose its place.
func TestTheTimeOfAFollowersTurnIsBounded(t *testing.T) {
	w := grown(t, 1, 2, 2)
	leader, follower, now := w.nodes[0], w.nodes[1], time.Duration(0)
	for _, n := range []*node{leader, follower} {
		n.turn.Lanes.Clock = func() time.Duration { now += 2 * maxTurnTime; return now }
		n.changes = nil
	}
	asked := [30]countingWaiter{}
	leader.do(func() {
		for i := range asked {
			o := statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: uint64(1 + i), Low: 1}
			if r := leader.group.Write(w.now, writeOf(o, []request.Command{words("SET", key(fmt.Sprint(i)), "x")}, &asked[i]), Fullness{}); r != request.Accepted {
				w.fatalf("refused: %d", r)
			}
		}
	})
	w.until("both have applied all", func() bool { return asked[len(asked)-1].done > 0 && w.replicasEqual() })
	turns := func(n *node) int {
		return len(slices.DeleteFunc(n.changes, func(changes int) bool { return changes == 0 }))
	}
	if led, followed := turns(leader), turns(follower); led > len(asked)/3 || followed < len(asked) {
		t.Errorf("the leader applies %d entries in %d turns, and the follower in %d", len(asked), led, followed)
	}
}

// Reads with long replies are answered in parts. Otherwise one pipeline could use up the memory.
func TestWhatOneReadAnswersIsBounded(t *testing.T) {
	w := grown(t, 1, 1, 1)
	n := w.nodes[0]
	w.ask(n, statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: 1, Low: 1}, "SET", key("a"), strings.Repeat("x", 2<<20))
	var run []request.Command
	for range 100 {
		run = append(run, words("GET", key("a")))
	}
	p := &replyWaiter{}
	n.do(func() {
		if r := n.group.Read(w.now, readOf(run, p)); r != request.Accepted {
			w.fatalf("refused: %d", r)
		}
	})
	w.until("the read is answered", func() bool { return p.done > 0 })
	if len(p.replies) != 4 {
		t.Errorf("%d replies of %d bytes", len(p.replies), len(p.replies[0]))
	}
}
