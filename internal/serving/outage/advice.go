// Package outage tells an operator which nodes are missing and what to do next, and decides how long their voters stay in a group.
// It also takes these steps: the removal of a dead node, and the choice of the replica with which a tablet goes on.
//
// Concurrency: One goroutine uses an Advice and its Remedies. The package is pure.
package outage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/serving"
)

// Advice explains the outages that a node sees.
type Advice struct {
	Node *serving.Host
}

// tablets returns the tablets that the node knows.
func (c *Advice) tablets() (all []uint32) {
	for i, slots := 0, c.Node.Slots(); slots != nil && i < slots.Len(); i++ {
		all = append(all, slots.At(i).Tablet())
	}
	return all
}

// MissingVoters returns the disconnected voters of a group that has no majority without them. It returns none if the
// group has a majority, or if this node holds no replica of it, since hints about other groups may be old.
func (c *Advice) MissingVoters(t uint32) (away []ident.NodeID) {
	g := c.Node.Replica(t)
	if g == nil || !g.Initialized() || !c.Node.Router.LacksMajority(t) {
		return nil
	}
	for _, r := range g.Descriptor().Replicas {
		if r.Role.Votes() && !c.Node.Members.Live(r.Node) {
			away = append(away, r.Node)
		}
	}
	return away
}

// Majority names the disconnected nodes that leave tablets without a majority, and the operator's next step. It
// returns "" if all groups of this node have a majority. unavailable is the number of tablets without a leader in the whole cluster.
func (c *Advice) Majority(unavailable int) string {
	var away []ident.NodeID
	var bereft []uint32
	before := false
	note := func(t uint32) (lacks bool) {
		for _, n := range c.MissingVoters(t) {
			lacks = true
			if !slices.Contains(away, n) {
				away = append(away, n)
			}
		}
		return lacks
	}
	system := note(serving.System)
	for _, t := range c.tablets() {
		if note(t) {
			bereft = append(bereft, t)
			before = before || c.Undivided(t)
		}
	}
	if len(away) == 0 {
		return ""
	}
	slices.SortFunc(away, ident.NodeID.Compare)
	var groups []string
	if system {
		groups = append(groups, "the system group, which records the members,")
	}
	if len(bereft) > 0 {
		groups = append(groups, noun.Count(len(bereft), "tablet")+" ("+tabletList(bereft)+")")
	}
	elsewhere := unavailable - len(bereft)
	if elsewhere > 0 {
		groups = append(groups, "perhaps "+noun.Count(elsewhere, "tablet")+" that `quord status` at other nodes names")
	}
	verb := "have"
	if len(groups) == 1 && len(bereft) <= 1 {
		verb = "has"
	}
	text := fmt.Sprintf("%s %s lost the majority of the replicas: %s. If their disks are lost for good, ",
		strings.Join(groups, " and "), verb, c.start(away))
	if system || before {
		return text + RecoverAll
	}
	return text + fmt.Sprintf("`quord recover --tablet %d` goes on with the replica that is left", bereft[0])
}

// start returns the advice to start some nodes. It makes no sense to start one at an address that another member has now.
func (c *Advice) start(away []ident.NodeID) string {
	var steps []string
	var free, taken []ident.NodeID
	for _, id := range away {
		if _, found := c.heir(id); found {
			taken = append(taken, id)
		} else {
			free = append(free, id)
		}
	}
	if len(free) > 0 {
		steps = append(steps, "start "+c.List(free)+" again")
	}
	if len(taken) > 0 {
		steps = append(steps, "find the directory of "+c.List(taken)+", which can serve at another address")
	}
	return strings.Join(steps, ", or ")
}

// heir returns the connected member that has the address of a disconnected one. That is usual after the loss of a disk.
func (c *Advice) heir(id ident.NodeID) (heir ident.NodeID, found bool) {
	reg := c.Node.Members.Registry()
	dead, listed := reg.Member(id)
	if !listed || c.Node.Members.Live(id) {
		return heir, false
	}
	for _, m := range reg.Members() {
		if m.Addresses.Peer == dead.Addresses.Peer && c.Node.Members.Live(m.ID) {
			return m.ID, true
		}
	}
	return heir, false
}

// RecoverAll is the advice if no tablet can be recovered by itself.
const RecoverAll = "stop all nodes, and `quord recover --dir` goes on with the directories that are left"

// Absence returns advice about tablets without a leader of which this node holds no replica. It returns "" if all
// members are connected, or if the others are past --replace-after and too few to cost a tablet its majority. A tablet
// then only seems to lack a leader, because its new one has not reported yet.
func (c *Advice) Absence() string {
	var away []ident.NodeID
	replaced := true
	for _, id := range c.Node.Members.Members() {
		if !c.Node.Members.Live(id) {
			away = append(away, id)
			m, ok := c.Node.Members.Registry().Member(id)
			replaced = replaced && ok && !c.Node.Members.CanHold(&m)
		}
	}
	if replaced && 2*len(away) < c.Node.Members.Registry().Settings().Replicas {
		return ""
	}
	return fmt.Sprintf("tablets without a leader may need the nodes that are away: %s. If their disks are lost for good, `quord status` at the other nodes names the tablets and the way to recover them", c.start(away))
}

// FewCopies returns a warning if nodes have left or were removed, and the others are fewer than the wanted replicas. A cluster that
// has always been that small gets none, because most single nodes keep the default of three.
func (c *Advice) FewCopies() string {
	r := c.Node.Members.Registry()
	if len(r.RemovedMembers()) == 0 {
		return ""
	}
	return admin.FewCopies(len(c.Node.Members.Members()), r.Settings().Replicas)
}

// tabletList formats a list of tablets for a message.
func tabletList(tablets []uint32) string {
	text := strings.Trim(fmt.Sprint(tablets[:min(len(tablets), maxNames)]), "[]")
	if more := len(tablets) - maxNames; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// maxNames bounds how many nodes or tablets one message names.
const maxNames = 5

// Describe returns a node's short identifier and address, for messages.
func (c *Advice) Describe(id ident.NodeID) string {
	name := "node " + id.Short()
	if m, ok := c.Node.Members.Registry().Member(id); ok {
		addr := m.Addresses.RESP
		if heir, found := c.heir(id); found {
			addr = "once at " + addr + ", where node " + heir.Short() + " runs now"
		}
		name += " (" + addr + ")"
	}
	return name
}

// List formats a list of nodes for a message.
func (c *Advice) List(ids []ident.NodeID) string {
	var out []string
	for _, id := range ids[:min(len(ids), maxNames)] {
		out = append(out, c.Describe(id))
	}
	if more := len(ids) - len(out); more > 0 {
		out = append(out, fmt.Sprintf("%d more", more))
	}
	return strings.Join(out, ", ")
}

// Undivided reports whether the replica of this node is from before a split of its tablet that other nodes know. The tablet cannot
// be restarted with it alone, because the new tablet may have a leader on another node.
func (c *Advice) Undivided(t uint32) bool {
	g := c.Node.Replica(t)
	return g.Slots() != c.Node.Slots().Range(t) && !g.Splitting()
}
