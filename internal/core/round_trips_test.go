package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/sim"
)

const countedTrip = 40 * time.Millisecond

// roundTrips returns how many round trips between nodes a pipeline takes at a node, while the leader has its lease.
func (w *world) roundTrips(n *sim.Machine, commands ...[]string) (trips int, replies string) {
	w.t.Helper()
	w.client(w.Leader(0), "GET", "lease")
	q, begun := n.Plan(commands), w.Now()
	q.Send()
	if !w.Until(10*time.Second, q.Over) {
		w.t.Fatalf("%q has no replies", commands)
	}
	return int((w.Now() - begun + countedTrip/2) / countedTrip), strings.Join(strings.Fields(strings.Join(q.Replies, "")), " ")
}

// Most programs send one request after the other, so they feel each round trip. These are the numbers of doc/distance.md.
func TestRoundTripsInOneTablet(t *testing.T) {
	cfg := over(37, 1, sim.Path{RoundTrip: countedTrip})
	cfg.Quiet = true
	w := farCluster(t, cfg, 3)
	for pipeline, atLeader := range map[string]int{
		"GET a": 0, "SET a 1": 1, "GET a, EXPIRE a 100": 1, "INCR a, TTL a": 1, "GET a, SET a 2, GET a": 1, "GET a, SET a 2, GET a, DEL b, TTL a": 1,
	} {
		var commands [][]string
		for line := range strings.SplitSeq(pipeline, ",") {
			commands = append(commands, strings.Fields(line))
		}
		here, _ := w.roundTrips(w.Leader(0), commands...)
		if there, replies := w.roundTrips(w.Follower(0), commands...); here != atLeader || there != atLeader+1 || strings.Contains(replies, "ERR") {
			t.Errorf("%s takes %d round trips at the leader and %d at another node, want %d and %d: %s", pipeline, here, there, atLeader, atLeader+1, replies)
		}
	}
}
