package bootstrap

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
)

// A node votes for a candidate and restarts. That candidate may have created the cluster, so a vote for another one
// would create a second cluster.
func TestAVoteOutlivesARestart(t *testing.T) {
	list := []string{"a:1", "b:1", "c:1"}
	ask := func(v *Voter, seat int) Vote {
		candidate := ident.NodeID{byte(1 + seat)}
		v.Connected(candidate, false)
		v.Hear(candidate, &State{List: list, Seat: seat, Ballot: Ballot{Node: candidate, Boot: 1, Attempt: 1}, Asks: true, Able: true})
		v.Step(0)
		return v.Store()
	}
	cfg := Config{Self: ident.NodeID{3}, Boot: 1, List: list, Own: list[2]}
	cfg.Vote = ask(New(cfg), 0)
	if cfg.Vote.Addr != list[0] {
		t.Fatalf("the first candidate gets the vote %v", cfg.Vote)
	}
	cfg.Boot++
	if second := ask(New(cfg), 1); second != (Vote{}) {
		t.Errorf("the restarted node votes a second time, for %s", second.Addr)
	}
}

// Two of three nodes restart first, without their volumes. A cluster of their own would acknowledge writes beside the data of the third.
func TestEmptyNodesWaitForAllOthers(t *testing.T) {
	m := newModel(1, 3)
	if !m.heal() {
		m.fail(t, 1, "not all nodes are in one cluster")
	}
	for _, c := range m.nodes {
		m.stop(c)
	}
	empty, kept := m.nodes[:2], m.nodes[2]
	for _, c := range empty {
		c.format()
		m.start(c)
	}
	for range 3000 {
		m.step()
	}
	for _, c := range empty {
		if c.voter == nil {
			t.Fatal("the empty nodes have created a second cluster")
		}
		if why := c.voter.Waiting(); !strings.Contains(why, "start "+kept.addr+", or") {
			t.Errorf("a node waits because %s", why)
		}
	}
	if !m.heal() {
		m.fail(t, 1, "the empty nodes have not joined the third")
	}
}
