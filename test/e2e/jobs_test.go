package e2e

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/hibiken/asynq"

	"github.com/quorddb/quord/test/cluster"
)

// A job queue of asynq runs each job exactly once, although the node that leads the queue's tablet is killed meanwhile. Producers use all
// nodes, and repeat the jobs that the killed node has not confirmed; the workers use the other nodes.
func TestGoJobsAreDoneOnceAmongFailures(t *testing.T) {
	t.Parallel()
	const jobs, queue = 600, "jobs"
	c := newCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, time.Minute, "finishing the jobs")
	leader := leaderOf(ctx, t, c, "asynq:{"+queue+"}:pending")

	var mu sync.Mutex
	runs := map[string]int{} // guarded by mu: by payload
	third, all := make(chan struct{}), make(chan struct{})
	work := func(_ context.Context, task *asynq.Task) error {
		mu.Lock()
		defer mu.Unlock()
		runs[string(task.Payload())]++
		switch len(runs) {
		case jobs / 3:
			close(third)
		case jobs:
			close(all)
		}
		return nil
	}
	var producers []*asynq.Client
	for _, n := range c.Nodes {
		at := asynq.RedisClientOpt{Addr: n.Addr}
		p := asynq.NewClient(at)
		defer p.Close()
		producers = append(producers, p)
		if n == leader {
			continue
		}
		s := asynq.NewServer(at, asynq.Config{
			Concurrency: 8, Queues: map[string]int{queue: 1}, TaskCheckInterval: 200 * time.Millisecond, LogLevel: asynq.FatalLevel,
		})
		must(t, s.Start(asynq.HandlerFunc(work)))
		defer s.Shutdown()
	}
	var producing sync.WaitGroup
	defer producing.Wait()
	for first := range producers {
		producing.Go(func() {
			at := first
			for job := first; job < jobs; job += len(producers) {
				name := strconv.Itoa(job)
				for ; ctx.Err() == nil; at++ { // at the next node, after an error
					_, err := producers[at%len(producers)].EnqueueContext(ctx, asynq.NewTask("count", []byte(name)), asynq.Queue(queue), asynq.TaskID(name), asynq.Retention(time.Hour))
					if err == nil || errors.Is(err, asynq.ErrTaskIDConflict) { // an earlier try has succeeded
						break
					}
				}
			}
		})
	}
	await := func(done chan struct{}, what string) {
		t.Helper()
		select {
		case <-done:
		case <-ctx.Done():
			mu.Lock()
			defer mu.Unlock()
			t.Fatalf("%s: %d jobs of %d have run", what, len(runs), jobs)
		}
	}
	await(third, "before the failure")
	must(t, leader.Kill())
	begun := time.Now()
	await(all, "after the failure")
	t.Logf("the rest was done %s after the failure", took(begun))
	producing.Wait()

	var info *asynq.QueueInfo
	inspector := asynq.NewInspector(asynq.RedisClientOpt{Addr: other(c, leader).Addr})
	defer inspector.Close()
	until(ctx, t, func() (done bool) {
		var err error
		info, err = inspector.GetQueueInfo(queue)
		return err == nil && info.Completed == jobs
	}, func() string { return "the queue does not record the end of all jobs" })
	if info.Pending+info.Active+info.Retry+info.Archived != 0 || info.Processed != jobs {
		t.Errorf("the queue has lost count: %+v", info)
	}
	mu.Lock()
	defer mu.Unlock()
	for job, n := range runs {
		if n != 1 {
			t.Errorf("job %s has run %d times", job, n)
		}
	}
}

// other returns another node.
func other(c *cluster.Cluster, n *cluster.Node) *cluster.Node {
	if c.Nodes[0] != n {
		return c.Nodes[0]
	}
	return c.Nodes[1]
}
