package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"time"
)

// The groups slow and syncs measure on disks whose syncs are delayed, as in a cloud.

const (
	slowSync = time.Millisecond
	// countedSync is so long that everything else in a write takes no time beside it.
	countedSync = 30 * time.Millisecond
)

var (
	slowLoads = []load{{"SET", 1}, {"SET", 16}}
	slowGoals = map[load]float64{{"SET", 1}: 1.2, {"SET", 16}: 1.1}
)

func slowSystems(o options) []system { return besideValkey(o, slowLoads, slowSync, redisBenchmark{}) }

func writeSlow(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s. Each sync of both takes %s more. `redis-benchmark -r %d -d %d -c %d`, median of %d alternating rounds.\n\n",
		machine(), slowSync, o.keys, o.size, o.connections, o.rounds)
	writeShares(out, r, quordOne, valkeySync, slowLoads, func(l load) float64 { return slowGoals[l] })
}

// syncCount is a load whose writes are measured in syncs that follow each other.
type syncCount struct {
	system, tablets string
	load            load
	writers         int
	most            float64
}

var syncCounts = []syncCount{
	{quordThree, "1", load{"a SET among twelve writers", 1}, 12, 2},
	{quordSixteen, "16", load{"a batch across tablets: MULTI of two keys, one writer", 1}, 1, 4},
}

func syncSystems(options) (all []system) {
	for _, c := range syncCounts {
		q := &quord{resp: resp{name: c.system, loads: []load{c.load}}, nodes: 3, flags: []string{"--tablets", c.tablets}, syncDelay: countedSync}
		all = append(all, driven{q, &q.resp, c})
	}
	return all
}

// fill writes for a moment, so that the measurement does not include the search for the leaders.
func (c syncCount) fill(ctx context.Context, o options, server *resp) error {
	_, err := c.write(ctx, o, server, 10*countedSync)
	return err
}

func (syncCount) prepare(context.Context, options, *resp, load) error { return nil }

func (c syncCount) run(ctx context.Context, o options, server *resp, _ load) (measurement, error) {
	return c.write(ctx, o, server, o.duration)
}

func (c syncCount) write(ctx context.Context, o options, server *resp, duration time.Duration) (measurement, error) {
	if c.system == quordSixteen {
		return runHotKeys(ctx, server.addrs, c.writers, duration)
	}
	o.connections, o.duration = c.writers, duration
	return server.Run(ctx, o, load{"SET", 1})
}

// writeSyncs writes the mean time of each write in syncs. Each writer has one write under way, so that time follows from the rate.
func writeSyncs(out io.Writer, _ options, r *results) {
	fmt.Fprintf(out, "%s. Three nodes, each sync takes %s more.\n\n| write | waits for | wanted | |\n|---|--:|--:|---|\n", machine(), countedSync)
	for _, c := range syncCounts {
		if m, ok := r.median(c.system, c.load); ok {
			syncs := float64(c.writers) / m.perSecond / countedSync.Seconds()
			l := limit{c.load.verb, math.Round(10*syncs) / 10, c.most, "syncs"} // the rest is the time between the syncs
			fmt.Fprintln(out, l.String())
		}
	}
}
