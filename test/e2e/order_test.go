package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// By default, no client sees a pointer before its page. The status names the setting that gives this up for speed.
func TestPipelinesKeepTheirOrder(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 8})
	ctx, n := within(t, 3*time.Minute, "the pipelines"), c.Nodes[0]
	writer, reader := client(t, n), client(t, c.Nodes[1])

	writing, written := context.WithCancel(ctx)
	var reading sync.WaitGroup
	seen := 0
	reading.Go(func() {
		for writing.Err() == nil {
			if page := reader.Get(ctx, "current").Val(); page != "" {
				seen++
				if found, err := reader.Exists(ctx, page).Result(); found != 1 {
					t.Errorf("a reader has found the pointer to %s, but no page: %v", page, err)
				}
			}
		}
	})
	for i := range 300 {
		page, p := fmt.Sprint("page:", i), writer.Pipeline()
		p.HSet(ctx, page, "text", i)
		p.Set(ctx, "current", page, 0)
		if _, err := p.Exec(ctx); err != nil {
			t.Error(err)
			break
		}
	}
	written()
	if reading.Wait(); seen == 0 {
		t.Error("the reader has seen no pointer")
	}

	// load returns how many commands of a bulk load have reached the coordinator.
	load := func(to *redis.Client, key string) float64 {
		t.Helper()
		before := totalOf(sumOfMetric(ctx, t, c.Nodes, "quord_coordinator_commands_total"))
		p := to.Pipeline()
		for i := range 500 {
			p.Set(ctx, fmt.Sprint(key, i), i, 0)
		}
		_, _ = p.Exec(ctx) // --cluster-addr answers MOVED for the keys of other nodes
		return totalOf(sumOfMetric(ctx, t, c.Nodes, "quord_coordinator_commands_total")) - before
	}
	aware := workload.NewClient(n.ClusterAddr, 1)
	defer aware.Close()
	if got := load(aware, "aware:"); got > 0 {
		t.Errorf("the coordinator has executed %v commands of a client at --cluster-addr", got)
	}
	quord := func(args ...string) string {
		t.Helper()
		out, _, _, err := c.Quord(ctx, n, args...)
		must(t, err)
		return string(out)
	}
	for !strings.Contains(quord("status"), "`quord set pipelines parallel`") {
		if got := load(writer, "ordered:"); got < 490 {
			t.Fatalf("the coordinator has executed %v of 500 ordered writes", got)
		}
	}
	for _, order := range []string{"parallel", "independent", "parallel", "ordered"} {
		quord("set", "pipelines", order)
		s, err := c.Status(ctx, n)
		must(t, err)
		if got := load(writer, "bulk:"); s.Settings.Pipelines != order || got == 0 != (order == "parallel") {
			t.Errorf("after `set pipelines %s`, the status has %s, and the coordinator executes %v of 500 writes", order, s.Settings.Pipelines, got)
		}
	}
}
