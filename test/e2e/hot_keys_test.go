package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// sumOfMetric returns for each node the sum of a metric over its labels.
func sumOfMetric(ctx context.Context, t *testing.T, nodes []*cluster.Node, name string) []float64 {
	t.Helper()
	sums := make([]float64, len(nodes))
	for i, n := range nodes {
		body, _, err := n.HTTP(ctx, "/metrics")
		must(t, err)
		for line := range strings.Lines(string(body)) {
			if words := strings.Fields(line); strings.HasPrefix(line, name+" ") || strings.HasPrefix(line, name+"{") {
				value, err := strconv.ParseFloat(words[len(words)-1], 64)
				must(t, err)
				sums[i] += value
			}
		}
		if strings.Contains(string(body), "headline") {
			t.Errorf("the metrics of %s name a key", n.Name)
		}
	}
	return sums
}

func totalOf(values []float64) (sum float64) {
	for _, v := range values {
		sum += v
	}
	return sum
}

// Clients at nine nodes send 90 % of their reads to one key. At the default level its leader evaluates them. At the level stale, no node
// evaluates more than 1.5 times the mean. The status names the key, and the copies follow its changes and its expiry.
func TestAHotKeyOnNineNodes(t *testing.T) {
	const key, nodes, tablets = "news:headline\x1b[2J", 9, 32
	c := newCluster(t, cluster.Config{Nodes: nodes, Tablets: tablets})
	ctx := within(t, 4*time.Minute, "a hot key on nine nodes")
	until(ctx, t, func() bool {
		led, held := sumOfMetric(ctx, t, c.Nodes, "quord_tablets_led"), sumOfMetric(ctx, t, c.Nodes, "quord_tablets_held")
		return totalOf(led) >= tablets && slices.Max(held) <= totalOf(led)/2 && totalOf(held) == 3*totalOf(led)
	}, func() string { return "the tablets are not spread over the nodes" })
	var clients []*redis.Client
	for _, n := range c.Nodes {
		clients = append(clients, client(t, n))
	}
	must(t, clients[0].Set(ctx, key, "first", 0).Err())

	// round sends a pipeline to each node, and returns the distinct values of the key.
	chance := rand.New(rand.NewPCG(1, 1))
	round := func() (values []string) {
		for _, db := range clients {
			p := db.Pipeline()
			var ofKey []*redis.StringCmd
			for i := range 100 {
				if i%10 == 0 {
					p.Exists(ctx, fmt.Sprint("news:", chance.IntN(100_000)))
				} else {
					ofKey = append(ofKey, p.Get(ctx, key))
				}
			}
			if _, err := p.Exec(ctx); err != redis.Nil {
				must(t, err)
			}
			for _, get := range ofKey {
				values = append(values, get.Val())
			}
		}
		slices.Sort(values)
		return slices.Compact(values)
	}
	busiest := func(level string) float64 {
		before := sumOfMetric(ctx, t, c.Nodes, "quord_keys_read_total")
		for range 40 {
			round()
		}
		read := sumOfMetric(ctx, t, c.Nodes, "quord_keys_read_total")
		for i := range read {
			read[i] -= before[i]
		}
		if totalOf(read) < 40*100*nodes {
			t.Errorf("the metrics miss some reads: %v", read)
		}
		ratio := slices.Max(read) * nodes / totalOf(read)
		t.Logf("at the level %s the nodes evaluate %v reads; the busiest one %.2f times the mean", level, read, ratio)
		return ratio
	}
	if ratio := busiest("leader"); ratio < 3 || totalOf(sumOfMetric(ctx, t, c.Nodes, "quord_hot_fetches_total")) > 0 {
		t.Error("at the default level, other nodes than the leader evaluate the reads")
	}

	verb(t, c, c.Nodes[0], 0, "keyspace", "set", "news:", "--read", "stale=1m")
	var hottest admin.HotKey
	until(ctx, t, func() bool {
		round()
		s, err := c.Status(ctx, c.Nodes[0])
		if err == nil && len(s.HotKeys) > 0 {
			hottest = s.HotKeys[0]
		}
		return hottest.Key == key && hottest.Copies == nodes-3 && hottest.ReadsPerSecond > 0
	}, func() string { return fmt.Sprintf("the hottest key is %+v", hottest) })
	if ratio := busiest("stale"); ratio > 1.5 {
		t.Errorf("a node evaluates %.2f times the mean", ratio)
	}
	until(ctx, t, func() bool {
		round()
		text, _, _, err := c.Quord(ctx, c.Nodes[1], "status")
		must(t, err)
		return strings.Contains(string(text), `hot      "news:headline\x1b[2J" with `) && strings.Contains(string(text), "copied to 6 nodes")
	}, func() string { return "`quord status` does not show the key" })

	for _, change := range []struct {
		command []any
		value   string
	}{{[]any{"SET", key, "second"}, "second"}, {[]any{"PEXPIRE", key, 200}, ""}} {
		must(t, clients[0].Do(ctx, change.command...).Err())
		until(ctx, t, func() bool { return slices.Equal(round(), []string{change.value}) },
			func() string { return fmt.Sprintf("some nodes do not follow %q", change.command) })
	}
}
