//go:build soak

package upgrade

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

// load holds the clients that run through all restarts: counters, keys that never change, and generated commands. From
// format 2 on, some commands are across tablets.
type load struct {
	nodes    *workload.Nodes
	counters *workload.Counters
	ledger   *workload.Ledger
	twins    *twins // nil in format 1
	stop     func() error
}

func startLoad(t *testing.T, c *cluster.Cluster, from release) *load {
	nodes := workload.NewNodes(c.Addresses()...)
	l := &load{nodes: nodes, counters: workload.NewCounters(nodes, "count:", 24), ledger: workload.NewLedger(nodes, "ledger:")}
	must(t, connect(t, c.Nodes[0], 0).FunctionLoad(t.Context(), gen.Library).Err())
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	var failure error
	wg.Go(func() { failure = l.counters.Run(ctx, 1) })
	wg.Go(func() { l.ledger.Run(ctx, 1, 20*time.Millisecond) })
	wg.Go(func() {
		for round := uint64(0); ctx.Err() == nil; round++ {
			tag := "busy"
			if from.format >= 2 && round%2 == 1 {
				tag = "" // the keys are in several tablets
			}
			sendGenerated(ctx, nodes, from, tag, *seed<<32+round)
		}
	})
	if from.format >= 2 {
		l.twins = &twins{}
		wg.Go(func() { l.twins.run(ctx, nodes.Random) })
	}
	l.stop = func() error {
		cancel()
		wg.Wait()
		return failure
	}
	t.Cleanup(func() { must(t, errors.Join(l.stop(), nodes.Close())) })
	return l
}

// stopAndVerify reads every acknowledged write through every node.
func (l *load) stopAndVerify(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	must(t, l.stop())
	for _, n := range c.Nodes {
		ctx := step(t, "reading through "+n.Name)
		must(t, l.counters.Verify(ctx, n.Addr))
		must(t, l.ledger.Verify(ctx, n.Addr))
		if l.twins != nil {
			l.twins.verify(t, n)
		}
	}
	if l.ledger.Count() == 0 || l.counters.Tally().Acked == 0 {
		t.Fatal("no write was acknowledged")
	}
	t.Logf("%d keys and the counters are complete: %s", l.ledger.Count(), l.counters.Tally())
}

// generatedKeys is the number of keys with one tag.
const generatedKeys = 6

// sendGenerated sends commands on each type to keys with a tag, through random nodes. A third goes alone, a third in
// transactions, and a third from scripts, so that replicas evaluate reads too. Many are wrong on purpose.
func sendGenerated(ctx context.Context, nodes *workload.Nodes, from release, tag string, seed uint64) (sent, succeeded int) {
	for _, group := range gen.Groups() {
		commands := gen.New(gen.Config{
			Seed: seed, Keys: generatedKeys, Tag: tag, Group: group, Now: time.Now().UnixMilli(), MaxValue: 64 << 10, Large: true,
			UpTo: gen.Limit(from.format),
		})
		for batch := 0; batch < 30 && ctx.Err() == nil; batch++ {
			client := nodes.Random()
			p := client.Pipeline()
			if batch%3 == 1 {
				p = client.TxPipeline()
			}
			for range 8 {
				var args []any
				if batch%3 == 2 {
					args = []any{"eval", "return redis.pcall(unpack(ARGV))", 1, gen.Key(tag, 2)}
				}
				for _, arg := range commands.Next() {
					args = append(args, string(arg))
				}
				p.Do(ctx, args...)
			}
			replies, _ := p.Exec(ctx) // each reply has its own error
			for _, reply := range replies {
				sent++
				if err := reply.Err(); err == nil || errors.Is(err, redis.Nil) {
					succeeded++
				}
			}
		}
	}
	return sent, succeeded
}

// postponeExpiries gives the keys with a tag, and their fields, at least a week to live. So none expires during the test,
// however slow the machine is.
func postponeExpiries(t *testing.T, n *cluster.Node, tag string) {
	t.Helper()
	const script = `
	local week = 7 * 24 * 3600
	for _, key in ipairs(KEYS) do
		redis.call('expire', key, week, 'gt')
		for _, field in ipairs(redis.call('type', key).ok == 'hash' and redis.call('hkeys', key) or {}) do
			redis.call('hexpire', key, week, 'gt', 'fields', 1, field)
		end
	end
	return 1`
	var keys []string
	for i := range generatedKeys {
		keys = append(keys, string(gen.Key(tag, i)))
	}
	for database := range 16 { // one of the recorded databases lies in a slot of its own
		c := connect(t, n, database)
		eventually(t, "postponing the expiries", func() error { return c.Eval(t.Context(), script, keys).Err() })
	}
}
