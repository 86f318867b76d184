package core

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/mover"
)

// The tests of whole nodes use these functions to reach states that requests and messages cannot produce.

// RegistryKeys are the keys of the two stored copies of the registry. OwnerKey is that of the node to which a store
// belongs.
var (
	RegistryKeys = [][]byte{registry.GroupKey, registry.CopyKey}
	OwnerKey     = []byte("nmember")
)

// Buffers returns the number of nodes for which this node keeps frames.
func (c *Core) Buffers() int { return c.out.Retain(func(ident.NodeID) bool { return true }) }

// Corrupt returns where the log of a tablet's replica begins that is too damaged to be opened. installing is true while
// the snapshot that repairs it is being written.
func (c *Core) Corrupt(t uint32) (start uint64, installing, ok bool) {
	p := c.tablet(t)
	if p.corrupt == nil {
		return 0, false, false
	}
	return p.corrupt.Log().Start.Index, p.incoming != nil && p.incoming.installing, true
}

// RunDeferred answers as many deferred reads as a turn does.
func (c *Core) RunDeferred() { c.runDeferred() }

// LimitTurn bounds the bytes that a turn writes.
func (c *Core) LimitTurn(bytes int) { c.turnBytes = bytes }

// HoldRepair delays the repair of a tablet's damaged replica.
func (c *Core) HoldRepair(t uint32, d time.Duration) { c.repairs.active[t].askedAt = c.now.Mono + d }

// SnapshotsSent returns the number of snapshots that this node has begun to send.
func (c *Core) SnapshotsSent() uint64 { return c.transfers.next }

// LongSnapshots returns the number of snapshots being sent of which there was more than one chunk.
func (c *Core) LongSnapshots() (n int) {
	for _, o := range c.transfers.out {
		if o.sent > 1 {
			n++
		}
	}
	return n
}

// ChunksWait returns the number of snapshots of which a chunk may be sent now.
func (c *Core) ChunksWait() int { return len(c.transfers.sending) }

// AbsenceAdvice returns the advice that the status would give if a tablet without a replica here had no leader.
func (c *Core) AbsenceAdvice() string { return c.advice.Absence() }

// HoldMover keeps the node from carrying out moves of keys, or ends that.
func HoldMover(c *Core, held bool) {
	node := c.node
	if held {
		node.Replica = func(uint32) *tablet.Group { return nil } // so it does not lead the system group
	}
	c.layouts.Mover = mover.New(&node)
}

// Coordinate gives the request of another node to the coordinator, which runs on this one.
func Coordinate(c *Core, id statemachine.RequestID, commands []request.Command, w tablet.Waiter) request.Outcome {
	return c.txn.coordinator.Take(c.tablet(0).group, &tablet.Request{ID: id, Commands: commands, Waiter: w})
}

// TakePosition does what the router does with a position in the coordinator's reply.
func TakePosition(c *Core, p txn.Position) { routerView{c}.Prepared(nil, p) }

// Ahead reports whether the node has evaluated entries whose sync has not ended.
func Ahead(c *Core) bool { return c.syncs.ahead }

// Host returns what the services know of the node.
func (c *Core) Host() *serving.Host { return &c.node }

// Reopen takes a replica out of service, and opens it again as if its damage had passed.
func Reopen(c *Core, id uint32) {
	p := c.namedTablet(id)
	p.corrupt = tablet.NewCorruptReplica(p.group.Corruption(), c.store, p.group.Log())
	c.stopReplica(p)
	p.reopen(c)
}

// Builds returns the results of Census.Builds and Census.MayBuild.
func (c *Core) Builds(id ident.NodeID) (builds, mayBuild bool) {
	return c.census.Builds(id), c.census.MayBuild(id)
}

// DueBytes returns the memory that the queues of the keys that expire soon take.
func (c *Core) DueBytes() int64 { return c.sweeps.memory.Used() }

// StopReplica takes the replica of a tablet out of service.
func (c *Core) StopReplica(t uint32) { c.stopReplica(c.tablet(t)) }
