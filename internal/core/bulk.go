package core

import (
	"errors"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/heavy"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A large snapshot is received in bulk (tablet.BulkSnapshot): other goroutines write its chunks, and the store ingests it at once. Small
// ones go through the turns, because an ingestion costs a checkpoint. So do those for a replica that cannot be opened, and the next one
// after an attempt that has failed, if there is room: Writes replace damaged data without reading it.

const (
	defaultBulkBytes = 4 << 20 // see Config.BulkBytes
	maxBulks         = 32      // snapshots that are received in bulk at the same time; each has an open file, 1 MiB and its longest value
	maxBulkWriters   = 4       // goroutines that write them, if there are processors for so many
	// repairAgain is the time after a repair in which further damage may be the same. The scrub reads 28 GB in it.
	repairAgain = 24 * time.Hour
)

// bulks holds the snapshots that this node receives in bulk.
type bulks struct {
	core      *Core
	open      int         // Bulks that are neither ingested nor discarded
	writers   int         // goroutines that write chunks
	waiting   []*incoming // with chunks to write, each once
	complete  []*incoming // these wait for the next ingestion
	ingesting bool
	writes    pace
	ingests   pace
}

// dueAt returns when there is something to write or to ingest.
func (b *bulks) dueAt() time.Duration {
	next := tablet.Never
	if len(b.waiting) > 0 && b.writers < b.maxWriters() {
		next = b.writes.resumeAt
	}
	if len(b.complete) > 0 && !b.ingesting {
		next = min(next, b.ingests.resumeAt)
	}
	return next
}

// maxWriters returns how many goroutines may write chunks. As with the lanes, half of the processors are left.
func (b *bulks) maxWriters() int { return min(max(b.core.cfg.Lanes.Count, 1), maxBulkWriters) }

// suits reports whether a tablet's replica receives a snapshot in bulk. Damage soon after a repair may be in a table that the ingestion
// has left behind. The way through turns deletes all old data at once, which removes such a table. But it needs twice the room, and
// without that another ingestion is better than no copy.
func (b *bulks) suits(p *tabletState, s *tablet.IncomingSnapshot) bool {
	c := b.core
	failed := p.bulkFailedAt > 0
	if p.corrupt != nil || s.Size() < c.cfg.BulkBytes || p.id == System || failed && c.now.Mono < p.bulkFailedAt+attemptAgain {
		return false
	}
	damagedAgain := p.group.Corruption() != nil && p.repairedAt > 0 && c.now.Mono < p.repairedAt+repairAgain
	return !failed && !damagedAgain || c.transfers.room.total(c, p, s, false) > int64(c.disk.free)
}

// write lets other goroutines write the chunks that wait, of each snapshot in turn.
func (b *bulks) write() {
	c := b.core
	for len(b.waiting) > 0 && b.writers < b.maxWriters() && c.now.Mono >= b.writes.resumeAt {
		in := b.waiting[0]
		b.waiting = b.waiting[1:]
		if in.queued = false; !in.stillWanted(c) {
			continue
		}
		chunks := in.queue
		if inUse(c) && !b.writes.saturated(c) {
			chunks = chunks[:1]
		}
		in.writing = true
		b.writers++
		var last bool
		var err error
		timeStep(c, func() {
			for i := 0; i < len(chunks) && err == nil && !last; i++ {
				last, err = in.bulk.Receive(chunks[i])
			}
		}, func(s step) {
			in.writing = false
			b.writers--
			if inUse(c) {
				b.writes.rest(c, s, clientsShare)
			}
			b.wrote(in, len(chunks), last, err)
			b.write()
		})
	}
}

// wrote goes on after the first n chunks of the queue were written.
func (b *bulks) wrote(in *incoming, n int, last bool, err error) {
	c, m := b.core, &b.core.transfers
	if in.tablet.incoming != in {
		b.discard(in)
		return
	}
	size := 0
	for _, chunk := range in.queue[:n] {
		size += len(chunk)
	}
	in.snapshot.Bytes += int64(size) // also after an error, because ranOut asks how far the copy has come
	if err != nil {
		c.log.Warn("a snapshot was declined", "tablet", in.tablet.id, "error", err)
		if errors.Is(err, kv.ErrNoRoom) { // Writes would need twice as much
			m.room.ranOut(in, c.now.Mono)
		} else {
			in.tablet.bulkFailedAt = c.now.Mono
		}
		c.cancelIncoming(in.tablet)
		return
	}
	in.queue, in.stored = slices.Delete(in.queue, 0, n), in.stored+uint64(n)
	m.queuedBytes -= size
	m.received.add(c.now.Mono, size)
	if c.cfg.Behind != nil && c.cfg.Behind() { // the disk is needed for checkpoints
		b.writes.resumeAt = max(b.writes.resumeAt, c.now.Mono) + min(time.Duration(size)*time.Second/heavy.BehindRate, time.Second)
	}
	c.acknowledge(in, wire.Receiving, false)
	if in.complete = last; last {
		m.dropQueue(in)
		b.complete = append(b.complete, in)
	} else if len(in.queue) > 0 {
		m.enqueue(in)
	}
}

// discard frees the space of a snapshot that has ended without an ingestion. If a chunk is being written, wrote does so.
func (b *bulks) discard(in *incoming) {
	if in.bulk == nil || in.writing {
		return
	}
	bulk := in.bulk.Bulk
	in.bulk = nil
	b.core.inBackground(bulk.Discard, func() { b.open-- })
}

// ingest takes the replicas with a complete snapshot out of service. After this turn, the store ingests all these snapshots together.
func (b *bulks) ingest() {
	c := b.core
	if len(b.complete) == 0 || b.ingesting || c.now.Mono < b.ingests.resumeAt {
		return
	}
	var all kv.Write
	var tables []kv.Bulk
	var taken []*incoming
	var writes []*kv.Write
	complete := b.complete
	b.complete = nil
	for _, in := range complete {
		if !in.stillWanted(c) {
			continue
		}
		w, err := in.bulk.Install(in.tablet.snapshotReceiver())
		if err != nil {
			c.log.Warn("a snapshot was declined", "tablet", in.tablet.id, "error", err)
			c.cancelIncoming(in.tablet)
			continue
		}
		in.beginInstall(c)
		all.Log, all.State = append(all.Log, w.Log...), append(all.State, w.State...)
		tables, taken, writes = append(tables, in.bulk.Bulk), append(taken, in), append(writes, w)
		in.bulk = nil
	}
	if b.ingesting = len(taken) > 0; !b.ingesting {
		return
	}
	c.turn.onPersisted = append(c.turn.onPersisted, func() { // the store has got all changes of these replicas
		var err error
		timeStep(c, func() { err = c.store.Ingest(&all, tables) }, func(s step) {
			b.ingesting, b.open = false, b.open-len(tables)
			if inUse(c) {
				b.ingests.rest(c, s, clientsShare)
			}
			for i, in := range taken {
				if err == nil {
					c.finishInstall(in, writes[i])
				} else {
					b.undo(in, err)
				}
			}
		})
	})
}

// undo puts the old replica back into service, if an ingestion has failed because of damage and has changed nothing.
func (b *bulks) undo(in *incoming, cause error) {
	c := b.core
	if !errors.Is(cause, kv.ErrCorrupt) || errors.Is(cause, kv.ErrFailed) {
		c.fail(cause)
		return
	}
	p := in.tablet
	c.log.Warn("a snapshot was declined", "tablet", p.id, "error", cause)
	c.endIncoming(in, wire.Declined)
	p.bulkFailedAt = c.now.Mono
	if err := c.openGroup(p, in.log); errors.Is(err, kv.ErrCorrupt) {
		c.quarantine(p, err, in.log)
		c.repairs.active[p.id].recheck.held = in.damage != nil && !tablet.DamageMayPass(in.damage)
	} else if err != nil {
		c.fail(err)
	} else if p.group != nil && in.damage != nil { // no checksum would find it again if the replica differs from the others
		p.group.NoteCorruption(in.damage)
	}
}
