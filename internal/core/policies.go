package core

import (
	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/serving/layouts"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Policies returns the policies of the keyspaces for reads and writes. Any goroutine may call it.
func (c *Core) Policies() policy.Policies {
	if p := c.policies.Load(); p != nil {
		return *p
	}
	return nil
}

// Replicas returns the number of replicas that each tablet should have. Any goroutine may call it.
func (c *Core) Replicas() int { return int(c.replicas.Load()) }

// adoptPolicies adopts the policies and the number of replicas in a new registry.
func (c *Core) adoptPolicies(r *registry.Registry) {
	c.replicas.Store(int32(r.Settings().Replicas))
	c.rules.Store(rulesOf(r))
	c.spreads.Store(r.Settings().Has(format.NodeReads) && len(r.Members()) > 1)
	if p := r.Policies(); !p.Equal(c.Policies()) {
		c.policies.Store(&p)
	}
}

// ExpectReplicaReads is localread.Demand.Note. Any goroutine may call it.
func ExpectReplicaReads(c *Core, lasts func() bool) { c.local.Demand.Note(lasts) }

// hasReplicaReaders reports whether clients may read this node's followers, by their own choice or by that of a keyspace.
func hasReplicaReaders(c *Core) bool {
	return c.local.Demand.Any(c.now.Mono) || c.Policies().ReadsOneReplica()
}

// Keyspaces lists the keyspaces that have policies.
func (c *Core) Keyspaces() admin.Keyspaces {
	r := c.members.Registry()
	all := admin.Keyspaces{Keyspaces: layouts.Describe(r, c.Slots(), c.limit.keeper), Families: describeFamilies(r.Layout(), c.Slots())}
	all.LimitChanges = r.LimitChanges()
	return all
}

// Rules returns how the clients' commands on several tablets are executed. Any goroutine may call it.
func (c *Core) Rules() pipeline.Rules {
	if r := c.rules.Load(); r != nil {
		return *r
	}
	return pipeline.Rules{}
}

func rulesOf(r *registry.Registry) *pipeline.Rules {
	s, order := r.Settings(), r.Pipelines()
	return &pipeline.Rules{
		Coordinator: s.Has(format.Transactions), OneLook: s.Has(format.OneLook), WatchTokens: s.Has(format.RememberedDeletions),
		Divide: s.SplitMultiKey, Ordered: order == registry.Ordered || order == registry.Independent,
		Independent: order == registry.Independent, Unordered: order == registry.Unordered,
		Enclose: s.Has(format.ReadsAmongWrites), Shares: s.Has(format.DividedBatches), Tries: s.Has(format.PopsAmongWrites),
		Edges: s.Has(format.ReadsAtEdges), NoWrites: s.Has(format.ReadingScripts), LoadedScripts: s.Has(format.LoadedScripts),
	}
}
