package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Two replicas cannot apply the log because of the same damaged record, and the third node is away. They must wait for
// it quietly, and not pass leadership back and forth, which would write to both disks each time.
func TestTwoStuckReplicasWait(t *testing.T) {
	w := newRing(t, 1, 3)
	const tab = 5 * tabletSlots
	k := key(tab)
	w.must(w.nodes[0], "SET", k, "value")
	w.run(time.Second)
	l, f := w.Leader(tab), w.Follower(tab)
	var third *sim.Machine
	for _, n := range w.nodes {
		if n != l && n != f {
			third = n
		}
	}
	w.flip(l, storedKey(k), 77)
	w.flip(f, storedKey(k), 77)
	f.Ask("APPEND", k, "more")
	g, h := l.Core().Replica(tab), f.Core().Replica(tab)
	w.until(10*time.Second, "two replicas that cannot apply the log", func() bool { return g.Stuck() && h.Stuck() })
	third.Kill()
	w.run(5 * time.Second)
	if l.Core().Replica(tab) != g || f.Core().Replica(tab) != h || !g.Stuck() || !h.Stuck() {
		t.Fatal("a replica was repaired: the test proves nothing")
	}
	for _, n := range []*sim.Machine{l, f} {
		if got := n.Core().StatusInfo().Tablets.Unavailable; got != 1 {
			t.Errorf("the status of %s counts %d unavailable tablets", n.Name(), got)
		}
	}
	term := g.Term()
	w.run(30 * time.Second)
	if n := g.Term() - term; n > 10 {
		t.Errorf("%d elections in 30 s", n)
	}
	third.Start()
	w.repaired(time.Minute)
}

// The same with three of five replicas. Each has to remember the damage of both others, not only the latest report.
func TestThreeStuckReplicasWait(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Replicas: 5}, 5)
	const tab = 5 * tabletSlots
	k := key(tab)
	w.must(w.nodes[0], "SET", k, "value")
	w.run(time.Second)
	l := w.Leader(tab)
	stuck, others := []*sim.Machine{l}, []*sim.Machine{}
	for _, n := range w.nodes {
		switch {
		case n == l:
		case len(stuck) < 3:
			stuck = append(stuck, n)
		default:
			others = append(others, n)
		}
	}
	for _, n := range stuck {
		w.flip(n, storedKey(k), 77)
	}
	others[0].Ask("APPEND", k, "more")
	w.until(10*time.Second, "three replicas that cannot apply the log", func() bool {
		for _, n := range stuck {
			if g := n.Core().Replica(tab); g == nil || !g.Stuck() {
				return false
			}
		}
		return true
	})
	for _, n := range others {
		n.Kill()
	}
	w.run(5 * time.Second)
	term := uint64(0)
	for _, n := range stuck {
		g := n.Core().Replica(tab)
		if g == nil || !g.Stuck() {
			t.Fatal("a replica was repaired: the test proves nothing")
		}
		term = max(term, g.Term())
	}
	w.run(30 * time.Second)
	if n := l.Core().Replica(tab).Term() - term; n > 20 {
		t.Errorf("%d elections in 30 s", n)
	} else {
		t.Logf("%d elections in 30 s", n)
	}
	for _, n := range others {
		n.Start()
	}
	w.repaired(time.Minute)
}

// A shared storage fails for a moment, and no replica can apply a write. None can repair another, so without a second look the tablet
// would be down until a restart.
func TestReplicasGoOnWhenTheirDamageHasPassed(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1}, 3)
	k, leader := key(0), w.Leader(0)
	w.must(leader, "SET", k, "value")
	w.run(time.Second)
	for _, n := range w.nodes {
		n.Memory().MarkBad(storedKey(k), append(storedKey(k), 0), 1)
	}
	leader.Ask("APPEND", k, " and more")
	stuck := func() (n int) {
		for _, m := range w.nodes {
			if g := m.Core().Replica(0); g != nil && g.Stuck() {
				n++
			}
		}
		return n
	}
	w.until(30*time.Second, "three replicas that cannot apply the log", func() bool { return stuck() == 3 })
	before := leader.Core().Replica(0)
	if w.run(time.Minute); stuck() != 3 || leader.Core().Replica(0) != before {
		t.Fatal("a replica was opened again although its record is unreadable")
	}
	for _, n := range w.nodes {
		n.Memory().Heal()
	}
	w.repaired(time.Minute)
	if got := w.must(leader, "GET", k); !strings.Contains(got, "value and more\r\n") {
		t.Errorf("the key has %q", got)
	}
}

// The only replica cannot read its head at the start. No other one can repair it, and the disk answers again later.
func TestAReplicaIsOpenedWhenItsDamageHasPassed(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1}, 1)
	n, k := w.nodes[0], key(0)
	w.must(n, "SET", k, "value")
	w.run(time.Second)
	n.Kill()
	n.Memory().MarkBad(head(0), append(head(0), 0), 1)
	n.Start()
	if w.run(time.Minute); n.Core().Replica(0) != nil {
		t.Fatal("the replica is open: the test proves nothing")
	}
	if !core.HasUncountedData(n.Core()) {
		t.Error("the store would take the data of the replica for garbage")
	}
	n.Memory().Heal()
	w.repaired(time.Minute)
	if got := w.must(n, "GET", k); got != "$5\r\nvalue\r\n" {
		t.Errorf("the key has %q", got)
	}
}

// A low disk declines the snapshots of the healthy replicas, so they are no reason to wait.
func TestAReplicaOnALowDiskGoesOnWhenItsDamageHasPassed(t *testing.T) {
	w := newLowRing(t, 1)
	k, n := key(0), w.Follower(0)
	w.must(n, "SET", k, "value")
	setDiskFree(n, testMinFree-1)
	w.run(time.Second)
	n.Memory().MarkBad(storedKey(k), append(storedKey(k), 0), 1)
	w.must(w.Leader(0), "APPEND", k, " and more")
	w.until(10*time.Second, "a replica that cannot apply the log", func() bool { return n.Core().Replica(0).Stuck() })
	n.Memory().Heal()
	w.until(time.Minute, "the end of the damage", func() bool {
		g := n.Core().Replica(0)
		return g != nil && g.Corruption() == nil && g.Applied() == w.Leader(0).Core().Replica(0).Applied()
	})
}

// A malformed record has a valid checksum, so a scan would call its replica intact. That must not happen after a passing error either.
func TestDamageThatAScanMissesDoesNotPass(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1}, 3)
	w.must(w.Leader(0), "SET", key(0), "value")
	w.run(time.Second)
	for _, n := range w.nodes {
		n.Do(func(c *core.Core) {
			for _, err := range []error{kv.ErrUnreadable, kv.ErrCorrupt, kv.ErrUnreadable} {
				c.Replica(0).NoteCorruption(err)
			}
		})
	}
	w.nodes[0].Ask("SET", key(0), "other") // gives each replica a turn
	w.run(time.Minute)
	for _, n := range w.nodes {
		if g := n.Core().Replica(0); g == nil || g.Corruption() == nil {
			t.Errorf("%s has forgotten its damage", n.Name())
		}
	}
}

// A stuck replica may have a long log to apply. All other replicas of the node would wait if it did that at once.
func TestAReopenedReplicaAppliesItsLogInTurns(t *testing.T) {
	w := newLowRing(t, 1)
	k, n := key(0), w.Follower(0)
	w.must(n, "SET", k, "value")
	setDiskFree(n, testMinFree-1) // so no snapshot repairs it
	w.run(time.Second)
	n.Memory().MarkBad(storedKey(k), append(storedKey(k), 0), 1)
	for range 3 {
		w.must(w.Leader(0), "APPEND", k, " and more")
	}
	w.run(100 * time.Millisecond)
	n.Memory().Heal()
	n.Do(func(c *core.Core) {
		stuck, before := c.Replica(0).Stuck(), c.Replica(0).Applied()
		if core.Reopen(c, 0); !stuck || c.Replica(0).Applied() != before {
			t.Errorf("the replica was stuck: %t; it has applied the entries from %d to %d", stuck, before, c.Replica(0).Applied())
		}
	})
	w.until(10*time.Second, "the end of the log", func() bool { return n.Core().Replica(0).Applied() == w.Leader(0).Core().Replica(0).Applied() })
}
