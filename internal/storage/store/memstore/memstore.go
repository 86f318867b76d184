// Package memstore is an in-memory kv.Store with simulated power failures, for simulations and tests.
//
// It keeps two images of the store: the state that readers see, and the content of the disk. Apply changes the first.
// The second changes when the Write, or a later one, is waited for; until then, the Write is in a queue. Crash returns
// the store as the next start would find it: the content of the disk plus the first Writes of the queue, as many as the
// caller decides. So a simulated crash keeps exactly the Writes that kv promises to keep, unless the test requests more.
// The derived parts of Writes (kv.Derived) enter the queue only when another Write needs them, and now and then (derived.go).
//
// It returns the same errors as other stores. After Fail, or when the disk is full, it refuses all writes. fault.go
// simulates further problems: limited capacity, flipped bits, and a crash in the middle of a Write. The queue holds at
// most maxQueue Writes. Beyond that, the oldest one moves to the disk, as a real disk may write unsynced data at any
// time.
//
// The package is pure: it uses no clock, no randomness and no goroutines. All methods are safe for concurrent use.
// Functions passed to Scan, Groups and Crash are called without a lock, so they may use the store.
package memstore

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/quorddb/quord/internal/storage/kv"
)

// maxQueue bounds the number of Writes that are applied but not yet on the disk.
const maxQueue = 4096

// Store is a kv.Store in memory. New returns one.
type Store struct {
	mu sync.RWMutex
	// All below is guarded by mu.
	now  *image
	disk *image
	// queue holds the Writes that are in now but not in disk. first is the number of queue[0], counted from 1.
	queue  []*kv.Write
	first  uint64
	failed error
	closed bool
	// capacity is the size of the disk in bytes; 0 means unlimited.
	capacity int64
	// cached is the number of confirmed Writes that are still in the volatile cache of the disk; see IgnoreSyncs.
	cached uint64
	// withheld holds the derived changes that are in now, but neither in queue nor in disk. derived counts the Writes with such changes.
	withheld kv.Withheld[kv.Write]
	derived  uint64
	// bulks is the number of open Bulks, and bulkBytes their size.
	bulks     int
	bulkBytes int64
	snapshots int // the number of open snapshots
}

var _ kv.Store = (*Store)(nil)

// New returns an empty store.
func New() *Store { return start(newImage()) }

func start(disk *image) *Store {
	return &Store{now: disk.copy(), disk: disk, first: 1}
}

// Get implements kv.Reader.
func (s *Store) Get(key []byte) ([]byte, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return nil, kv.ErrClosed
	}
	return s.now.get(key)
}

// Scan implements kv.Reader. It shows the state at its start.
func (s *Store) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return s.scan(kv.Reader.Scan, lower, upper, fn)
}

// ScanOld implements kv.Store. It leaves out nothing.
func (s *Store) ScanOld(lower, upper []byte, fn func(key, value []byte) bool) error {
	return s.Scan(lower, upper, fn)
}

// Descend implements kv.Reader. It shows the state at its start.
func (s *Store) Descend(lower, upper []byte, fn func(key, value []byte) bool) error {
	return s.scan(kv.Reader.Descend, lower, upper, fn)
}

// scan reads a range with a method of the current state.
func (s *Store) scan(read func(r kv.Reader, lower, upper []byte, fn func(key, value []byte) bool) error,
	lower, upper []byte, fn func(key, value []byte) bool,
) error {
	s.mu.RLock()
	nothing := !s.closed && s.now.isEmptyRange(lower, upper)
	s.mu.RUnlock()
	if nothing {
		return nil // without a snapshot, which would make later changes copy nodes of the tree
	}
	snap, err := s.Snapshot()
	if err != nil {
		return err
	}
	defer snap.Close() //nolint:errcheck // it never fails
	return read(snap, lower, upper, fn)
}

// Version implements kv.Store.
func (s *Store) Version() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.version()
}

func (s *Store) version() uint64 { return s.first + uint64(len(s.queue)) - 1 }

// GetAt implements kv.Store. It can read only the last version.
func (s *Store) GetAt(version uint64, key []byte) ([]byte, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	switch {
	case s.closed:
		return nil, kv.ErrClosed
	case version != s.version():
		return nil, kv.ErrStaleVersion
	}
	return s.now.get(key)
}

// ScanAt implements kv.Store.
func (s *Store) ScanAt(version uint64, lower, upper []byte, fn func(key, value []byte) bool) error {
	if s.Version() != version {
		return kv.ErrStaleVersion
	}
	return s.Scan(lower, upper, fn)
}

// DescendAt implements kv.Store.
func (s *Store) DescendAt(version uint64, lower, upper []byte, fn func(key, value []byte) bool) error {
	if s.Version() != version {
		return kv.ErrStaleVersion
	}
	return s.Descend(lower, upper, fn)
}

// Snapshot implements kv.Store.
func (s *Store) Snapshot() (kv.Snapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, kv.ErrClosed
	}
	snap := &snapshot{store: s, image: image{state: s.now.state.IsoCopy()}}
	if s.now.bad != nil {
		snap.bad = s.now.bad.IsoCopy()
	}
	s.snapshots++
	return snap, nil
}

// Snapshots returns the number of snapshots that are open.
func (s *Store) Snapshots() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.snapshots
}

// Apply implements kv.Store.
func (s *Store) Apply(w *kv.Write, sync bool) (kv.Pending, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return nil, kv.ErrClosed
	case s.failed != nil:
		return nil, s.failed
	}
	if err := errors.Join(w.CheckDerived(), s.now.check(w)); err != nil {
		return nil, fmt.Errorf("memstore: %w", err)
	}
	if s.capacity > 0 && s.now.bytes+s.bulkBytes+growth(w) > s.capacity {
		s.fail(fmt.Errorf("%w: %d of %d bytes are taken", kv.ErrNoSpace, s.now.bytes, s.capacity))
		return nil, s.failed
	}
	own := clone(w)
	s.now.apply(own)
	s.queue = append(s.queue, s.forDisk(own))
	if len(s.queue) > maxQueue {
		s.sync(s.first)
	}
	if !sync {
		return durable{}, nil
	}
	return &pending{store: s, number: s.first + uint64(len(s.queue)) - 1}, nil
}

// sync moves the Writes up to number from the queue to the disk.
func (s *Store) sync(number uint64) {
	n := 0
	for n < len(s.queue) && s.first <= number {
		s.disk.apply(s.queue[n])
		s.queue[n] = nil
		s.first++
		n++
	}
	s.queue = s.queue[n:]
}

// Groups implements kv.Store.
func (s *Store) Groups(fn func(kv.Group) error) error {
	s.mu.RLock()
	if s.closed {
		s.mu.RUnlock()
		return kv.ErrClosed
	}
	all := make([]kv.Group, 0, len(s.now.logs))
	for _, l := range s.now.logs {
		all = append(all, l.group)
	}
	s.mu.RUnlock()
	slices.SortFunc(all, func(a, b kv.Group) int { return int(int64(a.ID) - int64(b.ID)) })
	for _, g := range all {
		if err := fn(g); err != nil {
			return err
		}
	}
	return nil
}

// Entries implements kv.Store.
func (s *Store) Entries(group uint32, lo, hi, maxBytes uint64) ([]kv.Entry, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return nil, kv.ErrClosed
	}
	if hi <= lo {
		return nil, nil
	}
	l, ok := s.now.logs[group]
	if !ok || lo <= l.group.Start.Index || lo > l.group.Last {
		return nil, kv.ErrNotFound
	}
	first := l.group.Start.Index + 1
	found := l.entries[lo-first : min(hi, l.group.Last+1)-first]
	size := uint64(0)
	for i := range found {
		if found[i].Index == 0 {
			if i > 0 {
				found = found[:i]
				break
			}
			return nil, fmt.Errorf("memstore: group %d, entry %d: %w", group, lo, kv.ErrCorrupt)
		}
		size += uint64(len(found[i].Data))
		if size > maxBytes && i > 0 {
			found = found[:i]
			break
		}
	}
	return slices.Clone(found), nil
}

// Close implements kv.Store. It writes all applied Writes to the disk, unless the disk has failed.
func (s *Store) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	if s.failed == nil {
		s.checkpoint()
	}
	return s.failed
}

// Fail makes the disk fail: no further Write becomes durable, and every later Apply and Wait returns the cause.
func (s *Store) Fail(cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fail(cause)
}

func (s *Store) fail(cause error) {
	if s.failed == nil {
		s.failed = fmt.Errorf("memstore: %w: %w", kv.ErrFailed, cause)
	}
}

// Crash cuts the power. It closes the store and returns a new one with all durable Writes and the first keep(n) of the
// n others; if keep is nil, none of them. After Close, Crash reopens the same disk.
func (s *Store) Crash(keep func(unsynced int) int) *Store {
	return s.Tear(func(unsynced int) (whole, logs int) {
		if keep == nil {
			return 0, 0
		}
		return keep(unsynced), 0
	})
}

type snapshot struct {
	store *Store
	image
	mu     sync.Mutex
	closed bool // guarded by mu
}

// open reports whether the snapshot and its store are open.
func (r *snapshot) open() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return false
	}
	r.store.mu.RLock()
	defer r.store.mu.RUnlock()
	return !r.store.closed
}

func (r *snapshot) Get(key []byte) ([]byte, error) {
	if !r.open() {
		return nil, kv.ErrClosed
	}
	return r.get(key)
}

func (r *snapshot) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	if !r.open() {
		return kv.ErrClosed
	}
	return r.scan(lower, upper, fn)
}

func (r *snapshot) Descend(lower, upper []byte, fn func(key, value []byte) bool) error {
	if !r.open() {
		return kv.ErrClosed
	}
	return r.descend(lower, upper, fn)
}

func (r *snapshot) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.store.mu.Lock()
		r.store.snapshots--
		r.store.mu.Unlock()
	}
	r.closed = true
	return nil
}

// pending is the Pending of the Write with this number.
type pending struct {
	store  *Store
	number uint64
}

// Wait implements kv.Pending. It moves the Write to the disk. After Close or a crash, it reports whether the Write had
// reached the disk.
func (p *pending) Wait() error {
	s := p.store
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.failed != nil:
		return s.failed
	case s.closed && s.first <= p.number:
		return kv.ErrClosed
	case !s.closed && p.number > s.cached:
		s.sync(p.number - s.cached)
	}
	return nil
}

type durable struct{}

func (durable) Wait() error { return nil }
