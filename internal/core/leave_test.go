package core_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// All nodes are asked to leave at once, while each still sees another one that is up. One node has to stay and report
// that to its caller. The others leave.
func TestAllLeaveAtOnce(t *testing.T) {
	for _, size := range []int{2, 3} {
		w := newRing(t, 840, size)
		load := w.Load(w.nodes[0], w.nodes[1])
		left := make([]error, size)
		for i, n := range w.nodes {
			left[i] = errors.New("not yet")
			n.Leave(func(err error) { left[i] = err })
		}
		w.until(time.Minute, "only one running node", func() bool { return len(w.Running()) == 1 })
		w.run(5 * time.Second)
		load.Stop()
		w.settled(time.Minute)
		load.Check()
		for i, n := range w.nodes {
			if stays := n.Running(); stays != (left[i] != nil) {
				t.Errorf("of %d nodes, node %d runs: %t; Leave returned %v", size, i, stays, left[i])
			}
		}
	}
}

// The only node that was to stay dies for good while the others leave. One of the leaving nodes stays instead, after
// the grace period or the removal of the dead node.
func TestLeaverStaysWhenNobodyElseDoes(t *testing.T) {
	for _, remove := range []bool{false, true} {
		leaverStays(t, remove)
	}
}

func leaverStays(t *testing.T, remove bool) {
	t.Helper()
	w := newRing(t, 841, 3)
	var left [2]error
	for i, n := range w.nodes[:2] {
		n.Leave(func(err error) { left[i] = err })
	}
	w.until(5*time.Second, "two leaving nodes", func() bool {
		return w.state(w.nodes[0]) == registry.Leaving && w.state(w.nodes[1]) == registry.Leaving
	})
	dead := w.nodes[2]
	dead.Kill()
	w.until(5*time.Second, "the node marked down", func() bool { return w.state(dead) == registry.Down })
	if remove {
		w.change(w.nodes[0], registry.Command{Remove: &registry.Remove{ID: dead.Node()}})
	}
	w.until(2*time.Minute, "only one running node", func() bool { return len(w.Running()) == 1 })
	w.settled(time.Minute)
	if (left[0] == nil) == (left[1] == nil) {
		t.Errorf("Leave returned %v and %v", left[0], left[1])
	}
}

// A node leaves while another one has just returned and receives a large tablet. Until the end of that, the tablet needs the node that
// leaves, or all writes would wait.
func TestALeaveWaitsForAReplicaThatIsBehind(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 500, Tablets: 1, Bandwidth: 2 << 20}, 3)
	leader := w.Leader(0)
	others := slices.DeleteFunc(slices.Clone(w.nodes), func(n *sim.Machine) bool { return n == leader })
	others[0].Kill()
	for i := range 2000 {
		w.must(leader, "SET", fmt.Sprintf("{%s}%d", key(0), i), strings.Repeat("v", 10<<10))
	}
	others[1].Leave(func(error) {})
	others[0].Start()
	for end := w.Now() + 12*time.Second; w.Now() < end; w.run(50 * time.Millisecond) {
		at := w.Now()
		w.must(leader, "SET", key(0), "v")
		if took := w.Now() - at; took > 2*time.Second {
			t.Fatalf("a write has waited for %v", took)
		}
	}
	w.until(time.Minute, "the node gone", func() bool { return !others[1].Running() })
}

// A leave that cannot end names the node that it waits for, and ends when that one is back.
func TestALeaveNamesWhatItWaitsFor(t *testing.T) {
	for _, c := range []struct {
		nodes int
		why   string
	}{{3, "does not answer"}, {4, "does not answer"}, {4, "room on the disk"}} {
		w := newCluster(t, sim.Config{Seed: 1406, Tablets: 8, Adjust: func(_ *sim.Machine, cfg *core.Config) { cfg.MinFree = testMinFree }}, c.nodes)
		leaver, other := w.nodes[1], w.nodes[2]
		if setDiskFree(other, testMinFree-1); c.why == "does not answer" {
			other.Kill()
		}
		w.run(4 * time.Second)
		leaver.Leave(func(error) {})
		w.run(4 * time.Second)
		for _, n := range w.Running() {
			if why := n.Core().StatusInfo().Why; !slices.ContainsFunc(why, func(line string) bool {
				return strings.Contains(line, leaver.Node().Short()+" waits for") && strings.Contains(line, other.Node().Short()) && strings.Contains(line, c.why)
			}) {
				t.Errorf("%+v: %s says %q", c, n.Name(), why)
			}
		}
		if !other.Running() {
			other.Start()
		}
		setDiskFree(other, 2*testMinFree)
		w.until(time.Minute, "the end of the leave", func() bool { return !leaver.Running() })
	}
}
