package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

const (
	// bystanderCount is the number of clients. Half of them write a key each, one time after the other; the others read these keys.
	bystanderCount = 40
	// bystanderPause is the pause after an operation. It bounds the shortest gap that can be measured.
	bystanderPause = 2 * time.Millisecond
)

// operation is one operation on a key. end is its end.
type operation struct {
	end    time.Time
	took   time.Duration
	failed bool
}

// bystanders is a set of clients that write and read until stop is called.
type bystanders struct {
	stop func()

	mu      sync.Mutex
	clients [bystanderCount][]operation // guarded by mu
}

// startBystanders starts clients of all the given addresses.
func startBystanders(ctx context.Context, addrs []string) *bystanders {
	ctx, cancel := context.WithCancel(ctx)
	l := &bystanders{}
	var wg sync.WaitGroup
	var clients []*redis.Client
	for _, addr := range addrs {
		clients = append(clients, workload.NewClient(addr, bystanderCount))
	}
	for i := range l.clients {
		wg.Go(func() { l.use(ctx, clients[i%len(clients)], i) })
	}
	l.stop = sync.OnceFunc(func() {
		cancel()
		wg.Wait()
		for _, c := range clients {
			_ = c.Close() // all replies have arrived
		}
	})
	return l
}

func (l *bystanders) use(ctx context.Context, client *redis.Client, i int) {
	key, write := fmt.Sprintf("load:%d", i/2), i%2 == 0
	for ctx.Err() == nil {
		begun := time.Now()
		var err error
		if write {
			err = client.Set(ctx, key, "x", 0).Err()
		} else if err = client.Get(ctx, key).Err(); errors.Is(err, redis.Nil) {
			err = nil // it is not written yet
		}
		if ctx.Err() != nil {
			return
		}
		end := time.Now()
		l.mu.Lock()
		l.clients[i] = append(l.clients[i], operation{end, end.Sub(begun), err != nil})
		l.mu.Unlock()
		_ = workload.Sleep(ctx, bystanderPause) // the loop condition checks ctx
	}
}

// gap returns the longest time without a successful write to a key, between two moments.
func (l *bystanders) gap(from, to time.Time) (longest time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := 0; i < bystanderCount; i += 2 {
		last, all := from, l.clients[i]
		for _, o := range all {
			if !o.failed && o.end.After(from) && o.end.Before(to) {
				longest, last = max(longest, o.end.Sub(last)), o.end
			}
		}
		longest = max(longest, to.Sub(last))
	}
	return longest
}

// noticed describes the operations in a span of time.
type noticed struct {
	name              string
	span              time.Duration
	perSecond         float64
	p50, p99, longest time.Duration
	failed            int
}

// during returns what the clients notice while fn runs.
func (l *bystanders) during(name string, fn func() error) (noticed, error) {
	from := time.Now()
	if err := fn(); err != nil {
		return noticed{}, fmt.Errorf("%s: %w", name, err)
	}
	n := noticed{name: name, span: time.Since(from)}
	l.mu.Lock()
	defer l.mu.Unlock()
	var took []time.Duration
	for _, all := range l.clients {
		for _, o := range all {
			if o.end.After(from) {
				took = append(took, o.took)
				if o.failed {
					n.failed++
				}
			}
		}
	}
	if len(took) == 0 {
		return n, fmt.Errorf("%s: no operation of the other clients has ended", name)
	}
	slices.Sort(took)
	n.perSecond, n.p50, n.p99, n.longest = float64(len(took))/n.span.Seconds(), took[len(took)/2], took[len(took)*99/100], took[len(took)-1]
	return n, nil
}

// writeNoticed writes a table with a row for each span.
func writeNoticed(out io.Writer, spans []noticed) {
	fmt.Fprint(out, "| change | took | other clients: operations/s | p50 | p99 | longest | failed |\n|---|--:|--:|--:|--:|--:|--:|\n")
	ms := func(d time.Duration) string { return fmt.Sprintf("%.1f ms", d.Seconds()*1000) }
	for _, n := range spans {
		fmt.Fprintf(out, "| %s | %.0f s | %.0f | %s | %s | %s | %d |\n", n.name, n.span.Seconds(), n.perSecond, ms(n.p50), ms(n.p99), ms(n.longest), n.failed)
	}
}
