package core

import (
	"errors"
	"time"

	"github.com/quorddb/quord/internal/replica/due"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A leader deletes expired keys in small entries, one for each tick. If it falls behind, the ticks come twice as often, and on a node that is
// nearly idle the entries follow each other without a pause. They stay small, and the host handles its input between two of them, so a client
// waits for one at most.

// sweeps is the state of the deletion of expired keys that all tablets of the node share.
type sweeps struct {
	memory due.Budget
	// overdue is set while a tablet may be tablet.Group.Overdue.
	overdue bool
	// The node catches up until periodEnd if catchingUp is set, and otherwise pauses. served is the result of servedSoFar when the period began.
	catchingUp bool
	periodEnd  time.Duration
	served     uint64
}

const (
	// During a sweepPause, only the ticks begin sweeps. If servedSoFar rises by at most lightLoad meanwhile, a catchUpPeriod follows.
	sweepPause    = 10 * time.Millisecond
	catchUpPeriod = 100 * time.Millisecond
	lightLoad     = 20
)

// beginPeriod decides whether the node catches up or pauses from now on. Only a pause shows how busy the clients are: a client that waits for
// each reply sends few requests while the sweeps follow each other. So a pause follows each period of catching up that had a client.
func (s *sweeps) beginPeriod(now time.Duration, served uint64) {
	load := served - s.served
	s.catchingUp = load == 0 || !s.catchingUp && load <= lightLoad
	s.served, s.periodEnd = served, now+sweepPause
	if s.catchingUp {
		s.periodEnd = now + catchUpPeriod
	}
}

// endSweep handles the result of a sweep.
func (c *Core) endSweep(p *tabletState, err error) {
	if errors.Is(err, kv.ErrCorrupt) {
		p.group.NoteCorruption(err)
	} else if err != nil {
		c.fail(err)
		return
	}
	c.sweeps.overdue = c.sweeps.overdue || p.group.Overdue()
	c.noteCorruption(p)
}

// Overdue reports whether CatchUp may have something to do.
func (c *Core) Overdue() bool { return c.sweeps.overdue }

// TickPause returns the least time between two calls of Tick.
func (c *Core) TickPause() time.Duration {
	if c.sweeps.overdue {
		return tablet.SweepAgain
	}
	return 2 * tablet.SweepAgain
}

// CatchUp begins the next sweep of each tablet that is behind with its expired keys, unless clients keep the node busy. The host calls it when it
// has neither input nor work. The core may have work afterwards.
func (c *Core) CatchUp() {
	s, now := &c.sweeps, c.now.Mono
	if s.overdue && now >= s.periodEnd {
		s.beginPeriod(now, c.servedSoFar())
	} else if !s.overdue || !s.catchingUp {
		return
	}
	s.overdue = false
	for _, p := range c.tablets {
		if c.fatal != nil || p.group == nil || !p.group.Overdue() {
			continue
		}
		if s.overdue = true; s.catchingUp && p.group.MayCatchUp(now) {
			_, err := p.group.CatchUp(now)
			c.ticks.set(p, min(p.tickAt, now+tablet.SweepAgain))
			c.endSweep(p, err)
			c.touch(p)
		}
	}
}

// servedSoFar returns a number that rises by one to three for each read or write of a client in a tablet of this node.
func (c *Core) servedSoFar() (n uint64) {
	for _, p := range c.tablets {
		found, missed := p.reads.Lookups().Load()
		n += found + missed + p.usage.requests + p.usage.written
	}
	return n
}
