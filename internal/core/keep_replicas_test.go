package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/sim"
)

// A node that starts without a replica of a tablet waits for one. If it created a group of its own, the tablet would have
// two leaders, and one of them no data.
func TestAStartCreatesNoGroup(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1, Replicas: 1}, 2)
	n := w.nodes[0]
	if n == w.Leader(0) {
		n = w.nodes[1]
	}
	w.until(time.Minute, "a node without a replica", func() bool { return n.Core().Replica(0) == nil })
	w.run(time.Second)
	n.Kill()
	n.Start()
	if !n.Running() || n.Core().Replica(0) != nil {
		t.Errorf("the node has created a second group of the tablet, or does not start: %v", n.Ended())
	}
}

// An operator stops the nodes that are expendable. While one of three replicas is down, the other two are not.
func TestTheLastMajorityIsNotExpendable(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1}, 3)
	leader := w.Leader(0)
	w.eventually(time.Minute, func() string {
		if err := w.expendable(leader); err != nil {
			return err.Error()
		}
		return ""
	})
	w.Follower(0).Kill()
	w.run(5 * time.Second)
	if w.expendable(leader) == nil {
		t.Error("a node of the last majority is called expendable")
	}
}
