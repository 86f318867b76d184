package core

import (
	"errors"
	"time"

	"github.com/quorddb/quord/internal/replica/due"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A leader deletes expired keys in small entries, one for each tick. If it falls behind while no client uses the node, the entries follow
// each other without a pause. They stay small, and the host handles its input between two of them, so a client waits for one at most.

// sweeps is the state of the deletion of expired keys that all tablets of the node share.
type sweeps struct {
	memory due.Budget
	// overdue is set while a tablet may be tablet.Group.Overdue.
	overdue bool
	// served is the last result of servedSoFar. The node counts as idle from idleAt on.
	served uint64
	idleAt time.Duration
}

// sweepPause is for how long only the ticks begin sweeps, after a client has used the node.
const sweepPause = 10 * time.Millisecond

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

// CatchUp begins the next sweep of each tablet that is behind with its expired keys, unless clients use the node. The host calls it when it
// has neither input nor work. The core may have work afterwards.
func (c *Core) CatchUp() {
	s, now := &c.sweeps, c.now.Mono
	if !s.overdue || now < s.idleAt {
		return
	}
	if served := c.servedSoFar(); served != s.served {
		s.served, s.idleAt = served, now+sweepPause
		return
	}
	s.overdue = false
	for _, p := range c.tablets {
		if c.fatal != nil || p.group == nil || !p.group.Overdue() {
			continue
		}
		if s.overdue = true; p.group.MayCatchUp(now) {
			_, err := p.group.CatchUp(now)
			c.ticks.set(p, min(p.tickAt, now+tablet.SweepAgain))
			c.endSweep(p, err)
			c.touch(p)
		}
	}
}

// servedSoFar returns a number that changes whenever a client reads or writes a tablet of this node.
func (c *Core) servedSoFar() (n uint64) {
	for _, p := range c.tablets {
		found, missed := p.reads.Lookups().Load()
		n += found + missed + p.usage.requests + p.usage.written
	}
	return n
}
