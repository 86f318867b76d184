package core

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/serving/disks"
)

// One fsync is under way at a time. It covers the turns before Begin. Later turns may run meanwhile: they send entries, apply those that
// are committed and answer their clients. Their promises wait for the next fsync.

const (
	// maxUnsynced is the number of bytes that turns write after Persisted, from which on no further turn runs until the next Persisted. It
	// bounds the memory behind a disk that hangs.
	maxUnsynced = 4 << 20
	// turnCost is what a turn counts for in addition, for its late frames.
	turnCost = 4 << 10
)

// Syncs tracks which turns of a Core are on disk.
type Syncs struct {
	core    *Core
	needed  bool // a turn since Begin needs an fsync
	running bool // between Begin and Persisted
	ahead   bool // between Anticipate and Core.Applied
	bytes   int  // written since Persisted
	// next and syncing are called when the turns since and before Begin are persisted.
	next, syncing []func()
	// status is the latest result of Core.ownStatus, for the time in which the replicas are ahead of the disk.
	status wire.NodeStatus
	times  disks.SyncTimes
}

// first reports whether the next turn is the first one since Persisted, and the next fsync covers it. Only that one writes snapshots and
// hints, which have one Write under way at a time.
func (s *Syncs) first() bool { return s.bytes == 0 && !s.running }

// Syncs returns the part of the core to which the caller reports its fsyncs.
func (c *Core) Syncs() *Syncs { return &c.syncs }

// Took reports how long an fsync has taken, for the status.
func (s *Syncs) Took(d time.Duration) { s.times.Add(s.core.now.Mono, d) }

// Needed reports whether a turn since the last Begin needs an fsync.
func (s *Syncs) Needed() bool { return s.needed }

// Begin reports that an fsync begins after the Writes of all turns so far. Persisted must follow before the next call.
func (s *Syncs) Begin() {
	s.needed, s.running, s.syncing, s.next = false, true, s.next, nil
	s.core.members.BeginSync()
	s.core.groups.BeginSync()
	s.core.out.BeginSync()
}

// Anticipate lets the next call of Core.Apply evaluate entries that only the fsync since Begin has to commit, and reports whether there are
// any. That fsync must cover the current turn. After that call of Apply, the caller waits for the fsync as it would for the store: before
// it writes the changes, and without input. So nobody sees the entries earlier than otherwise. Meanwhile it may call Core.ExpireRequests and
// Core.AnnounceStall, which use no replica, and ask for figures. Those of data and logs are from before; only counts of work, such as lookups, go on.
func (s *Syncs) Anticipate() bool {
	s.ahead = s.running && !s.needed && s.core.groups.Anticipate()
	return s.ahead
}

// Persisted reports that the fsync since Begin has ended, or that none is under way. It calls send for each frame that has waited for the
// turns that are now on disk. These are all turns, unless another fsync is Needed.
func (s *Syncs) Persisted(send func(to ident.NodeID, frame []byte)) {
	if s.running {
		s.end(send)
	}
	if !s.needed { // later turns rely only on what is on disk now
		s.Begin()
		s.end(send)
	}
}

func (s *Syncs) end(send func(to ident.NodeID, frame []byte)) {
	c, after := s.core, s.syncing
	s.running, s.bytes, s.syncing = false, 0, nil
	c.members.Persisted()
	for _, g := range c.groups.Persisted() {
		c.endTurn(g)
	}
	c.out.EndSync(func() {
		c.hints.Persisted()
		for _, fn := range after {
			fn()
		}
	}, send)
}
