package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

// clusterClientTime is how long each program writes.
const clusterClientTime = 8 * time.Second

// writtenKeys is what a program reports that has written keys and read them back.
type writtenKeys struct {
	Keys     int      `json:"keys"`
	Failures int      `json:"failures"`
	Wrong    []string `json:"wrong"`
}

// The cluster clients of three languages find the leaders, go on when a node is killed, and find every key that they have written.
func TestClusterClients(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 3*time.Minute, "clients of Redis Cluster")
	testEachMaster(ctx, t, c)
	installPrograms(ctx, t)
	seconds := strconv.Itoa(int(clusterClientTime.Seconds()))
	results := map[string]*writtenKeys{"go-redis": {}, "rueidis": {}, "redis-py": {}, "ioredis": {}}
	var wg sync.WaitGroup
	wg.Go(func() { results["go-redis"].withGoRedis(ctx, c.Nodes[0].ClusterAddr) })
	wg.Go(func() { results["rueidis"].withRueidis(ctx, t, c.Nodes[0].ClusterAddr) })
	wg.Go(func() {
		results["redis-py"].with(ctx, t, "/usr/bin/python3", "keys.py", c.Nodes[0].ClusterAddr, seconds)
	})
	wg.Go(func() { results["ioredis"].with(ctx, t, "node", "keys.js", c.Nodes[0].ClusterAddr, seconds) })
	must(t, workload.Sleep(ctx, clusterClientTime/3))
	must(t, c.Nodes[2].Kill())
	must(t, workload.Sleep(ctx, clusterClientTime/3))
	must(t, c.Nodes[2].Start())
	wg.Wait()
	for name, r := range results {
		t.Logf("%s: %d keys, %d failures", name, r.Keys, r.Failures)
		if r.Keys < 100 || len(r.Wrong) > 0 {
			t.Errorf("%s: %d keys, wrong: %q", name, r.Keys, r.Wrong[:min(len(r.Wrong), 10)])
		}
	}
}

// With one tablet, CLUSTER SLOTS has one master. A client that was given only its address finds the next one by the replicas.
// When the old leader takes the lead back, no client runs out of redirections.
func TestClusterClientsFollowTheOnlyLeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1})
	ctx := within(t, time.Minute, "finding the next leader")
	leader := leaderOf(ctx, t, c, "k")
	conn := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{leader.ClusterAddr}})
	defer conn.Close()
	must(t, conn.Set(ctx, "k", 1, 0).Err())
	must(t, leader.Kill())
	var err error
	until(ctx, t, func() bool {
		conn.ReloadState(ctx) // go-redis does that by itself only once a minute
		err = conn.Set(ctx, "k", 2, 0).Err()
		return err == nil
	}, func() string { return fmt.Sprint(err) })
	if size, err := conn.DBSize(ctx).Result(); err != nil || size != 1 {
		t.Errorf("DBSIZE is %d, %v; want 1", size, err)
	}

	other := c.Running()[0]
	must(t, leader.Start())
	for back := false; !back; {
		l, err := c.Lookup(ctx, other, "k")
		must(t, err)
		back = l.Leader != nil && l.Leader.Addr == leader.Addr
		for range 5 {
			fresh := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{other.ClusterAddr}}) // each connection gets a MOVED of its own
			if err := fresh.Get(ctx, "k").Err(); err != nil && strings.HasPrefix(err.Error(), "MOVED") {
				t.Errorf("the client has given up: %v", err)
			}
			fresh.Close()
		}
	}
}

func (r *writtenKeys) with(ctx context.Context, t *testing.T, language, program string, args ...string) {
	cmd := exec.CommandContext(ctx, language, append([]string{program}, args...)...)
	cmd.Dir = "programs"
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, r)
	}
	if err != nil {
		t.Errorf("%s: %v\n%s%s", program, err, out, complaints.Bytes())
	}
}

func (r *writtenKeys) withGoRedis(ctx context.Context, addr string) {
	conn := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{addr}})
	defer conn.Close()
	r.withGo(ctx, "go-redis", func(key string, i int) error { return conn.Set(ctx, key, i, 0).Err() }, func(key string) (int64, error) {
		return conn.Get(ctx, key).Int64()
	})
}

// withRueidis uses a client that asks CLUSTER SHARDS instead of CLUSTER SLOTS.
func (r *writtenKeys) withRueidis(ctx context.Context, t *testing.T, addr string) {
	conn, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{addr}, DisableCache: true, ClusterOption: rueidis.ClusterOption{PreferClusterShards: true}})
	if err != nil {
		t.Errorf("rueidis: %v", err)
		return
	}
	defer conn.Close()
	r.withGo(ctx, "rueidis", func(key string, i int) error {
		return conn.Do(ctx, conn.B().Set().Key(key).Value(strconv.Itoa(i)).Build()).Error()
	}, func(key string) (int64, error) { return conn.Do(ctx, conn.B().Get().Key(key).Build()).AsInt64() })
}

func (r *writtenKeys) withGo(ctx context.Context, name string, set func(key string, i int) error, get func(key string) (int64, error)) {
	k := func(i int) string { return name + ":" + strconv.Itoa(i) }
	for end := time.Now().Add(clusterClientTime); time.Now().Before(end) || r.Keys < 100; {
		if set(k(r.Keys), r.Keys) == nil {
			r.Keys++
			continue
		}
		r.Failures++
		if workload.Sleep(ctx, 20*time.Millisecond) != nil {
			return
		}
	}
	for i := range r.Keys {
		got, err := get(k(i))
		for err != nil && !errors.Is(err, redis.Nil) && !rueidis.IsRedisNil(err) && workload.Sleep(ctx, 20*time.Millisecond) == nil {
			got, err = get(k(i)) // go-redis keeps its map for a minute, and the killed node may still be starting
		}
		if err != nil || got != int64(i) {
			r.Wrong = append(r.Wrong, fmt.Sprintf("%d is %d, %v", i, got, err))
		}
	}
}

// A cluster-aware client adds up what the masters reply to commands on the whole keyspace, so these cover each key once.
func testEachMaster(ctx context.Context, t *testing.T, c *cluster.Cluster) {
	const keys = 500
	conn := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{c.Nodes[1].ClusterAddr}})
	defer conn.Close()
	for i := range keys {
		must(t, conn.Set(ctx, key("counted", i), i, 0).Err())
	}
	size, err := conn.DBSize(ctx).Result()
	if err != nil || size != keys {
		t.Errorf("the masters have %d keys, %v; want %d", size, err, keys)
	}
	var found atomic.Int64
	must(t, conn.ForEachMaster(ctx, func(ctx context.Context, node *redis.Client) error {
		scan := node.Scan(ctx, 0, "counted*", 100).Iterator()
		for range scan.Vals(ctx) {
			found.Add(1)
		}
		return scan.Err()
	}))
	if found.Load() != keys {
		t.Errorf("SCAN at all masters finds %d keys, want %d", found.Load(), keys)
	}
	must(t, conn.ForEachMaster(ctx, func(ctx context.Context, node *redis.Client) error { return node.FlushAll(ctx).Err() }))
	if left := client(t, c.Nodes[0]).DBSize(ctx).Val(); left != 0 {
		t.Errorf("%d keys are left after FLUSHALL at all masters", left)
	}
}
