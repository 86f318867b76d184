// Package steady measures the service levels of ten ordinary minutes of a cluster: one node is killed and starts again, one joins, and one
// leaves. Clients send 500 requests a second, half of them session reads and half writes, whether earlier ones have been answered or not.
// If a node does not answer, the client uses another one. The time of a request counts from the moment at which it was due.
//
// It owns the processes that it starts and their directories, and writes a table with a row for each minute.
package steady

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

const (
	// every is the interval of requests.
	every = 2 * time.Millisecond
	// keys is the number of keys, and valueBytes the size of their values.
	keys, valueBytes = 10_000, 1000
	// startAgainAfter is how long the killed node is down.
	startAgainAfter = 10 * time.Second
	// The service levels, in each minute.
	readsWithin, writesWithin = 50 * time.Millisecond, 300 * time.Millisecond
)

// Bind defines the flags of the measurement, and returns it.
func Bind(flags *flag.FlagSet) func(ctx context.Context, out io.Writer) error {
	minutes := flags.Int("minutes", 10, "length of the measurement")
	return func(ctx context.Context, out io.Writer) error { return measure(ctx, out, *minutes) }
}

func measure(ctx context.Context, out io.Writer, minutes int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(minutes+4)*time.Minute)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Config{Nodes: 3})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Remove()) }()
	l := newLoad(c.Addresses())
	defer l.close()
	if err := l.fill(ctx); err != nil {
		return err
	}
	fmt.Fprintf(out, "Three nodes, %d requests a second.\n\n| minute | event | session reads p50 | p99 | p99.9 | longest | writes p50 | p99 | p99.9 | longest | wanted |\n|--:|---|--:|--:|--:|--:|--:|--:|--:|--:|---|\n",
		time.Second/every)
	events := map[int]event{
		minutes * 3 / 10: {"kill -9 of the leader, and start", killAndStart},
		minutes * 5 / 10: {"a node joins", join},
		minutes * 7 / 10: {"a node leaves", leave},
	}
	for minute := range minutes {
		e := events[minute]
		happened := make(chan error, 1)
		go func() {
			if e.do == nil {
				happened <- nil
				return
			}
			happened <- e.do(ctx, c, l)
		}()
		reads, writes, err := l.run(ctx, time.Minute)
		if err = errors.Join(err, <-happened); err != nil {
			return fmt.Errorf("minute %d: %w", minute+1, err)
		}
		verdict := "reached"
		if at(reads, 999) > readsWithin || at(writes, 1000) > writesWithin {
			verdict = "missed"
		}
		fmt.Fprintf(out, "| %d | %s | %s | %s | %s |\n", minute+1, e.name, row(reads), row(writes), verdict)
	}
	return nil
}

// event happens at the beginning of a minute.
type event struct {
	name string
	do   func(ctx context.Context, c *cluster.Cluster, l *load) error
}

func killAndStart(ctx context.Context, c *cluster.Cluster, _ *load) error {
	leader, _, err := c.Leader(ctx, key(0))
	if err != nil {
		return err
	}
	// This pause is part of the measurement. It does not wait for an event.
	return errors.Join(leader.Kill(), workload.Sleep(ctx, startAgainAfter), leader.Start(), leader.WaitReady(ctx))
}

func join(ctx context.Context, c *cluster.Cluster, l *load) error {
	n, err := c.Grow()
	if err == nil {
		err = c.WaitJoined(ctx, n)
	}
	if err != nil {
		return err
	}
	l.add(n.Addr)
	// One new node causes a split only after ten minutes, and only with enough data or load.
	return c.Do(ctx, n, "split", "0")
}

func leave(ctx context.Context, c *cluster.Cluster, l *load) error {
	n := c.Nodes[0]
	l.drop(n.Addr)
	return c.Do(ctx, n, "leave")
}

// row returns the cells of a table for the sorted times of requests.
func row(took []time.Duration) string {
	ms := func(part int) string { return fmt.Sprintf("%.1f ms", at(took, part).Seconds()*1000) }
	return fmt.Sprintf("%s | %s | %s | %s", ms(500), ms(990), ms(999), ms(1000))
}

// at returns the time that a part of the requests, in thousandths, did not exceed.
func at(took []time.Duration, part int) time.Duration {
	return took[max(0, len(took)*part/1000-1)]
}

func key(i int) string { return fmt.Sprintf("key:%d", i%keys) }

// load sends requests through all nodes in use.
type load struct {
	value string

	mu      sync.Mutex
	clients []*redis.Client // guarded by mu
	old     []*redis.Client // guarded by mu; of nodes that are no longer used
}

func newLoad(addrs []string) *load {
	l := &load{value: string(make([]byte, valueBytes))}
	for _, addr := range addrs {
		l.add(addr)
	}
	return l
}

func (l *load) add(addr string) {
	client := redis.NewClient(&redis.Options{
		Addr: addr, PoolSize: 200, MaxRetries: -1, DialerRetries: 1, DialTimeout: 100 * time.Millisecond, ReadTimeout: 5 * time.Second,
		OnConnect: func(ctx context.Context, c *redis.Conn) error { return c.ReadOnly(ctx).Err() }, // reads at the level session
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clients = append(l.clients, client)
}

func (l *load) drop(addr string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.clients, func(c *redis.Client) bool { return c.Options().Addr == addr })
	l.old = append(l.old, l.clients[i])
	l.clients = slices.Delete(l.clients, i, i+1)
}

func (l *load) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range append(l.old, l.clients...) {
		_ = c.Close() // all replies have arrived
	}
}

func (l *load) fill(ctx context.Context) error {
	client := l.client(0)
	_, err := client.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range keys {
			p.Set(ctx, key(i), l.value, 0)
		}
		return nil
	})
	return err
}

func (l *load) client(i int) *redis.Client {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.clients[i%len(l.clients)]
}

// run sends requests for some time, and returns how long each took, sorted.
func (l *load) run(ctx context.Context, d time.Duration) (reads, writes []time.Duration, err error) {
	var wg sync.WaitGroup
	took := make([]time.Duration, d/every)
	errs := make([]error, len(took))
	begun := time.Now()
	for i := range took {
		due := begun.Add(time.Duration(i) * every)
		if err := workload.Sleep(ctx, time.Until(due)); err != nil {
			return nil, nil, err
		}
		wg.Go(func() {
			errs[i] = l.request(ctx, i)
			took[i] = time.Since(due)
		})
	}
	wg.Wait()
	for i, t := range took {
		if i%2 == 0 {
			reads = append(reads, t)
		} else {
			writes = append(writes, t)
		}
	}
	slices.Sort(reads)
	slices.Sort(writes)
	return reads, writes, errors.Join(errs...)
}

// request executes the i-th request. If a node does not answer, it asks the next one.
func (l *load) request(ctx context.Context, i int) (err error) {
	for attempt := range 100 {
		client := l.client(i/2 + attempt)
		if i%2 == 0 {
			err = client.Get(ctx, key(i*7)).Err()
		} else {
			err = client.Set(ctx, key(i*7), l.value, 0).Err() // may be repeated
		}
		if err == nil || ctx.Err() != nil {
			return err
		}
		if attempt > 0 {
			_ = workload.Sleep(ctx, 5*time.Millisecond) // the loop ends with ctx
		}
	}
	return err
}
