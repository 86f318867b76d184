package memstore

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/storage/kv"
)

// SetCapacity sets the size of the disk in bytes; 0 means unlimited. A Write that does not fit makes the store fail
// with an error that wraps kv.ErrNoSpace. The stores returned by Crash and Tear have the same capacity.
func (s *Store) SetCapacity(n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.capacity = n
}

// IgnoreSyncs makes the disk confirm Writes that are still in its volatile cache. After a power failure the last n of
// them are lost, except for the Writes that the caller of Crash or Tear decides to keep. The store that Crash or Tear
// returns does not ignore syncs.
func (s *Store) IgnoreSyncs(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cached = uint64(n)
}

// DiskSpace returns the free and the total size of the disk in bytes; both are 0 if it is unlimited.
func (s *Store) DiskSpace() (free, total uint64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return uint64(max(0, s.capacity-s.now.bytes-s.bulkBytes)), uint64(s.capacity)
}

// FlipBit flips one bit of a stored value, like a failing disk. bit counts from the first bit and wraps around. It
// returns false if the key does not exist or its value is empty. Existing snapshots do not change.
func (s *Store) FlipBit(key []byte, bit int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	value, ok := s.now.state.Get(string(key))
	if !ok || len(value) == 0 {
		return false
	}
	if old, _ := s.disk.state.Get(string(key)); !bytes.Equal(old, value) {
		s.checkpoint() // only a value on the disk can be damaged
	}
	damaged := bytes.Clone(value)
	bit %= 8 * len(damaged)
	damaged[bit/8] ^= 1 << (bit % 8)
	s.now.state.Set(string(key), damaged)
	if old, ok := s.disk.state.Get(string(key)); ok && bytes.Equal(old, value) {
		s.disk.state.Set(string(key), damaged)
	}
	return true
}

// FlipEntry damages an entry of a log, so that Entries returns kv.ErrCorrupt until the entry is replaced. It returns
// false if there is no such entry.
func (s *Store) FlipEntry(group uint32, index uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.disk.damage(group, index)
	return s.now.damage(group, index)
}

func (m *image) damage(group uint32, index uint64) bool {
	l, ok := m.logs[group]
	if !ok || index <= l.group.Start.Index || index > l.group.Last {
		return false
	}
	l.entries[index-l.group.Start.Index-1].Index = 0
	return true
}

// Tear cuts the power in the middle of a Write. cut gets the number of Writes that are not durable, and returns two
// numbers. The first whole of them survive. Of up to logs further ones, only the appended entries and the hard states
// survive. That ends at the first Write that removes entries, because entries are not removed before the state of the
// same Write is durable.
func (s *Store) Tear(cut func(unsynced int) (whole, logs int)) *Store {
	s.mu.Lock()
	s.closed = true
	unsynced := len(s.queue)
	s.mu.Unlock()
	whole, logs := cut(unsynced)
	s.mu.Lock()
	defer s.mu.Unlock()
	whole = min(max(whole, 0), len(s.queue))
	disk := s.disk.copy()
	for _, w := range s.queue[:whole] {
		disk.apply(w)
	}
	for _, w := range s.queue[whole:min(whole+max(logs, 0), len(s.queue))] {
		if slices.ContainsFunc(w.Log, func(op kv.LogOp) bool { return op.Destroy || op.Reset != nil || op.Truncate != nil }) {
			break
		}
		disk.apply(&kv.Write{Log: w.Log})
	}
	next := start(disk)
	next.capacity = s.capacity
	return next
}

// Durable returns a copy of the disk without unsynced Writes, like a backup.
func (s *Store) Durable() *Store {
	s.mu.RLock()
	defer s.mu.RUnlock()
	next := start(s.disk.copy())
	next.capacity = s.capacity
	return next
}

// Bytes returns the used size of the disk.
func (s *Store) Bytes() int64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.now.bytes
}

// Failed reports whether the disk has failed and refuses all writes.
func (s *Store) Failed() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.failed != nil
}
