package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/sim"
)

// A node without a replica of a tablet waits for one. If it created a group of its own, the tablet would have two leaders,
// and one of them no data.
func TestANewNodeCreatesNoGroup(t *testing.T) {
	w := newWorld(t, sim.Config{Seed: 1, Tablets: 1})
	c := w.join().Core()
	w.Until(time.Minute, func() bool { return c.Slots() != nil })
	switch {
	case c.Slots() == nil:
		t.Error("the node has not found the cluster")
	case c.Replica(0) != nil:
		t.Error("the node has created a second group of the tablet")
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
