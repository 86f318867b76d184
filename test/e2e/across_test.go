package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// keyOfSlot0 lies in the first tablet, whose leader is the coordinator.
const keyOfSlot0 = "{06S}"

// Programs use any keys together in a cluster with several tablets.
func TestWorkAcrossTablets(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 16})
	t.Run("a job's data precedes its announcement", func(t *testing.T) { checkAnnouncements(t, c) })
	t.Run("queues keep their priorities", func(t *testing.T) { checkPriorities(t, c) })
	t.Run("cluster clients change all tablets", func(t *testing.T) { checkClusterAddress(t, c) })
	t.Run("the coordinator is killed", func(t *testing.T) { checkTransactionsAmongKills(t, c) })
}

func checkAnnouncements(t *testing.T, c *cluster.Cluster) {
	const jobs = 600
	ctx, producer, consumer := within(t, 2*time.Minute, "announcing jobs"), client(t, c.Nodes[0]), client(t, c.Nodes[1])
	var consuming sync.WaitGroup
	defer consuming.Wait()
	consuming.Go(func() {
		for range jobs {
			job, err := consumer.BRPop(ctx, time.Minute, "announced").Result()
			if err == nil {
				err = consumer.Get(ctx, job[1]).Err()
			}
			if err != nil {
				t.Errorf("the job %q: %v", job, err)
				return
			}
		}
	})
	for i := 0; i < jobs; {
		pipe := producer.Pipeline()
		for end := i + 5; i < end; i++ {
			pipe.Set(ctx, fmt.Sprint("job:", i), "data", 0)
			pipe.LPush(ctx, "announced", fmt.Sprint("job:", i))
		}
		_, err := pipe.Exec(ctx)
		must(t, err)
	}
}

func checkPriorities(t *testing.T, c *cluster.Cluster) {
	ctx, db := within(t, 2*time.Minute, "taking jobs"), client(t, c.Nodes[0])
	queues := []string{"critical", "default", "low"}
	// Workers wait at all nodes, and each job goes to one of them.
	const jobs = 150
	taken := make(chan string, 2*jobs)
	var workers sync.WaitGroup
	for _, n := range c.Nodes {
		db := client(t, n)
		workers.Go(func() {
			for {
				job, err := db.BRPop(ctx, time.Minute, queues...).Result()
				if err != nil {
					t.Error(err)
				}
				if err != nil || job[1] == "stop" {
					return
				}
				taken <- job[1]
			}
		})
	}
	for i := range jobs {
		must(t, db.LPush(ctx, queues[i%3], i).Err())
	}
	must(t, db.LPush(ctx, "low", "stop", "stop", "stop").Err())
	workers.Wait()
	close(taken)
	distinct, n := map[string]bool{}, len(taken)
	for job := range taken {
		distinct[job] = true
	}
	if n != jobs || len(distinct) != jobs {
		t.Errorf("%d jobs were taken, %d of them distinct; want %d", n, len(distinct), jobs)
	}

	for _, queue := range []string{"low", "critical", "default"} {
		must(t, db.LPush(ctx, queue, "job").Err())
	}
	for _, want := range queues {
		if job, err := db.BRPop(ctx, time.Minute, queues...).Result(); err != nil || job[0] != want {
			t.Errorf("got %q, %v; want the job of %s", job, err, want)
		}
	}
}

func checkClusterAddress(t *testing.T, c *cluster.Cluster) {
	ctx, db := within(t, 2*time.Minute, "changing all tablets"), client(t, c.Nodes[0])
	ring, err := c.Ring(ctx, c.Nodes[0])
	must(t, err)
	const library = "#!lua name=lib\nredis.register_function('incr', function(keys) return redis.call('INCR', keys[1]) end)"
	var master *redis.Client
	for _, n := range ring.Nodes {
		master = redis.NewClient(&redis.Options{Addr: n.ClusterAddr, ReadTimeout: 20 * time.Second})
		defer master.Close()
		must(t, master.FunctionLoad(ctx, library).Err())
	}
	const keys = 64
	for i := range keys {
		must(t, db.FCall(ctx, "incr", []string{fmt.Sprint("counter:", i)}).Err())
	}
	must(t, master.Do(ctx, "SWAPDB", 0, 1).Err())
	if n, err := db.DBSize(ctx).Result(); err != nil || n != 0 {
		t.Errorf("after SWAPDB, database 0 has %d keys (%v)", n, err)
	}
	must(t, master.FunctionDelete(ctx, "lib").Err())
	for i := range keys {
		if err := db.FCall(ctx, "incr", []string{fmt.Sprint("counter:", i)}).Err(); err == nil || !strings.Contains(err.Error(), "Function not found") {
			t.Fatalf("after FUNCTION DELETE: %v", err)
		}
	}
}

func checkTransactionsAmongKills(t *testing.T, c *cluster.Cluster) {
	ctx := within(t, 3*time.Minute, "transactions among kills")
	nodes := workload.NewNodes(c.Addresses()...)
	defer nodes.Close()
	load := workload.NewTransactions(nodes, "t")
	load.Pause = 5 * time.Millisecond
	running, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	clients.Go(func() { load.Run(running, 6) })
	progress := func() {
		wanted := load.Done() + 200
		until(ctx, t, func() bool { return load.Done() >= wanted }, func() string { return tails(c) })
	}
	defer clients.Wait()
	defer stop()
	for range 2 {
		progress()
		victim := leaderOf(ctx, t, c, keyOfSlot0)
		must(t, victim.Kill())
		progress()
		must(t, errors.Join(victim.Start(), victim.WaitReady(ctx)))
		healthy(t, c, victim, 3, time.Minute)
	}
	stop()
	clients.Wait()
	must(t, load.Check(ctx))
	t.Log(load)
}
