package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// The scripts of a queue like BullMQ, which computes the names of its keys.
var (
	addMovingJob = redis.NewScript(`local id = redis.call('INCR', KEYS[1]) redis.call('HSET', ARGV[1] .. id, 'state', 'waiting')
		redis.call('LPUSH', ARGV[1] .. 'wait', id) return id`)
	finishMovingJob = redis.NewScript(`if redis.call('LREM', KEYS[1], 1, ARGV[2]) ~= 1 or redis.call('DEL', ARGV[1] .. ARGV[2]) ~= 1 then return -1 end
		return redis.call('SADD', ARGV[1] .. 'done', ARGV[2])`)
)

// The keys of a queue move together and apart while producers, workers that block, WATCH, SCAN and KEYS use them through all nodes. No client
// gets an error, each job is done once, and no key is missed.
func TestAQueueMovesUnderLoad(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 5*time.Minute, "moving a queue")
	const prefix, oldJobs = "bull:mail:", 3000
	var old []string
	_, err := client(t, c.Nodes[0]).Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range oldJobs {
			old = append(old, fmt.Sprint(prefix, "old", i))
			p.HSet(ctx, old[i], "state", "failed")
		}
		return nil
	})
	must(t, err)
	slices.Sort(old)

	var added, done, counted, scans atomic.Int64
	steps := []func(db *redis.Client) error{
		func(db *redis.Client) error {
			if added.Load() > done.Load()+200 {
				return db.LLen(ctx, prefix+"wait").Err()
			}
			defer added.Add(1)
			return addMovingJob.Run(ctx, db, []string{prefix + "id"}, prefix).Err()
		},
		func(db *redis.Client) error { return finishOneJob(ctx, db, prefix, &done) },
		func(db *redis.Client) error {
			err := db.Watch(ctx, func(tx *redis.Tx) error {
				n, err := tx.Get(ctx, prefix+"count").Int()
				if err == nil || errors.Is(err, redis.Nil) {
					_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Set(ctx, prefix+"count", n+1, 0).Err() })
				}
				return err
			}, prefix+"count")
			if errors.Is(err, redis.TxFailedErr) {
				return nil
			}
			counted.Add(1)
			return err
		},
		func(db *redis.Client) error {
			var found []string
			var err error
			if scans.Add(1)%2 == 0 {
				found, err = db.Keys(ctx, prefix+"old*").Result()
				slices.Sort(found)
			} else {
				it := db.Scan(ctx, 0, prefix+"old*", 100).Iterator()
				found = slices.Compact(slices.Sorted(it.Vals(ctx)))
				err = it.Err()
			}
			if err == nil && !slices.Equal(found, old) {
				err = fmt.Errorf("SCAN or KEYS has found %d keys, want each of %d", len(found), len(old))
			}
			return err
		},
	}
	var stopped atomic.Bool
	var clients sync.WaitGroup
	stop := func() { stopped.Store(true); clients.Wait() }
	defer stop()
	for _, n := range c.Nodes {
		db := redis.NewClient(&redis.Options{Addr: n.Addr, MaxRetries: -1, ReadTimeout: time.Minute})
		t.Cleanup(func() { db.Close() })
		for i, step := range steps {
			clients.Go(func() {
				for !stopped.Load() {
					if err := step(db); err != nil {
						t.Errorf("client %d at %s: %v", i, n.Name, err)
						return
					}
				}
			})
		}
	}
	for i, verb := range [][]string{{"set", prefix, "--together"}, {"delete", prefix}, {"set", prefix, "--together"}} {
		before := done.Load()
		expect(ctx, t, c.Nodes[i], 0, "kept together", append([]string{"keyspace"}, verb...)...)
		t.Logf("keyspace %s: %d jobs were done meanwhile", strings.Join(verb, " "), done.Load()-before)
	}
	stop()

	db := client(t, c.Nodes[0])
	for done.Load() < added.Load() && !t.Failed() {
		must(t, finishOneJob(ctx, db, prefix, &done))
	}
	if got, want := db.SCard(ctx, prefix+"done").Val(), added.Load(); got != want || want == 0 {
		t.Errorf("%d of %d jobs are done", got, want)
	}
	if got := db.Get(ctx, prefix+"count").Val(); got != strconv.FormatInt(counted.Load(), 10) {
		t.Errorf("%d transactions with WATCH have counted to %s", counted.Load(), got)
	}
	if got := db.DBSize(ctx).Val(); got != oldJobs+3 {
		t.Errorf("%d keys, want the old jobs, id, done and count", got)
	}
}

// finishOneJob waits a moment for a job, and does it.
func finishOneJob(ctx context.Context, db *redis.Client, prefix string, done *atomic.Int64) error {
	id, err := db.BLMove(ctx, prefix+"wait", prefix+"active", "RIGHT", "LEFT", time.Second).Result()
	if errors.Is(err, redis.Nil) {
		return nil
	}
	if err != nil {
		return err
	}
	n, err := finishMovingJob.Run(ctx, db, []string{prefix + "active"}, prefix, id).Int()
	if done.Add(1); err == nil && n != 1 {
		err = fmt.Errorf("job %s is lost, or done twice: %d", id, n)
	}
	return err
}
