package core

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/outage"
)

// If a tablet of a running cluster has lost its majority for good, an operator can restart it with one remaining
// replica. The registry records the choice first, so only one node can be chosen and a crash does not undo it. Then
// each node acts on its own replica: the chosen node makes it the only voter, and all others delete theirs, even if
// they return much later.

// restartLeap is how far replica ids and epochs are advanced, as in package recovery.
const restartLeap = 1 << 16

// RestartTablet makes this node's replica the only one of a tablet that has lost its majority. It calls done once.
//
// This node alone cannot tell whether the majority is lost: its links may be broken, or the tablet may have moved while
// the node was down. So the other nodes are asked for a leader first.
func (c *Core) RestartTablet(t uint32, dryRun bool, done func(admin.Restart, error)) {
	if out, _, err := c.planRestart(t); err != nil {
		done(out, err)
		return
	}
	if err := c.surveys.Start(c.now.Mono, func(p *survey.Summary) { c.restartLeaderless(t, p, dryRun, done) }); err != nil {
		done(admin.Restart{}, err)
	}
}

func (c *Core) restartLeaderless(t uint32, picture *survey.Summary, dryRun bool, done func(admin.Restart, error)) {
	out, cmd, err := c.planRestart(t)
	if err == nil && picture.Tablet(t).Leads {
		err = fmt.Errorf("tablet %d has a leader on another node: there is nothing to recover", t)
	}
	out.DryRun = dryRun
	if err != nil || dryRun {
		done(out, err)
		return
	}
	c.Change(registry.Command{Restart: &cmd}, func(err error) {
		if err != nil {
			err = fmt.Errorf("tablet %d cannot be restarted: %w", t, err)
		}
		done(out, err)
	})
}

func (c *Core) planRestart(t uint32) (out admin.Restart, cmd registry.Restart, err error) {
	if c.members.Registry() == nil {
		return out, cmd, errNoRing
	}
	p := c.tablet(t)
	switch {
	case p == nil || t == System:
		return out, cmd, fmt.Errorf("there is no tablet %d: `quord lookup` names the tablet of a key", t)
	case p.corrupt != nil:
		return out, cmd, fmt.Errorf("the replica of tablet %d on this node is damaged: use another node that holds one", t)
	case p.group == nil || !p.group.Initialized():
		return out, cmd, fmt.Errorf("this node holds no replica of tablet %d%s", t, c.holders(p))
	case c.advice.Undivided(p.id):
		return out, cmd, fmt.Errorf("the replica of tablet %d on this node is from before a split of the tablet%s. If no node has a newer one, %s", t, c.holders(p), outage.RecoverAll)
	case !c.router.LacksMajority(t):
		return out, cmd, fmt.Errorf("tablet %d has a majority: there is nothing to recover", t)
	}
	away := c.advice.MissingVoters(p.id)
	up := slices.DeleteFunc(slices.Clone(away), func(id ident.NodeID) bool {
		m, member := c.members.Registry().Member(id)
		return !member || m.State == registry.Down
	})
	if len(up) > 0 {
		return out, cmd, fmt.Errorf("tablet %d may still have a majority: this node does not reach %s, but no other node has called that down. "+
			"If it has just died, try again in a few seconds; otherwise repair the connection between the nodes", t, c.advice.List(up))
	}
	copied, ok, err := tablet.Inspect(c.store, p.group.Log())
	if err == nil && !ok {
		err = errors.New("it has no state")
	}
	if err != nil {
		return out, cmd, fmt.Errorf("read the replica of tablet %d: %w", t, err)
	}
	out = admin.Restart{
		Tablet: int(t), Node: c.self.String(), Term: copied.Last.Term, Index: copied.Last.Index, Applied: copied.Applied.Index,
		Answer: fmt.Sprintf("tablet %d goes on with the replica of node %s, up to entry %d of term %d; the replicas of %s are void, and writes that only they have are lost",
			t, c.self.Short(), copied.Last.Index, copied.Last.Term, c.advice.List(away)),
	}
	d := p.group.Descriptor()
	return out, registry.Restart{Tablet: t, Node: c.self, Replica: d.NextID + restartLeap, Epoch: d.Epoch + restartLeap}, nil
}

// holders names the connected nodes that, by the latest hints, hold a replica of a tablet.
func (c *Core) holders(p *tabletState) string {
	replicas, _ := c.router.Replicas(p.id)
	live := slices.DeleteFunc(slices.Clone(replicas), func(id ident.NodeID) bool { return id == c.self || !c.members.Live(id) })
	if len(live) == 0 {
		return ""
	}
	return ": ask " + c.advice.List(live)
}

// tickRestarts applies the restarts that the registry records to this node's replicas.
func (c *Core) tickRestarts() {
	for _, r := range c.members.Registry().Restarts() {
		p := c.tablet(r.Tablet)
		if p == nil || p.group == nil || p.group.Replica() >= r.Replica || p.incoming != nil && p.incoming.installing {
			continue
		}
		if r.Node != c.self || !p.group.Initialized() {
			c.log.Warn("the tablet was restarted without this replica, which is deleted", "tablet", r.Tablet, "by", r.Node)
			w := tablet.Erase(c.store, r.Tablet, c.machine(r.Tablet), r.Replica-1)
			p.retired = r.Replica - 1
			c.stopReplica(p)
			c.cancelIncoming(p)
			c.turn.add(w)
			continue
		}
		if err := c.restart(p, &r); err != nil {
			c.fail(fmt.Errorf("restart tablet %d: %w", r.Tablet, err))
			return
		}
		c.log.Warn("the tablet continues with the replica of this node alone", "tablet", r.Tablet)
	}
}

// restart makes this node's replica the only one. It blocks until the change is on disk, which is acceptable for such a
// rare event.
func (c *Core) restart(p *tabletState, r *registry.Restart) error {
	log := p.group.Log()
	copied, _, err := tablet.Inspect(c.store, log)
	if err != nil {
		return err
	}
	c.stopReplica(p)
	c.cancelIncoming(p)
	created, err := copied.Settle(c.groupConfig(p.id), log, c.write)
	if err != nil {
		return err
	}
	own, err := tablet.StoredMachine(c.store, p.id, c.machine(p.id))
	if err != nil {
		return err
	}
	w, err := copied.Restart(c.store, p.id, tablet.Restart{
		Tablet: p.id, Slots: statemachine.SlotsOf(own), Node: c.self, Replica: r.Replica, Epoch: r.Epoch, Term: copied.Term + 1,
	})
	if err != nil {
		return err
	}
	if err := c.write(w); err != nil {
		return err
	}
	after, err := tablet.LogAfter(w, log)
	if err != nil {
		return err
	}
	if err := c.openGroup(p, after); err != nil {
		return err
	}
	for _, g := range created { // the log contained splits
		o := c.namedTablet(g.ID)
		c.cancelIncoming(o)
		c.stopReplica(o)
		if err := c.openGroup(o, g); err != nil {
			return err
		}
	}
	return nil
}
