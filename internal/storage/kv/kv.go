// Package kv defines the storage interface of a node: an ordered key-value map for state, and a log for each Raft
// group.
//
// It contains interfaces, plain values, and the checksum of stored values (Seal). Packages store (journal and Pebble)
// and memstore implement it, and storetest tests both. Packages tablet and core use it. The semantics of log operations
// (LogOp.Effect) are here too, so that all implementations agree. State and log are written together as one Write. An
// implementation may store them in separate files, so the contract is:
//
//   - The log of a Write is durable before its state, or together with it. A crash may lose the unsynced end of either,
//     but the state on disk is never ahead of the log.
//   - So appended entries and hard states may survive a crash without the state of their Write. Removals of entries
//     (Destroy, Reset, Truncate) do not become durable before the state of their Write.
//   - The state of one Write is atomic: a crash preserves all of it or nothing. If it is preserved, so is the state of
//     all earlier Writes.
//   - A Write is visible to readers when Apply returns, and durable when Wait of its Pending returns.
//   - The parts of a Write that it calls Derived are an exception to the last two rules: see that type.
//
// Concurrency: one goroutine calls Apply. Any number of goroutines may read, fill Bulks and ingest them.
package kv

import (
	"errors"
	"fmt"
)

// ErrNotFound is returned by Get if the key does not exist.
var ErrNotFound = errors.New("kv: key not found")

// ErrStaleVersion is returned by a read at a version if a later Write has changed the data.
var ErrStaleVersion = errors.New("kv: a later write has changed the data")

// ErrCorrupt is wrapped by errors about damaged data on disk.
var ErrCorrupt = errors.New("kv: stored data is corrupt")

// ErrUnreadable is the kind of ErrCorrupt for data that the store itself cannot read. A scan finds such damage again while it lasts.
var ErrUnreadable = fmt.Errorf("%w", ErrCorrupt)

// ErrInvalid is wrapped by the error of Apply for a Write that exceeds a limit or does not fit the log, for example
// because of a gap or a truncated entry. Nothing of the Write was applied, and the store continues to work.
var ErrInvalid = errors.New("kv: the write is invalid")

// ErrClosed is returned by every operation after Close.
var ErrClosed = errors.New("kv: the store is closed")

// ErrFailed is wrapped by all errors of a store that refuses writes for good. After a failed sync, the content of the
// disk is unknown until the store is opened again.
var ErrFailed = errors.New("kv: the disk failed, the store refuses writes")

// ErrNoSpace is wrapped, in addition to ErrFailed, by the errors of a store that failed because the disk is full.
var ErrNoSpace = errors.New("kv: no space left on the disk")

// Reader reads the state at one moment (Snapshot) or the current state (Store).
type Reader interface {
	// Get returns the value of key, or ErrNotFound. The value remains valid, and the caller must not modify it.
	Get(key []byte) ([]byte, error)
	// Scan calls fn for each key in [lower, upper) in ascending order until fn returns false. An empty upper means no
	// bound. key and value are valid only during the call. Scan shows the state at one moment, regardless of concurrent
	// writes.
	Scan(lower, upper []byte, fn func(key, value []byte) bool) error
	// Descend is like Scan in descending order.
	Descend(lower, upper []byte, fn func(key, value []byte) bool) error
}

// Salvager is a Reader that finds the keys which damage hides from a Scan.
type Salvager interface {
	Reader
	// Traces calls fn for the keys in [lower, upper) that Get can read, and perhaps for deleted and damaged ones, in any order and
	// perhaps repeatedly. It may miss only keys that lie between two damaged blocks of one file. upper must not be empty. The key is
	// valid only during the call, and fn must not use the store.
	Traces(lower, upper []byte, fn func(key []byte)) error
}

// Snapshot is the state at the moment of its creation. The caller must close it.
type Snapshot interface {
	Reader
	Close() error
}

// Op is one change of state. DeleteRange deletes [Key, Value).
type Op struct {
	Kind OpKind
	// New may be set for a Set whose key does not exist after all earlier changes. If the key is deleted soon, the store then need not
	// keep the deletion. It is wrong for a key that exists: a deletion could bring the old value back.
	New bool
	// Loaded may be set for a change that is one of very many, which come about in the order of their keys and are not read soon. It is only
	// a hint of how to store them best.
	Loaded bool
	Key    []byte
	Value  []byte
	// If Make is not nil, the Value of a Set is a recipe: Make returns the value for it, on any goroutine. A store calls it only if it
	// needs the value, which is worth it for a key that is soon set again. The caller may append to a recipe, so its capacity counts as
	// memory. All operations of a store have the same function.
	Make func(key, recipe []byte) []byte
}

// Made returns the value of a Set, which it makes from a recipe if necessary, or the upper bound of a DeleteRange.
func (o *Op) Made() []byte {
	if o.Make != nil {
		return o.Make(o.Key, o.Value)
	}
	return o.Value
}

// Check returns an error that wraps ErrInvalid if no store accepts the change.
func (o *Op) Check() error {
	switch o.Kind {
	case Set, Delete:
		return nil
	case DeleteRange:
		if len(o.Value) == 0 {
			return fmt.Errorf("%w: a DeleteRange without an upper bound", ErrInvalid)
		}
		return nil
	}
	return fmt.Errorf("%w: an operation of kind %d", ErrInvalid, o.Kind)
}

// OpCost is about what a change costs in addition to the bytes of its key and value. Whoever bounds the size of a Write counts it,
// because a MiB of short records takes much more memory and time than one long record.
const OpCost = 200

// OpKind is the kind of an Op.
type OpKind uint8

// The kinds of Op.
const (
	Set OpKind = iota + 1
	Delete
	DeleteRange
)

// Entry is one entry of a group's log. The store does not interpret Type.
type Entry struct {
	Index, Term uint64
	Type        uint8
	Data        []byte
}

// HardState is the persistent state of a Raft replica: term, vote (a replica id, 0 for none) and commit index.
type HardState struct {
	Term, Vote, Commit uint64
}

// LogOp changes the log of one group. The order is: Destroy or Reset, Append, Truncate, Hard.
type LogOp struct {
	Group uint32
	// Destroy removes the log and the hard state of the group.
	Destroy bool
	// Reset, if not nil, removes all entries. The log then starts after (Index, Term).
	Reset *Position
	// Append adds consecutive entries. It replaces existing entries from Append[0].Index on, and removes those after
	// the last appended one. Append[0].Index must be in [Start+1, Last+1].
	Append []Entry
	// Truncate, if not nil, removes all entries up to and including Index. The log then starts after (Index, Term).
	// Index must be at most Last. If it is at or below Start, nothing changes.
	Truncate *Position
	// Hard, if not nil, replaces the hard state.
	Hard *HardState
}

// Position is a position in a log.
type Position struct{ Index, Term uint64 }

// Group describes the log of one group.
type Group struct {
	ID   uint32
	Hard HardState
	// Start is the position before the first entry. Last is the index of the last entry, or Start.Index if there are no
	// entries.
	Start Position
	Last  uint64
}

// Write contains all changes of one turn of a worker.
type Write struct {
	Log   []LogOp
	State []Op
	// Derived lists the parts of State that the caller can derive again from the logs, in the order of State.
	Derived []Derived
}

// Empty reports whether w contains no changes.
func (w *Write) Empty() bool { return len(w.Log) == 0 && len(w.State) == 0 }

// Pending is a Write that may not be durable yet. Wait returns when it is durable, and must be called exactly once. For
// a Write without sync it returns immediately. After an error the store refuses all further writes, because a failed
// fsync must not be retried.
type Pending interface{ Wait() error }

// QueueablePending is a Pending whose sync need not keep a thread.
type QueueablePending interface {
	Pending
	// Queueable reports whether the store's files can use a Queue.
	Queueable() bool
	// WaitThrough replaces Wait. It uses q if that makes all earlier Writes durable, too.
	WaitThrough(q Queue) error
}

// Queue passes writes to the kernel, and lets the caller's thread do other work meanwhile.
type Queue interface {
	// WriteDurably returns when b is on disk. Other writes to the file need not be. After errors.ErrUnsupported, nothing is written.
	WriteDurably(fd uintptr, b []byte, offset int64) error
	// Leave is called before a wait that keeps the thread.
	Leave()
}

// Store is the disk of one node.
type Store interface {
	Salvager
	// Snapshot returns a snapshot of the current state.
	Snapshot() (Snapshot, error)
	// Version returns the number of the last Write that is completely visible. During Apply, Get may show a part of the
	// next Write; GetAt and ScanAt do not.
	Version() uint64
	// GetAt returns the value of key at version, which must be a result of Version. The store does not keep old values
	// for it: if a later Write has changed the key, it may return ErrStaleVersion, and the caller must retry with a newer
	// version.
	GetAt(version uint64, key []byte) ([]byte, error)
	// ScanAt is like Scan, at version, which must be a result of Version. If there has been a later Write, it returns
	// ErrStaleVersion before it calls fn.
	ScanAt(version uint64, lower, upper []byte, fn func(key, value []byte) bool) error
	// DescendAt is like ScanAt in descending order.
	DescendAt(version uint64, lower, upper []byte, fn func(key, value []byte) bool) error
	// ScanOld is like Scan, but while the store gets Writes, it may leave out the keys that so far only its memory and its journal have.
	// It is for a check of the disk.
	ScanOld(lower, upper []byte, fn func(key, value []byte) bool) error
	// Apply makes w visible. With sync, Wait of the returned Pending waits for the disk. Without sync, it returns
	// immediately, and w becomes durable with the next synced Write, which may be empty.
	//
	// The store takes ownership of the bytes of keys, values and entries, which must not change any more. The caller
	// may reuse the slices that list them.
	//
	// If the error wraps ErrInvalid, nothing was applied. After any other error the outcome is unknown, and the store
	// has failed.
	Apply(w *Write, sync bool) (Pending, error)
	// NewBulk returns an empty Bulk for ranges [lower, upper) that do not overlap. It leaves about reserve bytes of the disk free. The
	// caller must ingest or discard it. NewBulk does not wait for the disk.
	NewBulk(ranges [][2][]byte, reserve uint64) Bulk
	// Ingest deletes the ranges of w and of the finished Bulks, sets the keys of both, and changes the logs of w: see Write.CheckIngest.
	// A crash preserves all of that or nothing. When Ingest returns, it is visible and durable, and so are all earlier Writes. The Bulks
	// are used up in any case.
	//
	// Ingest waits for the disk, and may run beside Apply. Meanwhile nothing must change these keys and logs, and only Snapshots and reads
	// at earlier versions may read them.
	//
	// If the error wraps ErrInvalid, or ErrCorrupt without ErrFailed, nothing has changed. Damage of the old data may cause the latter;
	// Writes replace it all the same. After any other error the outcome is unknown, and the store has failed.
	Ingest(w *Write, bulks []Bulk) error
	// Groups calls fn for each existing group in ascending order. If fn returns an error, Groups stops and returns it.
	// fn may use the store.
	Groups(fn func(Group) error) error
	// Entries returns the entries [lo, hi) of a group, up to maxBytes of data but at least one entry. It returns
	// ErrNotFound if the log does not contain lo, and nothing if hi <= lo. The data of the entries remains valid, and
	// the caller must not modify it.
	Entries(group uint32, lo, hi, maxBytes uint64) ([]Entry, error)
	// Close makes all Writes durable, unless the disk has failed, and closes the store and its snapshots.
	Close() error
}
