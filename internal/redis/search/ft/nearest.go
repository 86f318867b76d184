package ft

import (
	"math"

	"github.com/quorddb/quord/internal/redis/search/scan"
)

// Each leader would read and send k rows for KNN, of which the result needs few. So the leaders on one node share a scan.Pool, and each
// part is complete only up to a distance. The client's node checks that this suffices.

// maxPooled bounds the rows of a search with a pool.
const maxPooled = 1024

// nearestRows returns how many of the nearest documents the result of a KNN query depends on.
func (c *Call) nearestRows() int {
	if k := c.query.Nearest.K; c.rows >= k || c.rows > 0 && !c.sortedByNearest() {
		return k
	}
	return c.rows
}

func (c *Call) sortedByNearest() bool {
	by, ok := c.nearestFirst()
	return ok && by == c.query.Nearest.Distance
}

// Pooled reports whether the leaders should use pools. Those would shift the rows of a Window, unless the nearest come first.
func (c *Call) Pooled() bool {
	if c.hybrid != nil {
		return c.hybrid.searches[vectorScore].Pooled()
	}
	return c.query != nil && c.query.Nearest != nil && c.nearestRows() <= maxPooled && (!c.Paged() || c.sortedByNearest())
}

// With returns the call for one Part that uses a pool.
func (c *Call) With(share *scan.Share) *Call {
	pooled := *c
	pooled.share = share
	return &pooled
}

// Suffice reports whether parts that are complete up to a distance have all rows of the result. room is that of Merge.
func (c *Call) Suffice(parts [][]byte, limit float64, room int) (bool, error) {
	if math.IsInf(limit, 1) {
		return true, nil
	}
	if c.hybrid != nil {
		return c.hybrid.searches[vectorScore].Suffice(partsOf(vectorScore, parts), limit, room)
	}
	rows, _, err := c.collect(parts, room)
	within := 0
	for _, r := range rows {
		if h, _ := r.head(); h.distance.Number <= limit {
			within++
		}
	}
	return within >= c.nearestRows(), err
}
