package core

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/heavy"
	"github.com/quorddb/quord/internal/serving/lag"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Limits of snapshot transfers.
const (
	maxOutgoing  = 64               // snapshots that this node sends at the same time
	maxLong      = 8                // those of more than one chunk; each open one keeps old memtables of the store in memory
	maxLongAsked = maxLong + 2      // the same for replicas that ask for a snapshot, because their tablet may have no leader without them
	maxIncoming  = 128              // snapshots that it receives at the same time
	chunkSize    = 256 << 10        // bytes; chunks with short records are smaller
	transferWait = 10 * time.Second // for a receiver's answer
	resumeWithin = 30 * time.Second // after a lost connection
	offerEvery   = time.Second      // the least time between offers of a tablet's snapshots that are not accepted
	answerEvery  = time.Second      // how often a receiver answers even if it has stored nothing
	// requestAgainAfter is how long a receiver waits for the next chunk. It is long, because many chunks may be on their way
	// over a slow network.
	requestAgainAfter = 5 * time.Second
	stepsPerTurn      = 64 // chunks written in one turn
	// stepBytes is the size of these chunks in the store, with kv.OpCost for each record. All tablets wait for them. idleStepBytes
	// applies if no client has used the node or its replicas for idleAfter.
	stepBytes     = 256 << 10
	idleStepBytes = 1 << 20
	idleAfter     = time.Second
	syncEvery     = 1 << 20 // received bytes between two turns that wait for the disk
	// maxQueued bounds the received bytes that wait to be written, over all transfers. One chunk is always accepted.
	maxQueued = 64 << 20
)

// bootMask selects the part of a transfer's number that tells the processes of a node apart.
const bootMask = 1<<16 - 1

// transfers holds the snapshots that this node sends and receives.
type transfers struct {
	next  uint64               // transfers started so far
	out   map[uint64]*outgoing // by transfer number
	in    map[incomingKey]*incoming
	ready []*incoming // transfers with something to write
	// sendQueue queues tablets led here, each once, whose replicas need a snapshot while as many are being sent as allowed.
	sendQueue []*tabletState
	ended     bool        // a transfer has ended since the last call of startQueued
	sending   []*outgoing // snapshots of out with chunks that may be sent now, each once
	reading   bool        // chunks are being read
	// queuedBytes is the number of bytes in the queues of in. It includes dropped transfers that are still in ready.
	queuedBytes int
	unsynced    int // written since the last turn that waited for the disk
	// resumeAt is when the next chunk may be written while the store is behind.
	resumeAt time.Duration
	answerAt time.Duration // when the next answers to all senders are due
	bulks    bulks
	room     copyRoom
	reads    pace // of chunks
	// balancing is the result of mayWait. It is renewed at judgeAt.
	balancing bool
	judgeAt   time.Duration
	// lookups is the number of keys that reads had looked up at readAt, when it was last seen to grow.
	lookups uint64
	readAt  time.Duration
	// sent and received measure the rate of stored chunks, on other nodes and on this one.
	sent, received rate
}

func (m *transfers) init(c *Core) {
	m.bulks.core = c
	m.out, m.in = map[uint64]*outgoing{}, map[incomingKey]*incoming{}
}

// dueAt returns when stepTransfers has something to do.
func (m *transfers) dueAt() time.Duration {
	next := m.bulks.dueAt()
	if len(m.ready) > 0 {
		next = min(next, m.resumeAt)
	}
	if len(m.sending) > 0 && !m.reading {
		next = min(next, m.reads.resumeAt)
	}
	if len(m.sendQueue) > 0 && m.ended {
		next = 0
	}
	return next
}

// receivers returns the receivers of the outgoing snapshots, in any order.
func (m *transfers) receivers() (all []lag.Replica) {
	for _, o := range m.out {
		all = append(all, lag.Replica{Node: o.to, Tablet: o.tablet.id, Bytes: uint64(max(o.bytes-o.storedBytes, 0)), Copy: true})
	}
	return all
}

// outgoing is a snapshot that this node sends.
type outgoing struct {
	id           uint64 // the transfer number
	tablet       *tabletState
	group        *tablet.Group // the sending replica; the tablet may have another one by now
	to           ident.NodeID
	boot         uint64 // the receiving process
	replica      uint64 // the receiving replica
	snapshot     *tablet.OutgoingSnapshot
	sent         uint64     // number of chunks sent
	stored       uint64     // number of chunks that the receiver has stored
	unacked      []chunkEnd // one entry for each sent chunk after stored
	unackedBytes int        // total size of those chunks, in bytes
	window       window
	storedBytes  int64         // size of the stored chunks
	resume       tablet.Cursor // the end of the last stored chunk
	next         tablet.Cursor // the end of the last sent chunk
	last         bool          // the last chunk has been sent
	offered      bool          // the receiver has yet to answer the offer, at the beginning or after a lost connection
	repairs      bool          // it repairs a damaged replica, so a follower may send it
	reading      bool          // one of its chunks is being read
	bytes        int64         // about the size of all chunks
	long         bool          // see isLong
	bulky        bool          // it is long, and probably received in bulk, where a chunk costs no turn
	sizes        []int         // the size limit of each chunk after stored; see nextSize
	at           time.Duration // when the receiver last answered, or the snapshot was last offered
}

// chunkEnd is the position at which a chunk ends, and the chunk's size in bytes.
type chunkEnd struct {
	at   tablet.Cursor
	size int
}

// startTransfers sends snapshots to the replicas of a group that need entries which the log no longer has.
func (c *Core) startTransfers(p *tabletState) {
	if !p.group.HasLagging() || c.now.Mono < p.snapshotAfter {
		return
	}
	if !c.transfers.maySend(p, maxLong) {
		if !p.inSendQueue {
			p.inSendQueue = true
			c.transfers.sendQueue = append(c.transfers.sendQueue, p)
		}
		return
	}
	for _, r := range p.group.Lagging() {
		if c.members.Live(r.Node) && !c.transfers.isSending(p, r.ID) && c.transfers.maySend(p, maxLong) {
			c.sendSnapshot(p, r, false)
		}
	}
}

// maySend reports whether the limits permit another snapshot of a tablet, at most limit of them long.
func (m *transfers) maySend(p *tabletState, limit int) bool {
	if full := len(m.out) >= maxOutgoing; full || !isLong(p) {
		return !full
	}
	long := 0
	for _, o := range m.out {
		if o.long {
			long++
		}
	}
	return long < limit
}

// isLong reports whether a snapshot of a tablet probably has more than one chunk.
func isLong(p *tabletState) bool { return tablet.SnapshotBytes(p.group) > chunkSize }

// sendSnapshot starts sending a snapshot to a replica.
func (c *Core) sendSnapshot(p *tabletState, r tablet.Replica, mends bool) {
	src, err := p.group.Snapshot()
	if err != nil {
		c.fail(err)
		return
	}
	c.transfers.next++
	o := &outgoing{
		id: c.transfers.next<<16 | c.cfg.Boot&bootMask, tablet: p, group: p.group, to: r.Node, boot: c.members.Boot(r.Node),
		replica: r.ID, snapshot: src, repairs: mends, long: isLong(p), bytes: tablet.SnapshotBytes(p.group),
	}
	o.bulky = o.long && o.bytes >= c.cfg.BulkBytes
	c.transfers.out[o.id] = o
	c.offer(o)
}

// isSending reports whether a snapshot to a replica is under way.
func (m *transfers) isSending(p *tabletState, replica uint64) bool {
	for _, o := range m.out {
		if o.tablet == p && o.replica == replica {
			return true
		}
	}
	return false
}

// offer sends the head of a snapshot. The receiver declines it, or answers how many chunks it has.
func (c *Core) offer(o *outgoing) {
	o.offered, o.at = true, c.now.Mono
	c.out.Add(o.to, false, &wire.SnapshotOffer{Transfer: o.id, Tablet: o.tablet.id, Replica: o.replica, Head: o.snapshot.Head})
}

// chunkRead is a chunk that another goroutine reads.
type chunkRead struct {
	of    *outgoing
	from  tablet.Cursor
	seq   uint64
	size  int
	chunk tablet.Chunk
	err   error
}

// takeReads removes the next snapshot from sending, and further ones while all of them together fit into a chunk.
func (m *transfers) takeReads(bulkySize int) (reads []chunkRead) {
	room := int64(chunkSize)
	for _, o := range m.sending {
		if room -= o.bytes; room < 0 && len(reads) > 0 {
			break
		}
		o.reading = true
		reads = append(reads, chunkRead{of: o, from: o.next, seq: o.sent + 1, size: o.nextSize(bulkySize)})
	}
	m.sending, m.reading = m.sending[len(reads):], true
	return reads
}

// readChunk begins to read the next chunk, of each snapshot in turn. One other goroutine reads, because all tablets would wait for
// the disk.
func (c *Core) readChunk() {
	m := &c.transfers
	if m.reading || len(m.sending) == 0 || c.now.Mono < m.reads.resumeAt {
		return
	}
	reads := m.takeReads(m.bulkyChunk(c))
	timeStep(c, func() {
		for i, r := range reads {
			reads[i].chunk, reads[i].err = r.of.snapshot.Read(r.from, r.size)
		}
	}, func(s step) {
		if o := reads[0].of; o.long && inUse(c) {
			m.reads.rest(c, s, m.readShare(c, o))
		}
		for _, r := range reads {
			r.of.reading = false
			c.sendChunk(r.of, r.seq, &r.chunk, r.err)
		}
		m.reading = false
		c.readChunk()
	})
}

// nextSize returns the size for the chunk after sent. One that is sent again keeps its size: the receiver may have the first version, and
// would miss the keys between the two ends.
func (o *outgoing) nextSize(bulkySize int) int {
	i := int(o.sent - o.stored)
	if i == len(o.sizes) {
		size := chunkSize
		if o.bulky {
			size = bulkySize
		}
		o.sizes = append(o.sizes, size)
	}
	return o.sizes[i]
}

// enqueueChunk queues a snapshot if its next chunk may be sent.
func (m *transfers) enqueueChunk(o *outgoing) {
	if m.windowOpen(o) && !o.last && !o.reading && !slices.Contains(m.sending, o) {
		m.sending = append(m.sending, o)
	}
}

// sendChunk sends the chunk with number seq of a snapshot, unless the transfer has ended or returned to an earlier chunk during the
// read. err is the error of the read.
func (c *Core) sendChunk(o *outgoing, seq uint64, chunk *tablet.Chunk, err error) {
	switch {
	case c.transfers.out[o.id] != o:
		c.closeSnapshot(o)
		return
	case errors.Is(err, kv.ErrCorrupt):
		o.group.NoteCorruption(err)
		if o.tablet.group == o.group {
			c.noteCorruption(o.tablet)
		}
		c.endTransfer(o)
		return
	case err != nil:
		c.fail(err)
		return
	}
	if seq == o.sent+1 {
		o.sent, o.next, o.last = seq, chunk.End, chunk.Last
		o.unacked = append(o.unacked, chunkEnd{chunk.End, len(chunk.Data)})
		o.unackedBytes += len(chunk.Data)
		c.out.Add(o.to, false, &wire.SnapshotChunk{Transfer: o.id, Seq: seq, Data: chunk.Data})
	}
	c.transfers.enqueueChunk(o)
}

// handleSnapshotAck handles a receiver's answer.
func (c *Core) handleSnapshotAck(from ident.NodeID, m *wire.SnapshotAck) {
	o, ok := c.transfers.out[m.Transfer]
	if !ok || o.to != from {
		return
	}
	o.at = c.now.Mono
	switch m.State {
	case wire.Receiving, wire.ChunkMissing:
		if m.Seq < o.stored || m.Seq > o.sent {
			if o.offered {
				c.endTransfer(o) // the receiver has lost its progress; raft will request a new snapshot
			}
			return
		}
		again := o.offered || m.State == wire.ChunkMissing
		if n := m.Seq - o.stored; n > 0 {
			o.resume, o.stored = o.unacked[n-1].at, m.Seq
			for _, e := range o.unacked[:n] {
				o.unackedBytes -= e.size
				o.storedBytes += int64(e.size)
				c.transfers.sent.add(c.now.Mono, e.size)
			}
			o.unacked, o.sizes = o.unacked[n:], o.sizes[n:]
			o.window.measure(c.now.Mono, c.members.Links().To(from).RoundTrip, o.storedBytes)
		}
		if again {
			o.offered = false
			o.sent, o.next, o.unacked, o.unackedBytes, o.last = o.stored, o.resume, nil, 0, false
		}
		c.transfers.enqueueChunk(o)
		c.readChunk()
	case wire.Installed:
		c.transfers.sent.add(c.now.Mono, o.unackedBytes)
		if o.tablet.group == o.group {
			if err := o.group.Acknowledge(o.replica, o.snapshot.Position.Index); err != nil {
				c.log.Warn("a snapshot could not be acknowledged", "tablet", o.tablet.id, "error", err)
			}
			c.copies.Release(&o.tablet.held, o.tablet.group)
			c.touch(o.tablet)
		}
		c.endTransfer(o)
	default:
		o.tablet.snapshotAfter = c.now.Mono + offerEvery
		c.endTransfer(o)
	}
}

// endTransfer ends an outgoing snapshot. After a group's last one, the group may truncate its log again.
func (c *Core) endTransfer(o *outgoing) {
	m := &c.transfers
	delete(m.out, o.id)
	m.sending = slices.DeleteFunc(m.sending, func(other *outgoing) bool { return other == o })
	m.ended = true
	if !o.reading { // otherwise sendChunk closes it
		c.closeSnapshot(o)
	}
	for _, other := range m.out {
		if other.group == o.group {
			return
		}
	}
	o.group.ReleaseLog()
}

func (c *Core) closeSnapshot(o *outgoing) {
	if err := o.snapshot.Close(); err != nil {
		c.log.Warn("close a snapshot", "tablet", o.tablet.id, "error", err)
	}
}

// interruptTransfers marks the transfers to and from a disconnected node.
func (c *Core) interruptTransfers(node ident.NodeID) {
	for _, o := range c.transfers.out {
		if o.to == node {
			o.offered, o.at = true, c.now.Mono
		}
	}
	for _, in := range c.transfers.in {
		if in.key.from == node {
			in.at = c.now.Mono
		}
	}
}

// tickTransfers ends transfers that have timed out and resumes interrupted ones.
func (c *Core) tickTransfers() {
	for _, id := range slices.Sorted(maps.Keys(c.transfers.out)) {
		o := c.transfers.out[id]
		patience := transferWait
		if o.offered {
			patience = resumeWithin
		}
		_, listed := o.group.Descriptor().Replica(o.replica)
		gone := o.tablet.group != o.group || !o.repairs && (!o.group.Leading() || !listed)
		if o.offered && c.members.Live(o.to) {
			if c.members.Boot(o.to) != o.boot {
				gone = true
			} else if c.now.Mono > o.at+c.members.Links().Wait(offerEvery, 2) {
				c.offer(o)
			}
		}
		if gone || c.now.Mono > o.at+patience {
			c.endTransfer(o)
		}
	}
	c.tickIncoming()
	noteReads(c)
}

// startQueued starts queued transfers, as far as the limits permit, after others have ended.
func (c *Core) startQueued() {
	m := &c.transfers
	if !m.ended {
		return
	}
	m.ended = false
	for n := len(m.sendQueue); n > 0 && len(m.out) < maxOutgoing; n-- {
		p := m.sendQueue[0]
		m.sendQueue = m.sendQueue[1:]
		p.inSendQueue = false
		if p.led && p.group != nil {
			c.startTransfers(p)
		}
	}
}

// stepTransfers starts queued transfers, sends chunks and adds received chunks to the next Write.
func (c *Core) stepTransfers() {
	c.startQueued()
	c.readChunk()
	c.transfers.bulks.write()
	c.transfers.bulks.ingest()
	m := &c.transfers
	if c.now.Mono < m.resumeAt || len(m.ready) == 0 {
		return
	}
	before, limit, pause := c.turn.size, stepBytes, time.Duration(3)
	idle, behind := c.now.Mono >= c.usedAt+idleAfter, c.cfg.Behind != nil && c.cfg.Behind()
	if idle || slices.ContainsFunc(m.ready, func(in *incoming) bool { return in.missed }) {
		pause = 1
	}
	switch {
	case behind:
		limit = 1
	case idle:
		limit = idleStepBytes
	}
	ready, n := m.ready, 0 // a transfer takes at most one step in each turn, because the next one reads the result
	m.ready = nil
	for n < min(len(ready), stepsPerTurn) && (n == 0 || c.turn.size-before < min(limit, c.turnBytes)) {
		c.stepIncoming(ready[n])
		n++
	}
	m.ready = append(ready[n:], m.ready...) // those not reached come first next time
	c.pauseTransfers(c.turn.size-before, behind, pause)
}

// pauseTransfers determines when the next received chunks are written, after those of this turn with the given size. After more than a
// little, that is after several times as long as they took, so that clients have most of the time of the worker and the disk. The pause
// is shorter if no client uses the node, or if the group of a replica misses it, because its state is being replaced. While the store is
// behind, it gets only heavy.BehindRate bytes per second, or a chunk in each. Otherwise the store would make the worker wait, and with it all
// tablets of the node.
func (c *Core) pauseTransfers(size int, behind bool, pause time.Duration) {
	m, begun := &c.transfers, c.now.Mono
	if behind {
		m.resumeAt = begun + min(time.Duration(size)*time.Second/heavy.BehindRate, time.Second)
		return
	}
	if size < stepBytes/4 {
		return
	}
	if m.unsynced += size; m.unsynced >= syncEvery {
		m.unsynced, c.turn.sync = 0, true // to see how long the disk takes
	}
	c.turn.onPersisted = append(c.turn.onPersisted, func() {
		m.resumeAt = c.now.Mono + min(pause*(c.now.Mono-begun), time.Second)
	})
}

// stepIncoming adds the next part of a received snapshot to this turn's Write.
func (c *Core) stepIncoming(in *incoming) {
	in.queued = false
	switch {
	case in.tablet.incoming != in: // another snapshot has replaced this one, or the replica was removed
		delete(c.transfers.in, in.key)
		c.transfers.dropQueue(in)
	case in.installing:
		c.stepInstall(in)
	default:
		c.stepReceive(in)
		if len(in.queue) > 0 {
			c.transfers.enqueue(in)
		}
	}
}
