package tablet

import (
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Outbox sends the raft messages of a turn. A late message makes a promise and must be sent only after the fsync.
type Outbox interface {
	Raft(to ident.NodeID, tablet uint32, late bool, encoded []byte)
	// LongAppendWaits reports whether the last long append of a tablet for a node has yet to be written to the connection.
	LongAppendWaits(to ident.NodeID, tablet uint32) bool
}

// Turn is the common work of all groups of a node in one round of its worker:
//
//	for each group with work: Ready   collects messages and log entries
//	send the early messages; write Turn.Write
//	BeginSync                         and begin an fsync, if Turn.Sync is set
//	while Apply: write Turn.State     the changes of committed entries, without an fsync
//	Applied                           answers writes and reads, now that the new state is visible
//	wait for the disk                 further turns may run meanwhile; the next fsync covers them (unsynced.go)
//	Persisted                         afterwards send the late messages
//
// Committed entries are thus applied and answered while the disk writes new ones. Turn.State may be lost in a crash:
// it follows from entries that a majority has on disk, or that are in a Turn.Write, which reaches the disk first. A
// restart applies them again (replay.go).
//
// A group may have work left after the turn. The worker then starts another one.
type Turn struct {
	Now    time.Duration
	Out    Outbox
	Write  kv.Write
	Sync   bool
	State  kv.Write
	Groups []*Group
	// Splits are the new tablets of this turn. The caller opens their replicas after the turn (Split.Open).
	Splits []*Split
	// Swapped lists the groups whose databases were exchanged by State. Before State is written, the caller must end all
	// reads that use the former numbers of the databases.
	Swapped []*Group
	// Cuts lists the entries Cut with which State ends. The caller opens their snapshots when State is written, before it calls Apply again.
	Cuts []*Cut
	// Expired counts the expired keys that this turn has deleted in groups whose leader is on this node.
	Expired int
	// Evicted counts the keys that made room for others, likewise.
	Evicted int
	// Bytes is the approximate size of Write and of the committed entries to apply.
	Bytes int

	// Lanes is kept by Reset.
	Lanes Lanes

	promises  promises
	lanes     []*lane
	large     *atomic.Pointer[lane] // the lane that may apply large writes
	shares    []share
	active    []*lane // those of this turn; nil before the first call of Apply
	readBytes int     // bytes of replies to reads
	scratch   []byte
	entries   []kv.Entry // backing array of the entries in Write
}

// maxSpareEntries is the largest capacity of entries that is kept for the next turn.
const maxSpareEntries = 16384

const (
	// maxStateBytes is the size at which State is written before Apply continues.
	maxStateBytes = 16 << 20
	// maxTurnBytes limits the bytes that applied entries may write and answer in one turn, and the bytes of replies
	// to reads. A short entry may write megabytes, and all other tablets of the node wait meanwhile. The remaining
	// work is done in the following turns.
	maxTurnBytes = 32 << 20
	// maxTurnChanges limits the changes of applied entries in one turn, for each lane. Short ones take about 5 us each. A follower that
	// has fallen behind would otherwise apply everything at once, and its clients would wait for seconds.
	maxTurnChanges = 4096
	// maxTurnTime limits the time for a follower's entries in one turn. A write that has to read the disk takes hundreds of times as long
	// as others, as most do in a replica that catches up after a copy. A leader has no such limit: it sends no heartbeat until it has
	// applied all entries of a Ready, and its node announces only a long turn as a reason for that (NodeBusy).
	maxTurnTime = 10 * time.Millisecond
)

// Reset prepares the turn for reuse.
func (t *Turn) Reset(now time.Duration) {
	clear(t.Groups)
	clear(t.entries)
	if cap(t.entries) > maxSpareEntries {
		t.entries = nil
	}
	*t = Turn{
		Now: now, Out: t.Out, Groups: t.Groups[:0], scratch: t.scratch, entries: t.entries[:0], Write: kv.Write{Log: t.Write.Log[:0]},
		Lanes: t.Lanes, lanes: t.lanes, large: t.large, shares: t.shares, promises: t.promises,
	}
}

// Applied answers the writes and reads that were waiting for the state written in this turn. A group with committed entries left
// continues in the next turn.
func (t *Turn) Applied() {
	for _, l := range t.active {
		for i := range l.done {
			f := &l.done[i]
			f.waiter.Ended(f.outcome, f.replies)
		}
	}
	for _, g := range t.Groups {
		g.notices.send(g, t)
		g.releaseLockedReads()
		for t.readBytes <= maxTurnBytes {
			rd, ok := g.reads.take(g.head.applied.Index)
			if !ok {
				break
			}
			t.readBytes += g.serveRead(t.Now, rd)
		}
		g.endTurn(t.Now)
	}
}

// AppliedBytes returns the size of the changes and replies of the entries that the turn has applied.
func (t *Turn) AppliedBytes() (n int) {
	for _, l := range t.active {
		n += l.bytes
	}
	return n
}
