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
			c.RestartTablet(tab, false, func(_ admin.Restart, err error) {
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
