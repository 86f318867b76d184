//go:build soak

package misses

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/child"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

var (
	seed     = flag.Uint64("seed", 1, "of the requests")
	nodes    = flag.Int("nodes", 1, "of Quord's cluster")
	tablets  = flag.Int("tablets", 1, "of Quord's cluster")
	policies = flag.String("policies", "allkeys-lru allkeys-lfu", "that are compared")
)

// Clients read keys by Zipf's distribution, and write those that they miss. A tenth of the keys fit into the cache.
const (
	keys     = 100_000
	exponent = 0.99
	cached   = keys / 10
	warmUp   = 150_000
	measured = 250_000
	batch    = 50
	// rate bounds the requests of a second. Redis keeps the time of an access in seconds, so its LRU needs keys that stay for
	// several of them.
	rate = 6000
)

var value = strings.Repeat("v", 1000)

func TestMain(m *testing.M) {
	workload.Quiet()
	os.Exit(cluster.RunTests(m.Run))
}

func TestMissesAreWithinOnePointOfRedis(t *testing.T) {
	for policy := range strings.FieldsSeq(*policies) {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			quord := &cache{T: t, Client: startQuord(t, policy), bytes: quordBytes}
			redis := &cache{T: t, Client: startRedis(t, policy), bytes: redisBytes}
			next, pace := zipf(*seed), time.NewTicker(batch*time.Second/rate)
			defer pace.Stop()
			for sent := 0; sent < warmUp+measured; sent += batch {
				<-pace.C
				var wanted []string
				for range batch {
					wanted = append(wanted, fmt.Sprintf("key:%06d", next()))
				}
				for _, c := range []*cache{quord, redis} {
					c.read(wanted, sent >= warmUp)
				}
			}
			t.Logf("Quord: %s; Redis: %s", quord, redis)
			if math.Abs(quord.size()/redis.size()-1) > 0.02 {
				t.Error("the caches differ in size, so their misses cannot be compared")
			}
			if quord.ratio() > redis.ratio()+1 {
				t.Error("Quord misses too often")
			}
		})
	}
}

// zipf returns a source of numbers below keys. That of math/rand needs an exponent above 1.
func zipf(seed uint64) func() int {
	sums, sum := make([]float64, keys), 0.0
	for i := range sums {
		sum += math.Pow(float64(i+1), -exponent)
		sums[i] = sum
	}
	random := rand.New(rand.NewPCG(seed, 0))
	return func() int {
		i, _ := slices.BinarySearch(sums, random.Float64()*sum)
		return i
	}
}

// cache is a server under the load.
type cache struct {
	*testing.T
	*redis.Client
	// bytes returns what maxmemory is compared with. Each server counts its own overhead, so the limits differ.
	bytes   func(c *cache, keys int64) int64
	limited bool
	misses  int
	sizes   int64 // the sum of the numbers of keys after each batch
}

func (c *cache) ratio() float64 { return 100 * float64(c.misses) / measured }
func (c *cache) size() float64  { return float64(c.sizes) / (measured / batch) }
func (c *cache) String() string {
	return fmt.Sprintf("%.2f %% misses with %.0f keys", c.ratio(), c.size())
}

// read reads keys, and writes those that are missing.
func (c *cache) read(wanted []string, measure bool) {
	ctx, writes := c.T.Context(), c.Pipeline()
	values, err := c.MGet(ctx, wanted...).Result()
	must(c.T, err)
	for i, v := range values {
		if v == nil {
			writes.Set(ctx, wanted[i], value, time.Hour)
		}
	}
	misses := writes.Len()
	_, err = writes.Exec(ctx)
	must(c.T, err)
	size, err := c.DBSize(ctx).Result()
	must(c.T, err)
	if measure {
		c.misses, c.sizes = c.misses+misses, c.sizes+size
	}
	if !c.limited && size >= cached {
		must(c.T, c.ConfigSet(ctx, "maxmemory", fmt.Sprint(c.bytes(c, size)*cached/size)).Err())
		c.limited = true
	}
}

// quordBytes returns the size of the data. The nodes learn each other's sizes with a delay, but all keys have one size.
func quordBytes(c *cache, keys int64) int64 {
	each, err := c.MemoryUsage(c.T.Context(), "key:000000").Result()
	must(c.T, err)
	return each * keys
}

func redisBytes(c *cache, _ int64) int64 {
	bytes, err := strconv.ParseInt(c.InfoMap(c.T.Context(), "memory").Item("Memory", "used_memory"), 10, 64)
	must(c.T, err)
	return bytes
}

func startQuord(t *testing.T, policy string) *redis.Client {
	c, err := cluster.Start(t.Context(), cluster.Config{Nodes: *nodes, Tablets: *tablets, Flags: []string{"--maxmemory-policy", policy}})
	must(t, err)
	t.Cleanup(func() { must(t, c.Remove()) })
	return connect(t, c.Nodes[0].Addr)
}

func startRedis(t *testing.T, policy string) *redis.Client {
	port, err := freeport.Take(nil)
	must(t, err)
	cmd := exec.CommandContext(t.Context(), "redis-server", "--bind", "127.0.0.1", "--port", strconv.Itoa(port), "--save", "", "--maxmemory-policy", policy)
	cmd.Dir, cmd.SysProcAttr = t.TempDir(), child.Attr()
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the context kills it
	return connect(t, fmt.Sprint("127.0.0.1:", port))
}

// connect returns a client that waits for a server to start.
func connect(t *testing.T, addr string) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: addr, PoolSize: 1, ReadTimeout: time.Minute, MaxRetries: 60, MaxRetryBackoff: time.Second})
	t.Cleanup(func() { c.Close() })
	return c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
