package overlay

import (
	"sync"
	"sync/atomic"
)

// pins counts the versions that the open Views show. Memtables keep the values that a pinned version needs.
// Versions are pinned between two Writes, so none is partly applied.
type pins struct {
	// newest is the newest pinned version, or 0 if there is none.
	newest atomic.Uint64

	mu sync.Mutex
	// readers counts the readers of each pinned version; guarded by mu.
	readers map[uint64]int
}

func (p *pins) add(version uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.readers == nil {
		p.readers = map[uint64]int{}
	}
	p.readers[version]++
	p.newest.Store(max(p.newest.Load(), version))
}

func (p *pins) remove(version uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readers[version]--
	if p.readers[version] > 0 {
		return
	}
	delete(p.readers, version)
	newest := uint64(0)
	for v := range p.readers {
		newest = max(newest, v)
	}
	p.newest.Store(newest)
}
