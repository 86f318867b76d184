package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// A node answers for its own clients, whether it leads their keys or not: hits and misses count there and nowhere else, and
// MULTI knows there that maxmemory is exceeded.
func TestEveryNodeAnswersForItsClients(t *testing.T) {
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1})
	ctx := within(t, time.Minute, "asking all nodes")
	var conns []*redis.Client
	for _, n := range c.Nodes {
		conns = append(conns, client(t, n))
	}
	must(t, conns[0].HSet(ctx, "there", "field", 1).Err())
	for _, conn := range conns {
		conn.Get(ctx, "before")
		must(t, conn.ConfigResetStat(ctx).Err())
	}
	for _, conn := range conns {
		conn.HGet(ctx, "there", "field")
		conn.HGet(ctx, "there", "other") // a hit, although the reply is that of a miss
		conn.Get(ctx, "missing")
	}
	for i, conn := range conns {
		if info := conn.Info(ctx, "stats").Val(); !strings.Contains(info, "keyspace_hits:2\r\nkeyspace_misses:1\r\n") {
			t.Errorf("node %d: want 2 hits and 1 miss:\n%s", i, info)
		}
	}

	for _, limit := range []string{"1", "0"} {
		must(t, conns[0].ConfigSet(ctx, "maxmemory", limit).Err())
		for _, conn := range conns {
			one := conn.Conn()
			var err error
			until(ctx, t, func() bool {
				one.Do(ctx, "MULTI")
				err = one.Do(ctx, "SET", "k", "v").Err()
				one.Do(ctx, "DISCARD")
				return redis.HasErrorPrefix(err, "OOM") == (limit == "1")
			}, func() string { return fmt.Sprintf("with maxmemory %s, SET after MULTI gives %v", limit, err) })
			must(t, one.Close())
		}
	}
}
