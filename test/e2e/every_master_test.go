package e2e

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// leads reports whether a node is the master of a key, by its own CLUSTER SLOTS.
func leads(ctx context.Context, t *testing.T, node *redis.Client, addr, key string) bool {
	at, err := node.ClusterKeySlot(ctx, key).Result()
	must(t, err)
	//lint:ignore SA1019 clients still ask CLUSTER SLOTS
	return slices.ContainsFunc(node.ClusterSlots(ctx).Val(), func(s redis.ClusterSlot) bool {
		return s.Start <= int(at) && int(at) <= s.End && s.Nodes[0].Addr == addr
	})
}

// Cluster clients ask every master and add up the answers, or subscribe at every master. And a program may rely on a setting at any
// node as soon as one node has confirmed it.
func TestProgramsThatUseEveryNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 16})
	ctx := within(t, 2*time.Minute, "commands for every node")
	var masters, plain []*redis.Client
	for _, n := range c.Nodes {
		master := redis.NewClient(&redis.Options{Addr: n.ClusterAddr})
		defer master.Close()
		masters, plain = append(masters, master), append(plain, client(t, n))
	}
	subscribe := func(t *testing.T, at *redis.Client, channel string) *redis.PubSub {
		s := at.Subscribe(ctx, channel)
		t.Cleanup(func() { must(t, s.Close()) })
		_, err := s.Receive(ctx)
		must(t, err)
		return s
	}

	t.Run("a setting holds at once", func(t *testing.T) {
		for i := range 6 {
			want := strconv.Itoa(100 + i)
			must(t, plain[i%3].ConfigSet(ctx, "slowlog-max-len", want).Err())
			for j, other := range plain {
				if got := other.ConfigGet(ctx, "slowlog-max-len").Val()["slowlog-max-len"]; got != want {
					t.Errorf("node %d has confirmed %s, and node %d has %s", i%3, want, j, got)
				}
			}
		}
	})

	t.Run("subscribers count once", func(t *testing.T) {
		subscribe(t, masters[0], "servers")
		subscribe(t, plain[1], "servers")
		var sum int64
		until(ctx, t, func() bool { // the sum holds while no leader changes
			sum = 0
			for _, master := range masters {
				sum += master.PubSubNumSub(ctx, "servers").Val()["servers"]
			}
			return sum == 2
		}, func() string { return fmt.Sprintf("the masters count %d of 2 subscribers", sum) })
		if n := plain[2].PubSubNumSub(ctx, "servers").Val()["servers"]; n != 2 {
			t.Errorf("--addr counts %d of 2 subscribers", n)
		}
	})

	t.Run("keyspace notifications", func(t *testing.T) {
		const keys, channel = 20, "__keyevent@0__:set"
		must(t, plain[0].ConfigSet(ctx, "notify-keyspace-events", "E$").Err())
		for _, mode := range []struct {
			name  string
			times int64
		}{{"all", 3}, {"own", 1}} {
			verb(t, c, c.Nodes[0], 0, "set", "cluster-events", mode.name)
			whole := subscribe(t, plain[0], channel)
			var parts []*redis.PubSub
			advises := func() bool {
				return strings.Contains(fmt.Sprint(plain[0].Do(ctx, "QUORD.STATUS").Val()), "cluster-events own")
			}
			for _, master := range masters {
				if len(parts) == 1 && advises() {
					t.Errorf("cluster-events %s: the status advises own to a subscriber at one master", mode.name)
				}
				parts = append(parts, subscribe(t, master, channel))
			}
			until(ctx, t, func() bool { return advises() == (mode.times > 1) }, func() string { return "wrong advice with cluster-events " + mode.name })
			var wholes []*redis.PubSub // one at each node: when it has an event, the node has delivered it
			for _, other := range plain[1:] {
				wholes = append(wholes, subscribe(t, other, channel))
			}
			for i := range keys {
				must(t, plain[i%3].Set(ctx, fmt.Sprint("k", i), "v", 0).Err())
				for _, s := range append(wholes, whole) {
					_, err := s.ReceiveMessage(ctx)
					must(t, err)
				}
			}
			var events int64
			for i, s := range parts {
				must(t, masters[i].Publish(ctx, channel, fmt.Sprint("end", i)).Err())
				for {
					m, err := s.ReceiveMessage(ctx)
					must(t, err)
					if m.Payload == fmt.Sprint("end", i) {
						break
					}
					if strings.HasPrefix(m.Payload, "k") {
						events++
					}
				}
			}
			if events != keys*mode.times {
				t.Errorf("cluster-events %s: %d events for %d writes", mode.name, events, keys)
			}
		}
	})

	t.Run("the events of a write across tablets come from the masters of its keys", func(t *testing.T) {
		const keys, channel = 30, "__keyevent@0__:set"
		must(t, plain[0].ConfigSet(ctx, "notify-keyspace-events", "E$").Err())
		verb(t, c, c.Nodes[0], 0, "set", "cluster-events", "own")
		var parts []*redis.PubSub
		for _, master := range masters {
			parts = append(parts, subscribe(t, master, channel))
		}
		var pairs []any
		for i := range keys {
			pairs = append(pairs, fmt.Sprint("m", i), "v")
		}
		var events, foreign int
		until(ctx, t, func() bool { // a leader may change between the write and the read
			must(t, plain[1].MSet(ctx, pairs...).Err())
			events, foreign = 0, 0
			for i, s := range parts {
				must(t, masters[i].Publish(ctx, channel, "end").Err())
				for m := (&redis.Message{}); m.Payload != "end"; {
					var err error
					m, err = s.ReceiveMessage(ctx)
					must(t, err)
					if m.Payload == "end" {
						continue
					}
					if events++; !leads(ctx, t, masters[i], c.Nodes[i].ClusterAddr, m.Payload) {
						foreign++
					}
				}
			}
			return events == keys && foreign == 0
		}, func() string {
			return fmt.Sprintf("%d events for %d keys, %d from another master", events, keys, foreign)
		})
	})

	t.Run("used_memory reaches maxmemory at the limit", func(t *testing.T) {
		share := func(at *redis.Client) float64 {
			used, err := strconv.ParseFloat(at.InfoMap(ctx, "memory").Item("Memory", "used_memory"), 64)
			must(t, err)
			return used / (1 << 20)
		}
		must(t, plain[0].ConfigSet(ctx, "maxmemory", "1mb").Err())
		if s := share(plain[1]); s > 0.05 {
			t.Errorf("a cluster with a few short keys has used %.2f of maxmemory", s)
		}
		var err error
		for i := 0; err == nil; i++ {
			err = plain[0].Set(ctx, fmt.Sprint("long", i), strings.Repeat("x", 20_000), 0).Err()
		}
		if !strings.HasPrefix(err.Error(), "OOM") {
			t.Fatal(err)
		}
		var s float64
		until(ctx, t, func() bool { s = share(plain[0]); return s >= 1 }, func() string { return fmt.Sprintf("%.2f of maxmemory is used at OOM", s) })
	})
}
