package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// endCount counts the requests that have ended.
type endCount int

func (n *endCount) Ended(*request.Request) { *n++ }

// The writes of many clients share log entries. Each is applied once and has its own reply, also if the leader loses its power meanwhile.
func TestClientsShareLogEntries(t *testing.T) {
	const clients, rounds = 40, 10
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1}, 3)
	leader, via := w.Leader(0), w.Follower(0)
	applied := func(n *sim.Machine) uint64 { return n.Core().Replica(0).Applied() }
	before := applied(via)
	for round := 1; round <= rounds; round++ {
		var ended endCount
		reqs := make([]*request.Request, clients)
		for i := range reqs {
			reqs[i] = &request.Request{
				TabletEnd: slot.Count, Write: true, Owner: &ended, Commands: []request.Command{line("INCRBY", fmt.Sprint("k", i), fmt.Sprint(i+1))},
			}
		}
		via.Do(func(c *core.Core) { c.Submit(reqs) })
		if round == rounds/2 {
			was := applied(leader)
			w.until(time.Second, "the leader applies the writes", func() bool { return applied(leader) > was })
			leader.Cut()
		}
		w.until(10*time.Second, "all writes end", func() bool { return ended == clients })
		for i, r := range reqs {
			if want := fmt.Sprintf(":%d\r\n", round*(i+1)); r.Failure != nil || string(r.Replies[0]) != want {
				t.Fatalf("round %d, client %d: %q, %v; want %q", round, i, r.Replies, r.Failure, want)
			}
		}
	}
	if entries := applied(via) - before; entries > 2*rounds {
		t.Errorf("%d writes took %d log entries", clients*rounds, entries)
	}
}
