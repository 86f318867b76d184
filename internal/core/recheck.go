package core

import (
	"errors"
	"time"

	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Damage can pass: a disk answers again. If all connected replicas of a tablet have found some, none
// repairs another, and only a restart would make them try again. So such a replica reads its data once more. If all of it is intact, the
// node opens the replica anew. The node also tries again to open a replica that was too damaged for that.

const (
	// recheckAfter is how long a replica waits for a snapshot first, and again after it has found the damage still there.
	recheckAfter = 10 * time.Second
	// recheckBytes are read in each step of the repairs.
	recheckBytes = 1 << 20
)

// recheck is the progress of a damaged replica through its data.
type recheck struct {
	at     time.Duration // time of the next step
	cursor tablet.Cursor
	intact bool // all data has been read
	held   bool // a read or a sync is under way, or the replica must wait for a snapshot
}

// step reads the next part of the data, if no other replica can help. It tries to open a replica that is out of service.
func (r *recheck) step(c *Core, p *tabletState) {
	if r.at == 0 || p.incoming != nil || p.group != nil && (!tablet.DamageMayPass(p.group.Corruption()) || p.mayBeRepaired(c)) {
		*r = recheck{at: c.now.Mono + recheckAfter, held: r.held}
	}
	switch {
	case c.now.Mono < r.at || r.held:
	case p.corrupt != nil:
		r.at = c.now.Mono + recheckAfter
		p.reopen(c)
	case r.intact:
		// The replica is out of service until its log is durable, because the new one takes that for granted.
		p.corrupt = tablet.NewCorruptReplica(p.group.Corruption(), c.store, p.group.Log())
		c.stopReplica(p)
		*r, c.turn.sync = recheck{at: r.at, held: true}, true
		c.turn.onPersisted = append(c.turn.onPersisted, func() { r.held = false })
	default:
		r.read(c, p.group.Scrubber())
	}
}

func (r *recheck) read(c *Core, scrubber tablet.Scrubber) {
	at, next := r.at, r.cursor
	var done bool
	var err error
	r.held = true
	c.inBackground(func() { next, done, err = scrubber.Scrub(next, recheckBytes) }, func() {
		r.held = false
		switch {
		case errors.Is(err, kv.ErrCorrupt):
			r.at = c.now.Mono + recheckAfter
		case err != nil:
			c.fail(err)
		case r.at == at: // otherwise it has begun anew
			r.cursor, r.intact = next, done
		}
	})
}

// mayBeRepaired reports whether another voter is connected, and has not asked for a repair itself. A low disk declines its snapshots.
func (p *tabletState) mayBeRepaired(c *Core) bool {
	if c.disk.low && p.id != System {
		return false
	}
	for _, r := range p.group.Descriptor().Voters() {
		if r.Node != c.self && c.members.Live(r.Node) && c.now.Mono >= p.corruptNodes[r.Node] {
			return true
		}
	}
	return false
}

// reopen opens a replica that is out of service. If that fails for damage, it stays out of service.
func (p *tabletState) reopen(c *Core) {
	closed, stored := p.corrupt, kv.Group{}
	err := c.store.Groups(func(g kv.Group) error { // an earlier attempt may have applied and truncated entries
		if g.ID == p.id {
			stored = g
		}
		return nil
	})
	if err == nil {
		p.corrupt = nil
		err = c.loadGroup(p, stored, false) // a replay would hold up all other replicas
	}
	switch {
	case errors.Is(err, kv.ErrCorrupt):
		p.corrupt = closed
	case err != nil:
		c.fail(err)
	default:
		c.log.Info("the damage of a replica has passed: it is opened again", "tablet", p.id)
	}
}
