package tablet

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// raftLog implements raft.Storage for one replica. The latest entries are in memory, older ones in the store. The
// group appends entries here in the same turn in which it writes them to the store.
type raftLog struct {
	group uint32
	store kv.Store

	hard  kv.HardState
	start kv.Position // the log is truncated up to and including this position
	known kv.Position // a committed position whose term is known without its entry
	last  uint64
	// split is the index of the last Split, or of an entry before it. It is 0 if the log has none that is not applied.
	// It ignores the entries that loadTail has skipped. The replica does not lead before it has applied them.
	split uint64

	// tail holds the entries (last-len(tail), last]; bytes is the total size of their data. Invariant: all entries before
	// tail are committed. They need not be applied (stored_log.go).
	tail  []*pb.Entry
	bytes int
	// ahead holds the next entries to apply if they are before tail, but only while the library makes a Ready.
	ahead []*pb.Entry
	// credit is the size of the entries that may leave tail before they are applied.
	credit int
	// corrupt is set when an entry in the store cannot be read.
	corrupt bool

	conf func() *pb.ConfState
}

// Limits for applied entries that stay in memory.
const (
	tailEntries = 64
	tailBytes   = 64 << 10
)

func (l *raftLog) tailStart() uint64 { return l.last - uint64(len(l.tail)) }

// append adds consecutive entries. They replace existing entries from the first new index on.
func (l *raftLog) append(entries []*pb.Entry) {
	first := entries[0].GetIndex()
	if keep := first - 1 - min(l.tailStart(), first-1); first-1 >= l.tailStart() && keep < uint64(len(l.tail)) {
		for _, e := range l.tail[keep:] {
			l.bytes -= len(e.GetData())
		}
		l.tail = l.tail[:keep]
	} else if first-1 < l.tailStart() {
		l.tail, l.bytes = nil, 0
	}
	l.tail = append(l.tail, entries...)
	if first <= l.split {
		l.split = 0
	}
	for _, e := range entries {
		l.added(e)
	}
	l.last = entries[len(entries)-1].GetIndex()
}

// added updates the totals for a new entry in tail.
func (l *raftLog) added(e *pb.Entry) {
	l.bytes += len(e.GetData())
	if e.GetType() == pb.EntryNormal && statemachine.IsSplit(e.GetData()) {
		l.split = e.GetIndex()
	}
}

// forget drops applied entries from memory until at most keep entries and tailBytes bytes remain. Entries after
// applied stay.
func (l *raftLog) forget(applied uint64, keep int) {
	drop, applying := 0, min(len(l.tail), int(applied-min(applied, l.tailStart())))
	for drop < applying && (len(l.tail)-drop > keep || l.bytes > tailBytes) {
		l.bytes -= len(l.tail[drop].GetData())
		drop++
	}
	l.dropFirst(drop)
}

// dropFirst removes the first count entries from tail. They must be committed, and no longer count in bytes.
func (l *raftLog) dropFirst(count int) {
	if count == 0 {
		return
	}
	e := l.tail[count-1]
	l.known = kv.Position{Index: e.GetIndex(), Term: e.GetTerm()} // the library panics without the term of the last entry
	n := copy(l.tail, l.tail[count:])
	clear(l.tail[n:])
	l.tail = l.tail[:n]
}

// truncate records that the entries up to and including to are deleted.
func (l *raftLog) truncate(to kv.Position) {
	l.start = to
	for len(l.tail) > 0 && l.tail[0].GetIndex() <= to.Index {
		l.bytes -= len(l.tail[0].GetData())
		l.tail[0] = nil
		l.tail = l.tail[1:]
	}
}

// InitialState implements raft.Storage.
func (l *raftLog) InitialState() (*pb.HardState, *pb.ConfState, error) {
	return &pb.HardState{Term: &l.hard.Term, Vote: &l.hard.Vote, Commit: &l.hard.Commit}, l.conf(), nil
}

// FirstIndex implements raft.Storage.
func (l *raftLog) FirstIndex() (uint64, error) { return l.start.Index + 1, nil }

// LastIndex implements raft.Storage.
func (l *raftLog) LastIndex() (uint64, error) { return l.last, nil }

// Term implements raft.Storage.
func (l *raftLog) Term(i uint64) (uint64, error) {
	switch {
	case i == l.start.Index:
		return l.start.Term, nil
	case i == l.known.Index && i > l.start.Index:
		return l.known.Term, nil
	case i < l.start.Index:
		return 0, raft.ErrCompacted
	case i > l.last:
		return 0, raft.ErrUnavailable
	case i > l.tailStart():
		return l.tail[i-l.tailStart()-1].GetTerm(), nil
	}
	entries, err := l.store.Entries(l.group, i, i+1, 0)
	if errors.Is(err, kv.ErrCorrupt) {
		l.corrupt = true
		return 0, raft.ErrCompacted
	}
	if err != nil {
		return 0, fmt.Errorf("read log entry %d of tablet %d: %w", i, l.group, err)
	}
	return entries[0].Term, nil
}

// Entries implements raft.Storage.
func (l *raftLog) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	if lo <= l.start.Index {
		return nil, raft.ErrCompacted
	}
	if hi > l.last+1 {
		return nil, raft.ErrUnavailable
	}
	if lo > l.tailStart() {
		return limit(l.tail[lo-l.tailStart()-1:hi-l.tailStart()-1], maxSize), nil
	}
	if len(l.ahead) > 0 && l.ahead[0].GetIndex() == lo {
		return limit(l.ahead[:min(uint64(len(l.ahead)), hi-lo)], maxSize), nil
	}
	entries, err := l.read(lo, hi, maxSize)
	if errors.Is(err, kv.ErrNotFound) {
		return nil, raft.ErrUnavailable
	}
	if errors.Is(err, kv.ErrCorrupt) {
		l.corrupt = true
		return nil, raft.ErrCompacted
	}
	if err != nil {
		return nil, fmt.Errorf("read log entries %d to %d of tablet %d: %w", lo, hi, l.group, err)
	}
	return entries, nil
}

// read returns the entries [lo, hi) from the store, up to maxSize bytes but at least one.
func (l *raftLog) read(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	stored, err := l.store.Entries(l.group, lo, hi, maxSize)
	if err != nil {
		return nil, err
	}
	out := make([]*pb.Entry, len(stored))
	for i, e := range stored {
		out[i] = newEntry(e.Index, e.Term, entryType(e.Type), e.Data)
	}
	return out, nil
}

// limit returns a copy of the longest prefix of entries with at most maxSize bytes, but at least one entry.
func limit(entries []*pb.Entry, maxSize uint64) []*pb.Entry {
	var size uint64
	n := 0
	for n < len(entries) {
		size += uint64(len(entries[n].GetData())) + entryOverhead
		if n > 0 && size > maxSize {
			break
		}
		n++
	}
	return append([]*pb.Entry(nil), entries[:n]...)
}

// entryOverhead is the size that an entry counts for in addition to its data.
const entryOverhead = 24

// Snapshot implements raft.Storage. It never returns a snapshot: they are sent outside the library (see Lagging and
// Acknowledge).
func (l *raftLog) Snapshot() (*pb.Snapshot, error) {
	return nil, raft.ErrSnapshotTemporarilyUnavailable
}

func entryType(t uint8) pb.EntryType { return pb.EntryType(t) }

func newEntry(index, term uint64, t pb.EntryType, data []byte) *pb.Entry {
	e := &struct {
		pb.Entry
		index, term uint64
		t           pb.EntryType
	}{index: index, term: term, t: t}
	e.Entry.Index, e.Entry.Term, e.Entry.Type, e.Entry.Data = &e.index, &e.term, &e.t, data
	return &e.Entry
}
