//go:build soak

package e2e

import (
	"strconv"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// The libraries go on while a single node becomes three with 16 tablets, and while each of the new nodes is killed twice.
func TestSearchLibrariesWhileTheClusterGrows(t *testing.T) {
	installSearchPrograms(t)
	c := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1})
	ctx := within(t, 15*time.Minute, "running the libraries")
	runs := startLibraries(ctx, t, c.Nodes[0])
	runs.awaitRounds(1)
	for range 2 {
		n, err := c.Grow()
		must(t, err)
		must(t, n.WaitReady(ctx))
	}
	healthy(t, c, c.Nodes[0], 3, 2*time.Minute)
	for tablets := 1; tablets < 16; tablets *= 2 {
		ring, err := c.Ring(ctx, c.Nodes[0])
		must(t, err)
		for _, tablet := range ring.TabletList {
			verb(t, c, c.Nodes[0], 0, "split", strconv.Itoa(tablet.Tablet))
		}
		runs.awaitRounds(1)
	}
	for i := range 4 {
		healthy(t, c, c.Nodes[0], 3, 2*time.Minute)
		runs.outlive(c.Nodes[1+i%2])
	}
	runs.finish()
}
