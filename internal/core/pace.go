package core

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/growth"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// pace leaves clients their share of the processors and the disk, beside work that comes in steps.
type pace struct {
	resumeAt time.Duration // when the next step may begin
	// waited is the recent mean of the time that a step has waited, for a processor and then for the worker.
	waited time.Duration
	// fewCommands is set at a sender with little load. Its steps then wait for compactions or other processes, and not for clients.
	fewCommands bool
}

const (
	// clientsShare is the pause after a step of a copy while clients use the node, as a multiple of the step's time.
	clientsShare = 1
	// balancingShare takes its place at a sender whose copies only spread the data (transfers.mayWait).
	balancingShare = 7
	// Such copies hurry after all if the log since a snapshot has longLog of its size, or if a disk is used to fillingDisk percent.
	longLog, fillingDisk = 0.25, 85
	// judgeEvery is the interval of mayWait, which may look at thousands of tablets.
	judgeEvery = time.Second
	// shortChunk is the size of a large snapshot's chunks while clients use the node. A request may wait for several chunks. With half
	// the size, the p99 is a quarter lower, and the copy takes 1.5 times as long.
	shortChunk = chunkSize / 2
	// A node is saturated if the steps wait for longWait. Its chunks then have the size longChunk, because each one costs such a wait.
	longWait, longChunk = 4 * time.Millisecond, 2 * chunkSize
	// paceCredit is how much of a pause that was too long is made up for. The worker may sleep until its next tick.
	paceCredit = 10 * time.Millisecond
	maxPause   = time.Second
)

// step is the time of a step that has just ended: when it was begun, and how long its work took without any waits.
type step struct{ begun, worked time.Duration }

// timeStep is Core.inBackground for the step of a copy.
func timeStep(c *Core, work func(), done func(step)) {
	s, watch := step{begun: c.now.Mono}, c.cfg.Stopwatch
	if watch == nil {
		c.inBackground(work, func() { done(step{s.begun, c.now.Mono - s.begun}) })
		return
	}
	c.inBackground(func() {
		started := watch()
		work()
		s.worked = watch() - started
	}, func() { done(s) })
}

// saturated reports whether clients take all the time that they can get. A copy then hurries, because further nodes help only after it.
func (p *pace) saturated(c *Core) bool {
	return p.waited >= longWait && !p.fewCommands || c.processors.Worker >= growth.MostBusy
}

// rest adds the pause after a step, share times as long as it. On a saturated node, clients had the time in which the step waited, so
// that counts as a part of the pause.
func (p *pace) rest(c *Core, s step, share int) {
	took := c.now.Mono - s.begun
	p.waited += (min(max(took-s.worked, 0), 4*longWait) - p.waited) / 8 // a single long wait is no saturation
	if p.saturated(c) {
		took = s.worked
	}
	p.resumeAt = min(max(p.resumeAt, s.begun-paceCredit)+time.Duration(1+share)*took, c.now.Mono+maxPause)
}

// bulkyChunk returns the size for the next chunk of a large snapshot.
func (m *transfers) bulkyChunk(c *Core) int {
	switch {
	case !inUse(c):
		return chunkSize
	case m.reads.saturated(c):
		return longChunk
	}
	return shortChunk
}

// mayWait reports whether nothing is at risk if the snapshots of this node take longer. They must be for further replicas of complete
// tablets, and outpace the writes. All nodes count, because a copy that is needed may have to wait for the end of these.
func (m *transfers) mayWait(c *Core) bool {
	for _, o := range m.out {
		d := o.group.Descriptor()
		r, _ := d.Replica(o.replica)
		if o.repairs || r.Role != tablet.Learner || d.CountVoters() < c.Replicas() || o.bulky && float64(o.group.KeptForTransfer()) > longLog*float64(o.bytes) {
			return false
		}
	}
	voterLags := func(p *tabletState) bool {
		return p.led && p.group != nil && slices.ContainsFunc(p.group.Descriptor().Voters(), func(r tablet.Replica) bool { return !p.group.UpToDate(r.ID) })
	}
	needsCopies := func(member registry.Member) bool {
		s := c.statusOf(member.ID)
		return member.State == registry.Leaving || s.UnderReplicated+s.Corrupt > 0 || s.DiskLow || s.Growth.DiskUsed >= fillingDisk
	}
	return !slices.ContainsFunc(m.sendQueue, voterLags) && !slices.ContainsFunc(c.members.Registry().Members(), needsCopies)
}

// readShare returns the pause after a chunk of a snapshot while clients use the node, as a multiple of the time for reading it.
func (m *transfers) readShare(c *Core, o *outgoing) int {
	if m.reads.saturated(c) {
		return clientsShare
	}
	if o.bulky && c.now.Mono >= m.judgeAt {
		m.balancing, m.judgeAt = m.mayWait(c), c.now.Mono+judgeEvery
		if m.balancing && c.cfg.Yield != nil {
			c.cfg.Yield()
		}
	}
	if o.bulky && m.balancing {
		return balancingShare
	}
	return clientsShare
}

// noteUse counts commands of clients, or writes of log entries.
func noteUse(c *Core, n int) { c.usedAt, c.uses = c.now.Mono, c.uses+uint64(n) }

// inUse reports whether clients have lately used the node or its replicas, be it only for reads under a lease.
func inUse(c *Core) bool { return c.now.Mono < max(c.usedAt, c.transfers.readAt)+idleAfter }

// noteReads notices the reads of which the worker has not learned. It does so only during transfers.
func noteReads(c *Core) {
	m := &c.transfers
	if len(m.in)+len(m.out) == 0 {
		return
	}
	if lookups := countLookups(c); lookups != m.lookups {
		m.lookups, m.readAt = lookups, c.now.Mono
	}
}

// countLookups returns the number of keys that clients have looked up in the node's replicas.
func countLookups(c *Core) (lookups uint64) {
	for _, p := range c.tablets {
		found, missed := p.reads.Lookups().Load()
		lookups += found + missed
	}
	return lookups
}
