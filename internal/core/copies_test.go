package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// nodesOf returns the leader of a tablet and the other nodes.
func (w *world) nodesOf(t uint32) (leader *sim.Machine, others []*sim.Machine) {
	leader = w.Leader(t)
	for _, n := range w.Running() {
		if n != leader {
			others = append(others, n)
		}
	}
	return leader, others
}

const twoOfThree = "-NOQUORUM 2 of 3 replicas have the write; it stands\r\n"

// N = 3, W = 3, and one replica is dead: the client learns after a moment that the write is on two replicas. It stands, and was
// executed once, through whichever node it came.
func TestMissingReplicaIsReported(t *testing.T) {
	w := newRing(t, 1300, 3)
	for _, n := range w.nodes {
		c := n.AskCopies(3, []string{"INCR", key(0)})
		w.answered(100*time.Millisecond, c)
		if !strings.HasPrefix(c.Reply(), ":") {
			t.Fatalf("with all replicas, INCR answers %q", c.Reply())
		}
	}
	leader, others := w.nodesOf(0)
	others[0].Kill()
	w.run(time.Second)
	for i, n := range []*sim.Machine{leader, others[1]} {
		c := n.AskCopies(3, []string{"INCR", key(0)}, []string{"QUORD.PUT", "{" + key(0) + "}", "v", "W", "3"}, []string{"LPUSH", key(0), "v"})
		w.answered(100*time.Millisecond, c) // a write does not wait for a replica that is not connected
		for i, want := range []string{twoOfThree, ":2\r\n", "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"} {
			if got, _ := c.ReplyTo(i); got != want {
				t.Errorf("command %d answers %q, want %q", i, got, want)
			}
		}
		if got, want := w.must(n, "GET", key(0)), fmt.Sprintf("$1\r\n%d\r\n", 4+i); got != want {
			t.Errorf("the value is %q, want %q", got, want)
		}
	}
	if f := leader.Core().Metrics(); f.ShortWrites != 2 || f.HeldWrites != 0 {
		t.Errorf("the leader counts %d writes with too few replicas, and %d that wait", f.ShortWrites, f.HeldWrites)
	}
	others[0].Start()
	w.settled(time.Minute)
	c := leader.AskCopies(3, []string{"INCR", key(0)})
	w.answered(time.Second, c)
	if c.Reply() != ":6\r\n" {
		t.Errorf("after the return of the replica: %q", c.Reply())
	}
}

// The lectures' slow replica: with N = 3 and W = 2, it delays no put. With W = 3, each put waits for it.
func TestSlowReplicaDelaysNoPut(t *testing.T) {
	w := newRing(t, 1301, 3)
	leader, others := w.nodesOf(0)
	others[0].SlowDisk(150 * time.Millisecond)
	w.run(time.Second)
	longest := map[uint8]time.Duration{}
	for i := range 40 {
		for _, copies := range []uint8{0, 2, 3} {
			c := leader.AskCopies(copies, []string{"SET", key(0), fmt.Sprint(i)})
			w.answered(time.Second, c)
			if c.Reply() != "+OK\r\n" {
				t.Fatalf("W = %d: %q", copies, c.Reply())
			}
			longest[copies] = max(longest[copies], c.Took)
		}
	}
	if longest[0] > 20*time.Millisecond || longest[2] > 20*time.Millisecond || longest[3] < 100*time.Millisecond {
		t.Errorf("the longest times by W: %v", longest)
	}
}

// A keyspace may want more replicas than the cluster has nodes. Its clients learn at once that their writes stand on fewer. A number below a
// majority has no effect: it can be left over from a time with fewer replicas.
func TestMoreCopiesThanReplicas(t *testing.T) {
	w := newRing(t, 1302, 3)
	for _, n := range w.nodes {
		c := n.AskCopies(4, []string{"INCR", key(0)})
		w.answered(50*time.Millisecond, c)
		if !strings.HasSuffix(c.Reply(), " of 4 replicas have the write; it stands\r\n") {
			t.Errorf("four copies: %q", c.Reply())
		}
		c = n.AskCopies(1, []string{"INCR", key(0)})
		w.answered(50*time.Millisecond, c)
		if !c.OK() {
			t.Errorf("one copy: %q", c.Reply())
		}
	}
	if got := w.must(w.nodes[0], "GET", key(0)); got != "$1\r\n6\r\n" {
		t.Errorf("GET answers %q after 6 increments", got)
	}
}

// A write whose leader dies is tried again. The next leader does not execute it twice, and waits for the replicas as well.
func TestNextLeaderWaitsForCopies(t *testing.T) {
	reported := 0
	for seed := range uint64(10) {
		w := newRing(t, 1310+seed, 3)
		leader, others := w.nodesOf(0)
		w.must(others[0], "SET", key(0), "0")
		calls := make([]*sim.Call, 8)
		for i := range calls {
			calls[i] = others[i%2].AskCopies(3, []string{"INCR", key(0)})
			w.run(time.Duration(w.rng.IntN(1000)) * time.Microsecond)
		}
		leader.Kill()
		w.answered(6*time.Second, calls...)
		for _, c := range calls {
			if c.Reply() == twoOfThree {
				reported++
			} else if !strings.HasPrefix(c.Reply(), ":") {
				t.Errorf("seed %d: INCR answers %q", seed, c.Reply())
			}
		}
		if got := w.must(others[0], "GET", key(0)); got != "$1\r\n8\r\n" {
			t.Errorf("seed %d: %q after 8 increments", seed, got)
		}
	}
	if reported == 0 {
		t.Error("no write was tried again at a leader without the dead replica")
	}
}

// A leader that loses its leadership does not leave clients without an answer to writes that it has applied.
func TestDeposedLeaderAnswers(t *testing.T) {
	w := newRing(t, 1303, 3)
	leader, others := w.nodesOf(0)
	others[0].SlowDisk(time.Hour) // a sync takes a random part of it
	w.run(time.Second)
	c := leader.AskCopies(3, []string{"SET", key(0), "v"})
	w.run(100 * time.Millisecond)
	w.Split(leader)
	w.run(100 * time.Millisecond)
	if c.Over() {
		t.Fatalf("too early: %q", c.Reply())
	}
	w.answered(time.Second, c)
	if c.Reply() != twoOfThree || c.Outcome() != request.Done {
		t.Errorf("%q", c.Reply())
	}
	w.Heal()
}
