package e2e

import (
	"strconv"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

// A client with a cache forgets a value soon after any client has changed it through any node, also when the leader has died.
func TestClientSideCaches(t *testing.T) {
	t.Parallel()
	const keys, writes, cacheFor = 20, 60, time.Hour
	c := newCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 2*time.Minute, "clients with caches")
	var readers []rueidis.Client
	for _, n := range c.Nodes[:2] {
		r, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{n.Addr}, ForceSingleClient: true})
		must(t, err)
		defer r.Close()
		readers = append(readers, r)
	}
	k := func(i int) string { return key("cached", i) }
	hits := 0
	read := func(r rueidis.Client, i int) string {
		reply := r.DoCache(ctx, r.B().Get().Key(k(i)).Cache(), cacheFor)
		if reply.IsCacheHit() {
			hits++
		}
		v, err := reply.ToString()
		if err != nil {
			return err.Error()
		}
		return v
	}
	writers := []*redis.Client{client(t, c.Nodes[0]), client(t, c.Nodes[1])}
	values := make([]string, keys)
	for round := range writes {
		if round == writes/2 {
			must(t, c.Nodes[2].Kill()) // leads about a third of the tablets
		}
		i, v := seed.Rand.IntN(keys), strconv.Itoa(round)
		write := func() error { return writers[round%2].Set(ctx, k(i), v, 0).Err() }
		until(ctx, t, func() bool { return write() == nil }, func() string { return write().Error() })
		values[i] = v
		for _, r := range readers {
			read(r, seed.Rand.IntN(keys))
			read(r, i)
			until(ctx, t, func() bool { return read(r, i) == v }, func() string { return "a cache keeps " + read(r, i) + " instead of " + v })
		}
	}
	for i, v := range values {
		for _, r := range readers {
			if got := read(r, i); v != "" && got != v {
				t.Errorf("%s is %s in a cache, and %s in the cluster", k(i), got, v)
			}
		}
	}
	if hits < writes {
		t.Errorf("the caches have answered %d reads only", hits)
	}
}
