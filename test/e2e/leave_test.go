package e2e

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// The clients of a node that leaves get the result of each write that it has taken, and then a closed connection.
func TestALeavingNodeLetsItsClientsFinish(t *testing.T) {
	t.Parallel()
	ctx := within(t, 2*time.Minute, "leaving under load")
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 2})
	leaver, stays := c.Nodes[2], client(t, c.Nodes[0])
	healthy(t, c, leaver, 3, time.Minute)
	var writers sync.WaitGroup
	for i := range 8 {
		conn := redis.NewClient(&redis.Options{Addr: leaver.Addr, MaxRetries: -1, ReadTimeout: time.Minute})
		key := fmt.Sprint("counter", i)
		acknowledged, err := conn.Incr(ctx, key).Result()
		must(t, err)
		writers.Go(func() {
			defer conn.Close()
			for err = conn.Incr(ctx, key).Err(); err == nil; err = conn.Incr(ctx, key).Err() {
				acknowledged++
			}
			if _, isReply := errors.AsType[redis.Error](err); isReply {
				t.Errorf("a write answers %v", err)
			}
			if stored, err := stays.Get(ctx, key).Int64(); err != nil || stored != acknowledged {
				t.Errorf("%d increments were acknowledged, and the counter is %d, %v", acknowledged, stored, err)
			}
		})
	}
	defer writers.Wait()
	stdout, stderr, code, err := c.Quord(ctx, leaver, "leave")
	if err != nil || code != 0 {
		t.Errorf("quord leave: exit code %d, %v\n%s%s", code, err, stdout, stderr)
	}
	if code, err := leaver.WaitExit(ctx); err != nil || code != 0 {
		t.Errorf("the node ends with %d, %v", code, err)
	}
}
