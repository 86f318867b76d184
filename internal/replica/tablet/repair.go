package tablet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Disks rarely, but occasionally, return data that differs from what was written. Checksums detect this, and corrupt
// data is never served, sent or used. If a replica finds corrupt data:
//
//   - It gives up leadership if another voter can take over.
//   - It is repaired as a whole: another replica sends a snapshot at a position that this replica has already
//     applied, and the snapshot replaces its state. It keeps the log after that position, because it has acknowledged
//     these entries, and applies them again.
//   - If applying an entry needs the corrupt record, the replica is also stuck: it stops applying entries, because
//     its result would differ from that of the other replicas. It still appends to the log, votes and follows
//     membership changes, none of which needs the state.
//
// The only replica of a tablet has no copy to repair from, and none to diverge from. It answers commands that read
// the corrupt record with an error, and such commands change nothing. The damage ends when a command replaces the
// record without reading it, or when the record expires.
//
// An entry that becomes corrupt after it was applied is needed only by followers that are far behind. The replica
// truncates its log there, and these followers get a snapshot. A replica cannot be opened if its head or the entries
// that Open loads are corrupt. Package core keeps such a replica out of service until it has received a snapshot
// that replaces the lost data.

// corruption describes the corrupt data that a replica has found.
type corruption struct {
	err         error // nil: none
	stuck       bool
	lostLog     bool          // stuck at an unreadable entry, so the members are no longer known; see readAhead
	retryAt     time.Duration // when the only voter tries again whether the damage still exists
	retainIndex uint64        // the log is kept after this index for the snapshot that is on its way; 0: none
}

// corruptRetry is how long the only voter of a tablet waits before it tries again to add replicas despite damaged data.
const corruptRetry = 30 * time.Second

// planCorrupt is Plan for a leader with damaged data, which it cannot send to other replicas. The only voter removes
// learners that have not caught up, so that it can continue alone.
func (g *Group) planCorrupt(now time.Duration) (step Step, why string, ok bool) {
	d := &g.head.descriptor
	if len(d.Voters()) > 1 || g.corruption.stuck {
		return Stuck, "stored data is damaged: this replica has to be mended first", true
	}
	for _, r := range d.Replicas {
		if r.Role == Learner && !g.caughtUp(r.ID) {
			step, why = g.change(func(next *Descriptor) { next.drop(r.ID) }, "stored data is damaged: learner "+r.Node.Short()+" cannot be served")
			return step, why, true
		}
	}
	switch {
	case !g.OnlyReplica():
		return 0, "", false // the learner has all data and can become a voter
	case g.corruption.retryAt == 0:
		g.corruption.retryAt = now + corruptRetry
	case now >= g.corruption.retryAt:
		g.corruption = corruption{}
		return 0, "", false
	}
	return Stuck, "stored data is damaged, and no other replica is there to mend it from", true
}

// Corruption returns the first damage that this replica has found, or nil. Damage that cannot pass takes the place of damage that may.
func (g *Group) Corruption() error { return g.corruption.err }

// DamageMayPass reports whether Scrub would find this damage again while it lasts. It reads no log, and misses records that are absent,
// malformed, or differ from those of the other replicas. So only the store's failure to read the state counts.
func DamageMayPass(err error) bool {
	return errors.Is(err, kv.ErrUnreadable) && !errors.Is(err, errLog)
}

func (c *corruption) note(err error) {
	if c.err == nil || DamageMayPass(c.err) && !DamageMayPass(err) {
		c.err = err
	}
}

// Stuck reports whether damage prevents this replica from applying its log.
func (g *Group) Stuck() bool { return g.corruption.stuck }

// OnlyReplica reports whether this is the only replica of the tablet. Former replicas do not count: they receive no new
// entries and cannot repair this one.
func (g *Group) OnlyReplica() bool {
	if g.settling {
		return true
	}
	n := 0
	for i := range g.head.descriptor.Replicas {
		if g.head.descriptor.Replicas[i].Role != Former {
			n++
		}
	}
	return n == 1
}

// staysOnlyReplica reports whether this is the only replica now, and also when an entry proposed now is applied.
func (g *Group) staysOnlyReplica() bool {
	return g.OnlyReplica() && g.plan.epoch <= g.head.descriptor.Epoch
}

// mustCheckWrites reports whether this is the only voter while there are learners, or will be soon. If such a replica
// found damage while it applied a write, it could not refuse the command, because the learners might execute it. None
// of them might be able to repair it either, and the tablet would be blocked for ever. It therefore checks its writes
// for damage before it proposes them.
func (g *Group) mustCheckWrites() bool {
	d := &g.head.descriptor
	goes := func(r Replica) bool { return r.Role == Outgoing } // it can still help
	return d.CountVoters() == 1 && !g.staysOnlyReplica() && !slices.ContainsFunc(d.Replicas, goes)
}

// NoteCorruption records that this replica has found damage.
func (g *Group) NoteCorruption(err error) {
	g.corruptCount++
	if g.corruption.err != nil || !g.OnlyReplica() {
		g.corruption.note(err)
	}
}

// CorruptCount returns how often this replica has found damage.
func (g *Group) CorruptCount() uint64 { return g.corruptCount }

// stopApplying rolls back the committed entries of this turn because one of them needs damaged data. The replica
// applies no more entries until it is repaired. done is the number of finished writes of the turn before these entries.
func (g *Group) stopApplying(l *lane, done int, cause error) error {
	g.corruptCount++
	// Even if it is the only replica by now: a former one may help.
	g.corruption.note(cause)
	g.corruption.stuck = true
	if err := g.restoreHead(); err != nil {
		return fmt.Errorf("tablet %d: %w, after %w", g.cfg.Tablet, err, cause)
	}
	for i := range l.done[done:] {
		f := &l.done[done+i]
		f.outcome, f.replies = request.Unknown, nil
	}
	l.abandoned = append(l.abandoned, g)
	return nil
}

// restoreHead takes the applied index and the state back to those in the store. The applier must have no pending changes.
func (g *Group) restoreHead() error {
	b, err := g.cfg.Store.Get(headKey(g.cfg.Tablet))
	if err != nil {
		return fmt.Errorf("read head: %w", err)
	}
	before, err := decodeHead(b)
	if err == nil {
		err = before.state.ReuseFamilies(&g.head.state, g.cfg.Store)
	}
	if err != nil {
		return err
	}
	before.descriptor = g.head.descriptor // see applyMembershipOnly
	g.head = before
	g.applier.Restore(&before.state)
	g.cfg.Machine = before.state.MachineFor(g.cfg.Machine)
	return nil
}

// AwaitRepair keeps the log of a damaged replica after p, the position of a snapshot that is on its way; the zero
// Position ends this. The replica continues to apply entries meanwhile. If it had to stop at the position of the
// snapshot, a large tablet with constant writes could never be repaired.
func (g *Group) AwaitRepair(p kv.Position) {
	if g.corruption.err != nil {
		g.corruption.retainIndex = p.Index
	}
}

// Log returns the extent and the hard state of this replica's log.
func (g *Group) Log() kv.Group {
	return kv.Group{ID: g.cfg.Tablet, Hard: g.log.hard, Start: g.log.start, Last: g.log.last}
}

// CanRepair reports whether this replica can send a snapshot to a damaged replica that has applied its log up to
// index.
func (g *Group) CanRepair(index uint64) bool {
	return g.Initialized() && g.corruption.err == nil && g.head.applied.Index >= index
}

// Scrubber verifies the data of a replica. Any goroutine may use it.
type Scrubber struct {
	tablet uint32
	store  kv.Store
	ranges [][2][]byte
	long   *statemachine.LongValues
}

// Scrubber returns a Scrubber for the slots that the replica has now.
func (g *Group) Scrubber() Scrubber {
	return Scrubber{g.cfg.Tablet, g.cfg.Store, statemachine.Ranges(g.cfg.Tablet, g.cfg.Machine), g.cfg.Long}
}

// Scrub verifies about size bytes of the replica's data, beginning at from, and returns where to continue. done
// reports that all data has been read that kv.Store.ScanOld shows. The caller must pass a damage error to NoteCorruption. Scrub also notes large
// collections in Config.Long.
func (s Scrubber) Scrub(from Cursor, size int) (next Cursor, done bool, err error) {
	next, done, err = from.within(s.ranges).read(s.store.ScanOld, s.ranges, size, func(k, v []byte) bool {
		if s.long != nil {
			s.long.Collections.NoteStored(k, v)
		}
		return true
	})
	if err != nil {
		return Cursor{}, true, fmt.Errorf("tablet %d: %w", s.tablet, err)
	}
	return next, done, nil
}

// CorruptReplica is a replica that cannot be opened because its head, state or log is damaged.
type CorruptReplica struct {
	store kv.Store
	log   kv.Group
	// logCorrupt is set if entries are unreadable that this replica may have acknowledged.
	logCorrupt bool
}

// errLog is wrapped by the error of Open if entries that are still needed are damaged.
var errLog = errors.New("the log is damaged")

// NewCorruptReplica returns the description of a stored replica that Open or the machine rejected as damaged with err.
func NewCorruptReplica(err error, store kv.Store, stored kv.Group) *CorruptReplica {
	return &CorruptReplica{store: store, log: stored, logCorrupt: errors.Is(err, errLog)}
}

// Log implements SnapshotReceiver.
func (l *CorruptReplica) Log() kv.Group { return l.log }

// RepairedBy reports whether a snapshot at p replaces everything that this replica has lost. If acknowledged entries
// are lost, the snapshot must contain all committed ones among them. It does if it covers the whole log, or if it is
// from a later term, whose leader has decided their fate.
func (l *CorruptReplica) RepairedBy(p kv.Position) bool {
	if p.Index < l.log.Start.Index {
		return false
	}
	// The hard state's term is at least that of the last entry.
	return !l.logCorrupt || p.Index >= l.log.Last || p.Term > l.log.Hard.Term
}

// HasEntry implements SnapshotReceiver. If the head was damaged, this is the first time that the log is read. If the
// entry at p is unreadable too, the snapshot must also replace the entries after it.
func (l *CorruptReplica) HasEntry(p kv.Position) (bool, error) {
	if p.Index <= l.log.Start.Index || p.Index > l.log.Last {
		return p == l.log.Start, nil
	}
	entries, err := l.store.Entries(l.log.ID, p.Index, p.Index+1, 0)
	if errors.Is(err, kv.ErrCorrupt) {
		l.logCorrupt = true
		if l.RepairedBy(p) {
			return false, nil
		}
	}
	if err != nil {
		return false, fmt.Errorf("tablet %d: look for the place of a snapshot in the log: %w", l.log.ID, err)
	}
	return entries[0].Term == p.Term, nil
}

// dropCorruptLog truncates the log up to the applied position because an applied entry is damaged.
func (g *Group) dropCorruptLog(t *Turn) {
	g.log.corrupt = false
	to := g.head.applied
	if to.Index <= g.log.start.Index {
		return
	}
	g.corruptCount++
	t.Write.Log = append(t.Write.Log, kv.LogOp{Group: g.cfg.Tablet, Truncate: &to})
	g.log.truncate(to)
	g.retention.applied = 0
}

// Erase returns the Write that deletes a stored replica, also one that cannot be opened. It records that replica ids up to
// replica must not be used again on this node. If the head is damaged, the state in the slots of m is deleted; they must
// not belong to another replica on this node.
func Erase(store kv.Reader, tablet uint32, m statemachine.Machine, replica uint64) *kv.Write {
	own, err := StoredMachine(store, tablet, m)
	switch {
	case errors.Is(err, kv.ErrNotFound): // it never had any state
		return erase(tablet, nil, replica)
	case err == nil:
		m = own
	}
	return erase(tablet, statemachine.Ranges(tablet, m), replica)
}

func erase(tablet uint32, state [][2][]byte, replica uint64) *kv.Write {
	w := &kv.Write{Log: []kv.LogOp{{Group: tablet, Destroy: true}}}
	for _, r := range state {
		w.State = append(w.State, kv.Op{Kind: kv.DeleteRange, Key: r[0], Value: r[1]})
	}
	lower, upper := stageRange(tablet)
	w.State = append(w.State,
		kv.Op{Kind: kv.Delete, Key: headKey(tablet)},
		kv.Op{Kind: kv.DeleteRange, Key: lower, Value: upper},
		kv.Op{Kind: kv.Set, Key: retiredKey(tablet), Value: binary.BigEndian.AppendUint64(nil, replica)})
	return w
}
