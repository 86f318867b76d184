package family

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
)

const (
	// leastRate is the number of spanning commands a second, on all nodes together, from which a family is learned.
	leastRate = 10
	// MaxProposals bounds the proposals in a node's status, and the families of one move.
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
		if len(report) < MaxProposals && c.Admits(p.Prefix) {
			report = append(report, p)
		}
	}
	return report
}

// Choose takes the reports of all nodes, and returns the families to learn, the busiest one first. Of two prefixes with keys in common it
// takes the shorter one: otherwise its commands would still span.
func (c *Cluster) Choose(reported []Proposal) (chosen []Proposal) {
	rates := map[string]uint64{}
	for _, p := range reported {
		rates[p.Prefix] += min(p.Rate, 1<<32)
	}
	for prefix, rate := range rates {
		if rate >= leastRate && c.Admits(prefix) {
			chosen = append(chosen, Proposal{prefix, rate})
		}
	}
	all := slices.Clone(chosen)
	chosen = slices.DeleteFunc(chosen, func(p Proposal) bool {
		return slices.ContainsFunc(all, func(o Proposal) bool { return o != p && strings.HasPrefix(p.Prefix, o.Prefix) })
	})
	slices.SortFunc(chosen, busiestFirst)
	return chosen[:max(min(len(chosen), MaxProposals, slot.MaxFamilies-len(c.Learned)), 0)]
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
