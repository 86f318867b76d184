package family

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
)

const (
	// leastRate is the number of spanning commands a second, on all nodes together, from which a family is learned.
	leastRate = 10
	// MaxProposals bounds the prefixes on which all nodes report, and so the families of one move. A node's status has at most twice as many.
	MaxProposals = 32
	// MaxBytes is the largest size of a family when it is learned.
	MaxBytes = 256 << 20
)

// The setting together chooses whether the cluster learns families. The registry keeps it among the parameters of CONFIG SET.
const (
	Setting      = "together"
	Auto, Manual = "auto", "manual"
)

// Cluster holds the prefixes that stand in the way of a family.
type Cluster struct {
	// Learned are the families, Released those that must not be learned again, and Ruled the prefixes with a policy of the operator.
	Learned, Released, Ruled []string
}

// Admits reports whether a prefix can become a family: it has keys outside the families, and shares none with a released one or a policy.
func (c *Cluster) Admits(prefix string) bool {
	overlaps := func(p string) bool { return strings.HasPrefix(p, prefix) || strings.HasPrefix(prefix, p) }
	return slot.CheckFamily(prefix) == nil && !within(prefix, c.Learned) && !slices.ContainsFunc(c.Released, overlaps) && !slices.ContainsFunc(c.Ruled, overlaps)
}

// within reports whether a prefix begins with one of the others.
func within(prefix string, others []string) bool {
	return slices.ContainsFunc(others, func(p string) bool { return strings.HasPrefix(prefix, p) })
}

// Report returns the first proposals of a node that the cluster admits, for its status.
func (c *Cluster) Report(proposals []Proposal) (report []Proposal) {
	for _, p := range proposals {
		if len(report) < 2*MaxProposals && c.Admits(p.Prefix) {
			report = append(report, p)
		}
	}
	return report
}

// sum is a prefix in the reports of all nodes.
type sum struct {
	Proposal
	nodes int
}

// busiest adds up the reports of the nodes, and returns the busiest prefixes that have enough spanning commands.
func (c *Cluster) busiest(reports [][]Proposal) (list []sum) {
	sums := map[string]sum{}
	for _, p := range slices.Concat(reports...) {
		s := sums[p.Prefix]
		sums[p.Prefix] = sum{Proposal{p.Prefix, s.Rate + min(p.Rate, 1<<32), s.All + min(p.All, 1<<32), s.Tied || p.Tied}, s.nodes + 1}
	}
	for _, s := range sums {
		if s.Rate >= leastRate && c.Admits(s.Prefix) {
			list = append(list, s)
		}
	}
	slices.SortFunc(list, func(a, b sum) int { return busiestFirst(a.Proposal, b.Proposal) })
	return list[:min(len(list), MaxProposals)]
}

// Asked takes the report of each node, and returns the prefixes on which all nodes have to report: the clients of a node that does not
// propose a prefix may use it as a cache.
func (c *Cluster) Asked(reports [][]Proposal) (prefixes []string) {
	for _, s := range c.busiest(reports) {
		prefixes = append(prefixes, s.Prefix)
	}
	return prefixes
}

// Choose takes the report of each node, and returns the families to learn, the busiest one first. Of two prefixes with keys in common it
// takes the shorter one: otherwise its commands would still span.
func (c *Cluster) Choose(reports [][]Proposal) (chosen []Proposal) {
	for _, s := range c.busiest(reports) {
		if s.nodes == len(reports) && 10*s.Rate >= s.All && !s.Tied {
			chosen = append(chosen, s.Proposal)
		}
	}
	all := slices.Clone(chosen)
	chosen = slices.DeleteFunc(chosen, func(p Proposal) bool {
		return slices.ContainsFunc(all, func(o Proposal) bool { return o != p && strings.HasPrefix(p.Prefix, o.Prefix) })
	})
	return chosen[:max(min(len(chosen), slot.MaxFamilies-len(c.Learned)), 0)]
}

// Absorbed returns the families that end because shorter prefixes are learned.
func (c *Cluster) Absorbed(learn []string) (absorbed []string) {
	for _, p := range c.Learned {
		if within(p, learn) {
			absorbed = append(absorbed, p)
		}
	}
	return absorbed
}
