package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/sim"
)

// setBack is a cluster in which the node late has stopped before a move that has ended. It has a replica of the old place of all keys.
type setBack struct {
	*world
	tablet uint32
	// other holds the new place, and not the old one.
	late, other *sim.Machine
	keys        []string // of strings
	hash        string
}

// newSetBack leaves only the first key in the new place, with a newer value.
func newSetBack(t *testing.T) *setBack {
	s := &setBack{world: newRing(t, 3, 5)}
	for tab := range slots.Tablets() {
		if i := slices.IndexFunc(s.nodes, func(n *sim.Machine) bool { return n.Core().HasReplica(jobsTablet) && !n.Core().HasReplica(tab) }); i >= 0 {
			s.tablet, s.other = tab, s.nodes[i]
		}
	}
	s.late = s.nodes[slices.IndexFunc(s.nodes, func(n *sim.Machine) bool { return n.Core().HasReplica(s.tablet) })]
	for i := 0; len(s.keys) < 302; i++ {
		if key := fmt.Sprint("job:", i); oldTablet(key) == s.tablet {
			s.keys = append(s.keys, key)
		}
	}
	n, expiring := s.other, s.keys[300]
	s.keys, s.hash = s.keys[:300], s.keys[301]
	s.storeOwnNames(n, s.keys)
	s.client(n, "SET", s.keys[0], "older")
	s.client(n, "SET", expiring, "1", "EX", "4")
	s.client(n, "EVAL", "for i = 1, 500 do redis.call('hset', KEYS[1], i, string.rep('v', 100) .. i) end redis.call('expire', KEYS[1], 9000)", "1", s.hash)
	s.run(time.Second)
	s.late.Kill()
	s.run(5 * time.Second)
	s.beginMove(n, jobsTogether)
	s.endOfMove()
	s.storeOwnNames(n, s.keys[:1])
	s.want("DEL", s.client(n, append([]string{"DEL", s.hash}, s.keys[1:]...)...), ":300\r\n")
	s.run(time.Second)
	return s
}

// mustGetKeysBack waits for the end of the rescue, and checks the keys.
func (s *setBack) mustGetKeysBack() {
	s.t.Helper()
	n := s.other
	s.until(time.Minute, "the end of the search", func() bool { return !n.Core().Membership().Registry().Rescue().Due() })
	s.endOfMove()
	s.want("a field", s.client(n, "HGET", s.hash, "500"), bulk(strings.Repeat("v", 100)+"500"))
	s.want("the hash", s.client(n, "HLEN", s.hash), ":500\r\n")
	s.want("its expiry", s.client(n, "PERSIST", s.hash), ":1\r\n")
	s.client(n, "DEL", s.hash)
	s.mustHaveOnce(n, s.keys)
	s.want("the records, with expired ones", s.coordinated(n, "DBSIZE"), ":300\r\n")
}

// The keys that a recovered replica holds are found again, though their slot has changed since, and is changing once more.
func TestARecoveredClusterStrandsNoKey(t *testing.T) {
	s := newSetBack(t)
	s.holdMovers(true)
	s.beginMove(s.other, registry.BeginMove{Together: []slot.Keyspace{{Prefix: "job:1"}}})
	s.run(time.Second)
	for _, n := range s.Running() {
		n.Kill()
	}
	s.recover(9, s.late, s.other)
	s.other.Start()
	s.late.Join(s.other)
	s.mustGetKeysBack()
}

// The same for a tablet of a running cluster. The status tells that keys are still missing.
func TestARecoveredTabletStrandsNoKey(t *testing.T) {
	s := newSetBack(t)
	s.holdMovers(true)
	for _, n := range s.Running() {
		if n.Core().HasReplica(s.tablet) {
			n.Kill()
		}
	}
	s.late.Join(s.other)
	s.holdMovers(true)
	s.run(10 * time.Second)
	s.Forget() // logs are set back
	for tab := range slots.Tablets() {
		holders := slices.DeleteFunc(s.Running(), func(n *sim.Machine) bool { return !n.Core().HasReplica(tab) })
		if len(holders) > 1 {
			continue
		}
		ended := false
		holders[0].Do(func(c *core.Core) {
			c.Remedies().RestartTablet(tab, false, func(_ admin.Restart, err error) {
				if ended = true; err != nil {
					t.Errorf("tablet %d: %v", tab, err)
				}
			})
		})
		s.until(10*time.Second, "the restart", func() bool { return ended })
	}
	s.run(5 * time.Second)
	s.want("a stranded key", s.client(s.other, "GET", s.keys[1]), "_\r\n")
	if why := strings.Join(s.other.Core().StatusInfo().Why, "; "); !strings.Contains(why, "searched for keys") {
		t.Errorf("the status: %s", why)
	}
	s.holdMovers(false)
	s.mustGetKeysBack()
}

// twoDisks is a cluster with one replica of each tablet. The node apart has the usual slots of the keys, and together that of their prefix.
type twoDisks struct {
	*world
	apart, together *sim.Machine
	keys            []string
}

func newTwoDisks(t *testing.T) *twoDisks {
	d := &twoDisks{world: newCluster(t, sim.Config{Seed: 1, Replicas: 1, Quiet: true}, 2)}
	d.settled(time.Minute)
	if d.apart, d.together = d.nodes[0], d.nodes[1]; d.apart.Core().HasReplica(jobsTablet) {
		d.apart, d.together = d.together, d.apart
	}
	d.keys = slices.Clip(slices.DeleteFunc(jobKeys(400)[10:], func(key string) bool { return !d.apart.Core().HasReplica(oldTablet(key)) }))[:4]
	for _, key := range d.keys {
		d.client(d.apart, "SET", key, "older")
	}
	return d
}

// copyDisk returns the function that sets a stopped node back to the present.
func (d *twoDisks) copyDisk(n *sim.Machine) func() {
	d.run(time.Second)
	return n.Backup()
}

func (d *twoDisks) move(begin registry.BeginMove) {
	d.beginMove(d.apart, begin)
	d.endOfMove()
}

// recoverFrom recovers the cluster after disks were set back. No key moves afterwards until endOfSearch.
func (d *twoDisks) recoverFrom(copies ...func()) {
	d.run(time.Second)
	for _, n := range d.nodes {
		n.Kill()
	}
	for _, setBack := range copies {
		setBack()
	}
	d.recover(9, d.nodes...)
	for _, n := range d.nodes {
		n.Start()
		n.Do(func(c *core.Core) { core.HoldMover(c, true) })
	}
}

func (d *twoDisks) endOfSearch() {
	d.t.Helper()
	d.holdMovers(false)
	d.until(time.Minute, "the end of the search", func() bool { return !d.apart.Core().Membership().Registry().Rescue().Due() })
	d.endOfMove()
}

// A prefix moves back to tablets that are from before it left. Its keys have been written meanwhile.
func TestTheNewerCopyWinsDuringAMoveBack(t *testing.T) {
	d := newTwoDisks(t)
	before := d.copyDisk(d.apart)
	d.move(jobsTogether)
	d.storeOwnNames(d.apart, d.keys)
	d.holdMovers(true)
	d.beginMove(d.apart, jobsApart)
	d.recoverFrom(before)
	d.run(3 * time.Second)
	n, k := d.apart, d.keys
	d.want("a key with an older copy", d.client(n, "GET", k[0]), bulk(k[0]))
	d.want("APPEND", d.client(n, "APPEND", k[1], ""), fmt.Sprintf(":%d\r\n", len(k[1])))
	d.want("DEL", d.client(n, "DEL", k[3]), ":1\r\n")
	d.want("the deleted key", d.client(n, "GET", k[3]), "_\r\n")
	d.endOfSearch()
	d.mustHaveOnce(n, k[:3])
}

// The prefix has moved there, back and there again. The stranded copies are newer than those in the slot of the prefix, but not than a
// write after the recovery. A further move is no write.
func TestANewerStrandedCopyWins(t *testing.T) {
	d := newTwoDisks(t)
	d.move(jobsTogether)
	first := d.copyDisk(d.together)
	d.move(jobsApart)
	d.storeOwnNames(d.apart, d.keys[1:])
	d.client(d.apart, "SET", d.keys[0], "between")
	second := d.copyDisk(d.apart)
	d.move(jobsTogether)
	newest := d.apart.Core().Slots().Layout()
	d.recoverFrom(first, second)
	d.settled(time.Minute)
	d.change(d.apart, registry.Command{AdoptLayout: newest}) // as if a third node had it
	d.until(10*time.Second, "the layout", func() bool { return d.together.Core().Slots().Layout().Number() == newest.Version })
	d.storeOwnNames(d.together, d.keys[:1])
	d.beginMove(d.together, registry.BeginMove{Together: []slot.Keyspace{{Prefix: d.keys[1][:len("job:1")]}}})
	d.run(time.Second)
	d.want("the move of an older copy", d.coordinated(d.together, "_move", d.keys[1]), ":1\r\n")
	d.endOfSearch()
	d.mustHaveOnce(d.apart, d.keys)
}

// Only one tablet knows of a move. If the others began without its layout, they would take writes in places that the keys have left.
func TestARecoveredRegistryHasTheNewestLayout(t *testing.T) {
	w := newRing(t, 15, 1)
	n := w.nodes[0]
	l, _ := n.Core().Membership().Registry().Plan(&jobsTogether)
	w.holdMovers(true)
	n.Do(func(c *core.Core) { c.Replica(jobsTablet).SetLayout(n.Now().Mono, l) })
	w.client(n, "SET", key(jobsTablet), "1")
	n.Kill()
	if got := w.recover(9, n).Registry.Layout(); got.Number() != l.Version {
		t.Errorf("the recovered registry has the layout %+v", got)
	}
}

// The same if the remaining replica has the layout only in its log.
func TestARecoveryFindsALayoutInALog(t *testing.T) {
	w := newRing(t, 15, 3)
	leader, n := w.Leader(jobsTablet), w.Follower(jobsTablet)
	l, _ := n.Core().Membership().Registry().Plan(&jobsTogether)
	w.holdMovers(true)
	w.run(time.Second)
	replica := n.Core().Replica(jobsTablet)
	last := replica.Log().Last
	leader.Do(func(c *core.Core) { c.Replica(jobsTablet).SetLayout(leader.Now().Mono, l) })
	w.until(time.Second, "the entry", func() bool { return replica.Log().Last > last })
	for _, other := range w.nodes {
		if other != n {
			other.Kill()
		}
	}
	if w.run(100 * time.Millisecond); replica.Layout().Number() == l.Version {
		t.Fatal("the entry is applied")
	}
	n.Kill()
	if got := w.recover(9, n).Registry.Layout(); got.Number() != l.Version {
		t.Errorf("the recovered registry has the layout %+v", got)
	}
}

// A newer copy that has expired is like a deleted one: the key is as the tablet that was set back has it, as it would be without a move.
func TestAnExpiredCopyCountsAsDeleted(t *testing.T) {
	d := newTwoDisks(t)
	before := d.copyDisk(d.apart)
	d.move(jobsTogether)
	d.client(d.apart, "SET", d.keys[0], "newer", "PX", "1200")
	d.client(d.apart, "SET", d.keys[1], "newer", "EX", "9000")
	d.client(d.apart, "DEL", d.keys[2])
	d.recoverFrom(before)
	d.settled(time.Minute)
	d.run(time.Second)
	d.endOfSearch()
	d.want("the expired key", d.client(d.apart, "GET", d.keys[0]), bulk("older"))
	d.want("the live key", d.client(d.apart, "GET", d.keys[1]), bulk("newer"))
	d.want("the deleted key", d.client(d.apart, "GET", d.keys[2]), bulk("older"))
}

// A restore has begun to replace a stranded key. It goes on after the search.
func TestTheSearchLeavesARestoreAlone(t *testing.T) {
	d := newTwoDisks(t)
	before := d.copyDisk(d.apart)
	d.move(jobsTogether)
	d.client(d.apart, append([]string{"DEL"}, d.keys...)...)
	d.recoverFrom(before)
	d.settled(time.Minute)
	store := func(number uint64, value string) string {
		var b parts.Builder
		b.Begin(parts.String, number, 0)
		b.Value([]byte(value))
		return d.client(d.apart, "QUORD.STORE", d.keys[0], "0", string(b.End(number == 1)))
	}
	d.want("the first part", store(0, "re"), ":1\r\n")
	d.endOfSearch()
	d.want("the last part", store(1, "stored"), ":1\r\n")
	d.want("the restored key", d.client(d.apart, "GET", d.keys[0]), bulk("restored"))
	d.want("another key", d.client(d.apart, "GET", d.keys[1]), bulk("older"))
}
