package differential

import (
	"bufio"
	"context"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/test/cluster"
)

// ringCommands is the number of commands sent to a real cluster. It is small because each command costs several fsyncs.
const ringCommands = 1500

func TestMain(m *testing.M) {
	os.Exit(cluster.RunTests(m.Run))
}

// A cluster must reply like Redis too: sessions, forwarding, the log and the conversion of replies may all add errors
// to a correct evaluation. Each command goes to another node of a cluster of three.
func TestRingAgreesWithRedis(t *testing.T) {
	short.Skip(t, short.Program)
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	c := startCluster(ctx, t, cluster.Config{Nodes: 3, Tablets: 16, Flags: []string{"--max-value", "1MiB"}})
	nodes := make([]*Redis, len(c.Nodes))
	for i, n := range c.Nodes {
		nodes[i] = dialNode(t, n.Addr)
	}
	redis := newTestRedis(t)
	t.Run("commands of operators", func(t *testing.T) { compareOperators(t, redis, nodes) })
	t.Run("caches with NOLOOP", func(t *testing.T) { checkNoLoop(t, nodes) })
	t.Run("publish and subscribe", func(t *testing.T) { comparePubSub(t, redis, nodes) })
	t.Run("keys of one slot", func(t *testing.T) {
		compareRing(t, redis, nodes, gen.Config{Seed: *seed, UpTo: gen.Redis70, Tag: "tag"}, ringCommands)
	})
	t.Run("keys of many slots", func(t *testing.T) {
		compareRing(t, redis, nodes, gen.Config{Seed: *seed + 1, UpTo: gen.Redis70, Keys: 12}, ringCommands)
	})
	for _, group := range gen.Collections() {
		t.Run(group+" in many slots", func(t *testing.T) {
			compareRing(t, redis, nodes, gen.Config{Seed: *seed + 2, UpTo: gen.Redis70, Group: group}, ringCommands/5)
		})
	}
	// By now the leaders are spread over the nodes: while another node takes over, events may change their order.
	t.Run("keyspace notifications", func(t *testing.T) { compareRingEvents(t, redis, nodes) })
}

// startCluster starts real nodes for the time of a test.
func startCluster(ctx context.Context, t *testing.T, cfg cluster.Config) *cluster.Cluster {
	t.Helper()
	c, err := cluster.Start(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			c.Stop()
			t.Logf("directories and logs are kept in %s", c.Dir)
			return
		}
		if err := c.Remove(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// operators are commands about the server. The same replies, errors among them, are expected from Redis and from a node.
var operators = []string{
	"CONFIG SET maxmemory 100mb", "CONFIG GET maxmemory", "CONFIG SET maxmemory 1x", "CONFIG SET maxmemory 1gx", "CONFIG SET maxmemory -1",
	"CONFIG SET maxmemory 2G maxmemory-policy Allkeys-random", "CONFIG GET maxmemory", "CONFIG GET maxmemory-policy", "CONFIG SET maxmemory 0 maxmemory-policy noeviction",
	"CONFIG SET maxmemory-policy lru", "CONFIG SET maxmemory-samples 0", "CONFIG SET lfu-log-factor -1", "CONFIG GET lfu-decay-time",
	"CONFIG SET notify-keyspace-events Elg", "CONFIG GET notify-keyspace-events", "CONFIG SET notify-keyspace-events mxeKt$hzsnlgE", "CONFIG GET notify-keyspace-events",
	"CONFIG SET notify-keyspace-events Kq", "CONFIG SET notify-keyspace-events A", "CONFIG GET notify-keyspace-events",
	"CONFIG SET slowlog-max-len x", "CONFIG SET slowlog-log-slower-than -2", "CONFIG SET timeout -1",
	"CONFIG SET timeout 99999999999", "CONFIG SET timeout 1.5", "CONFIG SET latency-tracking maybe", "CONFIG SET cluster-enabled yes",
	"CONFIG SET latency-tracking-info-percentiles 50,x", "CONFIG SET latency-tracking-info-percentiles 101", "CONFIG SET nosuch 1",
	"CONFIG SET timeout 1 timeout 2", "CONFIG SET latency-monitor-threshold -1", "CONFIG SET timeout", "CONFIG SET timeout 1 x",
	"CONFIG SET slowlog-log-slower-than -1 slowlog-max-len 9 timeout 500", "CONFIG GET slowlog-log-slower-than", "CONFIG GET timeout",
	"CONFIG GET slowlog-max-len", "CONFIG GET latency-tracking", "CONFIG GET latency-tracking-info*", "CONFIG SET latency-monitor-threshold 90000", "CONFIG GET latency-monitor*",
	"CONFIG SET latency-monitor-threshold 0 timeout 0", "SLOWLOG RESET", "SLOWLOG LEN", "SLOWLOG GET", "SLOWLOG GET x",
	"SLOWLOG GET -2", "SLOWLOG GET 1 2", "SLOWLOG nosuch", "SLOWLOG", "LATENCY LATEST", "LATENCY HISTORY x", "LATENCY HISTORY",
	"LATENCY GRAPH x", "LATENCY RESET", "LATENCY RESET x", "LATENCY HISTOGRAM nosuch", "LATENCY", "CLIENT PAUSE x", "CLIENT PAUSE -1",
	"CLIENT PAUSE 10 foo", "CLIENT PAUSE 1", "CLIENT PAUSE 1 WRITE", "CLIENT PAUSE", "CLIENT UNPAUSE", "CLIENT UNPAUSE x",
	"CLIENT NO-EVICT x", "CLIENT NO-EVICT on", "CLIENT NO-EVICT off", "MEMORY PURGE", "MEMORY nosuch", "MEMORY USAGE", "MEMORY USAGE nosuch",
	"OBJECT", "OBJECT ENCODING", "OBJECT nosuch x", "RANDOMKEY x",
}

// Dashboards and scripts of operators get the same replies as from Redis, and a setting is in force on every node.
func compareOperators(t *testing.T, redis *Redis, nodes []*Redis) {
	for _, line := range operators {
		words := strings.Fields(line)
		want := do(t, redis, words...)
		if got := do(t, nodes[0], words...); string(got) != string(want) {
			t.Errorf("%s\nredis: %q\nring:  %q", line, want, got)
		}
	}
	do(t, nodes[1], "CONFIG", "SET", "slowlog-max-len", "77")
	for i, node := range nodes {
		want := "%1\r\n$15\r\nslowlog-max-len\r\n$2\r\n77\r\n"
		for begin := time.Now(); string(do(t, node, "CONFIG", "GET", "slowlog-max-len")) != want; time.Sleep(10 * time.Millisecond) {
			if time.Since(begin) > 10*time.Second {
				t.Fatalf("node %d does not use a setting", i)
			}
		}
	}
}

// dialNode connects to a node in RESP3, as StartRedis does to Redis.
func dialNode(t *testing.T, addr string) *Redis {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
	})
	r := &Redis{conn: conn, r: bufio.NewReaderSize(conn, 1<<16)}
	do(t, r, "HELLO", "3")
	return r
}

func compareRing(t *testing.T, redis *Redis, nodes []*Redis, cfg gen.Config, commands int) {
	do(t, redis, "FLUSHALL")
	do(t, nodes[0], "FLUSHALL")
	do(t, redis, "FUNCTION", "LOAD", "REPLACE", gen.Library)
	do(t, nodes[0], "FUNCTION", "LOAD", "REPLACE", gen.Library)
	for _, r := range append(nodes, redis) {
		do(t, r, "SELECT", "0")
	}
	cfg.Now, cfg.MaxValue, cfg.Databases = time.Now().UnixMilli(), maxValue, true
	if cfg.Group == "stream" {
		cfg.Without = []string{"dump"} // a payload has the counts that withoutLags hides
	}
	sequence := gen.New(cfg)
	var history [][][]byte
	for i := range commands {
		args := sequence.Next()
		history = append(history, args)
		want, err := redis.Do(args)
		if err != nil {
			t.Fatalf("command %d, %s: %v", i, gen.Format(args), err)
		}
		if isSelect(args) {
			for _, n := range nodes {
				do(t, n, words(args)...)
			}
		}
		got, err := nodes[i%len(nodes)].Do(args)
		if err != nil {
			t.Fatalf("command %d, %s, node %d: %v", i, gen.Format(args), i%len(nodes), err)
		}
		if !gen.Same(args, withoutLags(want), withoutLags(got)) {
			t.Fatalf("command %d of seed %d differs from Redis:\n%s\nredis: %s\nring:  %s\nbefore that:\n%s",
				i, cfg.Seed, gen.Format(args), shorten(want), shorten(got), concerning(history))
		}
	}
}

func words(args [][]byte) []string {
	s := make([]string, len(args))
	for i, a := range args {
		s[i] = string(a)
	}
	return s
}
