package scan

import (
	"cmp"
	"math"
	"slices"
	"sync"
)

// A Pool lets the searches of several sets for one query skip the vectors that the other sets beat. It holds the k smallest upper bounds that
// they have found so far. No search waits for another one. The zero value is ready for use, by any goroutine.
type Pool struct {
	mu   sync.Mutex
	best []pooled // ascending
}

type pooled struct {
	high float64
	set  uint32
}

// A Share is the part of one search in a Pool.
type Share struct {
	pool *Pool
	set  uint32
	// Limit is the distance beyond which the search may have left out documents. The other sets had enough nearer ones, but they may have
	// changed since. So the caller checks that all results together have k documents within it.
	Limit float64
}

// Share returns the Share for a search of the set with a number. It replaces the earlier searches of that set.
func (p *Pool) Share(set uint32) *Share { return &Share{p, set, math.Inf(1)} }

// exchange replaces the upper bounds of the share's set, and returns the k smallest of all sets.
func (s *Share) exchange(work *meter, k int, own []float64) smallest {
	all := smallest{k: k}
	if s != nil {
		for _, b := range s.pool.replace(s.set, k, own) {
			all.add(work, b.high)
		}
	}
	return all
}

// replace returns the new bounds, which never change.
func (p *Pool) replace(set uint32, k int, highs []float64) []pooled {
	p.mu.Lock()
	defer p.mu.Unlock()
	best := append(make([]pooled, 0, len(p.best)+len(highs)), p.best...)
	best = slices.DeleteFunc(best, func(b pooled) bool { return b.set == set })
	for _, high := range highs {
		best = append(best, pooled{high, set})
	}
	slices.SortFunc(best, func(a, b pooled) int { return cmp.Compare(a.high, b.high) })
	p.best = best[:min(len(best), k)]
	return p.best
}

// A Rotation keeps the rotated vector of one query, and its codes, for its searches of several sets. The zero value is ready for use, by
// any goroutine.
type Rotation struct {
	once    sync.Once
	rotated []float64

	mu    sync.Mutex
	codes []centered
}

// center is like q.center. r may be nil.
func (r *Rotation) center(q *query, m *mean) {
	if r == nil {
		q.center(m)
		return
	}
	r.mu.Lock()
	codes := r.codes
	r.mu.Unlock()
	if i := slices.IndexFunc(codes, func(c centered) bool { return c.mean == m }); i >= 0 {
		q.centered = codes[i]
		return
	}
	q.center(m)
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.codes) < maxMeans {
		r.codes = append(r.codes, q.centered)
	}
}

// of is like rotate. r may be nil.
func (r *Rotation) of(m Metric, v []float64) (w *workspace) {
	if r == nil {
		return rotate(m, v)
	}
	r.once.Do(func() {
		w = rotate(m, v)
		r.rotated = slices.Clone(w.rotated)
	})
	if width := len(r.rotated); w == nil {
		w = workspaces.Get().(*workspace)
		w.rotated, w.spare = append(w.rotated[:0], r.rotated...), slices.Grow(w.spare[:0], width)[:width]
	}
	return w
}
