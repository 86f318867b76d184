package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

// Parameters of the measurement. For each of two groups, the keys led by the victim and other keys, probes keys are
// written through the surviving nodes. Each key has one write at a time, with probePause between writes, from
// probeBefore before the kill to probeAfter after it.
const (
	probes      = 40
	probePause  = 5 * time.Millisecond
	probeBefore = time.Second
	probeAfter  = 6 * time.Second
	quietKeys   = 10 // read, and written only before
)

// gap is the effect of one kill: the number of keys in both groups, and the longest time without a successful write.
type gap struct {
	node                   string
	led, others            int
	longest, longestOthers time.Duration
	longestRead            time.Duration // of the quorum reads of quietKeys
}

// findings returns the gap as rows of the table.
func (g *gap) findings() []finding {
	l := []finding{
		milliseconds(fmt.Sprintf("kill -9 of %s: longest time without a successful write, %d keys it led", g.node, g.led), g.longest),
		milliseconds("the same: longest time without a successful quorum read of a key that nobody writes", g.longestRead),
	}
	if g.others > 0 {
		l = append(l, milliseconds(fmt.Sprintf("the same, %d keys that others led", g.others), g.longestOthers))
	}
	return l
}

func failoverSystems(o options) []system {
	kills := slices.Repeat([]load{leaderKilled}, max(o.kills, 1))
	return []system{killedNode{&quord{resp: resp{name: quordThree, loads: kills}, nodes: 3, flags: []string{"--tablets", "8"}}}}
}

func writeFailover(out io.Writer, _ options, r *results) {
	fmt.Fprintf(out, "%s. Three nodes with eight tablets.\n\n%s", machine(), findingsHead)
	for _, m := range r.of[quordThree][leaderKilled] {
		for _, l := range m.gap.findings() {
			fmt.Fprintln(out, l.String())
		}
	}
}

// killedNode is a cluster in which the leader of a random key is killed, and started again.
type killedNode struct{ *quord }

// victimKeys draws those keys.
var victimKeys = rand.New(rand.NewPCG(1, 1))

func (n killedNode) Run(ctx context.Context, _ options, _ load) (measurement, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	victim, through, err := n.c.Leader(ctx, fmt.Sprint("probe:", victimKeys.Int()))
	if err != nil {
		return measurement{}, err
	}
	g, err := measureGap(ctx, n.c, victim, through)
	if err = errors.Join(err, victim.Start(), victim.WaitReady(ctx)); err == nil {
		_, err = n.c.WaitHealthy(ctx, victim, nil)
	}
	return measurement{operations: 1, gap: g}, err
}

func measureGap(ctx context.Context, c *cluster.Cluster, victim, through *cluster.Node) (gap, error) {
	led, others, err := probeKeys(ctx, c, victim, through)
	if err != nil {
		return gap{}, err
	}
	client := workload.NewClient(through.Addr, 2*probes)
	defer client.Close()
	running, stop := context.WithCancel(ctx)
	defer stop()
	var wg sync.WaitGroup
	writes := make([]time.Duration, len(led)+len(others))
	for i, key := range slices.Concat(led, others) {
		wg.Go(func() { writes[i] = probe(running, func() error { return client.Set(ctx, key, "x", 0).Err() }) })
	}
	reader := redis.NewClient(&redis.Options{
		Addr: through.Addr, PoolSize: quietKeys, MaxRetries: -1,
		OnConnect: func(ctx context.Context, c *redis.Conn) error { return c.Do(ctx, "QUORD.LEVEL", "quorum").Err() },
	})
	defer reader.Close()
	reads := make([]time.Duration, quietKeys)
	for i := range reads {
		key := fmt.Sprintf("quiet:%d", i)
		if err := client.Set(ctx, key, "x", 0).Err(); err != nil {
			return gap{}, err
		}
		wg.Go(func() { reads[i] = probe(running, func() error { return reader.Get(ctx, key).Err() }) })
	}
	// These pauses are part of the measurement. They do not wait for an event.
	err = errors.Join(workload.Sleep(ctx, probeBefore), victim.Kill(), workload.Sleep(ctx, probeAfter))
	stop()
	wg.Wait()
	g := gap{node: victim.Name, led: len(led), others: len(others), longestRead: slices.Max(reads)}
	for i, d := range writes {
		if i < len(led) {
			g.longest = max(g.longest, d)
		} else {
			g.longestOthers = max(g.longestOthers, d)
		}
	}
	return g, err
}

// probeKeys finds keys that the node leads, and keys that other nodes lead.
func probeKeys(ctx context.Context, c *cluster.Cluster, leader, ask *cluster.Node) (led, others []string, err error) {
	for i := 0; i < 1000 && (len(led) < probes || len(others) < probes); i++ {
		key := fmt.Sprintf("probe:%d", i)
		l, err := c.Lookup(ctx, ask, key)
		switch {
		case err != nil:
			return nil, nil, err
		case l.Leader == nil:
			return nil, nil, fmt.Errorf("key %s has no leader in a healthy cluster", key)
		case l.Leader.Addr == leader.Addr && len(led) < probes:
			led = append(led, key)
		case l.Leader.Addr != leader.Addr && len(others) < probes:
			others = append(others, key)
		}
	}
	if len(led) == 0 {
		return nil, nil, fmt.Errorf("%s leads none of 1000 keys", leader.Name)
	}
	return led, others, nil
}

// probe repeats an operation until ctx ends, and returns the longest time without a success.
func probe(ctx context.Context, operation func() error) (longest time.Duration) {
	last := time.Now()
	for ctx.Err() == nil {
		if operation() == nil {
			now := time.Now()
			longest, last = max(longest, now.Sub(last)), now
		}
		_ = workload.Sleep(ctx, probePause) // the loop condition checks ctx
	}
	return max(longest, time.Since(last))
}
