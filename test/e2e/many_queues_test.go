package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// Sidekiq shuffles its weighted queues for each BRPOP, and Celery rotates its queues. Each job runs once, and costs the nodes little work.
// The work is counted in allocations, which do not depend on the load of the machine.
func TestWorkersOnManyQueues(t *testing.T) {
	t.Parallel()
	const jobs, allocations = 100, 12_000 // for a job and a tablet
	sidekiq := []string{"sidekiq", "-r", "./programs/weighted_sidekiq.rb", "-c", "200"}
	for i := range 20 {
		sidekiq = append(sidekiq, "-q", fmt.Sprintf("queue%d,%d", i, 1+i%3))
	}
	for _, tablets := range []int{1, 4} {
		c := newCluster(t, cluster.Config{Nodes: 3, Tablets: tablets})
		for _, p := range []struct {
			name    string
			command []string
		}{
			{"Sidekiq", sidekiq},
			{"Celery", append([]string{"/usr/bin/python3", "programs/many_queues.py"}, c.Addresses()...)},
		} {
			ctx, begun := within(t, 2*time.Minute, p.name), time.Now()
			_, other, err := c.Leader(ctx, "queue:queue0")
			must(t, err)
			before, err := c.Metric(ctx, "go_memstats_mallocs_total")
			must(t, err)
			cmd := exec.CommandContext(ctx, p.command[0], p.command[1:]...)
			cmd.Env, cmd.WaitDelay = append(os.Environ(), "ADDRESS="+other.Addr, fmt.Sprint("JOBS=", jobs)), time.Second
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%s with %d tablets: %v\n%s", p.name, tablets, err, out)
			}
			after, err := c.Metric(ctx, "go_memstats_mallocs_total")
			must(t, err)
			each, limit := int(after-before)/jobs, tablets*allocations
			t.Logf("%s with %d tablets has taken %s, and %d allocations for a job", p.name, tablets, took(begun), each)
			if each > limit {
				t.Errorf("want at most %d allocations", limit)
			}
		}
	}
}
