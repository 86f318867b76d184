//go:build soak && linux

package places

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/workload"
)

const (
	counterPrefix = "counter:"
	counterCount  = 50
)

// load increments counters through all addresses of a cluster, about a hundred times a second.
type load struct {
	counters *workload.Counters
	// stop ends the load, and may be called again.
	stop func()
	// pause is the longest time without an acknowledged write since the last report, in milliseconds.
	pause atomic.Int64
}

func startLoad(t *testing.T, urls []string) *load {
	nodes := workload.NewNodesWithin(5*time.Second, urls...)
	l := &load{counters: workload.NewCounters(nodes, counterPrefix, counterCount)}
	l.counters.Pause = 25 * time.Millisecond
	ctx, cancel := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	workers.Go(func() { _ = l.counters.Run(ctx, 4) }) // Err and Verify return its errors too
	workers.Go(func() { l.watchPauses(ctx) })
	l.stop = func() {
		cancel()
		workers.Wait()
	}
	t.Cleanup(func() {
		l.stop()
		must(t, nodes.Close())
	})
	return l
}

func (l *load) watchPauses(ctx context.Context) {
	acked, since := int64(0), time.Now()
	for workload.Sleep(ctx, 50*time.Millisecond) == nil {
		if now := l.counters.Tally().Acked; now > acked {
			acked, since = now, time.Now()
		}
		l.pause.Store(max(l.pause.Load(), time.Since(since).Milliseconds()))
	}
}

// awaitWrites waits for some more acknowledged writes, and fails if any reply so far was wrong.
func (l *load) awaitWrites(t *testing.T) {
	t.Helper()
	want := l.counters.Tally().Acked + 2*counterCount
	eventually(t, func() error {
		must(t, l.counters.Err())
		if tally := l.counters.Tally(); tally.Acked < want {
			return fmt.Errorf("the cluster takes no writes: %v", tally)
		}
		return nil
	})
	t.Logf("%v; the longest pause was %d ms", l.counters.Tally(), l.pause.Swap(0))
}

// verify ends the load, and compares the counters at each address with the acknowledged writes.
func (l *load) verify(t *testing.T, urls ...string) {
	t.Helper()
	l.stop()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for _, url := range urls {
		must(t, l.counters.Verify(ctx, url))
	}
	t.Log(l.counters.Tally())
}

// counts returns the values of all counters.
func counts(t *testing.T, url string) (values [counterCount]int64) {
	t.Helper()
	client := workload.NewClient(url, 1)
	defer client.Close()
	for i := range values {
		eventually(t, func() (err error) {
			if values[i], err = client.Get(t.Context(), fmt.Sprint(counterPrefix, i)).Int64(); errors.Is(err, redis.Nil) {
				return nil
			}
			return err
		})
	}
	return values
}
