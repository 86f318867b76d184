package leaves

import "github.com/quorddb/quord/internal/base/prefetch"

// MaxPrefetch is the largest number of keys for Prefetch.
const MaxPrefetch = 32

// Prefetch loads the memory for the lookups of some keys into the processor's cache. A lookup misses that at the branch, the cell and the
// version, so Prefetch takes each of these steps for all keys before the next one. It returns a bit for each key that it has probably found.
func (t *Table) Prefetch(keys [][]byte) (found uint32) {
	var branches [MaxPrefetch]*branch
	var positions [MaxPrefetch]uint32
	for i, key := range keys {
		if p, rank := t.pageOf(key); p != nil {
			branches[i], positions[i] = p.branch(rank), uint32(rank)
			prefetch.Value(branches[i])
		}
	}
	for i, b := range branches[:len(keys)] {
		if b != nil {
			b.prefetchCell(positions[i])
		}
	}
	for i, b := range branches[:len(keys)] {
		if b != nil && b.prefetchVersion(positions[i]) {
			found |= 1 << i
		}
	}
	return found
}

func (b *branch) prefetchCell(position uint32) {
	b.mu.Lock()
	if l := b.leafAt(position); l.len > 0 {
		prefetch.Value(&l.cells[l.home(position)])
		for i := 0; i < min(len(l.chunks), 16); i += 2 { // a line of the cache has more than two
			prefetch.Value(&l.chunks[i])
		}
	}
	b.mu.Unlock()
}

func (b *branch) prefetchVersion(position uint32) (found bool) {
	const usualSize = 160
	b.mu.Lock()
	l := b.leafAt(position)
	i := l.seek(position)
	if found = i < len(l.cells) && l.cells[i] != 0 && l.cells[i].position() == position; found {
		l.prefetchVersion(l.cells[i].place())
	} else if l.free != 0 { // for a write of the new key
		l.prefetchVersion(l.free)
	} else if n := len(l.chunks); n > 0 {
		last := l.chunks[n-1]
		prefetch.Bytes(last[len(last):min(len(last)+usualSize, cap(last))])
	}
	b.mu.Unlock()
	return found
}
