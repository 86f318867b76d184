package core

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/command"
)

// An always-writable keyspace goes through three phases, each with a version of the layout:
//
//	phase      the tablets           the nodes                        the leader of the system group waits until
//	starting   begin to keep stamps  take no hints                    all tablets have this layout
//	open       keep stamps           take hints
//	draining   keep stamps           take no hints, and merge theirs  all members know this layout, and hold no hints
//
// So every write that may supersede a hint has set its stamp. A member that is down holds up the last step until it returns or is removed.

// writableKeyspaces is this node's part in the phases of always-writable keyspaces, and in the removal of old stamps.
type writableKeyspaces struct {
	// opening is set while this node asks the tablets or the system group about starting keyspaces, closing for draining ones.
	opening, closing bool
	settleAt         time.Duration
	removeAt         time.Duration
}

const (
	// settleWritableEvery is the interval at which the leader of the system group looks at keyspaces that are starting or draining.
	settleWritableEvery = 200 * time.Millisecond
	// A leader looks at its tablets for old stamps every removeStampsEvery, and every removeStampsAgain while it removes some.
	removeStampsEvery = time.Minute
	removeStampsAgain = 100 * time.Millisecond
)

func (w *writableKeyspaces) tick(c *Core) {
	l := c.members.Registry().Layout()
	if l == nil {
		return
	}
	if c.now.Mono >= w.removeAt {
		w.removeStamps(c)
	}
	if g := c.system.group; len(l.Writable) == 0 || l.Changing || g == nil || !g.Serving() || c.now.Mono < w.settleAt {
		return
	}
	w.settleAt = c.now.Mono + settleWritableEvery
	has := func(p slot.Phase) bool {
		return slices.ContainsFunc(l.Writable, func(k slot.Writable) bool { return k.Phase == p })
	}
	settle := func(p slot.Phase, busy *bool) {
		c.Change(registry.Command{SettleWritable: &registry.SettleWritable{Version: l.Version, Phase: p}}, func(error) { *busy = false })
	}
	if !w.opening && has(slot.Starting) {
		w.opening = true
		c.countMisplaced(l.Version, l.Kept, nil, command.PastAllKeys(), func(_, _ int64, err error) {
			w.opening = err == nil
			if w.opening {
				settle(slot.Starting, &w.opening)
			}
		})
	}
	if !w.closing && has(slot.Draining) && holdNoHints(c) {
		w.closing = true
		settle(slot.Draining, &w.closing)
	}
}

// holdNoHints reports whether each member has said that it holds no hints, while it knew this node's registry.
func holdNoHints(c *Core) bool {
	r := c.members.Registry()
	for _, m := range r.Members() {
		if s := c.statusOf(m.ID); s.Revision < r.Revision() || s.Hints.Own+s.Hints.Copies > 0 {
			return false
		}
	}
	return true
}

// removeStamps takes the next step of each removal of old stamps that is due in a tablet led here.
func (w *writableKeyspaces) removeStamps(c *Core) {
	w.removeAt = c.now.Mono + removeStampsEvery
	for _, p := range c.tablets {
		if p.group != nil && p.group.RemoveStamps(c.now.Mono) {
			w.removeAt = c.now.Mono + removeStampsAgain
			c.touch(p)
		}
	}
}
