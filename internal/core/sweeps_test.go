package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// newSweepWorld returns a cluster with one tablet, whose leader has some bytes for the keys that expire soon.
func newSweepWorld(t *testing.T, nodes int, memory int64) *world {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1, Quiet: true, Adjust: func(_ *sim.Machine, c *core.Config) { c.DueBytes = memory }}, nodes)
	w.run(time.Second)
	return w
}

// setMany sets keys that expire together, and returns their names.
func (w *world) setMany(prefix string, n int, life time.Duration) []string {
	w.t.Helper()
	names, set := numbered(prefix, n), []string{"MSETEX", fmt.Sprint(n)}
	for _, name := range names {
		set = append(set, name, "v")
	}
	w.must(w.Leader(0), append(set, "PX", fmt.Sprint(life.Milliseconds()))...)
	return names
}

// Expired keys are removed within seconds, also behind released locks and renewed keys, with little memory, and by a new leader.
func TestExpiredKeysDoNotWaitForOtherEntries(t *testing.T) {
	const others, life = 3000, 5 * time.Second
	for _, c := range []struct {
		renewed, newLeader bool
		memory             int64
	}{{memory: 1 << 20}, {memory: 1}, {newLeader: true, memory: 1 << 20}, {renewed: true, memory: 1 << 20}, {renewed: true, newLeader: true, memory: 1}} {
		w, want := newSweepWorld(t, 3, c.memory), int64(0)
		names := w.setMany("other", others, life)
		if c.renewed {
			w.setMany("other", others, time.Hour)
			want = others
		} else {
			w.must(w.Leader(0), append([]string{"DEL"}, names...)...)
		}
		w.setMany("expires", 30, life)
		if w.run(life - time.Second); c.newLeader {
			w.Leader(0).Kill()
		}
		if w.run(3 * time.Second); w.Leader(0).Core().Replica(0).Keys() != want {
			t.Errorf("%+v: %d keys are stored two seconds after their expiry", c, w.Leader(0).Core().Replica(0).Keys()-want)
		}
	}
}

// askFor lets some time pass while a client sends a command on one key at intervals.
func (w *world) askFor(n *sim.Machine, command string, d, interval time.Duration) {
	w.t.Helper()
	for range d / interval {
		n.Ask(command, "counter")
		w.Run(interval)
	}
	w.check()
}

// busyClient is the interval between the requests of a client that keeps a node from catching up.
const busyClient = 250 * time.Microsecond

// Expired keys go on time beside a busy client, behind 60,000 deleted or 30,000 renewed keys for each second that they may be late.
func TestExpiredKeysDoNotWaitBesideAClient(t *testing.T) {
	const life = 5 * time.Second
	for _, c := range []struct {
		others  int
		renewed bool
		command string
		memory  int64
	}{{120_000, false, "GET", 16 << 20}, {60_000, true, "GET", 16 << 20}, {60_000, true, "INCR", 1}} {
		w, want := newSweepWorld(t, 1, c.memory), int64(1)
		n := w.nodes[0]
		n.SteadyDisk(time.Millisecond)
		w.must(n, "SET", "counter", "0")
		w.setMany("first", 1, life-time.Second) // its sweep makes up for the writes
		names := w.setMany("other", c.others, life)
		w.setMany("expires", 30, life) // before the deletions, which would leave these keys to the search
		dueAt := w.Now() + life
		if c.renewed {
			w.setMany("other", c.others, time.Hour)
			want += int64(c.others)
		} else {
			w.must(n, append([]string{"DEL"}, names...)...)
		}
		w.run(dueAt - w.Now())
		if w.askFor(n, c.command, 2*time.Second, busyClient); n.Core().Replica(0).Keys() != want {
			t.Errorf("%+v: %d expired keys wait behind the others", c, n.Core().Replica(0).Keys()-want)
		}
	}
}

// A node removes a backlog without pauses if it is idle, and nearly as fast beside light clients. Beside busy ones it sweeps twice in the time
// of a usual tick, with entries of half the size, for which they wait less.
func TestAnIdleNodeCatchesUp(t *testing.T) {
	const keys, ticks, largest = 84_000, 22, 512
	const period = ticks * 10 * time.Millisecond
	w := newSweepWorld(t, 1, 16<<20)
	n := w.nodes[0]
	n.SteadyDisk(4 * time.Millisecond)
	w.setMany("k", keys, time.Second)
	resume := n.Pause()
	w.run(3 * time.Second)
	resume()
	g := n.Core().Replica(0)
	removed := func(interval time.Duration, largest int64) int64 {
		before, applied := g.Keys(), g.Applied()
		w.askFor(n, "GET", period, interval)
		got := before - g.Keys()
		if entries := int64(g.Applied() - applied); got > entries*largest {
			t.Errorf("%d entries remove %d keys", entries, got)
		}
		return got
	}
	w.askFor(n, "GET", period, busyClient) // the first entry also makes up for the writes
	busy, light, idle := removed(busyClient, largest/2), removed(2*time.Millisecond, largest), removed(period, largest)
	if busy < (ticks-1)*largest || busy > (ticks+1)*largest {
		t.Errorf("beside a busy client, %d keys go in %d ticks", busy, ticks)
	}
	if idle < 2*ticks*largest || light < idle*3/4 || g.Keys() == 0 {
		t.Errorf("in %d ticks, an idle node removes %d keys, and one with a light client %d; %d are left", ticks, idle, light, g.Keys())
	}
}

// An idle node does not fill its log with sweeps that cannot remove their keys.
func TestLockedKeysAreSweptOnlyAtTicks(t *testing.T) {
	const keys, ticks = 1200, 20
	w := newCluster(t, sim.Config{Seed: 5, Replicas: 1}, 2)
	coordinator := w.Leader(0)
	name, tablet := w.keyLedElsewhere(coordinator)
	n, names := w.Leader(tablet), numbered("{"+name+"}", keys)
	n.SteadyDisk(time.Millisecond)
	set := []string{"MSETEX", fmt.Sprint(keys)}
	for _, name := range names {
		set = append(set, name, "v")
	}
	w.plain(n, append(set, "PX", "1000")...)
	w.fetchByHand(n, tablet, names...).mustPrepare()
	coordinator.Kill()
	w.run(2200 * time.Millisecond)
	g := n.Core().Replica(tablet)
	before := g.Applied()
	w.run(ticks * 10 * time.Millisecond)
	if entries := g.Applied() - before; g.Keys() != keys || entries == 0 || entries > ticks+1 {
		t.Errorf("%d locked keys cause %d entries in %d ticks", g.Keys(), entries, ticks)
	}
}

// A key that was locked at its expiry goes after the transaction, although no client reads it.
func TestALockedKeyExpiresLater(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 5, Replicas: 1}, 2)
	coordinator := w.Leader(0)
	name, tablet := w.keyLedElsewhere(coordinator)
	n := w.Leader(tablet)
	w.plain(n, "SET", name, "old", "EX", "1")
	w.fetchByHand(n, tablet).mustPrepare()
	coordinator.Kill()
	g := n.Core().Replica(tablet)
	if w.run(3 * time.Second); g.Locks() == nil || g.Keys() != 1 {
		t.Fatalf("the tablet has %d keys and the locks %v, want one locked key", g.Keys(), g.Locks())
	}
	coordinator.Start()
	w.until(20*time.Second, "the end of the locks", func() bool { return g.Locks() == nil })
	if w.run(time.Second); g.Keys() != 0 {
		t.Error("the key stays after the end of its lock")
	}
}

// The memory of a queue returns to the node when its tablet is split, loses the leadership or stops. Otherwise expiry would get slower for good.
func TestQueuesGiveTheirMemoryBack(t *testing.T) {
	for name, end := range map[string]func(w *world, n *sim.Machine){
		"a split": func(w *world, n *sim.Machine) {
			w.split(n, 0)
			w.run(21 * time.Second) // both halves have new queues until then
		},
		"an election": func(w *world, n *sim.Machine) {
			w.Split(n)
			w.run(5 * time.Second)
			w.Heal()
			w.until(10*time.Second, "the end of the leadership", func() bool { return !n.Core().Replica(0).Leading() })
		},
		"a stop": func(_ *world, n *sim.Machine) { n.Do(func(c *core.Core) { c.StopReplica(0) }) },
	} {
		w := newSweepWorld(t, 3, 1<<20)
		n := w.Leader(0)
		if w.setMany("k", 100, 20*time.Second); n.Core().DueBytes() == 0 || w.Follower(0).Core().DueBytes() != 0 {
			t.Fatal("the keys are not in the queue of the leader alone")
		}
		if end(w, n); n.Core().DueBytes() != 0 {
			t.Errorf("a queue keeps %d bytes after %s", n.Core().DueBytes(), name)
		}
	}
}

// A full cluster answers OOM at once, although the queue has deleted keys that fall due all the time.
func TestDeletedKeysDoNotPostponeOOM(t *testing.T) {
	w := newSweepWorld(t, 1, 1<<20)
	n, deleted := w.nodes[0], []string{"DEL"}
	w.load("lasting", 300, "EX", "1000")
	n.Ask("SET", "{a}last", "v", "EX", "50")
	for i := range 3000 {
		deleted = append(deleted, fmt.Sprint("{a}", i))
	}
	for i, name := range deleted[1:] {
		n.Ask("SET", name, "v", "PX", fmt.Sprint(2000+i))
	}
	w.run(100 * time.Millisecond)
	w.must(n, deleted...)
	w.limit(dataLimit, "noeviction")
	w.run(1500 * time.Millisecond)
	c := n.Ask("SET", "k", "v")
	if w.run(300 * time.Millisecond); !c.Over() || c.Outcome() != request.OutOfMemory {
		t.Errorf("a write waits for keys that are deleted; it has ended: %v", c.Over())
	}
}
