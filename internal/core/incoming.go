package core

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// incoming is a snapshot that this node receives.
type incoming struct {
	key            incomingKey
	tablet         *tabletState
	snapshot       *tablet.IncomingSnapshot
	stored         uint64               // number of chunks written
	requestedAgain uint64               // the lost chunk that was last requested again at once
	requestAt      time.Duration        // when to request the next chunk again, unless it arrives
	queue          [][]byte             // chunks that wait to be written, at most the sender's window
	queued         bool                 // it is in transfers.ready, or in bulks.waiting
	bulk           *tablet.BulkSnapshot // if it is received in bulk, until the store ingests it
	writing        bool                 // another goroutine writes chunks of the queue to bulk
	complete       bool                 // bulk has all chunks
	installing     bool                 // the replica is out of service until the snapshot is installed
	missed         bool                 // installing, and the replica had a state before, so its group may need it
	slots          slot.Range           // while installing: those of the snapshot and of the state that it replaces
	log            kv.Group             // the replica's log before the installation
	at             time.Duration        // when the last chunk arrived, or the connection was lost
	free           uint64               // the room on the disk at its beginning
	damage         error                // while installing: what the old replica had found, or nil
}

// incomingKey identifies an incoming snapshot. The sender chooses the transfer number.
type incomingKey struct {
	from     ident.NodeID
	transfer uint64
}

func (k incomingKey) compare(o incomingKey) int {
	return cmp.Or(k.from.Compare(o.from), cmp.Compare(k.transfer, o.transfer))
}

// handleSnapshotOffer handles a leader's offer to send a snapshot.
func (c *Core) handleSnapshotOffer(from ident.NodeID, m *wire.SnapshotOffer) {
	key := incomingKey{from, m.Transfer}
	p := c.namedTablet(m.Tablet)
	if in, ok := c.transfers.in[key]; ok { // the sender resumes after a lost connection
		c.acknowledge(in, wire.Receiving, false)
		return
	}
	decline := func() {
		c.out.Add(from, false, &wire.SnapshotAck{Transfer: m.Transfer, State: wire.Declined})
	}
	if p == nil || p.corrupt == nil && (p.group == nil || p.group.Replica() != m.Replica) || len(c.transfers.in) >= maxIncoming || c.disk.low && p.id != System {
		decline()
		return
	}
	sink, err := tablet.NewIncomingSnapshot(m.Tablet, c.self, c.machine(m.Tablet), c.store, m.Head)
	if err != nil {
		c.log.Warn("a snapshot was declined", "from", from, "error", err)
		decline()
		return
	}
	if p.group != nil && p.group.Contains(sink.Position()) {
		// The snapshot was installed before, but the answer was lost. The leader needs it to continue with the log.
		c.out.Add(from, true, &wire.SnapshotAck{Transfer: m.Transfer, State: wire.Installed})
		return
	}
	if !p.wantsSnapshot(sink.Position()) || p.incoming != nil && p.incoming.installing || c.overlapping(p, sink.Slots()) != nil {
		decline()
		return
	}
	inBulk := c.transfers.bulks.suits(p, sink)
	if inBulk && c.transfers.bulks.open >= maxBulks || !c.transfers.room.admits(c, p, sink, inBulk) {
		decline()
		return
	}
	c.cancelIncoming(p)
	in := &incoming{key: key, tablet: p, snapshot: sink, at: c.now.Mono, requestAt: c.now.Mono + requestAgainAfter, free: c.disk.free}
	if inBulk {
		in.bulk = sink.InBulk(c.cfg.MinFree / fullShare)
		c.transfers.bulks.open++
	}
	p.incoming, c.transfers.in[key] = in, in
	c.acknowledge(in, wire.Receiving, false)
	if p.group != nil {
		p.group.AwaitRepair(sink.Position())
	}
}

// acknowledge tells the sender how many chunks are stored, after the current sync if the answer depends on it. Chunks in the queue do not
// count, so the sender never sends more than the queue holds.
func (c *Core) acknowledge(in *incoming, state wire.TransferState, afterSync bool) {
	c.out.Add(in.key.from, afterSync, &wire.SnapshotAck{Transfer: in.key.transfer, Seq: in.stored, State: state})
}

// arriving reports whether a snapshot is complete or its sender is still there, in the same process.
func (c *Core) arriving(in *incoming) bool {
	if in == nil || in.installing || in.complete || len(in.queue) > 0 {
		return in != nil
	}
	from := in.key.from
	return c.members.Live(from) && in.key.transfer&bootMask == c.members.Boot(from)&bootMask
}

// handleSnapshotChunk handles a chunk of a snapshot.
func (c *Core) handleSnapshotChunk(from ident.NodeID, m *wire.SnapshotChunk) {
	in, ok := c.transfers.in[incomingKey{from, m.Transfer}]
	if !ok || in.installing || in.complete || in.tablet.incoming != in {
		return
	}
	in.at = c.now.Mono
	next := in.stored + uint64(len(in.queue)) + 1
	switch queued := c.transfers.queuedBytes; {
	case m.Seq < next: // it was sent again, but had arrived
	case queued > 0 && queued+len(m.Data) > maxQueued:
		in.requestAt = c.now.Mono // as soon as there is room
	case m.Seq == next:
		in.requestAt = c.now.Mono + requestAgainAfter
		c.transfers.queuedBytes += len(m.Data)
		in.queue = append(in.queue, bytes.Clone(m.Data)) // the whole frame would stay in memory with m.Data
		c.transfers.enqueue(in)
		c.transfers.bulks.write()
	case in.requestedAgain != next: // an earlier chunk was lost
		in.requestedAgain = next
		c.acknowledge(in, wire.ChunkMissing, false)
	}
}

// tickIncoming answers all senders once a second, because they would give up while their chunks wait for the disk. It
// requests lost and refused chunks again, and ends transfers whose sender is silent.
func (c *Core) tickIncoming() {
	m := &c.transfers
	answers := c.now.Mono >= m.answerAt
	if answers {
		m.answerAt = c.now.Mono + answerEvery
	}
	for _, k := range slices.SortedFunc(maps.Keys(m.in), incomingKey.compare) {
		in := m.in[k]
		waits := !in.installing && !in.complete && len(in.queue) == 0 // for the sender
		switch {
		case waits && c.now.Mono > in.at+resumeWithin:
			c.cancelIncoming(in.tablet)
		case waits && c.now.Mono >= in.requestAt && m.queuedBytes < maxQueued/2:
			in.requestAt = c.now.Mono + requestAgainAfter
			c.acknowledge(in, wire.ChunkMissing, false)
		case answers:
			c.acknowledge(in, wire.Receiving, false)
		}
	}
}

// dropQueue drops the queued chunks of a transfer that has ended.
func (m *transfers) dropQueue(in *incoming) {
	for _, data := range in.queue {
		m.queuedBytes -= len(data)
	}
	in.queue = nil
}

// enqueue marks a transfer that has something to write.
func (m *transfers) enqueue(in *incoming) {
	if in.queued || in.writing {
		return
	}
	if in.queued = true; in.bulk != nil {
		m.bulks.waiting = append(m.bulks.waiting, in)
	} else {
		m.ready = append(m.ready, in)
	}
}

// stillWanted reports whether the replica can still use a snapshot. Otherwise it ends the transfer.
func (in *incoming) stillWanted(c *Core) bool {
	p := in.tablet
	if p.incoming != in {
		return false
	}
	if !p.wantsSnapshot(in.snapshot.Position()) {
		state := wire.Declined
		if p.group != nil && p.group.Contains(in.snapshot.Position()) {
			state = wire.Installed // the replica received the entries through the log
		}
		c.endIncoming(in, state)
		c.turn.clearStage(p)
		return false
	}
	if c.overlapping(p, in.snapshot.Slots()) != nil { // this node has applied a split since the transfer began
		c.cancelIncoming(p)
		return false
	}
	return true
}

// stepReceive adds the next chunk of a snapshot to this turn's Write. If it was the last one, the installation
// starts.
func (c *Core) stepReceive(in *incoming) {
	if !in.stillWanted(c) {
		return
	}
	p, data := in.tablet, in.queue[0]
	in.queue = in.queue[1:]
	c.transfers.queuedBytes -= len(data)
	c.transfers.received.add(c.now.Mono, len(data))
	w, whole, err := in.snapshot.Receive(data, p.snapshotReceiver())
	if err != nil {
		c.log.Warn("a snapshot was declined", "tablet", p.id, "error", err)
		c.cancelIncoming(p)
		return
	}
	in.stored++
	c.turn.add(w)
	if !in.snapshot.Complete() {
		c.turn.onPersisted = append(c.turn.onPersisted, func() { c.acknowledge(in, wire.Receiving, true) })
		return
	}
	in.beginInstall(c)
	c.turn.sync = true
	if !whole {
		c.transfers.enqueue(in)
		return
	}
	c.turn.onPersisted = append(c.turn.onPersisted, func() { c.finishInstall(in, w) })
}

// beginInstall takes the replica out of service, because its state is about to be replaced.
func (in *incoming) beginInstall(c *Core) {
	p := in.tablet
	in.slots = c.storedSlots(p)
	in.slots = slot.Range{First: in.snapshot.Slots().First, End: max(in.slots.End, in.snapshot.Slots().End)}
	in.installing, in.log = true, p.snapshotReceiver().Log()
	in.missed = p.group == nil || p.group.Initialized()
	if p.group != nil {
		in.damage = p.group.Corruption()
	}
	c.stopReplica(p)
}

// stepInstall moves a part of a complete staged snapshot into place.
func (c *Core) stepInstall(in *incoming) {
	w, last, err := in.snapshot.Move(in.log)
	if err != nil {
		c.fail(err)
		return
	}
	c.turn.add(w)
	if last {
		c.turn.sync = true
		c.turn.onPersisted = append(c.turn.onPersisted, func() { c.finishInstall(in, w) })
		return
	}
	c.transfers.enqueue(in)
}

// finishInstall puts the replica back into service with its new state.
func (c *Core) finishInstall(in *incoming, w *kv.Write) {
	p := in.tablet
	c.endIncoming(in, wire.Installed)
	cfg := c.groupConfig(p.id)
	stored, err := tablet.LogAfter(w, in.log)
	var g *tablet.Group
	if err == nil {
		g, err = tablet.Open(cfg, stored, c.now.Mono)
	}
	if err == nil {
		err = cfg.Machine.Reload(c.store)
	}
	if errors.Is(err, kv.ErrCorrupt) {
		c.quarantine(p, err, stored)
		return
	}
	if err != nil {
		c.fail(err)
		return
	}
	p.corrupt, p.bulkFailedAt = nil, 0
	c.startReplica(p, g)
	c.endRepair(p)
	c.log.Debug("snapshot installed", "tablet", p.id, "index", stored.Last, "bytes", in.snapshot.Bytes)
}

// endIncoming ends an incoming snapshot and tells the sender the outcome.
func (c *Core) endIncoming(in *incoming, state wire.TransferState) {
	delete(c.transfers.in, in.key)
	c.transfers.dropQueue(in)
	c.transfers.bulks.discard(in)
	if in.tablet.incoming == in {
		in.tablet.incoming = nil
	}
	c.acknowledge(in, state, true)
}
