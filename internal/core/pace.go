package core

import "time"

// pace leaves clients their share of the processors and the disk, beside work that comes in steps.
type pace struct {
	resumeAt time.Duration // when the next step may begin
}

const (
	// clientsShare is the pause after a step of a copy while clients use the node, as a multiple of the step's time. A longer one
	// prolongs the copy in proportion, and hardly lowers the p99: more than one request in a hundred still meets a step.
	clientsShare = 1
	// shortChunk is the size of a large snapshot's chunks while clients use the node. A request may wait for several chunks. With half
	// the size, the p99 is a quarter lower, and the copy takes 1.5 times as long.
	shortChunk = chunkSize / 2
	// paceCredit is how much of a pause that was too long is made up for. The worker may sleep until its next tick.
	paceCredit = 10 * time.Millisecond
	maxPause   = time.Second
)

// rest adds the pause after a step.
func (p *pace) rest(begun, ended time.Duration) {
	took := ended - begun
	p.resumeAt = min(max(p.resumeAt, begun-paceCredit)+(1+clientsShare)*took, ended+maxPause)
}

// inUse reports whether clients have lately used the node or its replicas, be it only for reads under a lease.
func inUse(c *Core) bool { return c.now.Mono < max(c.usedAt, c.transfers.readAt)+idleAfter }

// noteReads notices the reads of which the worker has not learned. It does so only during transfers.
func noteReads(c *Core) {
	m := &c.transfers
	if len(m.in)+len(m.out) == 0 {
		return
	}
	lookups := uint64(0)
	for _, p := range c.tablets {
		found, missed := p.reads.Lookups().Load()
		lookups += found + missed
	}
	if lookups != m.lookups {
		m.lookups, m.readAt = lookups, c.now.Mono
	}
}
