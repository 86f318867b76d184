package core

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/growth"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/acks"
	"github.com/quorddb/quord/internal/serving/indexing"
	"github.com/quorddb/quord/internal/serving/localread"
	"github.com/quorddb/quord/internal/storage/kv"
)

// tabletState is this node's state of one tablet. A tablet is in one of these states on a node:
//
//	state        fields                            meaning
//	absent       all below are unset               the node holds no replica
//	empty        group, without a descriptor       a leader has added the replica; its first snapshot is on the way
//	following    group                             the replica does not lead
//	leading      group and led                     the replica leads
//	corrupt      corrupt                           the stored replica cannot be opened; a snapshot will replace it
//	installing   incoming.installing, no group     a complete snapshot is replacing the stored state
//
// When its group has removed a replica, the node deletes it: the tablet is absent again.
type tabletState struct {
	history tablet.History
	id      uint32
	group   *tablet.Group     // this node's replica, or nil
	led     bool              // the group led at the last call of checkGroup
	reads   *localread.Tablet // the replica's published read lease; nil for the system group
	shards  *indexing.Replica // the replica's parts of the indexes; nil for the system group

	// The worker's queues.
	dirty     bool          // it is in Core.dirty
	tickAt    time.Duration // time of the group's next tick
	tickIndex int           // index in Core.ticks plus 1, or 0
	quiescent bool          // the group was quiescent at its last tick

	splitting *splitting    // the split that this node prepares, or nil
	growAfter time.Duration // until then, the tablet is split only for an operator, because a split has failed
	// splitProblem is the reason why this node gave up the last split of the tablet; empty if it did not.
	splitProblem string
	decision     growth.Decision // the latest one about a split, if this node leads
	use          growth.Use      // its commands
	oversized    bool            // too large, but not split because nearly all data is in one slot
	layoutAt     time.Duration   // when this node last proposed a layout

	// Placement, if this node leads.
	target     target // the wanted placement
	inProgress bool   // it is in balance.inProgress
	due        bool   // it is in balance.due or balance.waiting

	// Snapshots.
	incoming      *incoming     // the snapshot that the replica is receiving, or nil
	bulkFailedAt  time.Duration // when a snapshot in bulk last failed although it had room; 0 after an installation
	inSendQueue   bool          // it is in transfers.sendQueue
	snapshotAfter time.Duration // until then, no snapshot is offered to a lagging replica, because one was declined

	data    tabletData  // its size, if this node leads and there is a limit
	changes changes     // of its keys, since the last call of takeChanges
	held    acks.Tablet // those that wait for replicas, if this node leads
	usage   usage       // by clients, if this node leads

	mayPublish bool // this node has proposed a write whose replies wait for messages

	// Damage and its repair.
	corrupt      *tablet.CorruptReplica         // the stored replica, if it is too damaged to be opened
	disputed     bool                           // Group.Disputed at the last call of noteCorruption
	corruptCount uint64                         // the group's count of damage at the last call of noteCorruption
	corruptNodes map[ident.NodeID]time.Duration // nodes with a damaged replica, and when each entry expires
	repairedAt   time.Duration                  // when a damaged replica was last repaired
	declineAt    time.Duration                  // when declineLeadership may tell the other replicas again

	// Removal of the replica.
	retired          uint64        // the newest replica id deleted here, which may not be persisted yet
	removalCheckedAt time.Duration // when this node last checked whether its leaderless replica still exists
	removalChecks    int           // number of such checks since the replica last had a leader
}

// sharing is tablet.Config.Sharing. A read may outlast its replica, whose data is then being deleted.
func (c *Core) sharing(g *tablet.Group) statemachine.Sharing {
	p := c.tablet(g.Tablet())
	if p == nil || p.group != g || p.reads == nil {
		return statemachine.Sharing{}
	}
	return c.local.Sharing(p.id, p.reads)
}

// groupConfig returns the configuration of a tablet's replica on this node.
func (c *Core) groupConfig(t uint32) tablet.Config {
	var lookups *statemachine.Lookups
	p := c.tablet(t)
	if p.reads != nil {
		lookups = p.reads.Lookups()
	}
	return tablet.Config{
		Tablet: t, Node: c.self, Store: c.store, Machine: c.machine(t), Random: c.rand, MaxValue: c.cfg.MaxValue, Long: &c.heavy.Long,
		Timing: c.cfg.Tablet, Links: c.members.Links(), Lookups: lookups, Accesses: &c.limit.accesses, Pages: &c.pages, DueKeys: &c.sweeps.memory, Sharing: c.sharing, Fetcher: &c.fetches,
		Preferred: func(n ident.NodeID) bool { return c.members.Registry().InLeaderZone(n) },
		Changed:   func(change statemachine.Change) { c.noteChange(t, change) }, Events: &c.notices.Wanted,
		Flushed: func(changes []kv.Op) { p.shards.Note(changes) },
		Readers: func() bool { return hasReplicaReaders(c) }, Withheld: c.cfg.Withheld, CheckpointSoon: c.cfg.MovesSoon,
		DiskLow: func() bool { return c.disk.low }, CopyLeft: func(n ident.NodeID) uint64 { return c.lags.CopyLeft(n, t) },
		Publishes: func() bool { return c.publishes(p) },
		Unready:   func(n ident.NodeID) bool { return p.shards.Ready() && c.census.MayBuild(n) },
	}
}

// openGroup opens a stored replica. A log without a head belongs to a replica that never received its state. Such a
// replica has never voted, so its log is deleted.
func (c *Core) openGroup(p *tabletState, stored kv.Group) error { return c.loadGroup(p, stored, true) }

// loadGroup is openGroup. Without replay, later turns apply the committed entries.
func (c *Core) loadGroup(p *tabletState, stored kv.Group, replay bool) error {
	cfg := c.groupConfig(p.id)
	sink, err := tablet.StagedSnapshot(p.id, c.self, cfg.Machine, c.store)
	if err != nil {
		return err
	}
	if sink != nil {
		if stored, err = sink.InstallStaged(stored); err != nil {
			return err
		}
	}
	if _, ok, err := tablet.StoredDescriptor(c.store, p.id); err != nil {
		return err
	} else if !ok {
		return c.write(&kv.Write{Log: []kv.LogOp{{Group: p.id, Destroy: true}}})
	}
	replayed := tablet.Replayed{Log: stored}
	if replay {
		replayed, err = tablet.Replay(cfg, stored)
	}
	if replayed.Refused > 0 {
		c.repairs.corruptFound += replayed.Refused
		c.repairs.lostAtStart += replayed.Refused
		c.log.Warn("writes from before the crash are lost: they need damaged records, and the tablet has no other replica", "tablet", p.id, "records", replayed.Refused)
	}
	var g *tablet.Group
	if err == nil {
		g, err = tablet.Open(cfg, replayed.Log, c.now.Mono)
	}
	if errors.Is(err, tablet.ErrRemoved) { // the node stopped before it deleted the replica
		d, _, err := tablet.StoredDescriptor(c.store, p.id)
		if err != nil {
			return err
		}
		c.log.Debug("replica removed", "tablet", p.id)
		return c.write(tablet.Erase(c.store, p.id, cfg.Machine, d.NextID-1))
	}
	if err != nil {
		return err
	}
	if err := cfg.Machine.Reload(c.store); err != nil {
		return err
	}
	c.startReplica(p, g)
	return nil
}

// write applies a Write and waits for the fsync. It is for use outside of a turn, mainly at startup.
func (c *Core) write(w *kv.Write) error {
	pending, err := c.store.Apply(w, true)
	if err != nil {
		return err
	}
	return pending.Wait()
}

// startReplica puts a replica into service.
func (c *Core) startReplica(p *tabletState, g *tablet.Group) {
	p.group, p.led, p.quiescent, p.corruptCount = g, false, false, 0
	p.shards.Stop()
	if p.id != System {
		p.shards = c.indexes.Start(g)
	}
	c.publishSlots(p)
	c.ticks.set(p, c.now.Mono)
	tabletChanged(c)
	c.touch(p)
}

// publishSlots makes reads use the slots that a replica has now, and tells this node of them.
func (c *Core) publishSlots(p *tabletState) {
	if p.reads == nil || !p.group.Initialized() {
		return
	}
	p.reads.PublishSlots(p.group)
	slots := p.group.Slots()
	c.learnTablets(slots.First, slots.End)
	c.learnLayout(p.group.Layout())
}

// leader returns the leader as this node's replica knows it, or zero.
func (p *tabletState) leader() ident.NodeID {
	if p.group == nil {
		return ident.NodeID{}
	}
	leader, _ := p.group.Leader()
	return leader
}

// touch adds a group to the next turn.
func (c *Core) touch(p *tabletState) {
	if p.group == nil {
		return
	}
	if p.quiescent && !p.group.Quiescent() { // it needs ticks again
		p.quiescent = false
		c.ticks.set(p, c.now.Mono)
	}
	if !p.dirty {
		p.dirty = true
		c.dirty = append(c.dirty, p)
	}
}

// stopReplica takes a replica out of service.
func (c *Core) stopReplica(p *tabletState) {
	if p.group == nil {
		return
	}
	p.group.Abandon()
	p.group.ForgetExpiries()
	c.copies.Abandon(&p.held)
	p.shards.Stop()
	p.group, p.led, p.shards = nil, false, nil
	c.measure(p)
	c.ticks.set(p, tablet.Never)
	p.reads.NextGeneration()
	tabletChanged(c)
}

// destroy deletes a replica that its group has removed.
func (c *Core) destroy(p *tabletState) {
	w := p.group.Destroy()
	c.log.Debug("replica removed", "tablet", p.id, "replica", p.group.Replica())
	p.retired = p.group.Replica()
	c.stopReplica(p)
	c.cancelIncoming(p)
	c.turn.add(w)
}

// cancelIncoming cancels the snapshot that a replica was receiving. Its sender may begin another one.
func (c *Core) cancelIncoming(p *tabletState) {
	if p.incoming != nil {
		c.endIncoming(p.incoming, wire.Declined)
		c.turn.clearStage(p)
	}
}

// clearStage deletes the received part of a cancelled snapshot.
func (t *Turn) clearStage(p *tabletState) {
	lower, upper := tablet.StageRange(p.id)
	t.extra.State = append(t.extra.State, kv.Op{Kind: kv.DeleteRange, Key: lower, Value: upper})
}

// clearStages deletes the parts of incomplete snapshots after a crash. Complete ones were installed before.
func (c *Core) clearStages() error {
	lower, upper := tablet.AllStagesRange()
	left := false
	if err := c.store.Scan(lower, upper, func(_, _ []byte) bool { left = true; return false }); err != nil {
		return fmt.Errorf("look for incomplete snapshots: %w", err)
	}
	if left {
		c.turn.extra.State = append(c.turn.extra.State, kv.Op{Kind: kv.DeleteRange, Key: lower, Value: upper})
	}
	return nil
}

// ReplicaCount returns the number of replicas on this node. It includes the system group's replica, damaged ones, and
// those about to be replaced by a snapshot.
func (c *Core) ReplicaCount() int {
	n := 0
	for _, p := range c.all() {
		if p.group != nil || p.corrupt != nil || p.incoming != nil && p.incoming.installing {
			n++
		}
	}
	return n
}

// checkGroup reacts to changes of a group since the last call: removal, damage, leadership, replicas.
func (c *Core) checkGroup(p *tabletState) {
	g := p.group
	if g == nil {
		return
	}
	if g.Removed() {
		c.destroy(p)
		return
	}
	c.noteCorruption(p)
	p.declineLeadership(c)
	if err := g.TakeFailure(); err != nil {
		c.log.Warn("a command failed with an internal error", "tablet", p.id, "error", err)
	}
	if led := g.Leading(); led != p.led {
		p.led = led
		if led {
			c.log.Debug("leads", "tablet", p.id, "term", g.Term())
			p.target, p.splitProblem = target{}, ""
			c.enqueueBalance(p)
			c.observeClocks(p)
			c.ticks.set(p, c.now.Mono)
			if p.id != System {
				c.notices.Elected(g)
			}
		}
		if !led {
			c.waits.EndTablet(p.id, request.NotLeader)
			c.copies.Abandon(&p.held)
		}
		tabletChanged(c)
	}
	if p.led {
		c.notifyRemovedReplicas(p)
	}
	c.router.Observe(p.id)
	if p.led {
		c.updateLayout(p)
		if g.RaiseFormat(c.now.Mono, c.Format()) {
			c.touch(p)
		}
		c.startTransfers(p)
	}
}

// notifyRemovedReplicas tells nodes that their replicas were removed from the group since the last call of checkGroup.
// Removed replicas no longer receive the log.
func (c *Core) notifyRemovedReplicas(p *tabletState) {
	d := p.group.Descriptor()
	before, epoch := c.router.Replicas(p.id)
	if d.Epoch <= epoch {
		return
	}
	tabletChanged(c)
	for _, n := range before {
		if _, stays := d.Find(n); !stays && n != c.self && c.members.Live(n) {
			c.sendDescriptor(n, p)
		}
	}
}

// groupFor returns the replica to which a raft message is addressed. It creates the replica if a leader has just added
// it on this node. It returns nil without an error while the replica is damaged or a snapshot is being installed.
func (c *Core) groupFor(p *tabletState, replica uint64) (*tablet.Group, error) {
	if p.group != nil {
		if p.group.Replica() == replica {
			return p.group, nil
		}
		if p.group.Replica() > replica || p.group.Initialized() && !p.group.Removed() {
			return nil, fmt.Errorf("tablet %d: a message for replica %d, but this node holds replica %d", p.id, replica, p.group.Replica())
		}
	}
	if p.corrupt != nil || p.incoming != nil && p.incoming.installing {
		return nil, nil //nolint:nilnil // the replica returns to service after the repair
	}
	retired, err := tablet.Retired(c.store, p.id)
	if err != nil {
		return nil, err
	}
	if replica <= max(retired, p.retired) {
		return nil, fmt.Errorf("tablet %d: a message for replica %d, which was removed", p.id, replica)
	}
	g, err := tablet.Create(c.groupConfig(p.id), replica, c.now.Mono)
	if err != nil {
		return nil, err
	}
	c.cancelIncoming(p)
	c.startReplica(p, g)
	return g, nil
}
