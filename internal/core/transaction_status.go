package core

import (
	"fmt"
	"math"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// stuckLock is the age of locks from which the cluster is not healthy. After a death they last for 2 s at most.
const stuckLock = 3 * time.Second

// status returns this node's part of the status.
func (t *transactions) status(settings registry.Settings) wire.Transactions {
	r := t.coordinator.Stats().Rates
	perMinute := func(perSecond float64) uint64 { return uint64(math.Round(60 * perSecond)) }
	s := wire.Transactions{
		Commands: perMinute(r.Commands), Batches: perMinute(r.Batches), Retries: perMinute(r.Retries),
		OldestLock: uint64(t.participant.OldestLock().Milliseconds()),
	}
	if settings.Has(format.IndependentCalls) && !settings.OrderedPipelines && !settings.IndependentPipelines {
		s.Independent = perMinute(r.Independent)
	}
	for _, p := range r.Prefixes {
		s.Prefixes = append(s.Prefixes, wire.Prefix{Name: p.Prefix, Commands: perMinute(p.Commands)})
	}
	return s
}

// addTransactions adds the part of a node to the status of the cluster.
func addTransactions(out *admin.Status, node string, s *wire.Transactions) {
	t := &out.Transactions
	perSecond := func(perMinute uint64) float64 { return math.Round(float64(perMinute)/6) / 10 }
	if perSecond(s.Commands) > t.CommandsPerSecond { // two nodes have some after a change of the leader
		t.BusiestPrefixes = nil
		for _, p := range s.Prefixes {
			t.BusiestPrefixes = append(t.BusiestPrefixes, admin.Prefix{Prefix: p.Name, CommandsPerSecond: perSecond(p.Commands)})
		}
	}
	t.CommandsPerSecond += perSecond(s.Commands)
	t.BatchesPerSecond += perSecond(s.Batches)
	t.IndependentPerSecond += perSecond(s.Independent)
	t.RetriesPerSecond += perSecond(s.Retries)
	t.OldestLockMillis = max(t.OldestLockMillis, int64(s.OldestLock))
	if age := time.Duration(s.OldestLock) * time.Millisecond; age >= stuckLock {
		out.Why = append(out.Why, fmt.Sprintf("a transaction has locked keys on node %s for %v: they wait until tablet 0 has a majority", node, age.Round(time.Second)))
	}
}
