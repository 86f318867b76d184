package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/sim"
)

// forge replaces the value that a node stores for a key.
func (w *world) forge(n *sim.Machine, k, value string) {
	w.t.Helper()
	r := record.Record{Kind: record.String, Version: 1, Value: []byte(value)}
	if err := n.Forge(storedKey(k), r.Append(nil, storedKey(k))); err != nil {
		w.t.Fatal(err)
	}
}

// diverged returns how many replicas were found to differ from a majority.
func (w *world) diverged() (n uint64) {
	for _, m := range w.nodes {
		if m.Running() {
			n += m.Core().Metrics().Diverged
		}
	}
	return n
}

// A disk has lost a write unnoticed. The next command that reads the record has another effect on this replica. The
// replicas compare their heads, and the odd one is repaired, also if it leads, and whether or not writes go on.
func TestTheOddReplicaIsMended(t *testing.T) {
	for _, leads := range []bool{false, true} {
		for _, busy := range []bool{false, true} {
			t.Run(fmt.Sprintf("leads=%t,busy=%t", leads, busy), func(t *testing.T) {
				w := newRing(t, 1, 3)
				const tab = 5 * tabletSlots
				k := key(tab)
				w.must(w.nodes[0], "SET", k, "right")
				w.run(time.Second)
				odd := w.Follower(tab)
				if leads {
					odd = w.Leader(tab)
				}
				w.forge(odd, k, "wrong")
				w.must(w.nodes[0], "APPEND", k, "!")
				for end := w.Now() + 3*time.Second; busy && w.Now() < end; {
					w.must(w.nodes[0], "SET", "other{"+k+"}", "value")
				}
				w.until(3*time.Second, "the discovery", func() bool { return w.diverged() > 0 })
				w.repaired(30 * time.Second)
				for _, n := range w.nodes {
					if got := w.must(n, "GET", k); got != "$6\r\nright!\r\n" {
						t.Errorf("%s returns %q", n.Name(), got)
					}
				}
				if n := w.diverged(); n != 1 || odd.Core().Metrics().Diverged != 1 {
					t.Errorf("%d replicas differed from a majority", n)
				}
				w.settled(30 * time.Second)
			})
		}
	}
}

// Two different replicas do not show which one is right. Both stay, the tablet serves what its leader has, and the status says so.
// A third replica copies the leader's data, so there is a majority for it.
func TestTwoReplicasThatDifferStay(t *testing.T) {
	w := newRing(t, 1, 2)
	const tab = 5 * tabletSlots
	k := key(tab)
	w.must(w.nodes[0], "SET", k, "one")
	w.run(time.Second)
	l, f := w.Leader(tab), w.Follower(tab)
	w.forge(f, k, "two")
	w.must(w.nodes[0], "APPEND", k, "!")
	disputed := func() bool { return l.Core().Metrics().Disputed == 1 }
	w.until(5*time.Second, "the discovery", disputed)
	w.run(10 * time.Second)
	if !disputed() || w.diverged() != 0 || w.Leader(tab) != l {
		t.Fatalf("disputed %t, diverged %d", disputed(), w.diverged())
	}
	for _, n := range w.nodes {
		if why := n.Core().StatusInfo().Why; len(why) != 1 {
			t.Errorf("%s: %q", n.Name(), why)
		}
	}
	w.join()
	w.until(time.Minute, "a majority", func() bool { return w.diverged() == 1 })
	w.repaired(time.Minute)
	for _, n := range w.nodes {
		if got := w.must(n, "GET", k); got != "$4\r\none!\r\n" {
			t.Errorf("%s returns %q", n.Name(), got)
		}
	}
	if f.Core().Metrics().Diverged != 1 {
		t.Error("the wrong one was mended")
	}
}
