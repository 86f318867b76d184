package outage

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

// restartLeap is how far replica ids and epochs are advanced, as in package recovery.
const restartLeap = 1 << 16

// RestartTablet makes this node's replica the only one of a tablet that has lost its majority. It calls done once.
//
// This node alone cannot tell whether the majority is lost: its links may be broken, or the tablet may have moved while
// the node was down. So the other nodes are asked for a leader first.
func (c *Remedies) RestartTablet(t uint32, dryRun bool, done func(admin.Restart, error)) {
	if out, _, err := c.planRestart(t); err != nil {
		done(out, err)
		return
	}
	if err := c.Surveys.Start(c.Node.Now, func(p *survey.Summary) { c.restartLeaderless(t, p, dryRun, done) }); err != nil {
		done(admin.Restart{}, err)
	}
}

func (c *Remedies) restartLeaderless(t uint32, picture *survey.Summary, dryRun bool, done func(admin.Restart, error)) {
	out, cmd, err := c.planRestart(t)
	if err == nil && picture.Tablet(t).Leads {
		err = fmt.Errorf("tablet %d has a leader on another node: there is nothing to recover", t)
	}
	out.DryRun = dryRun
	if err != nil || dryRun {
		done(out, err)
		return
	}
	c.Node.Change(registry.Command{Restart: &cmd}, func(err error) {
		if err != nil {
			err = fmt.Errorf("tablet %d cannot be restarted: %w", t, err)
		}
		done(out, err)
	})
}

func (c *Remedies) planRestart(t uint32) (out admin.Restart, cmd registry.Restart, err error) {
	if c.Node.Members.Registry() == nil {
		return out, cmd, serving.ErrNoRing
	}
	g := c.Node.Replica(t)
	switch {
	case !slices.Contains(c.tablets(), t):
		return out, cmd, fmt.Errorf("there is no tablet %d: `quord lookup` names the tablet of a key", t)
	case c.Damaged(t):
		return out, cmd, fmt.Errorf("the replica of tablet %d on this node is damaged: use another node that holds one", t)
	case g == nil || !g.Initialized():
		return out, cmd, fmt.Errorf("this node holds no replica of tablet %d%s", t, c.holders(t))
	case c.Undivided(t):
		return out, cmd, fmt.Errorf("the replica of tablet %d on this node is from before a split of the tablet%s. If no node has a newer one, %s", t, c.holders(t), RecoverAll)
	case !c.Node.Router.LacksMajority(t):
		return out, cmd, fmt.Errorf("tablet %d has a majority: there is nothing to recover", t)
	}
	away := c.MissingVoters(t)
	up := slices.DeleteFunc(slices.Clone(away), func(id ident.NodeID) bool {
		m, member := c.Node.Members.Registry().Member(id)
		return !member || m.State == registry.Down
	})
	if len(up) > 0 {
		return out, cmd, fmt.Errorf("tablet %d may still have a majority: this node does not reach %s, but no other node has called that down. "+
			"If it has just died, try again in a few seconds; otherwise repair the connection between the nodes", t, c.List(up))
	}
	copied, ok, err := tablet.Inspect(c.Store, g.Log())
	if err == nil && !ok {
		err = errors.New("it has no state")
	}
	if err != nil {
		return out, cmd, fmt.Errorf("read the replica of tablet %d: %w", t, err)
	}
	out = admin.Restart{
		Tablet: int(t), Node: c.Node.Self.String(), Term: copied.Last.Term, Index: copied.Last.Index, Applied: copied.Applied.Index,
		Answer: fmt.Sprintf("tablet %d goes on with the replica of node %s, up to entry %d of term %d; the replicas of %s are void, and writes that only they have are lost",
			t, c.Node.Self.Short(), copied.Last.Index, copied.Last.Term, c.List(away)),
	}
	d := g.Descriptor()
	return out, registry.Restart{Tablet: t, Node: c.Node.Self, Replica: d.NextID + restartLeap, Epoch: d.Epoch + restartLeap}, nil
}

// holders names the connected nodes that, by the latest hints, hold a replica of a tablet.
func (c *Remedies) holders(t uint32) string {
	replicas, _ := c.Node.Router.Replicas(t)
	live := slices.DeleteFunc(slices.Clone(replicas), func(id ident.NodeID) bool { return id == c.Node.Self || !c.Node.Members.Live(id) })
	if len(live) == 0 {
		return ""
	}
	return ": ask " + c.List(live)
}
