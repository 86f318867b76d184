package core

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/serving/coordinator"
	"github.com/quorddb/quord/internal/serving/notices"
	"github.com/quorddb/quord/internal/serving/participant"
)

// transactions holds this node's parts in transactions over several tablets.
type transactions struct {
	coordinator *coordinator.Coordinator
	participant *participant.Participant
}

func (t *transactions) hasWork() bool { return t.coordinator.HasWork() || t.participant.HasWork() }

// maxTransactionSteps bounds the steps between two turns. A fetch from a tablet led here takes two.
const maxTransactionSteps = 32

// step lets the coordinator and the participant go on until they wait for a turn or for another node.
func (t *transactions) step() {
	for n := 0; t.hasWork() && n < maxTransactionSteps; n++ {
		t.participant.Step()
		t.coordinator.Step()
	}
}

// observe is called after each turn of a replica.
func (t *transactions) observe(g *tablet.Group) {
	t.participant.Observe(g)
	if g.Tablet() == 0 {
		t.coordinator.Observe()
	}
}

// checkCoordinated returns an error unless the coordinator can take the commands of another node.
func checkCoordinated(t uint32, write bool, commands []request.Command) error {
	if t != 0 || !write || len(commands) == 0 {
		return errors.New("a request for the coordinator is a write to tablet 0, with commands")
	}
	for _, cmd := range commands {
		if !cmd.Spec.Coordinated() {
			return fmt.Errorf("the coordinator does not know the command '%.64s'", cmd.Args[0])
		}
		if !cmd.Spec.CheckArity(len(cmd.Args)) {
			return fmt.Errorf("wrong number of arguments for '%.64s'", cmd.Args[0])
		}
		if err := cmd.CheckNested(); err != nil {
			return err
		}
	}
	return nil
}

// takeRead takes a read that is a step of a transaction. If taken is false, it goes on to the replica.
func (t *transactions) takeRead(g *tablet.Group, r *tablet.Request) (o request.Outcome, taken bool) {
	switch c := &r.Commands[0]; c.Spec {
	case txn.FetchCommand:
		return t.participant.Fetch(g, r.Known, c.Args[1], r.Waiter), true
	case txn.DecisionCommand:
		r.Waiter = t.coordinator.Decide(c.Args[1], r.Waiter)
	}
	return request.Accepted, false
}

// transactionHost implements coordinator.Host and participant.Host.
type transactionHost struct{ core *Core }

func (h transactionHost) Submit(r *request.Request) {
	h.core.namedTablet(r.Tablet) // the replies that an earlier coordinator has stored may name one that is new to this node
	h.core.router.Submit(r)
}

func (h transactionHost) Draft() statemachine.DraftConfig {
	c := h.core
	return statemachine.DraftConfig{
		Store: c.store, MaxValue: c.cfg.MaxValue, ScriptLimit: int(c.heavy.Long.ScriptLimit()), Notify: c.notices.Wanted.Classes(), Cached: c.notices.Watched(),
		Memory: c.heavy.Long.Memory(), Keyspaces: c.limit.keeper.Full(), Behind: c.limit.keeper.Behind(), Info: c.heavy.Long.Running.Info.Load(),
		Work: c.Work(), Receivers: c.notices.Audience.OnDemand(),
	}
}

func (h transactionHost) Committed(events statemachine.Events, failure error) *notices.Batch {
	if failure != nil {
		h.core.log.Warn("a command failed with an internal error", "error", failure)
	}
	return h.core.notices.PublishCommitted(events, h.masterOf)
}

// masterOf implements notices.Masters. The leader has just answered the coordinator, so the router knows it.
func (h transactionHost) masterOf(database uint8, key []byte) ident.NodeID {
	c := h.core
	leader, _ := c.router.Leader(c.Slots().TabletOf(database, key))
	if leader == c.self || !c.Format().Has(format.MastersOfEvents) {
		return ident.NodeID{}
	}
	return leader
}

func (h transactionHost) Write(t uint32, r tablet.Request) request.Outcome {
	return h.core.serveWrite(h.core.tablet(t), &r)
}

func (h transactionHost) Wrote(t uint32, writes int) { h.core.tablet(t).usage.countWrites(writes) }

func (h transactionHost) Room(t uint32) (o request.Outcome) {
	c := h.core
	if c.disk.low || c.members.DiskFull() {
		o = c.checkDiskSpace(c.tablet(t))
	}
	if o == request.Accepted && c.limit.bytes > 0 {
		o = c.checkLimit()
	}
	return o.Kind() // it is sent to the coordinator
}

func (h transactionHost) Unlocked(t uint32) {
	p := h.core.tablet(t)
	if p.splitting != nil {
		h.core.tickSplits()
	}
	h.core.updateLayout(p)
}

// Prepared implements router.Tablets.
func (v routerView) Prepared(used []uint32, p txn.Position) []uint32 {
	v.core.hearLayout(p.Layout)
	if v.core.namedTablet(p.Tablet) == nil {
		return used
	}
	slots := v.core.Slots()
	for i, _ := slots.Index(p.Tablet); i < slots.Len() && slots.At(i).First < p.End; i++ {
		t := slots.At(i).Tablet()
		v.Seen(t, p.Index)
		used = append(used, t)
	}
	return used
}

// stuckLock is the age of locks from which the cluster is not healthy. After a death they last for 2 s at most.
const stuckLock = 3 * time.Second

// status returns this node's part of the status.
func (t *transactions) status(reg *registry.Registry) wire.Transactions {
	r := t.coordinator.Stats().Rates
	perMinute := func(perSecond float64) uint64 { return uint64(math.Round(60 * perSecond)) }
	s := wire.Transactions{
		Commands: perMinute(r.Commands), Batches: perMinute(r.Batches), Retries: perMinute(r.Retries),
		OldestLock: uint64(t.participant.OldestLock().Milliseconds()),
	}
	order := reg.Pipelines()
	if reg.Settings().Has(format.IndependentCalls) && (order == registry.Ordered || order == registry.Parallel) {
		s.Independent = perMinute(r.Independent)
	}
	if order == registry.Ordered || order == registry.Independent {
		s.Parallel = perMinute(r.Parallel)
	}
	if order != registry.Unordered {
		s.Unordered = perMinute(r.Unordered)
	}
	for _, p := range r.Prefixes {
		s.Prefixes = append(s.Prefixes, wire.Prefix{Name: p.Prefix, Commands: perMinute(p.Commands)})
	}
	return s
}

// addTransactions adds the part of a node to the status of the cluster.
func addTransactions(out *admin.Status, distances *links.Table, node string, s *wire.Transactions) {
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
	t.ParallelPerSecond += perSecond(s.Parallel)
	t.UnorderedPerSecond += perSecond(s.Unordered)
	t.RetriesPerSecond += perSecond(s.Retries)
	t.OldestLockMillis = max(t.OldestLockMillis, int64(s.OldestLock))
	if age := time.Duration(s.OldestLock) * time.Millisecond; age >= distances.Wait(stuckLock, 15) {
		out.Why = append(out.Why, fmt.Sprintf("a transaction has locked keys on node %s for %v: they wait until tablet 0 has a majority", node, age.Round(time.Second)))
	}
}
