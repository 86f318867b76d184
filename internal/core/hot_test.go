package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/sim"
)

// Copies of hot values keep the promise of the level stale while leaders change, nodes are killed, and the network is cut. The
// simulator checks it (sim.Popular).
func TestCopiesKeepTheirPromise(t *testing.T) {
	for seed := range uint64(short.Choose(2**worlds, 1)) {
		w := newRing(t, 3100+seed, 6)
		popular := w.ReadPopular()
		for step := range 4000 {
			w.disturb(step)
		}
		if len(popular.Copied) != 3 {
			t.Errorf("copies have answered reads of these keys only: %v", popular.Copied)
		}
		for key, n := range popular.Copied {
			if n < 200 {
				t.Errorf("copies have answered only %d reads of %s", n, key)
			}
		}
	}
}

// withoutReplica returns a node that has no replica of a key.
func (w *world) withoutReplica(key string) *sim.Machine {
	w.t.Helper()
	for _, n := range w.nodes {
		if c := n.Core(); !c.HasReplica(c.Slots().TabletOf(sim.DatabaseOf(key), []byte(key))) {
			return n
		}
	}
	w.t.Fatalf("every node has a replica of %s", key)
	return nil
}

// copied reads at a node until a copy answers, and returns its reply.
func (w *world) copied(copies *sim.Popular, n *sim.Machine, age time.Duration, args ...string) (reply string) {
	w.t.Helper()
	w.eventually(time.Minute, func() string {
		for range 100 {
			var ok bool
			if reply, ok = copies.Read(n, age, args...); ok {
				return ""
			}
		}
		return fmt.Sprintf("no copy answers %q", args)
	})
	return reply
}

// A copy gives the leader's replies, also for values that a replica stores in pages or in pieces.
func TestCopiesOfLargeValues(t *testing.T) {
	w := newRing(t, 3110, 4)
	copies := w.Copies()
	many := func(args ...string) []string {
		for i := range 2000 {
			args = append(args, fmt.Sprint(i*7919%2000))
		}
		return args
	}
	for _, c := range []struct{ write, read []string }{
		{many("RPUSH", "list"), []string{"LRANGE", "list", "5", "-5"}},
		{many("SADD", "set"), []string{"SMEMBERS", "set"}},
		{many("HSET", "hash"), []string{"HGETALL", "hash"}},
		{many("ZADD", "zset"), []string{"ZREVRANGE", "zset", "0", "-1", "WITHSCORES"}},
		{many("XADD", "stream", "1-1"), []string{"XREVRANGE", "stream", "+", "-"}},
		{[]string{"SETRANGE", "pieces", "9000", strings.Repeat("abc", 30_000)}, []string{"GET", "pieces"}},
	} {
		n := w.withoutReplica(c.write[1])
		w.must(n, c.write...)
		if got, want := w.copied(copies, n, time.Minute, c.read...), w.must(n, c.read...); got != want || len(got) < 10_000 {
			t.Errorf("%q: the copy replies %.80q, and the leader %.80q", c.read, got, want)
		}
	}
}

// A node that is cut off answers from its copy until that is too old.
func TestACopyInAPartition(t *testing.T) {
	w := newRing(t, 3120, 4)
	copies, n := w.Copies(), w.withoutReplica("k")
	w.must(n, "SET", "k", "v")
	const age = 3 * time.Second
	w.copied(copies, n, age, "GET", "k")
	w.Split(n)
	w.run(age / 2)
	if got, _ := copies.Read(n, age, "GET", "k"); got != "$1\r\nv\r\n" {
		t.Errorf("soon, the copy replies %q", got)
	}
	w.run(age / 2)
	if got, ok := copies.Read(n, age, "GET", "k"); ok {
		t.Errorf("after its age, the copy replies %q", got)
	}
	w.Heal()
	w.copied(copies, n, age, "GET", "k")
}
