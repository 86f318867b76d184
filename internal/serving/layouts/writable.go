package layouts

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/serving"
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
	// revision is the first one of the registry in which this node has seen the layout with this version.
	version, revision uint64
}

const (
	// settleWritableEvery is the interval at which the leader of the system group looks at keyspaces that are starting or draining.
	settleWritableEvery = 200 * time.Millisecond
	// A leader looks at its tablets for old stamps every removeStampsEvery, and every removeStampsAgain while it removes some.
	removeStampsEvery = time.Minute
	removeStampsAgain = 100 * time.Millisecond
)

func (c *Changes) tickWritable() {
	w, l := &c.writable, c.node.Members.Registry().Layout()
	if l == nil {
		return
	}
	if w.version != l.Version {
		w.version, w.revision = l.Version, c.node.Members.Registry().Revision()
	}
	if c.node.Now >= w.removeAt {
		w.removeStamps(c.node)
	}
	if len(l.Writable) == 0 || l.Changing || !c.node.LeadsSystem() || c.node.Now < w.settleAt {
		return
	}
	w.settleAt = c.node.Now + settleWritableEvery
	has := func(p slot.Phase) bool {
		return slices.ContainsFunc(l.Writable, func(k slot.Writable) bool { return k.Phase == p })
	}
	settle := func(p slot.Phase, busy *bool) {
		c.node.Change(registry.Command{SettleWritable: &registry.SettleWritable{Version: l.Version, Phase: p}}, func(error) { *busy = false })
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
	if !w.closing && has(slot.Draining) && c.holdNoHints(w.revision) {
		w.closing = true
		settle(slot.Draining, &w.closing)
	}
}

// holdNoHints reports whether each member has said that it holds no hints, while it knew a revision of the registry.
func (c *Changes) holdNoHints(revision uint64) bool {
	for _, m := range c.node.Members.Registry().Members() {
		if s := c.status(m.ID); s.Revision < revision || s.Hints.Own+s.Hints.Copies > 0 {
			return false
		}
	}
	return true
}

// removeStamps takes the next step of each removal of old stamps that is due in a tablet led here.
func (w *writableKeyspaces) removeStamps(node *serving.Host) {
	w.removeAt = node.Now + removeStampsEvery
	for t := range node.Slots().Tablets() {
		if g := node.Replica(t); g != nil && g.RemoveStamps(node.Now) {
			w.removeAt = node.Now + removeStampsAgain
			node.Touch(t)
		}
	}
}

// ExplainWritable adds warnings about rejected hints, and about keyspaces that have not reached the end of a change. It names no
// prefix, because all users get the same warnings.
func ExplainWritable(out *admin.Status, l *slot.Layout) {
	if out.RejectedHints > 0 {
		out.Warnings = append(out.Warnings, noun.Phrase(int(out.RejectedHints), "hint was", "hints were")+
			" acknowledged, and could not be merged: see `quord hints list`, then `export` or `drop` them")
	}
	if out.LostHints > 0 {
		out.Warnings = append(out.Warnings, noun.Phrase(int(out.LostHints), "further rejected hint is", "further rejected hints are")+
			" lost, because a tablet had no room for more")
	}
	inPhase := map[slot.Phase]int{}
	for _, w := range l.AllWritable() {
		inPhase[w.Phase]++
	}
	if n := inPhase[slot.Starting]; n > 0 {
		out.Warnings = append(out.Warnings, noun.Phrase(n, "keyspace is", "keyspaces are")+
			" not always writable yet, because some tablets have not confirmed the setting: see `quord keyspace list`")
	}
	if n := inPhase[slot.Draining]; n > 0 {
		out.Warnings = append(out.Warnings, noun.Phrase(n, "keyspace takes", "keyspaces take")+
			" no new hints, and not every member has reported yet that it holds none: see `quord keyspace list`")
	}
}
