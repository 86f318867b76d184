package survey

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/ident"
)

// maxNamed bounds the number of nodes that a sentence lists.
const maxNamed = 5

// Why explains why the cluster cannot bear the loss and what would help; "" if it can. name formats a node for people.
func (l *Loss) Why(name func(ident.NodeID) string) string {
	if l.None() {
		return ""
	}
	var why []string
	if l.Leaderless > 0 {
		why = append(why, l.of(l.Leaderless, "has", "have")+" no leader")
	}
	if l.System.Leaderless {
		why = append(why, "the system group, which records the members, has no leader")
	}
	if l.LosingMajority > 0 {
		why = append(why, l.of(l.LosingMajority, "would lose its", "would lose their")+" majority of up-to-date replicas with this node")
	}
	if l.System.LosesMajority {
		why = append(why, "the system group, which records the members, would lose its majority with this node")
	}
	if len(why) == 0 { // a tablet still has a leader, but is about to lose its majority
		why = append(why, "too few replicas of some tablets lie on members of the cluster")
	}
	text := strings.Join(why, ", and ")
	if len(l.Absent) > 0 {
		text += "; these nodes are away, and their return would help: " + names(l.Absent, name)
	}
	if len(l.Behind) > 0 {
		text += "; these nodes have yet to catch up: " + names(l.Behind, name)
	}
	if len(l.Absent)+len(l.Behind) == 0 {
		switch {
		case l.Lost:
			text += "; a majority of their replicas is gone for good, see `quord recover`"
		case l.Unrecoverable > 0 || l.System.Unrecoverable:
			text += "; too few other nodes have replicas: add a node, or wait until a new one has its replicas"
		default:
			text += "; replicas are being moved or a leader is being elected: try again in a few seconds"
		}
	}
	return text
}

// Cost describes the data that is lost if the node never returns.
func (l *Loss) Cost() string {
	var lost []string
	if l.Unrecoverable > 0 {
		lost = append(lost, l.of(l.Unrecoverable, "loses its", "lose their")+" last majority for good: no key there can be read or written again, "+
			"unless `quord recover` restores them from the replicas that are left")
	}
	if l.System.Unrecoverable {
		lost = append(lost, "the system group loses its last majority for good: no node can join, leave or be removed again without `quord recover`")
	}
	switch {
	case len(lost) > 0:
	case l.Leaderless > 0 || l.System.Leaderless:
		return "nothing is lost for good, as long as the other nodes that are away come back"
	default:
		return "nothing is lost for good"
	}
	return strings.Join(lost, "; ")
}

// of formats a count with its verb: "3 of 16 tablets have".
func (l *Loss) of(n int, one, many string) string {
	verb := many
	if n == 1 {
		verb = one
	}
	return fmt.Sprintf("%d of %d tablets %s", n, l.Tablets, verb)
}

func names(helps []Help, name func(ident.NodeID) string) string {
	var out []string
	for _, h := range helps[:min(len(helps), maxNamed)] {
		out = append(out, name(h.Node))
	}
	if more := len(helps) - maxNamed; more > 0 {
		out = append(out, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(out, ", ")
}
