package bootstrap

import (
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
