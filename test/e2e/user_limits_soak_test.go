//go:build soak

package e2e

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
)

// With a limit of 10%, the costly scripts of one team leave another team most of its rate. The test prints that part, and checks the work.
func TestNoTeamStarvesAnother(t *testing.T) {
	const members, period = 300_000, 10 * time.Second
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1})
	ctx := within(t, 5*time.Minute, "the test")
	leader, other, err := c.Leader(ctx, "set")
	must(t, err)
	db := client(t, leader)
	for first := 0; first < members; first += 10_000 {
		must(t, db.Eval(ctx, "for i = ARGV[1], ARGV[1] + 9999 do redis.call('sadd', KEYS[1], 'member:' .. i) end return 1", []string{"set"}, first).Err())
	}
	must(t, db.Set(ctx, "k", "v", 0).Err())
	for i, row := range []struct {
		connections int
		at          *cluster.Node
		where       string
	}{{4, leader, "the leader"}, {40, leader, "the leader"}, {40, other, "another node"}} {
		user, shop := fmt.Sprint("reports", i), client(t, row.at)
		must(t, db.Do(ctx, "ACL", "SETUSER", user, "on", "nopass", "~*", "+@all", "-@dangerous").Err())
		must(t, c.Do(ctx, leader, "users", "limit", user, "--max-work", "10%"))
		alone, _ := getRate(ctx, t, shop, period/2)
		before, err := c.Metric(ctx, "quord_user_work_seconds_total")
		must(t, err)
		begun := time.Now()
		stop := runScripts(ctx, t, poolOf(t, row.at, user, row.connections), "return #redis.call('smembers', KEYS[1])")
		beside, longest := getRate(ctx, t, shop, period)
		scripts := stop()
		after, err := c.Metric(ctx, "quord_user_work_seconds_total")
		must(t, err)
		took := time.Since(begun)
		later, _ := getRate(ctx, t, shop, period/2) // the speed of a machine drifts
		alone = (alone + later) / 2
		t.Logf("%2d connections at %-12s: %.2f of the rate (%.0f of %.0f GETs a second), the longest took %v; %d scripts were %.1f%% of a core",
			row.connections, row.where, beside/alone, beside, alone, longest.Round(time.Millisecond), scripts, 100*(after-before)/took.Seconds())
		if scripts == 0 || (after-before)*float64(scripts-3)/float64(scripts) > 0.1*(took+time.Second).Seconds() { // three may begin before the first has ended
			t.Errorf("%d scripts were %.1f s of work", scripts, after-before)
		}
	}
}

// getRate returns the GETs that one connection gets in a second, and the longest time of one.
func getRate(ctx context.Context, t *testing.T, db *redis.Client, period time.Duration) (rate float64, longest time.Duration) {
	begun := time.Now()
	for ; time.Since(begun) < period; rate++ {
		sent := time.Now()
		must(t, db.Get(ctx, "k").Err())
		longest = max(longest, time.Since(sent))
	}
	return rate / time.Since(begun).Seconds(), longest
}

// runScripts calls a script on all connections of a client, until stop is called. stop returns the number of calls that were executed.
func runScripts(ctx context.Context, t *testing.T, db *redis.Client, script string) (stop func() int64) {
	var callers sync.WaitGroup
	var stopped atomic.Bool
	var executed atomic.Int64
	for range db.Options().PoolSize {
		callers.Go(func() {
			for !stopped.Load() {
				if err := db.Eval(ctx, script, []string{"set"}).Err(); err == nil {
					executed.Add(1)
				} else if !redis.IsTryAgainError(err) {
					t.Error(err)
					return
				}
			}
		})
	}
	return func() int64 {
		stopped.Store(true)
		callers.Wait()
		return executed.Load()
	}
}
