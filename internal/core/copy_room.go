package core

import (
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/replica/tablet"
)

// The old replica stays until a snapshot is whole, so the disk needs room for both. A copy that does not fit would fill the disk, fail and
// begin again. So a node declines a large snapshot beforehand if it can tell.
//
// An offer names only the size before compression, which may be many times the size on disk. Tablets are slices of the same hashed keys, so
// the node assumes that the snapshot is compressed like its own replicas. A node with too little data for that makes an attempt.

const (
	// sampleShare is the part of a snapshot's size that a node must hold to estimate its compression.
	sampleShare = 8
	// attemptAgain is the pause after a copy that has run out of room. It ends when the disk has an eighth more room than that copy had.
	// It is also the pause after a failed ingestion, if only an ingestion fits.
	attemptAgain = 10 * time.Minute
	// shortageLasts is how long the status tells of a snapshot that was declined. Its sender offers it every second.
	shortageLasts = 5 * offerEvery
)

// copyRoom decides whether the disk has room for a snapshot.
type copyRoom struct {
	// data and stored are the sizes of the node's replicas and of its store, at the latest measurement.
	data, stored int64
	values       int64 // the part of data that is no history
	// failed describes the latest copy that has run out of room.
	failed struct {
		size, free int64 // at its beginning
		until      time.Duration
	}
	// shortage is the reason for the latest refusal, until shortageEnds.
	shortage     string
	shortageEnds time.Duration
}

// SetStoredBytes reports the size of the store's files. Call it every few seconds.
func (c *Core) SetStoredBytes(n uint64) {
	c.transfers.room.data, c.transfers.room.stored = c.ReplicaBytes(), int64(n)
	c.transfers.room.values = 0
	for _, p := range c.tablets {
		if p.group != nil {
			c.transfers.room.values += p.group.Sizes().Bytes.Total()
		}
	}
}

// needs returns about the room that the rest of a snapshot takes, or 0 if that is unknown.
func (r *copyRoom) needs(s *tablet.IncomingSnapshot, inBulk bool) int64 {
	if r.data <= s.Size()/sampleShare {
		return 0
	}
	size := max(s.Size()-s.Bytes, 0)
	if !inBulk {
		size += s.Size() // it is staged, and then moved
	}
	return int64(float64(size) * min(float64(r.stored)/float64(r.data), 1))
}

// total returns the room that a snapshot for a tablet needs, with those that other tablets receive. It returns 0 if no check applies.
func (r *copyRoom) total(c *Core, p *tabletState, s *tablet.IncomingSnapshot, inBulk bool) int64 {
	if c.disk.free == 0 || p.id == System || s.Size() < c.cfg.BulkBytes {
		return 0
	}
	needed := r.needs(s, inBulk) + int64(c.cfg.MinFree/fullShare)
	for _, in := range c.transfers.in {
		if in.tablet != p && !in.complete {
			needed += r.needs(in.snapshot, in.bulk != nil)
		}
	}
	if f := r.failed; c.now.Mono < f.until && s.Size() > f.size/2 {
		needed = max(needed, f.free+f.free/8)
	}
	return needed
}

// admits reports whether a snapshot for a tablet may fit. Otherwise it notes the reason.
func (r *copyRoom) admits(c *Core, p *tabletState, s *tablet.IncomingSnapshot, inBulk bool) bool {
	needed, free := r.total(c, p, s, inBulk), int64(c.disk.free)
	if needed <= free {
		return true
	}
	if c.now.Mono >= r.shortageEnds {
		c.log.Warn("the disk has no room for the copy of a tablet: enlarge it, or delete data", "tablet", p.id, "needed_bytes", needed, "free_bytes", free)
	}
	r.shortage = fmt.Sprintf("the copy of tablet %d needs at least %d MiB, and the disk has %d MiB free", p.id, needed>>20, free>>20)
	r.shortageEnds = c.now.Mono + shortageLasts
	return false
}

// ranOut records that the disk had no room for the rest of a snapshot.
func (r *copyRoom) ranOut(in *incoming, now time.Duration) {
	if uint64(in.snapshot.Bytes) < in.free/2 {
		return // something else has filled the disk, so this copy may fit into the same room
	}
	r.failed.size, r.failed.free, r.failed.until = in.snapshot.Size(), int64(in.free), now+attemptAgain
}
