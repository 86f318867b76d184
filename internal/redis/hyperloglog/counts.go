package hyperloglog

import (
	"bytes"
	"slices"
	"sync"
)

// Counts remembers the counts of up to 256 keys with copies of their values, in under 4 MiB. Redis stores a count in its value, but here
// that would make a read a write. A count is used only for exactly the same bytes, so Counts changes no result. Several goroutines
// may use it at once.
type Counts [32]countGroup

const groupSize = 8

// countGroup holds the latest counts of some of the keys.
type countGroup struct {
	mu     sync.RWMutex
	keys   [groupSize]uint64 // their hashes
	values [groupSize][]byte
	counts [groupSize]int64
	oldest int
}

// Of returns the count of the value of a key.
func (c *Counts) Of(key []byte, v Value) int64 {
	h := hash(key)
	g := &c[h%uint64(len(c))]
	n, known := g.find(h, v)
	if known {
		return n
	}
	n = v.Count()
	if len(v) <= denseSize {
		g.remember(h, v, n)
	}
	return n
}

func (g *countGroup) find(key uint64, v Value) (n int64, known bool) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if i := slices.Index(g.keys[:], key); i >= 0 && bytes.Equal(g.values[i], v) {
		return g.counts[i], true
	}
	return 0, false
}

func (g *countGroup) remember(key uint64, v Value, n int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	i := slices.Index(g.keys[:], key)
	if i < 0 {
		i, g.oldest = g.oldest, (g.oldest+1)%groupSize
	}
	g.keys[i], g.values[i], g.counts[i] = key, append(g.values[i][:0], v...), n
}
