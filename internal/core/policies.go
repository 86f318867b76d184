package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/cluster/registry"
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
	c.rules.Store(rulesOf(r.Settings()))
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
	out := admin.Keyspaces{Keyspaces: []admin.Keyspace{}, Families: describeFamilies(r.Layout(), c.Slots())}
	for _, k := range ruledKeyspaces(r) {
		out.Keyspaces = append(out.Keyspaces, c.describeKeyspace(r, k))
	}
	return out
}

// ruledKeyspaces returns the keyspaces with policies of the operator, in their order.
func ruledKeyspaces(r *registry.Registry) []slot.Keyspace {
	var all []slot.Keyspace
	if l := r.Layout(); l != nil {
		all = append(slices.Clone(l.Kept), l.Next...)
	}
	for _, w := range r.Layout().AllWritable() {
		all = append(all, w.Keyspace)
	}
	for _, p := range r.Policies() {
		all = append(all, p.Keyspace)
	}
	slices.SortFunc(all, slot.Keyspace.Compare)
	return slices.Compact(all)
}

// Promise describes the effect of policies on the keys of a keyspace, in the present cluster with a layout.
func Promise(r *registry.Registry, l *slot.Layout, p policy.Policies, k slot.Keyspace) string {
	promise := p.Promise(k, min(r.Settings().Replicas, len(r.Members())))
	if w := l.WritableWithin(k); w != nil {
		promise += fmt.Sprintf(" For keys of the always-writable %s, this holds only while their leader answers and no hints wait.", w.Keyspace)
	}
	return promise
}

func (c *Core) describeKeyspace(r *registry.Registry, k slot.Keyspace) admin.Keyspace {
	shown := admin.Keyspace{Prefix: k.Prefix, DB: -1, Slot: -1, Tablet: -1, State: "in force", Replicas: r.Settings().Replicas}
	if k.Prefix == "" {
		shown.DB = int(k.Database)
	}
	var promises []string
	if l := r.Layout(); l != nil && (slices.Contains(l.Kept, k) || slices.Contains(l.Next, k)) {
		shown.Together, shown.Slot, shown.Tablet = true, int(k.Slot()), int(c.Slots().Tablet(k.Slot()))
		switch {
		case !slices.Contains(l.Kept, k):
			shown.State = "beginning"
		case l.Changing && !slices.Contains(l.Next, k):
			shown.State = "ending"
		}
		if shown.State != "in force" {
			shown.Move = describeMove(r)
		}
		promises = append(promises, "All keys are in one slot, so transactions, scripts and commands can use any of them together.")
	}
	if phase := r.Layout().PhaseOf(k); phase != 0 {
		shown.Writable = phase.String()
		promises = append(promises, policy.WritablePromise(phase))
	}
	if own := r.Policies().Of(k); own.Sets() {
		shown.W, shown.Limit = own.Copies, c.limit.keeper.Describe(k)
		if own.Read != nil {
			shown.Read = own.Read.String()
		}
		promises = append(promises, Promise(r, r.Layout(), r.Policies(), k))
	}
	shown.Promise = strings.Join(promises, " ")
	return shown
}

// Rules returns how the clients' commands on several tablets are executed. Any goroutine may call it.
func (c *Core) Rules() pipeline.Rules {
	if r := c.rules.Load(); r != nil {
		return *r
	}
	return pipeline.Rules{}
}

func rulesOf(s registry.Settings) *pipeline.Rules {
	return &pipeline.Rules{
		Coordinator: s.Has(format.Transactions), OneLook: s.Has(format.OneLook),
		Divide: s.SplitMultiKey, Ordered: s.OrderedPipelines, Independent: s.IndependentPipelines,
	}
}
