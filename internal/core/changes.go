package core

import (
	"bytes"
	"cmp"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/serving/notices"
	"github.com/quorddb/quord/internal/serving/waits"
)

// changes holds the changes of a tablet in this turn that clients may have to know.
type changes struct {
	cached notices.Keys   // for clients that have them in a cache
	waited []waits.Change // for clients that wait for data
}

// noteChange records a change of a key for which clients may wait, or which they may have in a cache. Several goroutines may
// call it for different tablets, but none of them runs at the same time as another method (tablet.Lanes).
func (c *Core) noteChange(t uint32, change statemachine.Change) {
	p := c.tablet(t)
	if c.notices.Watched() && p.led && !change.Hidden {
		p.changes.cached.Note(pubsub.ChangedKey{Name: bytes.Clone(change.Key), Origin: cmp.Or(change.Writer, change.Write.Origin(t))})
	}
	if !c.waits.Idle() {
		p.changes.waited = c.waits.Note(p.changes.waited, t, change)
	}
}

// takeChanges collects the changes of a tablet.
func (c *Core) takeChanges(p *tabletState) {
	c.notices.Changed.Take(&p.changes.cached)
	c.waits.Changed(p.changes.waited)
	p.changes.waited = nil
}
