package core

import (
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Turn holds the effects of the events since the last turn. Package driver carries them out.
type Turn struct {
	Write kv.Write
	// Sync is true if Write needs an fsync. See Syncs.
	Sync bool

	extra       kv.Write // writes of transfers, removals and the like; they precede the groups' writes
	size        int      // approximate size of extra, in bytes, with kv.OpCost for each record
	sync        bool     // extra needs an fsync
	onPersisted []func() // called once the turn is persisted
}

// add adds a Write that does not come from a raft group to the next turn.
func (t *Turn) add(w *kv.Write) {
	t.extra.Log = append(t.extra.Log, w.Log...)
	t.extra.State = append(t.extra.State, w.State...)
	for i := range w.State {
		op := &w.State[i]
		if t.size += len(op.Key) + len(op.Value); op.Kind != kv.DeleteRange { // a snapshot deletes dozens of ranges, nearly all unused
			t.size += kv.OpCost
		}
	}
}

// HasWork reports whether another turn may run, and has anything to do.
func (c *Core) HasWork() bool {
	if c.syncs.bytes >= maxUnsynced {
		return false
	}
	return len(c.dirty) > 0 || c.deferred.waiting() || c.members.HasWork() || !c.turn.extra.Empty() || len(c.turn.onPersisted) > 0 ||
		c.notices.HasWork() || c.txn.hasWork() || c.backups.HasWork() || c.router.HasWork() || c.spread.Queued() ||
		c.syncs.first() && (c.now.Mono >= c.transfers.dueAt() || c.hints.HasWork() || c.out.Pending())
}

// maxDirty bounds the groups in one turn, so that none waits for the fsync of all others.
const maxDirty = 4096

// maxTurnBytes bounds the size of a turn's Write, apart from transfers. The rest waits for the next turn.
const maxTurnBytes = 64 << 20

// Turn collects the effects of all events so far. The result is valid until the next call.
func (c *Core) Turn() *Turn {
	c.handleMembership()
	c.backups.Step()
	c.router.Admit(true)
	first := c.syncs.first()
	if first {
		c.stepTransfers()
	}
	c.runDeferred()
	c.spread.Flush()
	c.hints.Step()
	c.txn.step()
	t := &c.turn
	c.groups.Reset(c.now.Mono)
	n := min(len(c.dirty), maxDirty)
	for i, p := range c.dirty[:n] {
		if c.groups.Bytes > c.turnBytes {
			n = i
			break
		}
		p.dirty = false
		if p.group == nil {
			continue
		}
		if err := p.group.Ready(&c.groups); err != nil {
			c.fail(err)
			return t
		}
		p.reads.Publish(p.group, c.now.Mono)
	}
	rest := copy(c.dirty, c.dirty[n:])
	clear(c.dirty[rest:])
	c.dirty = c.dirty[:rest]
	t.Sync = t.sync || c.groups.Sync || len(t.extra.Log) > 0
	if slices.ContainsFunc(c.groups.Write.Log, func(op kv.LogOp) bool { return len(op.Append) > 0 }) {
		noteUse(c, 1)
	}
	t.Write.Log = append(append(t.Write.Log[:0], t.extra.Log...), c.groups.Write.Log...)
	t.Write.State = append(t.Write.State[:0], t.extra.State...)
	c.syncs.bytes += turnCost + t.size + c.groups.Bytes
	c.syncs.next = append(c.syncs.next, t.onPersisted...)
	t.extra, t.size, t.sync, t.onPersisted = kv.Write{}, 0, false, nil
	t.Sync = first && c.hints.Write(&t.Write) || t.Sync
	t.Sync = c.members.Write(&t.Write, t.Sync)
	c.syncs.needed = c.syncs.needed || t.Sync
	return t
}

// Apply applies committed entries and returns the resulting changes of the store. The caller writes them before the
// next call, without an fsync. Apply returns nil when all entries are applied or the node has failed (see Err).
func (c *Core) Apply() *kv.Write {
	c.backups.Open(c.groups.Cuts) // of the previous call
	more, err := c.groups.Apply()
	if err != nil {
		c.fail(err)
	}
	if err != nil || !more {
		return nil
	}
	for _, g := range c.groups.Swapped {
		c.tablet(g.Tablet()).reads.NextGeneration()
	}
	for _, g := range c.groups.Groups {
		c.tablet(g.Tablet()).reads.LocksChange(g)
	}
	return &c.groups.State
}

// BeforeSync calls send for each frame that need not wait for the fsync. send must not retain the frame.
func (c *Core) BeforeSync(send func(to ident.NodeID, frame []byte)) {
	c.handleMembership()
	if c.limit.bytes > 0 { // other nodes may have reported their data
		c.limit.noteFull(c.stored(), c.cfg.OutOfMemory)
	}
	c.router.Admit(false)
	c.out.BeforeSync(send)
}

// Applied reports that the changes returned by Apply are visible in the store. It answers their requests, and updates
// the read leases first, so that a read after an answer is never older than the answer.
func (c *Core) Applied() {
	c.syncs.ahead = false
	c.expired += uint64(c.groups.Expired)
	c.limit.evicted += uint64(c.groups.Evicted)
	for _, s := range c.groups.Splits {
		c.divide(s)
	}
	for _, g := range c.groups.Groups {
		p := c.tablet(g.Tablet())
		c.takeChanges(p)
		if p.group == g {
			c.publishLayout(p)
			p.reads.Publish(p.group, c.now.Mono)
		}
	}
	c.notices.PublishChanges()
	c.publishEvents() // before the replies, which may wait for the delivery
	c.groups.Applied()
	for _, g := range c.groups.Groups {
		c.txn.observe(g)
	}
	c.txn.step()
	c.waits.Wake()
	c.syncs.bytes += c.groups.AppliedBytes()
	for _, g := range c.groups.Groups {
		if !g.Held() || g.HasWork() { // otherwise after its fsync
			c.endTurn(g)
		}
	}
	for _, s := range c.groups.Splits {
		c.openSplit(s)
	}
	for _, g := range c.groups.Groups {
		c.tablet(g.Tablet()).shards.Applied()
	}
	c.indexes.Step()
	c.limit.keeper.Evict()
}

// endTurn reacts to the changes of a group in a turn, or at the end of an fsync.
func (c *Core) endTurn(g *tablet.Group) {
	p := c.tablet(g.Tablet())
	if p.group != g {
		return
	}
	c.copies.Release(&p.held, g) // this node's own replica may have more entries on disk
	c.checkGroup(p)
	c.measure(p)
	c.lags.Observe(g)
	if g.HasWork() {
		c.touch(p)
	}
}
