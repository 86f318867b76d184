package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/links"
	"github.com/quorddb/quord/test/workload"
)

// The group distance measures nodes that are far apart, on the links of package links.

// farCluster is a cluster with one measurement, which gives the rows of the table.
type farCluster struct {
	*quord
	cfg     cluster.Config
	measure func(context.Context, options, *cluster.Cluster) ([]finding, error)
}

var farLoad = load{"at a distance", 1}

const (
	nearWrites = "three near nodes"
	farWrites  = "two near nodes and a far one"
)

func distanceSystems(options) (all []system) {
	const ms = time.Millisecond
	add := func(name string, cfg cluster.Config, measure func(context.Context, options, *cluster.Cluster) ([]finding, error)) {
		all = append(all, farCluster{&quord{resp: resp{name: name, loads: []load{farLoad}}}, cfg, measure})
	}
	thirdIsFar := func(_, b int) links.Link {
		if b == 2 {
			return links.Link{Delay: 75 * ms}
		}
		return links.Link{Delay: ms}
	}
	add("batches", cluster.Config{Tablets: 16, Paths: cluster.Evenly(300*ms, 0)}, measureBatches)
	add("round trips", cluster.Config{Tablets: 16, Paths: cluster.Evenly(tripsAt, 0)}, measureTrips)
	add("a long value", cluster.Config{Paths: cluster.Evenly(70*ms, 40e6/8), Flags: []string{"--request-timeout", "50s"}}, measureCrossings)
	add("a copy", cluster.Config{Nodes: 1, Paths: cluster.Evenly(100*ms, copyRate)}, measureFarCopy)
	add(nearWrites, cluster.Config{Tablets: 16, Paths: cluster.Evenly(2*ms, 0)}, measureWrites(""))
	add(farWrites, cluster.Config{Tablets: 16, Paths: thirdIsFar}, measureWrites("n1,n2"))
	return all
}

// Start starts the cluster. The name of each node is also its zone.
func (f farCluster) Start(ctx context.Context, _ int) (err error) {
	if f.c, err = cluster.New(f.cfg); err != nil {
		return err
	}
	for _, n := range f.c.Nodes {
		n.Env = append(n.Env, "QUORD_ZONE="+n.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	if err := f.c.StartAll(ctx); err != nil {
		return errors.Join(err, f.c.Remove())
	}
	return nil
}

func (farCluster) Fill(context.Context, options) error          { return nil }
func (farCluster) Prepare(context.Context, options, load) error { return nil }

func (f farCluster) Run(ctx context.Context, o options, _ load) (measurement, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	rows, err := f.measure(ctx, o, f.c)
	return measurement{operations: 1, rows: rows}, err
}

func writeDistance(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s.\n\n%s", machine(), findingsHead)
	for _, s := range distanceSystems(o) {
		for _, m := range r.of[s.Name()][farLoad] {
			for _, l := range m.rows {
				fmt.Fprintln(out, l.String())
			}
		}
	}
	if near, far := r.of[nearWrites][farLoad], r.of[farWrites][farLoad]; len(near) > 0 && len(far) > 0 {
		l := finding{"the time with the far node, divided by that without it", far[0].rows[0].value / near[0].rows[0].value, "times"}
		fmt.Fprintln(out, l.String())
	}
}

var freshKeys atomic.Int64

// freshKey returns another key at each call. Their slots are unrelated.
func freshKey() string { return fmt.Sprint("key:", freshKeys.Add(1)) }

// spreadWrite is an MSET of four unrelated keys.
func spreadWrite(ctx context.Context, client *redis.Client) error {
	var args []any
	for range 4 {
		args = append(args, freshKey(), "v")
	}
	return client.MSet(ctx, args...).Err()
}

// meanTime repeats an operation at a node for a time, and returns how long it takes.
func meanTime(ctx context.Context, n *cluster.Node, d time.Duration, operation func(context.Context, *redis.Client) error) (time.Duration, error) {
	client := workload.NewClient(n.Addr, 1)
	defer client.Close()
	err := operation(ctx, client) // it connects
	begun, count := time.Now(), 0
	for ; err == nil && (count == 0 || time.Since(begun) < d); count++ {
		err = operation(ctx, client)
	}
	return time.Since(begun) / time.Duration(max(count, 1)), err
}

func measureBatches(ctx context.Context, o options, c *cluster.Cluster) ([]finding, error) {
	var all, failed atomic.Int64
	var clients sync.WaitGroup
	end := time.Now().Add(max(o.duration, 20*time.Second))
	for i := range 20 {
		clients.Go(func() {
			client := workload.NewClient(c.Nodes[i%len(c.Nodes)].Addr, 1)
			defer client.Close()
			for ; time.Now().Before(end) && ctx.Err() == nil; all.Add(1) {
				if spreadWrite(ctx, client) != nil {
					failed.Add(1)
				}
			}
		})
	}
	clients.Wait()
	batches, err1 := c.Metric(ctx, "quord_coordinator_batches_total")
	timeouts, err2 := c.Metric(ctx, "quord_coordinator_timeouts_total")
	conflicts, err3 := c.Metric(ctx, "quord_coordinator_conflicts_total")
	return []finding{
		{"300 ms, 16 tablets, 20 clients with MSETs of four keys: failed", float64(failed.Load()), fmt.Sprint("of ", all.Load())},
		{"the same: repeated batches", timeouts + conflicts, fmt.Sprint("of ", batches)},
	}, errors.Join(err1, err2, err3)
}

const tripsAt = 100 * time.Millisecond

func measureTrips(ctx context.Context, o options, c *cluster.Cluster) ([]finding, error) {
	var slowest time.Duration
	for _, n := range c.Nodes {
		took, err := meanTime(ctx, n, max(o.duration/3, 5*time.Second), spreadWrite)
		if err != nil {
			return nil, err
		}
		slowest = max(slowest, took)
	}
	// The syncs and the processors add a part of a round trip.
	return []finding{{"100 ms, one client: an MSET across tablets at the slowest node", float64(slowest) / float64(tripsAt), "round trips"}}, nil
}

func measureCrossings(ctx context.Context, _ options, c *cluster.Cluster) ([]finding, error) {
	const size = 8_000_000
	_, follower, err := c.Leader(ctx, "long")
	if err != nil {
		return nil, err
	}
	client := redis.NewClient(&redis.Options{Addr: follower.Addr, ReadTimeout: time.Minute, WriteTimeout: time.Minute, MaxRetries: -1})
	defer client.Close()
	// sent returns the bytes that the nodes send during an operation and the next seconds, in which a repetition would follow.
	sent := func(operation func() error) (bytes, seconds float64, err error) {
		before, begun := c.Network.Stats().Bytes, time.Now()
		err = errors.Join(operation(), workload.Sleep(ctx, 4*time.Second))
		return float64(c.Network.Stats().Bytes - before), time.Since(begun).Seconds(), err
	}
	idleBytes, idleSeconds, err := sent(func() error { return nil })
	if err != nil {
		return nil, err
	}
	var rows []finding
	for _, step := range []struct {
		what      string
		command   []any
		crossings float64 // the follower sends a write to the leader, which sends it to both followers
	}{{"40 Mbit/s, 70 ms: a SET of 8 MB through a follower", []any{"SET", "long", strings.Repeat("v", size)}, 3}, {"the same: its GET", []any{"GET", "long"}, 1}} {
		bytes, seconds, err := sent(func() error { return client.Do(ctx, step.command...).Err() })
		if err != nil {
			return nil, err
		}
		rows = append(rows, finding{step.what + " crosses each link on its way", (bytes - idleBytes*seconds/idleSeconds) / size / step.crossings, "times"})
	}
	return rows, nil
}

// copyRate is the bandwidth for the copy, in bytes a second.
const copyRate = 40_000_000

func measureFarCopy(ctx context.Context, o options, c *cluster.Cluster) ([]finding, error) {
	bytes := int64(min(o.copied, 400)) * 1_000_000
	if err := (&resp{addrs: c.Addresses()}).fillRandomly(ctx, int(bytes/1000), "data:%011d", 1000); err != nil {
		return nil, err
	}
	n, err := c.Grow()
	var begun time.Time
	for arrived := int64(0); err == nil && arrived < bytes; arrived = c.Network.Stats().Bytes {
		if arrived < 500_000 { // the join
			begun = time.Now()
		}
		err = workload.Sleep(ctx, 10*time.Millisecond)
	}
	if err != nil {
		return nil, err
	}
	times := time.Since(begun).Seconds() * copyRate / float64(bytes)
	what := fmt.Sprintf("40 MB/s, 100 ms: the time to copy a replica of %d MB, divided by the least that the link allows", bytes/1_000_000)
	return []finding{{what, times, "times"}}, n.WaitReady(ctx)
}

// measureWrites measures a SET at the first node, after the leaders have moved to some zones, unless these are empty.
func measureWrites(zones string) func(context.Context, options, *cluster.Cluster) ([]finding, error) {
	return func(ctx context.Context, o options, c *cluster.Cluster) ([]finding, error) {
		what := "a SET, with three nodes 2 ms apart"
		if zones != "" {
			what = "the same, with one of them 150 ms away, and `leader-zones`"
			if err := errors.Join(c.Do(ctx, c.Nodes[0], "set", "leader-zones", zones), c.AwaitLeaderZones(ctx, c.Nodes[0])); err != nil {
				return nil, err
			}
		}
		took, err := meanTime(ctx, c.Nodes[0], o.duration, func(ctx context.Context, client *redis.Client) error {
			return client.Set(ctx, freshKey(), "v", 0).Err()
		})
		return []finding{milliseconds(what, took)}, err
	}
}
