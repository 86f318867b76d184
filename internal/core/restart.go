package core

import (
	"fmt"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// If a tablet of a running cluster has lost its majority for good, an operator can restart it with one remaining
// replica (package outage). The registry records the choice first, so only one node can be chosen and a crash does not undo it. Then
// each node acts on its own replica: the chosen node makes it the only voter, and all others delete theirs, even if
// they return much later.

// lostEntries is more than the entries that a remaining replica can lack. Its log skips their indexes, because these are the versions of
// keys, and clients still hold some: after a WATCH, EXEC would take a new write with the same index for the one that it has seen.
const lostEntries = 1 << 32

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
		Tablet: p.id, Slots: statemachine.SlotsOf(own), Node: c.self, Replica: r.Replica, Epoch: r.Epoch, Term: copied.Term + 1, Skip: lostEntries,
	})
	if err != nil {
		return err
	}
	if err := c.write(w); err != nil {
		return err
	}
	p.usage.lastApplied = 0 // the skipped entries are no load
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
