package core

import (
	"slices"

	"github.com/quorddb/quord/internal/base/eventlog"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/acks"
	"github.com/quorddb/quord/internal/serving/fetching"
	"github.com/quorddb/quord/internal/serving/longread"
	"github.com/quorddb/quord/internal/serving/quorum"
	"github.com/quorddb/quord/internal/serving/spread"
	"github.com/quorddb/quord/internal/serving/waits"
)

// Footprint returns the size and limit of each queue and map outside of the replicas, which have a Footprint of their
// own. It visits everything, so it is meant for tests and not for the worker.
func (c *Core) Footprint() []tablet.Usage {
	flying := 0
	for _, o := range c.transfers.out {
		n := 0
		for _, e := range o.unacked[:max(0, len(o.unacked)-1)] { // the last chunk was accepted while there was room
			n += e.size
		}
		flying = max(flying, n)
	}
	queued, single := 0, 0
	for _, in := range c.transfers.in {
		for _, chunk := range in.queue {
			queued += len(chunk)
			single = max(single, len(chunk))
		}
	}
	return append(slices.Concat(c.router.Footprint(), c.hints.Footprint(), c.txn.coordinator.Footprint(), c.txn.participant.Footprint(), c.indexes.Footprint()), []tablet.Usage{
		{Name: "deferred reads of other nodes", Size: max(len(c.deferred.reads), len(c.deferred.scans)), Limit: maxDeferred},
		{Name: "keys that wait for a fetch", Size: c.fetches.Waiting(), Limit: fetching.MaxWaiting},
		{Name: "rounds of reads on several tablets", Size: c.spread.Len(), Limit: spread.Limit},
		{Name: "long reads", Size: c.long.Len(), Limit: longread.Limit},
		{Name: "quorum reads under way", Size: c.quorums.Len(), Limit: quorum.Limit},
		{Name: "clients that wait for data", Size: c.waits.Len(), Limit: waits.Limit},
		{Name: "writes that wait for replicas", Size: c.copies.Len(), Limit: acks.Limit},
		{Name: "events that wait to be logged", Size: c.log.Len(), Limit: eventlog.Limit},
		{Name: "snapshots being sent", Size: len(c.transfers.out), Limit: maxOutgoing},
		{Name: "bytes of one snapshot on their way", Size: flying, Limit: maxWindow},
		{Name: "snapshots being received", Size: len(c.transfers.in), Limit: maxIncoming},
		{Name: "snapshots being received in bulk", Size: c.transfers.bulks.open, Limit: maxBulks},
		{Name: "bytes of snapshots that wait to be written", Size: queued, Limit: max(maxQueued, single)},
		{Name: "bytes of snapshots that count as waiting", Size: c.transfers.queuedBytes, Limit: max(maxQueued, single)},
	}...)
}
