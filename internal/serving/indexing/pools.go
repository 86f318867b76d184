package indexing

import "github.com/quorddb/quord/internal/redis/search/scan"

// pools holds the pools of the latest KNN searches. The questions of one search arrive together, so a few suffice.
type pools [16]struct {
	number uint64
	pool   *scan.Pool
}

// get returns the pool with a number, or nil for 0.
func (p *pools) get(number uint64) *scan.Pool {
	if number == 0 {
		return nil
	}
	at := &p[number%uint64(len(p))]
	if at.number != number {
		at.number, at.pool = number, new(scan.Pool)
	}
	return at.pool
}
