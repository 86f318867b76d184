package memstore

import (
	"fmt"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/tidwall/btree"
)

// errSector is returned by a read from an unreadable part of the disk.
var errSector = fmt.Errorf("memstore: the disk cannot read a sector: %w", kv.ErrUnreadable)

// MarkBad makes the part of the disk unreadable that holds the next n keys from key on, below upper. It returns the
// number of affected keys. A rewritten value can be read again, but a scan still fails there until the range is
// deleted, as with a damaged block of a real store. Existing snapshots do not change.
func (s *Store) MarkBad(key, upper []byte, n int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	var keys []string
	s.now.state.Ascend(string(key), func(k string, _ []byte) bool {
		if len(keys) == n || k >= string(upper) {
			return false
		}
		keys = append(keys, k)
		return true
	})
	for _, m := range []*image{s.now, s.disk} {
		if m.bad == nil {
			m.bad = new(btree.Map[string, bool])
		}
		for _, k := range keys {
			m.bad.Set(k, true)
		}
	}
	return len(keys)
}

// Heal makes the whole disk readable again.
func (s *Store) Heal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now.bad, s.disk.bad = nil, nil
}

// nextBad returns the first unreadable key in [lower, upper). An empty upper means no bound.
func (m *image) nextBad(lower, upper string) (at string, ok bool) {
	if m.bad == nil {
		return "", false
	}
	m.bad.Ascend(lower, func(key string, _ bool) bool {
		at, ok = key, upper == "" || key < upper
		return false
	})
	return at, ok
}

// writeOver marks an unreadable key as rewritten.
func (m *image) writeOver(key []byte) {
	if m.bad == nil {
		return
	}
	if lost, ok := m.bad.Get(string(key)); ok && lost {
		m.bad.Set(string(key), false)
	}
}

// dropBad removes unreadable keys in a deleted range.
func (m *image) dropBad(lower, upper string) {
	for key, ok := m.nextBad(lower, upper); ok; key, ok = m.nextBad(lower, upper) {
		m.bad.Delete(key)
	}
}

// Traces implements kv.Salvager.
func (s *Store) Traces(lower, upper []byte, fn func(key []byte)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now.state.Ascend(string(lower), func(k string, _ []byte) bool {
		if k < string(upper) {
			fn([]byte(k))
		}
		return k < string(upper)
	})
	return nil
}
