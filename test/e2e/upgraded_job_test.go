//go:build soak

package e2e

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/test/cluster"
)

// The main job holds for a cluster that began with the last release. Its nodes are upgraded one by one, and the
// format is raised, while the files are stored.
func TestMainJobOnUpgradedCluster(t *testing.T) {
	today, err := cluster.Binary()
	must(t, err)
	_, err = cluster.Release(cluster.LastRelease) // build now, so that the start does not include it
	must(t, err)
	j := newJob(t, cluster.LastRelease)
	j.c.Use(today)
	j.run(func() { j.loadAndUpgrade(today) })
}

// loadAndUpgrade stores the files through n1. One share of them is stored while a node stops, one while it starts, one
// while the format is raised, and the last one while n3 is killed.
func (j *job) loadAndUpgrade(today string) {
	ctx := within(j.T, 10*time.Minute, "storing the files")
	shares := 2*len(j.c.Nodes) + 3
	share := j.files.Len()/shares + 1
	next, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		ended <- j.files.Load(ctx, j.c.Nodes[0].Addr, 8, func(n int) {
			if n%share == 0 && n < j.files.Len() {
				select {
				case <-next:
				case <-ctx.Done():
				}
			}
		})
	}()
	storeShare := func() {
		select {
		case next <- struct{}{}:
		case err := <-ended:
			j.Fatalf("storing the files has ended early: %v", err)
		}
	}

	for _, n := range j.c.Nodes {
		storeShare()
		must(j.T, n.Terminate(ctx))
		n.Use(today)
		must(j.T, n.Start())
		storeShare()
		must(j.T, n.WaitReady(ctx))
		healthy(j.T, j.c, n, len(j.c.Nodes), 2*time.Minute)
		stored, _ := j.files.Acked()
		j.say("%s is upgraded from %s after %d of %d files", n.Name, cluster.LastRelease, stored, j.files.Len())
	}
	storeShare()
	must(j.T, j.c.Raise(ctx, j.c.Nodes[0], int(format.Newest)))
	j.say("all tablets have format %d", format.Newest)
	storeShare()
	j.kill(j.c.Nodes[2])
	must(j.T, <-ended)
	if stored, _ := j.files.Acked(); stored != j.files.Len() {
		j.Fatalf("%d of %d files were acknowledged", stored, j.files.Len())
	}
}
