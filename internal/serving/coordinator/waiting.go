package coordinator

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/request"
)

const (
	// tellEvery is the least time after which a waiting request is told that the batches have made progress.
	tellEvery = 300 * time.Millisecond
	// maxWait is how long a request waits without such news. It then ends with request.Busy, before its node stops waiting for an
	// answer and has to call the outcome uncertain.
	maxWait = 800 * time.Millisecond
	// maxQueued is how long a request keeps its place if it cannot be told.
	maxQueued = 3 * time.Second
	// batchTrips is the number of round trips by which both grow: those of a batch with several fetches.
	batchTrips = 8
)

// Patient is a waiter that lets its request wait beyond the timeout while the coordinator makes progress.
type Patient interface {
	// MovedUp reports such progress. It must not call the coordinator.
	MovedUp()
}

// patientOf returns the waiter of a request that may wait without a bound, or nil. A move may not, because searches wait for it.
func (c *Coordinator) patientOf(p *pending) Patient {
	if w, ok := p.waiter.(Patient); ok && !p.moves && c.group.Format().Has(format.DividedBatches) {
		return w
	}
	return nil
}

// tellProgress tells those of some requests that have waited for a while that the batches have made progress meanwhile.
func (c *Coordinator) tellProgress(list []*pending) {
	for _, p := range list {
		if c.progressAt <= p.toldAt || c.node.Now < p.toldAt+tellEvery {
			continue
		}
		p.toldAt, c.crowded = c.node.Now, true
		if w := c.patientOf(p); w != nil {
			w.MovedUp()
		}
	}
}

// attendQueue tells the queued requests of progress, and refuses those that have waited too long.
func (c *Coordinator) attendQueue() {
	c.tellProgress(c.queue)
	now := c.node.Now - c.node.Links.Wait(0, batchTrips)
	var late []*pending
	c.queue = slices.DeleteFunc(c.queue, func(p *pending) bool {
		isLate := now >= p.toldAt+maxWait || now >= p.since+maxQueued && c.patientOf(p) == nil
		if isLate {
			late = append(late, p)
		}
		return isLate
	})
	for _, p := range late {
		c.refuse(p, request.CoordinatorBehind)
	}
}

// takeTurns orders a long queue so that the nodes are served in turn, and the requests of each in their order. Otherwise one request
// of a calm node would wait for all others, and soon hold up that node's writes to tablet 0, which share its sequence numbers.
func (c *Coordinator) takeTurns() {
	if !c.crowded {
		return
	}
	queued := map[ident.NodeID]int{}
	for _, p := range c.queue {
		p.ahead = queued[p.id.Node]
		queued[p.id.Node]++
	}
	slices.SortStableFunc(c.queue, func(p, q *pending) int { return p.ahead - q.ahead })
	c.crowded = false
}
