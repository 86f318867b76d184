package core

import (
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/acks"
	"github.com/quorddb/quord/internal/serving/coordinator"
	"github.com/quorddb/quord/internal/serving/limits"
	"github.com/quorddb/quord/internal/serving/router"
)

// Metrics holds a node's metrics. Each gauge of a queue comes with its limit.
type Metrics struct {
	Leads, Holds, UnderReplicated, Moving, Members int
	// Voters is the lowest number of voters among the tablets led here, or 0 if there are none.
	Voters                  int
	Keys, Expired, Sequence uint64
	// DataBytes is the size of all data of the cluster. Evicted counts the keys that this node has evicted from its tablets.
	DataBytes, Evicted uint64
	// Keyspaces are those with limits.
	Keyspaces []limits.Use
	// Found and Missed count the keys that the reads of this node's clients have looked up, and that existed or did not.
	Found, Missed uint64
	// KeysRead counts the keys that reads of any node's clients have looked up in this node's replicas.
	KeysRead uint64
	Sent     uint64 // requests to other nodes
	// Refusals counts the attempts of this node's requests that were refused as busy.
	Refusals request.Refusals
	// KeptLog is about the size of the logs of large tablets, in bytes.
	KeptLog uint64
	// LogEntries counts the entries that tablets have applied while this node led them.
	LogEntries            uint64
	Pending, PendingLimit int
	Sending, SendingLimit int
	// HeldWrites is the number of writes that wait for more replicas than a majority. ShortWrites counts the writes that too few replicas had in time.
	HeldWrites, HeldWritesLimit int
	ShortWrites                 uint64
	Receiving, ReceivingLimit   int
	// MinFree is how many bytes should stay free on the disk. DiskLow and DiskFull are true below the thresholds
	// described in disk_space.go. Refused counts the writes, and Dropped the raft messages, that were rejected for lack
	// of space.
	MinFree           uint64
	DiskLow, DiskFull bool
	Refused, Dropped  uint64
	// Corrupt is the number of replicas under repair. CorruptFound counts detected damage, Diverged the replicas that
	// differed from a majority, and Repaired the repaired replicas. Disputed is the number of tablets led here whose replicas
	// differ, without a majority that tells which one is right.
	Corrupt                          int
	CorruptFound, Diverged, Repaired uint64
	Disputed                         int
	// RejectedHints and LostHints are like those of admin.Status, for the tablets led here.
	RejectedHints, LostHints uint64
	// Coordinator describes the transactions over several tablets that this node has coordinated. OldestLock is the age of the oldest locks
	// in the tablets led here.
	Coordinator coordinator.Stats
	OldestLock  time.Duration
	// Fetched counts the reads of fetches in the background, and FetchWaits those of fetches for which the worker has waited.
	Fetched, FetchWaits uint64
	// Scrubs counts the completed scrubs of all stored data.
	Scrubs uint64
	// ScrubSeconds is the time since the present one has begun.
	ScrubSeconds uint64
	// TimeOffset is the largest deviation of a tablet led here from the clocks; negative means behind. TabletsOff is
	// the number of tablets that deviate by more than an hour. Synced is true if this node's clock is synchronised.
	TimeOffset time.Duration
	TabletsOff int
	Synced     bool
}

// Metrics returns the current metrics.
func (c *Core) Metrics() Metrics {
	f := Metrics{
		Sequence: c.out.SyncedWrites, Expired: c.expired,
		Pending: c.router.Pending(), PendingLimit: router.MaxPending, Sent: c.router.Sent(), Refusals: c.router.Refusals(),
		Sending: len(c.transfers.out), SendingLimit: maxOutgoing,
		HeldWrites: c.copies.Len(), HeldWritesLimit: acks.Limit, ShortWrites: c.copies.Short(),
		Receiving: len(c.transfers.in), ReceivingLimit: maxIncoming,
		MinFree: c.cfg.MinFree, DiskLow: c.disk.low, DiskFull: c.disk.full, Refused: c.disk.refused, Dropped: c.disk.dropped,
		Corrupt: len(c.repairs.active), CorruptFound: c.repairs.corruptFound, Diverged: c.repairs.diverged, Repaired: c.repairs.repaired, Scrubs: c.scrub.Rounds,
		ScrubSeconds: c.scrub.Report(c.now.Wall).Seconds,
	}
	for _, p := range c.tablets {
		found, missed := p.reads.Lookups().Load()
		f.Found, f.Missed = f.Found+found, f.Missed+missed
	}
	f.Fetched, f.FetchWaits = c.fetches.Counts()
	f.KeysRead, f.LogEntries = f.Found+f.Missed, countEntries(c)
	f.Coordinator, f.OldestLock = c.txn.coordinator.Stats(), c.txn.participant.OldestLock()
	ofWrites := f.Coordinator.Hits
	for _, p := range c.tablets {
		ofWrites.Add(p.reads.Lookups().OfWrites())
	}
	f.Found, f.Missed = f.Found+ofWrites.Found, f.Missed+ofWrites.Missed
	elsewhere, forOthers := c.router.Lookups(), c.lookupsForOthers
	f.Found, f.Missed = f.Found+elsewhere.Found-forOthers.Found, f.Missed+elsewhere.Missed-forOthers.Missed
	if c.members.Registry() == nil {
		return f
	}
	p := c.ownStatus()
	if !c.syncs.ahead {
		f.KeptLog = c.lags.KeptBytes()
	}
	f.TimeOffset, f.TabletsOff, f.Synced = time.Duration(p.TimeOffset)*time.Millisecond, int(p.TabletsOff), p.ClockSynced
	f.Leads, f.Holds, f.UnderReplicated, f.Moving, f.Keys = int(p.Leads), int(p.Holds), int(p.UnderReplicated), int(p.Moving), p.Keys
	f.DataBytes, f.Evicted, f.Keyspaces = p.Bytes+uint64(c.members.Stored().Bytes), c.limit.evicted, c.limit.keeper.Uses()
	f.Disputed, f.RejectedHints, f.LostHints = int(p.Disputed), p.Rejected.Kept, p.Rejected.Lost
	f.Members = len(c.members.Others()) + 1
	for _, pl := range c.tablets {
		if pl.led && pl.group != nil {
			if n := len(pl.group.Descriptor().Voters()); f.Voters == 0 || n < f.Voters {
				f.Voters = n
			}
		}
	}
	return f
}

// HandOver prepares the end of the process: it asks other replicas to take over leadership from this node. It returns the
// number of tablets for which that is still under way. Tablets without another live voter are not counted.
func (c *Core) HandOver() int {
	if !c.closing && c.members.Registry() != nil {
		c.closing = true
		c.broadcastStatus()
	}
	return c.handOverAll()
}

// handOverAll asks other replicas to take over all leadership. It returns how many were asked.
func (c *Core) handOverAll() (asked int) {
	for _, p := range c.all() {
		if p.group != nil && p.group.Leading() &&
			(p.group.HandOver(c.now.Mono, c.canLeadTablet(p)) || p.group.HandOver(c.now.Mono, c.members.CanLead)) {
			asked++
			c.tickHandover(p)
			c.touch(p)
		}
	}
	return asked
}

// Stop ends all requests with the given failure. The node takes no more turns afterwards.
func (c *Core) Stop(f *request.Failure) {
	c.local.Stop()
	c.router.Stop(f)
	c.spread.Stop()
	c.hints.Stop(f)
	c.limit.keeper.Stop()
	for _, id := range slices.Sorted(maps.Keys(c.transfers.out)) { // in a fixed order, for reproducible simulations
		c.endTransfer(c.transfers.out[id])
	}
	for _, s := range c.splits.active {
		c.endCount(s)
	}
}
