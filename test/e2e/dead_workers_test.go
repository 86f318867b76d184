package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// takeBack returns the jobs of dead workers to their queue. Like Dramatiq, it asks KEYS whether a worker has jobs of other queues.
const takeBack = `
for _, worker in ipairs(redis.call('zrange', 'jobs:workers', 0, -1)) do
	local taken = 'jobs:taken.' .. worker .. '.'
	redis.call('rpush', 'jobs:mail', unpack(redis.call('smembers', taken .. 'mail')))
	redis.call('del', taken .. 'mail')
	if #redis.call('keys', taken .. '*') == 0 then redis.call('zrem', 'jobs:workers', worker) end
end
return {redis.call('llen', 'jobs:mail'), redis.call('zrange', 'jobs:workers', 0, -1)}`

// With the default limits of scripts, the jobs of 64 dead workers come back beside 100,000 other keys.
func TestTheJobsOfDeadWorkersComeBack(t *testing.T) {
	for _, tablets := range []int{1, 16} {
		t.Run(fmt.Sprint(tablets, " tablets"), func(t *testing.T) {
			c := newCluster(t, cluster.Config{Nodes: 1, Tablets: tablets, Flags: []string{"--request-timeout", "1m"}}) // for busy machines
			ctx, value := within(t, 3*time.Minute, "the test"), strings.Repeat("v", 100)
			r := client(t, c.Nodes[0]).WithTimeout(time.Minute)
			for batch := range 100 {
				var pairs []any
				for i := range 1000 {
					pairs = append(pairs, fmt.Sprintf("cache:{%d}:%d", batch, i), value)
				}
				must(t, r.MSet(ctx, pairs...).Err())
			}
			for worker := range 64 {
				must(t, r.Do(ctx, "ZADD", "jobs:workers", worker, worker).Err())
				must(t, r.SAdd(ctx, fmt.Sprint("jobs:taken.", worker, ".mail"), 2*worker, 2*worker+1).Err())
			}
			must(t, r.SAdd(ctx, "jobs:taken.40.print", "job").Err())
			got, err := r.Eval(ctx, takeBack, []string{"jobs"}).Result()
			if want := "[128 [40]]"; err != nil || fmt.Sprint(got) != want {
				t.Errorf("the queue's length and the remaining workers are %v, %v; want %s", got, err, want)
			}
		})
	}
}
