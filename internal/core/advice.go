package core

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/ident"
)

// missingVoters returns the disconnected voters of a group that has no majority without them. It returns none if the
// group has a majority, or if this node holds no replica of it, since hints about other groups may be old.
func (c *Core) missingVoters(p *tabletState) (away []ident.NodeID) {
	if p.group == nil || !p.group.Initialized() || !c.router.LacksMajority(p.id) {
		return nil
	}
	for _, r := range p.group.Descriptor().Replicas {
		if r.Role.Votes() && !c.members.Live(r.Node) {
			away = append(away, r.Node)
		}
	}
	return away
}

// majorityAdvice names the disconnected nodes that leave tablets without a majority, and the operator's next step. It
// returns "" if all groups of this node have a majority.
func (c *Core) majorityAdvice() string {
	var away []ident.NodeID
	var bereft []uint32
	undivided := false
	note := func(p *tabletState) (lacks bool) {
		for _, n := range c.missingVoters(p) {
			lacks = true
			if !slices.Contains(away, n) {
				away = append(away, n)
			}
		}
		return lacks
	}
	system := note(c.system)
	for _, p := range c.tablets {
		if note(p) {
			bereft = append(bereft, p.id)
			undivided = undivided || c.undivided(p)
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
		groups = append(groups, plural(len(bereft), "tablet", "tablets")+" ("+tabletList(bereft)+")")
	}
	verb := "have"
	if system && len(bereft) == 0 || !system && len(bereft) == 1 {
		verb = "has"
	}
	text := fmt.Sprintf("%s %s lost the majority of the replicas: start %s again. If their disks are lost for good, ",
		strings.Join(groups, " and "), verb, c.nodeList(away))
	if system || undivided {
		return text + recoverAll
	}
	return text + fmt.Sprintf("`quord recover --tablet %d` goes on with the replica that is left", bereft[0])
}

// recoverAll is the advice if no tablet can be recovered by itself.
const recoverAll = "stop all nodes, and `quord recover --dir` goes on with the directories that are left"

// absenceAdvice returns advice about tablets without a leader of which this node holds no replica. It returns "" if all
// members are connected, or if the others are past --replace-after and too few to cost a tablet its majority. A tablet
// then only seems to lack a leader, because its new one has not reported yet.
func (c *Core) absenceAdvice() string {
	var away []ident.NodeID
	replaced := true
	for _, id := range c.members.Members() {
		if !c.members.Live(id) {
			away = append(away, id)
			m, ok := c.members.Registry().Member(id)
			replaced = replaced && ok && !c.members.CanHold(&m)
		}
	}
	if replaced && 2*len(away) < c.members.Registry().Settings().Replicas {
		return ""
	}
	return fmt.Sprintf("tablets without a leader may need %s: start them again. If their disks are lost for good, `quord status` at the other nodes names the tablets and the way to recover them", c.nodeList(away))
}

// plural returns a number with a noun.
func plural(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return strconv.Itoa(n) + " " + many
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

// describe returns a node's short identifier and address, for messages.
func (c *Core) describe(id ident.NodeID) string {
	name := "node " + id.Short()
	if m, ok := c.members.Registry().Member(id); ok {
		name += " (" + m.Addresses.RESP + ")"
	}
	return name
}

// nodeList formats a list of nodes for a message.
func (c *Core) nodeList(ids []ident.NodeID) string {
	var out []string
	for _, id := range ids[:min(len(ids), maxNames)] {
		out = append(out, c.describe(id))
	}
	if more := len(ids) - len(out); more > 0 {
		out = append(out, fmt.Sprintf("%d more", more))
	}
	return strings.Join(out, ", ")
}

// groupName returns the name of a tablet's group in messages.
func groupName(t uint32) string {
	if t == System {
		return "the system group, which records the members,"
	}
	return fmt.Sprintf("tablet %d", t)
}
