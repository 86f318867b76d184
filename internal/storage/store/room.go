package store

import (
	"math"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// A write that finds the disk full ends the node, and garbage can be freed only by writing. So a part of the disk stays free, the floor, and
// all of the store's own work comes in steps that fit: checkpoints, the slices of a compaction, and the rewrites of blob files.

const (
	// The floor is a share of the disk, but no more than the store needs to finish its current work.
	maxMinFree   = 1 << 30
	minFreeShare = 16
	// checkpointsPerFloor is the number of checkpoints that fit into the floor. A compaction merges half as many with a
	// level of the same size. The largest floor has room for so many of the largest checkpoints.
	checkpointsPerFloor = 2 * checkpointsPerCompaction
	// tablesPerFloor is the number of tables that fit into it. A compaction takes one, and about ten of the next level.
	tablesPerFloor = 16
	// minFittedCheckpoint is the least size to which a small disk lowers the checkpoints.
	minFittedCheckpoint = 1 << 20
	// minFittedTable is the same for tables.
	minFittedTable = 512 << 10
	// marginShare is the part of the floor that a step leaves for the journal and the manifest.
	marginShare = 16
)

// MinFree returns the floor: the number of bytes that should stay free on a disk of this size.
func MinFree(total uint64) uint64 { return min(maxMinFree, total/minFreeShare) }

// fitDisk lowers the size of checkpoints on a small disk. The size of the journal's files follows from it.
func (c *Config) fitDisk() {
	usage, err := c.FS.GetDiskUsage(c.Dir)
	if err != nil || usage.TotalBytes == 0 {
		return
	}
	most := max(int64(MinFree(usage.TotalBytes))/checkpointsPerFloor, minFittedCheckpoint)
	if most < c.CheckpointBytes {
		c.CheckpointBytes, c.ChangesBytes = most, min(c.ChangesBytes, memoryFactor*most)
	}
}

// fitLevels keeps Pebble's own compactions within the floor of a small disk. One that does not fit gives up (give_up.go).
func (r *room) fitLevels(o *pebble.Options) {
	floor := r.floor.Load()
	if floor == 0 || floor == maxMinFree {
		return
	}
	o.LBaseMaxBytes = min(o.LBaseMaxBytes, max(floor/2, minTableBytes))
	o.TargetFileSizes[0] = min(o.TargetFileSizes[0], max(floor/tablesPerFloor, minFittedTable))
	for level := 1; level < len(o.TargetFileSizes); level++ {
		o.TargetFileSizes[level] = min(2*o.TargetFileSizes[level-1], max(floor/tablesPerFloor, o.TargetFileSizes[0]))
	}
}

// room is the latest result of DiskSpace. A disk that does not tell its size has room for everything.
type room struct {
	free, floor atomic.Int64
}

func (r *room) set(free, total uint64) {
	r.free.Store(int64(free))
	r.floor.Store(int64(MinFree(total)))
}

// usable returns the number of bytes that one step may write.
func (r *room) usable() int64 {
	floor := r.floor.Load()
	if floor == 0 {
		return math.MaxInt64
	}
	return r.free.Load() - floor/marginShare
}

// spare returns the free bytes above one and a half floors, or 0. A node takes writes again at one and a quarter.
func (r *room) spare() int64 {
	floor := r.floor.Load()
	if floor == 0 {
		return math.MaxInt64
	}
	return max(r.free.Load()-floor*3/2, 0)
}

// compactions returns how many compactions fit at once, up to most. Each may need a floor.
func (r *room) compactions(most int) int {
	if floor := r.floor.Load(); floor > 0 {
		return int(min(int64(most), max(r.free.Load()/floor-1, 1)))
	}
	return most
}

// measure updates the room, and returns the bytes that one step may write.
func (s *Store) measure() int64 {
	if usage, err := s.cfg.FS.GetDiskUsage(s.cfg.Dir); err == nil { // otherwise the earlier result stays
		s.space.room.set(usage.AvailBytes, usage.TotalBytes)
	}
	return s.space.room.usable()
}

// checkpointBytes returns about how much a checkpoint would write now.
func (s *Store) checkpointBytes() int64 { return s.above.BatchBytes() + s.entryBytes.Load() }

// checkpointIfRoom takes a checkpoint unless it might fill the disk, and reports whether it has.
func (s *Store) checkpointIfRoom() (bool, error) {
	if needs := s.checkpointBytes(); needs > s.measure() {
		s.space.postpone(needs)
		return false, nil
	}
	return true, s.checkpointAside()
}
