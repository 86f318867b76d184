//go:build soak

package upgrade

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// A large tablet moves from the last release to today's binary, which ingests it, and back. The release also opens the ingested tables.
func TestLargeTabletsMoveBetweenVersions(t *testing.T) {
	const keys = 200
	value := func(i int) string {
		b := make([]byte, 100<<10)
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(b) // never fails
		return string(b)
	}
	release, err := cluster.Release(cluster.LastRelease)
	must(t, err)
	today, err := cluster.Binary()
	must(t, err)
	c := prepare(t, cluster.Config{Nodes: 1, Replicas: 1, Release: cluster.LastRelease})
	must(t, c.StartAll(step(t, "starting the release")))
	n := c.Nodes[0]
	client := connect(t, n, 0)
	for i := range keys {
		must(t, client.Set(step(t, "filling"), fmt.Sprint(i), value(i), 0).Err())
	}
	check := func(when string) {
		t.Helper()
		client := connect(t, n, 0)
		for i := range keys {
			if got, err := client.Get(step(t, "reading"), fmt.Sprint(i)).Result(); got != value(i) {
				t.Fatalf("%s, key %d has %d wrong bytes: %v", when, i, len(got), err)
			}
		}
	}
	move := func(binary string) {
		t.Helper()
		c.Use(binary)
		next, err := c.Grow()
		must(t, err)
		must(t, next.WaitReady(step(t, "joining")))
		quord(t, c, n, "leave")
		n = next
	}
	move(today)
	check("after the copy from the release")
	must(t, n.Restart(step(t, "going back"), release))
	check("after the rollback")
	must(t, n.Restart(step(t, "upgrading"), today))
	move(release)
	check("after the copy to the release")
}
