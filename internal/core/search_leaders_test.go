package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/core"
)

// In each step of an upgrade, a node returns without its shards. It must not take its tablets back before it has built them.
func TestANodeLeadsOnlyWithItsShards(t *testing.T) {
	for _, seed := range []uint64{11, 11 + 761231<<32} { // in the second world, the node has caught up before its first status
		w, documents := newSlowlyIndexed(t, seed, 3, 3)
		leader, others := w.nodesOf(0)
		leader.Kill()
		w.run(5 * time.Second)
		leader.Start()
		w.searchesPromptly(others[0], documents, func() bool { return w.Leader(0) == leader })
	}
}

// A dead node has no status that could tell of its shards.
func TestADeadNodeBuildsNoShards(t *testing.T) {
	w, _ := newSlowlyIndexed(t, 11, 3, 3)
	leader, others := w.nodesOf(0)
	others[0].Kill()
	w.run(time.Second)
	var builds, mayBuild bool
	leader.Do(func(c *core.Core) { builds, mayBuild = c.Builds(others[0].Node()) })
	if builds || mayBuild {
		t.Errorf("it builds: %t; it may: %t", builds, mayBuild)
	}
}

// The only replica of a tablet moves to another node. Its searches must not wait for the build there.
func TestAMovedReplicaLeadsOnlyWithItsShards(t *testing.T) {
	w, documents := newSlowlyIndexed(t, 12+1<<32, 2, 1) // here the replica votes before the node's status has a shard
	leader := w.Leader(0)
	other := w.nodes[1-slices.Index(w.nodes, leader)]
	leader.Leave(func(error) {})
	w.searchesPromptly(other, documents, func() bool { return w.Leader(0) == other })
}

// An upgrade that outruns the builds would leave only nodes at which searches wait.
func TestNoNodeIsExpendableWhileAnotherBuilds(t *testing.T) {
	w, _ := newSlowlyIndexed(t, 11, 3, 3)
	_, others := w.nodesOf(0)
	returned, next := others[0], others[1]
	returned.Kill()
	w.run(5 * time.Second)
	returned.Start()
	w.until(time.Minute, "the build", func() bool { return returned.Core() != nil && isBuilding(returned) })
	w.run(3 * time.Second)
	if err := w.expendable(next); err == nil || !strings.Contains(err.Error(), "building its search indexes") {
		t.Errorf("during the build: %v", err)
	}
	w.until(time.Minute, "the end of the build", func() bool { return !isBuilding(returned) })
	w.run(5 * time.Second)
	if err := w.expendable(next); err != nil {
		t.Errorf("after the build: %v", err)
	}
}

// A search that waits for a build must not keep its memory from the searches of other indexes.
func TestASearchGivesWayDuringABuild(t *testing.T) {
	w, documents := newSlowlyIndexed(t, 14, 1, 1)
	n := w.nodes[0]
	w.define(n, "FT.ALTER all SCHEMA ADD new TEXT")
	for _, waits := range []bool{true, false} {
		s := n.Search("FT.SEARCH", "all", "@new:x", "LIMIT", "0", "0")
		w.want("a search", w.result(s), fmt.Sprintf("*1\r\n:%d\r\n", documents))
		if s.GaveWay > 0 != waits {
			t.Errorf("a search of %v has given way %d times", s.Took, s.GaveWay)
		}
	}
}
