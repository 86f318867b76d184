//go:build soak

package overload

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
)

var (
	order     = flag.String("order", "ordered", "the value of `quord set pipelines`")
	bulkKeys  = flag.Int("bulk-keys", 5_000_000, "keys of a bulk load")
	increases = flag.Int("increases", 1000, "INCRs in a pipeline of go-redis")
)

// startSplit starts a cluster with 16 tablets.
func startSplit(t *testing.T, nodes int) (context.Context, *cluster.Cluster, *redis.Client) {
	ctx, c := start(t, nodes, "--tablets", "16")
	client := redis.NewClient(&redis.Options{Addr: c.Nodes[0].Addr})
	t.Cleanup(func() { must(t, client.Close()) })
	must(t, client.Do(ctx, "QUORD.SETTING", "pipelines", *order).Err())
	return ctx, c, client
}

// The coordinator commits all writes of a bulk load, and refuses none.
func TestBulkLoadsKeepTheirOrderWithoutErrors(t *testing.T) {
	for name, keys := range map[string]int{"SET": 1, "MSET": 10} {
		t.Run(name, func(t *testing.T) {
			ctx, c, client := startSplit(t, 1)
			commands, feed := io.Pipe()
			defer commands.Close()
			go func() {
				var b []byte
				for i := 0; i < *bulkKeys; i += keys {
					args := []string{name}
					for k := range keys {
						args = append(args, "bulk:"+strconv.Itoa(i+k), "a value of some length")
					}
					if b = appendCommand(b, args...); len(b) > 1<<16 || i+keys >= *bulkKeys {
						if _, err := feed.Write(b); err != nil {
							return
						}
						b = b[:0]
					}
				}
				feed.Close()
			}()
			host, port, _ := net.SplitHostPort(c.Nodes[0].Addr)
			pipe := exec.CommandContext(ctx, "redis-cli", "-h", host, "-p", port, "--pipe")
			pipe.Stdin = commands
			out, err := pipe.CombinedOutput()
			if want := fmt.Sprintf("errors: 0, replies: %d\n", *bulkKeys/keys); err != nil || !strings.HasSuffix(string(out), want) {
				t.Fatalf("redis-cli --pipe: %v\n%.1000s", err, out)
			}
			if n, err := client.DBSize(ctx).Result(); err != nil || n != int64(*bulkKeys) {
				t.Errorf("DBSIZE is %d, %v", n, err)
			}
			t.Logf("%v of processor time for each key", processorTime(t, c)/time.Duration(*bulkKeys))
		})
	}
}

// go-redis repeats a pipeline whose replies take more than 5 s. So a coordinator with too much to do has to refuse whole pipelines before that.
func TestGoRedisRepeatsNoWriteAtABusyCoordinator(t *testing.T) {
	const connections = 600
	ctx, c, client := startSplit(t, 3)
	var acknowledged, uncertain, refused atomic.Int64
	var all sync.WaitGroup
	end := time.Now().Add(20 * time.Second)
	for w := range connections {
		all.Go(func() {
			own := redis.NewClient(&redis.Options{Addr: c.Nodes[w%len(c.Nodes)].Addr})
			defer own.Close()
			for time.Now().Before(end) {
				p := own.Pipeline()
				for i := range *increases {
					p.Incr(ctx, "counter:"+strconv.Itoa((w**increases+i)%counted))
				}
				replies, _ := p.Exec(ctx) // each reply has its error
				for _, reply := range replies {
					switch err := reply.Err(); {
					case err == nil:
						acknowledged.Add(1)
					case strings.HasPrefix(err.Error(), "TRYAGAIN "):
						refused.Add(1)
					default:
						uncertain.Add(1)
					}
				}
			}
		})
	}
	all.Wait()
	var sum int64
	p := client.Pipeline()
	for i := range counted {
		p.IncrBy(ctx, "counter:"+strconv.Itoa(i), 0)
	}
	replies, err := p.Exec(ctx)
	must(t, err)
	for _, reply := range replies {
		sum += reply.(*redis.IntCmd).Val()
	}
	t.Logf("%d INCRs are acknowledged, %d refused, %d uncertain, and %d applied", acknowledged.Load(), refused.Load(), uncertain.Load(), sum)
	if sum < acknowledged.Load() || sum > acknowledged.Load()+uncertain.Load() {
		t.Errorf("%d INCRs are applied, want %d and at most %d more", sum, acknowledged.Load(), uncertain.Load())
	}
}

// counted is the number of counters.
const counted = 20_000
