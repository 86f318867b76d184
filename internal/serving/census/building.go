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
	// firstSummary is the time that a node gets to tell of its first shards.
	firstSummary = 5 * time.Second
)

// build holds the first and the latest time at which a process of a node was taken to be building.
type build struct {
	boot        uint64
	since, seen time.Duration
}

// Builds reports whether another node has shards that it has never completed, by the summary in its status. Searches would wait for them
// if that node led their tablets.
func (c *Census) Builds(id ident.NodeID) bool { return c.buildsOrIsSilent(id, 0) }

// MayBuild is like Builds for a node that has a replica with indexes. After its start or its first copy, it has not told of any shards yet.
func (c *Census) MayBuild(id ident.NodeID) bool {
	return c.buildsOrIsSilent(id, c.node.Links.Wait(firstSummary, 2))
}

// buildsOrIsSilent takes a node without a summary to be building for the time silence.
func (c *Census) buildsOrIsSilent(id ident.NodeID, silence time.Duration) bool {
	n, live := c.node.Members.Node(id)
	if !live {
		return false
	}
	now, longest := c.node.Now, longestBuild
	if s, ok := decodeSummary(n.Status.Search); !ok {
		longest = silence
	} else if s.fitting.Built >= float64(s.fitting.Replicas) {
		delete(c.builds, id)
		return false
	}
	if longest == 0 {
		return false
	}
	b, known := c.builds[id]
	if !known || b.boot != n.Boot || now > b.seen+forgetBuild {
		b.since = now
	}
	c.builds[id] = build{n.Boot, b.since, now}
	return now < b.since+longest
}
