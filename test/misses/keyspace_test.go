//go:build soak

package misses

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/child"
	"github.com/quorddb/quord/test/cluster"
)

var overflows = flag.Int("overflows", 100, "how often Django's cache is written over")

// programs has those of the test, and the npm packages.
const programs = "../e2e/programs"

// Django's cache overflows its keyspace beside a queue of BullMQ, and the leader of the queue is killed. No job is lost, and the cache
// misses about as often as one that has a Redis to itself.
func TestACacheOverflowsBesideJobs(t *testing.T) {
	// A key stays for about three seconds, which Redis's LRU can tell apart.
	const cachedPages, pagesPerSecond = 1000, 1000
	ctx := t.Context()
	program := func(name string, args ...string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, name, args...)
		cmd.Dir, cmd.Stderr, cmd.SysProcAttr = programs, os.Stderr, child.Attr()
		return cmd
	}
	if _, err := os.Stat(programs + "/node_modules/bullmq"); err != nil {
		must(t, program("npm", "ci", "--no-audit", "--no-fund").Run())
	}
	c, err := cluster.Start(ctx, cluster.Config{Nodes: 3, Tablets: 16})
	must(t, err)
	t.Cleanup(func() { must(t, c.Remove()) })
	must(t, connect(t, c.Nodes[0].Addr).Do(ctx, "QUORD.KEYSPACE", "SET", "PREFIX", "bull:", "TOGETHER").Err())
	l, err := c.Lookup(ctx, c.Nodes[0], "bull:mail:wait")
	must(t, err)
	leader := slices.Index(c.Addresses(), l.Leader.Addr)
	redis := startRedis(t, "allkeys-lru")
	must(t, redis.Ping(ctx).Err())

	var done strings.Builder
	jobs := program("node", append([]string{"steady_jobs.js"}, c.Addresses()...)...)
	jobs.Stdout = &done
	adding, err := jobs.StdinPipe()
	must(t, err)
	must(t, jobs.Start())
	cache := program("/usr/bin/python3", "overflow.py", c.Nodes[(leader+1)%3].Addr, redis.Options().Addr,
		fmt.Sprint(cachedPages), fmt.Sprint(*overflows), fmt.Sprint(pagesPerSecond), fmt.Sprint(*seed))
	out, err := cache.StdoutPipe()
	must(t, err)
	must(t, cache.Start())
	last, killed := "", false
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if last = lines.Text(); last == "half" {
			must(t, c.Nodes[leader].Kill())
			must(t, c.Nodes[leader].Start())
			killed = true
		}
	}
	must(t, cache.Wait())
	must(t, adding.Close())
	must(t, jobs.Wait())

	var got struct{ Quord, Redis, Exact, QuordKeys, RedisKeys, MostKeys float64 }
	must(t, json.Unmarshal([]byte(last), &got))
	t.Logf("misses: Quord %.2f %% with %.0f keys (at most %.0f), Redis %.2f %% with %.0f keys, an exact LRU %.2f %%; %s jobs are done",
		got.Quord, got.QuordKeys, got.MostKeys, got.Redis, got.RedisKeys, got.Exact, strings.TrimSpace(done.String()))
	if !killed || strings.TrimSpace(done.String()) == "0" {
		t.Error("no node was killed, or there were no jobs")
	}
	if math.Abs(got.QuordKeys/got.RedisKeys-1) > 0.02 {
		t.Error("the caches differ in size, so their misses cannot be compared")
	}
	if got.Quord > got.Redis+1 {
		t.Error("Quord misses too often")
	}
	if got.MostKeys > cachedPages*5/4 {
		t.Error("the cache has exceeded its limit by more than a quarter")
	}
}
