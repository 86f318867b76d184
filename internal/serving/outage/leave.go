package outage

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// LeaveAwaits returns some members without which this node cannot finish leaving: those that should take one of its replicas and cannot,
// and those that the remaining replicas need for a majority.
func (c *Advice) LeaveAwaits() (awaited []ident.NodeID) {
	members := c.Node.Members
	if !members.Leaving() {
		return nil
	}
	placed := c.Node.Placement()
	for _, t := range c.tablets() {
		g := c.Node.Replica(t)
		if placed == nil || g == nil || !g.Initialized() {
			continue
		}
		targets := KeepAbsent(members, g.Descriptor(), placed.Targets(t), members.Registry().Settings().Replicas)
		silent := slices.DeleteFunc(slices.Clone(targets), members.Live)
		for _, id := range targets {
			n, live := members.Node(id)
			r, has := g.Descriptor().Find(id)
			cannotTake := (!has || r.Role == tablet.Learner) && (!live || n.Status.DiskLow || n.Status.Disk.Declines)
			if (cannotTake || !live && 2*len(silent) >= len(targets)) && len(awaited) < maxNames && !slices.Contains(awaited, id) {
				awaited = append(awaited, id)
			}
		}
	}
	return awaited
}

// Awaited describes a member of LeaveAwaits and the operator's next step, as the words after "waits for".
func (c *Advice) Awaited(id ident.NodeID) string {
	if n, live := c.Node.Members.Node(id); live && (n.Status.DiskLow || n.Status.Disk.Declines) {
		return fmt.Sprintf("room on the disk of %s: enlarge it, delete data, or add a node", c.Describe(id))
	}
	return fmt.Sprintf("%s, which does not answer: start it, or run `quord remove %s` if it is gone for good. The wait also ends when it has been down for %v",
		c.Describe(id), id.Short(), c.Node.Members.Registry().Settings().ReplaceAfter)
}
