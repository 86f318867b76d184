package day

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

const (
	// clients is the number of steady clients. Each has its own keys, and one request at a time.
	clients = 100
	// Many keys are written or read by so many goroutines, in commands of batchKeys.
	batchers, batchKeys = 8, 100
)

// load sends requests through the nodes in use, like a load balancer, and counts their results. Only one goroutine calls its methods.
type load struct {
	data    *data
	pools   map[*cluster.Node]*redis.Client
	stop    context.CancelFunc // ends the steady clients
	running sync.WaitGroup

	mu      sync.Mutex
	inUse   []*redis.Client // guarded by mu, like the fields below
	tally   *tally
	pending *sync.WaitGroup // the requests that have begun since the last change
}

func newLoad(d *data, nodes []*cluster.Node) *load {
	l := &load{data: d, pools: map[*cluster.Node]*redis.Client{}, stop: func() {}, tally: new(tally), pending: new(sync.WaitGroup)}
	l.use(nodes)
	return l
}

// change calls fn under the lock, and waits for the requests that have begun before.
func (l *load) change(fn func()) {
	l.mu.Lock()
	fn()
	earlier := l.pending
	l.pending = new(sync.WaitGroup)
	l.mu.Unlock()
	earlier.Wait()
}

// use sends further requests through the given nodes. It returns when all others have answered theirs.
func (l *load) use(nodes []*cluster.Node) {
	before := l.pools
	l.pools = map[*cluster.Node]*redis.Client{}
	var inUse []*redis.Client
	for _, n := range nodes {
		pool := before[n]
		if pool == nil {
			pool = workload.NewClient(n.Addr, clients+batchers)
		}
		delete(before, n)
		l.pools[n], inUse = pool, append(inUse, pool)
	}
	l.change(func() { l.inUse = inUse })
	for _, pool := range before {
		_ = pool.Close() // all replies have arrived
	}
}

// cut returns the results of all requests that have begun since the last call.
func (l *load) cut() (t *tally) {
	l.change(func() { t, l.tally = l.tally, new(tally) })
	return t
}

// request sends one request through the i-th node in use, and counts its result.
func (l *load) request(i int, send func(*redis.Client) error) error {
	l.mu.Lock()
	pool, t, pending := l.inUse[i%len(l.inUse)], l.tally, l.pending
	pending.Add(1)
	l.mu.Unlock()
	defer pending.Done()
	begun := time.Now()
	err := send(pool)
	l.mu.Lock()
	defer l.mu.Unlock()
	t.add(begun, time.Since(begun), err)
	return err
}

// start starts the steady clients, which send rate requests a second in all.
func (l *load) start(rate int) {
	ctx, stop := context.WithCancel(context.Background())
	l.stop = stop
	every := time.Second * clients / time.Duration(rate)
	for i := range clients {
		l.running.Go(func() {
			random := rand.New(rand.NewPCG(uint64(i), 0))
			// Each client has its own moment within the interval, also after a long wait.
			first := time.Now().Add(every*time.Duration(i)/clients - every)
			for workload.Sleep(ctx, every-time.Since(first)%every) == nil {
				key, writes := random.IntN(l.data.steady/clients)*clients+i, random.IntN(2) == 0
				_ = l.request(i, func(pool *redis.Client) error { return l.access(pool, key, writes) }) // the tally has the error
			}
		})
	}
}

// access writes a key, or reads and checks it.
func (l *load) access(pool *redis.Client, key int, writes bool) error {
	ctx := context.Background() // the pool has timeouts
	if writes && !l.data.inDoubt(key) {
		err := pool.Set(ctx, name(key), l.data.next(key), 0).Err()
		if err == nil {
			l.data.acknowledge(key)
		}
		return err
	}
	got, err := pool.Get(ctx, name(key)).Result()
	if err != nil && !errors.Is(err, redis.Nil) {
		return err
	}
	return l.data.check(key, got)
}

// close ends all requests. It may be called again.
func (l *load) close() {
	l.stop()
	l.running.Wait()
	l.use(nil)
}

// write writes count keys from first on, evenly over a time, or as fast as it can. No steady client may use them meanwhile.
// A command that fails is counted and repeated.
func (l *load) write(ctx context.Context, first, count int, over time.Duration) error {
	begun := time.Now()
	return inBatches(count, func(from, to int) error {
		var pairs []any
		for key := first + from; key < first+to; key++ {
			pairs = append(pairs, name(key), l.data.next(key))
		}
		if err := workload.Sleep(ctx, over/time.Duration(count)*time.Duration(from)-time.Since(begun)); err != nil {
			return err
		}
		err := retry(ctx, time.Minute, func() error {
			return l.request(from/batchKeys, func(pool *redis.Client) error { return pool.MSet(ctx, pairs...).Err() })
		})
		for key := first + from; err == nil && key < first+to; key++ {
			l.data.acknowledge(key)
		}
		return err
	})
}

// inBatches calls fn for the parts of [0, count), on several goroutines. It stops at the first error.
func inBatches(count int, fn func(from, to int) error) error {
	var taken atomic.Int64
	var failure atomic.Pointer[error]
	var all sync.WaitGroup
	for range batchers {
		all.Go(func() {
			for failure.Load() == nil {
				from := int(taken.Add(batchKeys)) - batchKeys
				if from >= count {
					return
				}
				if err := fn(from, min(from+batchKeys, count)); err != nil {
					failure.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	all.Wait()
	if err := failure.Load(); err != nil {
		return *err
	}
	return nil
}

// retry calls try until it succeeds, for at most the given time. Its pauses grow to a second, because the questions cost the nodes
// processor time.
func retry(ctx context.Context, within time.Duration, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for begun := time.Now(); ; {
		err := try()
		if err == nil {
			return nil
		}
		if ended := workload.Sleep(ctx, min(100*time.Millisecond+time.Since(begun)/50, time.Second)); ended != nil {
			return fmt.Errorf("%w; at last: %w", ended, err)
		}
	}
}
