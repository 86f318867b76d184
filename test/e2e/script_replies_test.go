package e2e

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// Programs rely on these replies of scripts, at any node and with any number of tablets.
func TestRepliesOfScripts(t *testing.T) {
	t.Parallel()
	for _, cfg := range []cluster.Config{{Nodes: 1, Tablets: 1}, {Nodes: 3, Tablets: 4}} {
		t.Run(fmt.Sprint(cfg.Tablets, " tablets"), func(t *testing.T) {
			c := newCluster(t, cfg)
			var nodes []*redis.Client
			for _, n := range c.Nodes {
				nodes = append(nodes, client(t, n))
			}
			ctx := within(t, 2*time.Minute, "running scripts")
			t.Run("limiter", func(t *testing.T) { limiterLetsAHundredPass(ctx, t, nodes) })
			t.Run("time", func(t *testing.T) { timeRisesWithTheWrites(ctx, t, nodes) })
			t.Run("publish", func(t *testing.T) { computedChannelsAreCounted(ctx, t, nodes) })
			if cfg.Tablets == 1 { // more tablets only take more texts
				t.Run("load", func(t *testing.T) { loadedScriptsStay(ctx, t, nodes[0]) })
			}
		})
	}
}

// inRounds runs five rounds in each of ten clients at once.
func inRounds(ctx context.Context, t *testing.T, nodes []*redis.Client, round func(client int, db *redis.Client) error) {
	var wg sync.WaitGroup
	for i := range 10 {
		wg.Go(func() {
			for n := 0; n < 5 && ctx.Err() == nil; n++ {
				if err := round(i, nodes[i%len(nodes)]); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
}

func limiterLetsAHundredPass(ctx context.Context, t *testing.T, nodes []*redis.Client) {
	const limiter = `local now = redis.call('TIME')
		if redis.call('ZCARD', KEYS[1]) >= 100 then return 0 end
		redis.call('ZADD', KEYS[1], now[1], now[1] .. '.' .. now[2])
		return 1`
	var passed atomic.Int64
	inRounds(ctx, t, nodes, func(_ int, db *redis.Client) error {
		replies, err := db.Pipelined(ctx, func(p redis.Pipeliner) error {
			for range 20 {
				p.Eval(ctx, limiter, []string{"window"})
			}
			return nil
		})
		for _, r := range replies {
			n, _ := r.(*redis.Cmd).Int64()
			passed.Add(n)
		}
		return err
	})
	if passed.Load() != 100 {
		t.Errorf("%d requests have passed", passed.Load())
	}
}

// timeRisesWithTheWrites mixes scripts and transactions, in one tablet and through the coordinator. A counter tells their order.
func timeRisesWithTheWrites(ctx context.Context, t *testing.T, nodes []*redis.Client) {
	const stamp = `local now = redis.call('TIME') redis.call('SET', KEYS[1], 1) return {redis.call('INCR', 'order'), now[1] * 1e6 + now[2]}`
	var mu sync.Mutex
	var stamps [][]int64 // the counter and the time
	note := func(s []int64) {
		mu.Lock()
		defer mu.Unlock()
		stamps = append(stamps, s)
	}
	inRounds(ctx, t, nodes, func(client int, db *redis.Client) error {
		first := []string{"{order}", "a", "b", "c", "{order}"}[client/2]
		if client%2 == 1 {
			p := db.TxPipeline()
			p.Set(ctx, first, 1, 0)
			order, now := p.Incr(ctx, "order"), p.Time(ctx)
			_, err := p.Exec(ctx)
			note([]int64{order.Val(), now.Val().UnixMicro()})
			return err
		}
		replies, err := db.Pipelined(ctx, func(p redis.Pipeliner) error {
			for range 50 {
				p.Eval(ctx, stamp, []string{first})
			}
			return nil
		})
		for _, r := range replies {
			if s, err := r.(*redis.Cmd).Int64Slice(); err == nil {
				note(s)
			}
		}
		return err
	})
	slices.SortFunc(stamps, slices.Compare)
	for i := 1; i < len(stamps); i++ {
		if stamps[i][1] <= stamps[i-1][1] {
			t.Fatalf("the write %v follows %v", stamps[i], stamps[i-1])
		}
	}
}

func computedChannelsAreCounted(ctx context.Context, t *testing.T, nodes []*redis.Client) {
	const announce = `local job = redis.call('INCR', KEYS[1]) return {job, redis.call('PUBLISH', 'job:' .. job, job), redis.call('PUBLISH', 'none:' .. job, job)}`
	jobs := nodes[len(nodes)-1].PSubscribe(ctx, "job:*")
	defer func() { must(t, jobs.Close()) }()
	_, err := jobs.Receive(ctx)
	must(t, err)
	for i, db := range slices.Concat(nodes, nodes) {
		job := int64(i + 1)
		if got, err := db.Eval(ctx, announce, []string{"jobs"}).Int64Slice(); !slices.Equal(got, []int64{job, 1, 0}) {
			t.Fatalf("job %d: the script returns %v, %v", job, got, err)
		}
		if m, err := jobs.ReceiveMessage(ctx); err != nil || m.Payload != fmt.Sprint(job) {
			t.Fatalf("job %d: the subscriber gets %v, %v", job, m, err)
		}
	}
}

func loadedScriptsStay(ctx context.Context, t *testing.T, db *redis.Client) {
	var loaded []string
	for i := range 40 {
		sha, err := db.ScriptLoad(ctx, fmt.Sprint("return 'loaded', ", i)).Result()
		must(t, err)
		loaded = append(loaded, sha)
	}
	_, err := db.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range 2 * 4000 {
			p.Eval(ctx, fmt.Sprint("return ", i/2), []string{"k"})
		}
		return nil
	})
	must(t, err)
	for i, sha := range loaded {
		if err := db.EvalSha(ctx, sha, []string{"k"}).Err(); err != nil {
			t.Fatalf("script %d: %v", i, err)
		}
	}
}
