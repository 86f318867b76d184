package upgrade

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// gainsOfFormat6 is like gainsOfFormat2, for the rules of an index, weights and new settings.
func gainsOfFormat6(t *testing.T, c *cluster.Cluster, n *cluster.Node) (lines []string) {
	t.Helper()
	r := reader{t, step(t, "reading weights and settings"), connect(t, n, 0), "(none)"}
	eventually(t, "a search", func() error {
		found, err := r.c.Do(r.ctx, "ft.search", "recent", "*", "nocontent", "sortby", "year").Result()
		lines = []string{fmt.Sprint("the filtered index has ", found)}
		return err
	})
	ring, err := c.Ring(r.ctx, n)
	must(t, err)
	var weights []float64
	for _, member := range ring.Nodes {
		weights = append(weights, member.Weight)
	}
	slices.Sort(weights)
	return append(lines, fmt.Sprint("cluster: weights ", weights),
		fmt.Sprint("setting ", got(r, r.c.ConfigGet(r.ctx, "redis-version"))), fmt.Sprint("setting ", got(r, r.c.ConfigGet(r.ctx, "notify-keyspace-events"))))
}
