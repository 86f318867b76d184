//go:build soak

package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
)

// Three nodes under an archive and a standby take long values, large collections, and 200 workers on 20 queues, through several manifests and
// a kill. Each job is done once, and the restored archive and the standby equal the source.
func TestSizesCountsAndAgeTogether(t *testing.T) {
	start := func(nodes, tablets int) (*cluster.Cluster, site) {
		c := newCluster(t, cluster.Config{Nodes: nodes, Tablets: tablets, Flags: []string{"--request-timeout", "60s", "--memory", "128MiB"}})
		return c, site{c.Nodes[0], client(t, c.Nodes[0]), t.TempDir()}
	}
	c, source := start(3, 4)
	_, standby := start(1, 1)
	_, restored := start(1, 2)
	ctx, data := within(t, 20*time.Minute, "the run"), quickData

	source.archive(ctx, t)
	standby.startFollower(ctx, t, source)
	stopJobs := runJobs(ctx, t, source.Node, 200, 20)
	data.fill(ctx, t, source.db)
	stop := data.keepWriting(ctx, t, source.db)
	renewManifests(ctx, t, c, source.db, 2)
	must(t, c.Nodes[1].Kill())
	data.change(ctx, t, source.db, 1)
	must(t, c.Nodes[1].Start())
	must(t, c.Nodes[1].WaitReady(ctx))
	renewManifests(ctx, t, c, source.db, 1)
	data.change(ctx, t, source.db, 2)
	stop()
	stopJobs()

	mark(ctx, t, source.db, source.dest, "end")
	want := readData(ctx, t, client(t, c.Nodes[1]))
	expect(ctx, t, standby.Node, 0, "It has the keys as of", "standby", "promote")
	want.compareCopy(ctx, t, "the standby", standby.db)
	expect(ctx, t, nil, 0, "the changes are intact", "verify-backup", source.dest)
	expect(ctx, t, restored.Node, 0, "restored", "restore", source.dest, "--at", "latest")
	want.compare(ctx, t, "the archive", restored.db)
}

// renewManifests writes long keys until each node has begun some manifests.
func renewManifests(ctx context.Context, t *testing.T, c *cluster.Cluster, db *redis.Client, wanted int) {
	t.Helper()
	written := 0
	for _, n := range c.Nodes {
		seen := map[string]bool{}
		for first := -1; first < 0 || len(seen) < first+wanted; written++ {
			must(t, db.WithTimeout(2*time.Minute).Set(ctx, longKey(written%300), written, 0).Err())
			names, err := filepath.Glob(filepath.Join(n.Dir, "store", "MANIFEST-*"))
			must(t, err)
			for _, name := range names {
				seen[name] = true
			}
			if first < 0 {
				first = len(seen)
			}
		}
	}
	t.Logf("each node has begun %d manifests or more during %d writes", wanted, written)
}

// runJobs pushes up to 20 jobs a second to workers that shuffle their queues for each BRPOP, as Sidekiq does. stop waits for the last job,
// and checks that each was done once.
func runJobs(ctx context.Context, t *testing.T, n *cluster.Node, workers, queues int) (stop func()) {
	db := redis.NewClient(&redis.Options{Addr: n.Addr, PoolSize: workers + 2, ReadTimeout: 2 * time.Minute, MaxRetries: -1})
	t.Cleanup(func() { must(t, db.Close()) })
	working, endWork := context.WithCancel(ctx)
	pushing, endPushes := context.WithCancel(working)
	var all, pusher sync.WaitGroup
	t.Cleanup(func() { endWork(); pusher.Wait(); all.Wait() })
	for w := range uint64(workers) {
		all.Go(func() {
			for random := rand.New(rand.NewPCG(w, 0)); working.Err() == nil; {
				pop := []any{"BRPOP"}
				for _, q := range random.Perm(queues) {
					pop = append(pop, fmt.Sprint("queue:", q))
				}
				job, err := db.Do(ctx, append(pop, 2)...).StringSlice()
				if err == nil {
					err = db.HIncrBy(ctx, "done", job[1], 1).Err()
				}
				if err != nil && !errors.Is(err, redis.Nil) {
					t.Errorf("worker %d: %v", w, err)
					return
				}
			}
		})
	}
	pushed := int64(0)
	pusher.Go(func() {
		for tick := time.Tick(50 * time.Millisecond); pushing.Err() == nil; <-tick {
			if err := db.LPush(ctx, fmt.Sprint("queue:", pushed%int64(queues)), pushed).Err(); err != nil {
				t.Errorf("job %d: %v", pushed, err)
				return
			}
			pushed++
		}
	})
	return func() {
		endPushes()
		pusher.Wait()
		for tick := time.Tick(50 * time.Millisecond); db.HLen(ctx, "done").Val() < pushed && ctx.Err() == nil && !t.Failed(); {
			<-tick
		}
		endWork()
		all.Wait()
		done := db.HGetAll(ctx, "done").Val()
		for job := range pushed {
			if times := done[fmt.Sprint(job)]; times != "1" {
				t.Fatalf("job %d of %d was done %q times", job, pushed, times)
			}
		}
		t.Logf("%d jobs were done once", pushed)
	}
}
