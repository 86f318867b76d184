package census

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

const (
	// longestBuild is how long Builds reports one build. A node that never ends it must not keep others from leaving.
	longestBuild = 10 * time.Minute
	// forgetBuild is the time without a question after which a build counts as a new one.
	forgetBuild = time.Minute
)

// build holds the first and the latest time at which Builds has found a node building.
type build struct{ since, seen time.Duration }

// Builds reports whether another node has shards that it has never completed, by the summary in its status. Searches would wait for them
// if that node led their tablets.
func (c *Census) Builds(id ident.NodeID) bool {
	n, _ := c.node.Members.Node(id)
	if s, ok := decodeSummary(n.Status.Search); !ok || s.fitting.Built >= float64(s.fitting.Replicas) {
		delete(c.builds, id)
		return false
	}
	now := c.node.Now
	b, known := c.builds[id]
	if !known || now > b.seen+forgetBuild {
		b.since = now
	}
	c.builds[id] = build{b.since, now}
	return now < b.since+longestBuild
}
