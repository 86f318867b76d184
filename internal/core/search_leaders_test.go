package core_test

import (
	"slices"
	"testing"
	"time"
)

// In each step of an upgrade, a node returns without its shards. It must not take its tablets back before it has built them.
func TestANodeLeadsOnlyWithItsShards(t *testing.T) {
	w, documents := newSlowlyIndexed(t, 11, 3, 3)
	leader, others := w.nodesOf(0)
	leader.Kill()
	w.run(5 * time.Second)
	leader.Start()
	w.searchesPromptly(others[0], documents, func() bool { return w.Leader(0) == leader })
}

// The only replica of a tablet moves to another node. Its searches must not wait for the build there.
func TestAMovedReplicaLeadsOnlyWithItsShards(t *testing.T) {
	w, documents := newSlowlyIndexed(t, 12, 2, 1)
	leader := w.Leader(0)
	other := w.nodes[1-slices.Index(w.nodes, leader)]
	leader.Leave(func(error) {})
	w.searchesPromptly(other, documents, func() bool { return w.Leader(0) == other })
}
