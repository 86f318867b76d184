package core

import (
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// A node without any free disk space has to stop, because it can no longer persist its log. If other nodes have room,
// package disks moves replicas to them long before. Otherwise two thresholds prevent it.
//
// Below Config.MinFree the disk is low. The node hands over leadership where it can, refuses writes that may need space
// in tablets that it still has to lead, and accepts no new snapshots. So it gets no new replicas. It still serves reads,
// forwards requests and follows other leaders, whose entries it can store for a while. While it sends a snapshot, it keeps the log since
// the beginning, which has no other bound. If that is long, the snapshot begins again.
//
// Below a quarter of MinFree the disk counts as full. The node drops raft messages that carry log entries, as if they
// were lost, and cancels incoming snapshots. Leaders no longer count on it. Writes that free space are always accepted. Only a tablet that
// has no majority without this node still gets its entries, down to a sixteenth of MinFree.
//
// Each state ends when free space exceeds its threshold by a quarter.

// diskSpace is the state of the node's disk space.
type diskSpace struct {
	low, full bool
	free      uint64 // at the latest measurement
	// refused counts writes refused for lack of space, dropped counts raft messages.
	refused, dropped uint64
}

// used returns the used part of a disk of this size in percent, from 1 to 100. It returns 0 before the first measurement.
func (d *diskSpace) used(size uint64) uint8 {
	if size == 0 || d.free == 0 && !d.full {
		return 0
	}
	return uint8(100 - min(d.free*100/size, 99))
}

// reportDisk describes the disk for the node's status.
func reportDisk(c *Core) wire.Disk {
	room := &c.transfers.room
	d := wire.Disk{Stored: uint64(room.stored), Data: uint64(room.values), Declines: c.now.Mono < room.shortageEnds, Sync: c.syncs.times.Usual(c.now.Mono)}
	if c.disk.used(c.cfg.DiskSize) > 0 {
		d.Size, d.Free = c.cfg.DiskSize, min(c.disk.free, c.cfg.DiskSize)
	}
	return d
}

// fullShare is the divisor of Config.MinFree that gives the threshold of a full disk, and lastShare the one for the space that stays free
// even if a tablet has no leader because of that.
const fullShare, lastShare = 4, 16

// ReplicaBytes returns the size of the keys, values and history in all replicas of this node.
func (c *Core) ReplicaBytes() (n int64) {
	for _, p := range c.tablets {
		if p.group != nil {
			n += p.group.Sizes().Bytes.Total() + tablet.HistoryOf(p.group).Size()
		}
	}
	return n
}

// HasUncountedData reports whether ReplicaBytes leaves out a replica that is out of service, or a snapshot that is arriving.
func HasUncountedData(c *Core) bool {
	for _, p := range c.tablets {
		if p.corrupt != nil || p.incoming != nil {
			return true
		}
	}
	return false
}

// GrowDisk replaces Config.DiskSize and Config.MinFree if the disk has been enlarged.
func (c *Core) GrowDisk(size, minFree uint64) {
	if size > c.cfg.DiskSize {
		c.cfg.DiskSize, c.cfg.MinFree = size, minFree
	}
}

// SetDiskFree reports the number of free bytes on the node's disk. Call it after each measurement.
func (c *Core) SetDiskFree(free uint64) {
	r := &c.disk
	r.free = free
	low, tight := below(r.low, free, c.cfg.MinFree), below(r.full, free, c.cfg.MinFree/fullShare)
	if low == r.low && tight == r.full {
		return
	}
	switch {
	case tight && !r.full:
		c.log.Warn("the disk is nearly full: only writes that free space are accepted",
			"free_bytes", free, "floor_bytes", c.cfg.MinFree)
	case low && !r.low:
		c.log.Warn("the disk is almost full: handing over leadership, and refusing writes where no other node can lead",
			"free_bytes", free, "floor_bytes", c.cfg.MinFree)
	case !low:
		c.log.Info("the disk has enough free space again", "free_bytes", free, "floor_bytes", c.cfg.MinFree)
	}
	if low && !r.low {
		c.restartTransfers()
	}
	r.low, r.full, c.node.DiskLow = low, tight, low
	if tight {
		c.cancelAllIncoming()
	}
	if c.members.Registry() != nil {
		c.broadcastStatus()
	}
}

// below reports whether free is below a threshold. Once it was, the threshold is a quarter higher.
func below(was bool, free, mark uint64) bool {
	if was {
		mark += mark / 4
	}
	return free < mark
}

// checkRoom returns the outcome with which to refuse a write for lack of room, or request.Accepted. full is set if
// the write consists of scripts. Their commands are refused instead.
func (c *Core) checkRoom(p *tabletState, commands []request.Command) (o request.Outcome, full bool) {
	if c.disk.low || c.members.DiskFull() {
		o = c.checkDiskSpace(p)
	}
	if o == request.Accepted && c.limit.bytes > 0 {
		o = c.checkLimit()
	}
	if o == request.Accepted {
		if c.limit.keeper.Delays(commands) {
			o = request.Evicting // until the evictions have caught up
		}
		return o, false
	}
	switch growth := growthOf(commands); {
	case growth == eval.NoGrowth:
		return request.Accepted, false
	case growth == eval.ScriptGrowth && o.Kind() != request.Busy:
		return request.Accepted, true
	}
	if o == request.DiskFull {
		c.disk.refused++
	}
	return o, false
}

// checkDiskSpace returns the outcome for a write that needs space on the disks of a tablet's replicas.
func (c *Core) checkDiskSpace(p *tabletState) request.Outcome {
	if !c.disk.low && p.group.Descriptor().Majority(c.hasRoom) {
		return request.Accepted
	}
	if c.disk.low {
		for _, r := range p.group.Descriptor().Voters() {
			if r.Node != c.self && c.members.CanLead(r.Node) {
				return request.DiskLow // another node can lead, and is asked to
			}
		}
	}
	return request.DiskFull
}

// hasRoom reports whether the node of a replica is connected and has disk space.
func (c *Core) hasRoom(r tablet.Replica) bool {
	n, live := c.members.Node(r.Node)
	return live && !n.Status.DiskFull
}

// growthOf tells whether one of the commands may increase the stored data.
func growthOf(commands []request.Command) (g eval.Growth) {
	for _, cmd := range commands {
		if cmd.Spec == nil {
			return eval.DataGrowth
		}
		g = max(g, cmd.Growth())
	}
	return g
}

// dropIfFull reports whether to drop a raft message because the disk is full and the message carries log entries. If the others are no
// majority without this replica, it takes them as long as it can: otherwise there would be no leader, and nothing could be read or deleted.
// The leader then refuses writes that need space.
func (c *Core) dropIfFull(p *tabletState, body []byte) bool {
	if !c.disk.full || p.id == System || !tablet.HasEntries(body) {
		return false
	}
	another := func(r tablet.Replica) bool { return r.Node != c.self && c.hasRoom(r) }
	if c.disk.free >= c.cfg.MinFree/lastShare && p.group != nil && !p.group.Descriptor().Majority(another) {
		return false
	}
	c.disk.dropped++
	return true
}

// keptLog is the size up to which a log may be kept for a snapshot although the disk is low.
const keptLog = 16 << 20

// restartTransfers ends outgoing snapshots that need a long log. The followers request others, from which on there is less to keep.
func (c *Core) restartTransfers() {
	for _, id := range slices.Sorted(maps.Keys(c.transfers.out)) {
		if o := c.transfers.out[id]; o.group.KeptForTransfer() > keptLog {
			c.endTransfer(o)
		}
	}
}

// cancelAllIncoming cancels incomplete incoming snapshots and deletes their data.
func (c *Core) cancelAllIncoming() {
	for _, p := range c.all() {
		if in := p.incoming; in != nil && !in.installing {
			c.transfers.room.ranOut(in, c.now.Mono)
			c.cancelIncoming(p)
		}
	}
}
