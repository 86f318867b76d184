package core

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/replica/tablet"
)

// pace leaves clients their share of the processors and the disk, beside work that comes in steps.
type pace struct {
	resumeAt time.Duration // when the next step may begin
}

const (
	// clientsShare is the pause after a step of a copy while clients use the node, as a multiple of the step's time.
	clientsShare = 1
	// balancingShare takes its place at a sender whose copies only spread the data (transfers.mayWait).
	balancingShare = 7
	// logShare is the part of a snapshot's size that the log may keep for it, before the copy has to hurry.
	logShare = 4
	// judgeEvery is the interval of mayWait, which may look at thousands of tablets.
	judgeEvery = time.Second
	// shortChunk is the size of a large snapshot's chunks while clients use the node. A request may wait for several chunks. With half
	// the size, the p99 is a quarter lower, and the copy takes 1.5 times as long.
	shortChunk = chunkSize / 2
	// paceCredit is how much of a pause that was too long is made up for. The worker may sleep until its next tick.
	paceCredit = 10 * time.Millisecond
	maxPause   = time.Second
)

// rest adds the pause after a step, share times as long as it.
func (p *pace) rest(begun, ended time.Duration, share int) {
	took := ended - begun
	p.resumeAt = min(max(p.resumeAt, begun-paceCredit)+time.Duration(1+share)*took, ended+maxPause)
}

// mayWait reports whether nothing is at risk if the snapshots of this node take longer, queued ones included: each tablet has all its
// voters without the new replica, on nodes that stay and have room, and the log that waits for the copy is short.
func (m *transfers) mayWait(c *Core) bool {
	lacks := func(g *tablet.Group, hasData func(replica uint64) bool) bool {
		safe := 0
		for _, r := range g.Descriptor().Replicas {
			member, known := c.members.Registry().Member(r.Node)
			if r.Role == tablet.Voter && known && c.members.CanHold(&member) && c.node.Live(r.Node) && !diskIsLow(c, r) && hasData(r.ID) {
				safe++
			}
		}
		return safe < c.Replicas()
	}
	for _, o := range m.out {
		if o.repairs || o.long && int64(o.group.KeptForTransfer()) > o.bytes/logShare || lacks(o.group, func(id uint64) bool { return id != o.replica }) {
			return false
		}
	}
	return !slices.ContainsFunc(m.sendQueue, func(p *tabletState) bool { return p.led && p.group != nil && lacks(p.group, p.group.UpToDate) })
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
