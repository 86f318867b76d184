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
	// maxQueued is how long a request keeps its place if its deadline is unknown. So does a move, because searches wait for it.
	maxQueued = 3 * time.Second
	// batchTrips is the number of round trips by which both grow: those of a batch with several fetches.
	batchTrips = 8
	// neededBatches is how many slow batches must fit before the deadline of a request that begins: two for itself, and the others for
	// the urgent rest of its pipeline.
	neededBatches = 6
	// commitTime and commitTrips are what a request needs once its batch is prepared: for the commit, and the ways from and to its node.
	commitTime, commitTrips = 200 * time.Millisecond, 3
)

// Patient is a waiter that does not send its request again while the coordinator makes progress.
type Patient interface {
	// MovedUp reports such progress. It must not call the coordinator.
	MovedUp()
}

// enqueue puts a request at the end of the queue, or an urgent one before the first one that is not urgent.
func (c *Coordinator) enqueue(p *pending) {
	if p.urgent {
		if at := slices.IndexFunc(c.queue, func(p *pending) bool { return !p.urgent }); at >= 0 {
			c.queue = slices.Insert(c.queue, at, p)
			return
		}
	}
	c.queue = append(c.queue, p)
}

// patientOf returns the waiter of a request that is told of progress, or nil.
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

// pace holds the two longest of the recent batches. The shorter of them counts, so that a single slow script makes nobody overdue.
type pace [2]duration

// duration is how long a batch took until it was prepared. It is forgotten at until.
type duration struct{ took, until time.Duration }

func (d duration) at(now time.Duration) time.Duration {
	if now >= d.until {
		return 0
	}
	return d.took
}

func (p *pace) note(d duration, now time.Duration) {
	if p[0].at(now) < p[1].at(now) {
		p[0], p[1] = p[1], p[0]
	}
	if d.took >= p[1].at(now) {
		p[1] = d
	}
}

func (p *pace) slow(now time.Duration) time.Duration { return min(p[0].at(now), p[1].at(now)) }

// timeNeeded returns how long before its deadline a request has to begin. Under overload all requests begin at that last moment, so too
// short a time would make all their outcomes uncertain.
func (c *Coordinator) timeNeeded() time.Duration {
	return min(neededBatches*c.pace.slow(c.node.Now)+c.node.Links.Wait(commitTime, commitTrips), c.timeout/2)
}

// attendQueue tells the queued requests of progress, and refuses those that have waited too long.
func (c *Coordinator) attendQueue() {
	c.tellProgress(c.queue)
	now, endsAt := c.node.Now-c.node.Links.Wait(0, batchTrips), c.node.Now+c.timeNeeded()
	type refusal struct {
		request *pending
		why     request.Outcome
	}
	var late []refusal
	c.queue = slices.DeleteFunc(c.queue, func(p *pending) bool {
		switch {
		case p.deadline > 0 && p.deadline <= endsAt && !c.group.Knows(p.id): // a stored result needs no batch
			late = append(late, refusal{p, request.Overdue})
		case now >= p.toldAt+maxWait, now >= p.since+maxQueued && (p.deadline == 0 || p.moves):
			late = append(late, refusal{p, request.CoordinatorBehind})
		default:
			return false
		}
		return true
	})
	for _, r := range late {
		c.refuse(r.request, r.why)
	}
}

// takeTurns orders a long queue so that the nodes are served in turn, and the requests of each in their order. Otherwise one request
// of a calm node would wait for all others, and soon hold up that node's writes to tablet 0, which share its sequence numbers.
// Urgent requests stay in front.
func (c *Coordinator) takeTurns() {
	if !c.crowded {
		return
	}
	queued := map[ident.NodeID]int{}
	for _, p := range c.queue {
		p.ahead = -1
		if !p.urgent {
			p.ahead = queued[p.id.Node]
			queued[p.id.Node]++
		}
	}
	slices.SortStableFunc(c.queue, func(p, q *pending) int { return p.ahead - q.ahead })
	c.crowded = false
}
