package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/redis/go-redis/v9"
)

const (
	// queueCommands is the length of a pipeline of Queues.
	queueCommands = 8
	// popSeconds is the timeout of a pop.
	popSeconds = "0.02"
)

// Queues sends pipelines of RPUSH and BLPOP to a few lists through random nodes. There are more pops than pushes, so some pops find a job
// at once, and others wait. No job may come out twice, or come out although its push was refused. Only a pop with an unknown outcome
// may lose an acknowledged job.
type Queues struct {
	// Pause is how long a worker rests after each pipeline; it is set before Run.
	Pause time.Duration

	nodes *Nodes
	keys  []string

	mu          sync.Mutex
	jobs        []job   // guarded by mu; by their numbers
	unknownPops int     // guarded by mu
	emptyPops   int     // guarded by mu
	wrong       []error // guarded by mu; the first few errors
}

type job struct {
	push  Outcome
	taken int
}

// NewQueues returns n lists with keys that begin with prefix. None of the keys may exist.
func NewQueues(nodes *Nodes, prefix string, n int) *Queues {
	q := &Queues{nodes: nodes}
	for i := range n {
		q.keys = append(q.keys, prefix+strconv.Itoa(i))
	}
	return q
}

// Run runs the given number of workers until ctx ends.
func (q *Queues) Run(ctx context.Context, workers int) {
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for ctx.Err() == nil {
				pause := q.Pause
				if q.step(context.WithoutCancel(ctx)) != nil { // a cancelled command would have an unknown outcome
					pause += backoff
				}
				_ = Sleep(ctx, pause) // the loop condition checks ctx
			}
		})
	}
	wg.Wait()
}

// step sends one pipeline, and returns its first failure.
func (q *Queues) step(ctx context.Context) (failure error) {
	pipe, key := q.nodes.Random().Pipeline(), q.keys[seed.Rand.IntN(len(q.keys))]
	var pushes []int // for each command, the number of its job, or -1 for a pop
	for range queueCommands {
		if seed.Rand.IntN(9) < 4 {
			n := q.newJob()
			pushes = append(pushes, n)
			pipe.Do(ctx, "RPUSH", key, n)
		} else {
			pushes = append(pushes, -1)
			pipe.Do(ctx, "BLPOP", key, popSeconds)
		}
	}
	replies, _ := pipe.Exec(ctx) // each command has its own error
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, reply := range replies {
		outcome := OutcomeOf(reply.Err())
		if outcome != Done && failure == nil {
			failure = reply.Err()
		}
		switch {
		case outcome == Unexpected:
			q.complain(fmt.Errorf("%v: %w", reply.Args(), reply.Err()))
		case pushes[i] >= 0:
			q.jobs[pushes[i]].push = outcome
		case outcome == Unknown:
			q.unknownPops++
		case errors.Is(reply.Err(), redis.Nil):
			q.emptyPops++
		case outcome == Done:
			if words, err := reply.(*redis.Cmd).StringSlice(); err != nil || len(words) != 2 || words[0] != key {
				q.complain(fmt.Errorf("an invalid reply: %s", reply))
			} else {
				q.complain(countTaken(q.jobs, words[1]))
			}
		}
	}
	return failure
}

func (q *Queues) newJob() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.jobs = append(q.jobs, job{push: Unknown})
	return len(q.jobs) - 1
}

// complain keeps an error. The caller holds mu.
func (q *Queues) complain(err error) {
	if err != nil && len(q.wrong) < maxWrong {
		q.wrong = append(q.wrong, err)
	}
}

// countTaken counts an element of a list.
func countTaken(jobs []job, element string) error {
	n, err := strconv.Atoi(element)
	if err != nil || n < 0 || n >= len(jobs) {
		return fmt.Errorf("nobody has pushed the job %q", element)
	}
	jobs[n].taken++
	return nil
}

// Verify reads the rest of each list through the node at addr, and checks all jobs. No Run may be active.
func (q *Queues) Verify(ctx context.Context, addr string) error {
	client := NewClient(addr, 1)
	defer client.Close()
	var rest []string
	for _, key := range q.keys {
		err := retry(ctx, func() error {
			elements, err := client.LRange(ctx, key, 0, -1).Result()
			rest = append(rest, elements...)
			return err
		})
		if err != nil {
			return fmt.Errorf("LRANGE %s at %s: %w", key, addr, err)
		}
	}
	return q.check(rest)
}

// check judges all jobs, given those that are still in the lists.
func (q *Queues) check(rest []string) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	jobs, errs := slices.Clone(q.jobs), slices.Clone(q.wrong)
	for _, element := range rest {
		if err := countTaken(jobs, element); err != nil {
			errs = append(errs, err)
		}
	}
	var missing []int
	for n, j := range jobs {
		switch {
		case j.taken > 1:
			errs = append(errs, fmt.Errorf("job %d has come out of its list %d times", n, j.taken))
		case j.taken == 1 && j.push == NotApplied:
			errs = append(errs, fmt.Errorf("job %d has come out of its list, although its push was refused", n))
		case j.taken == 0 && j.push == Done:
			missing = append(missing, n)
		}
	}
	errs = errs[:min(len(errs), maxWrong)]
	if len(missing) > q.unknownPops {
		errs = append(errs, fmt.Errorf("%d acknowledged jobs are lost, first job %d, but only %d pops have an unknown outcome", len(missing), missing[0], q.unknownPops))
	}
	return errors.Join(errs...)
}

// String formats the counts so far.
func (q *Queues) String() string {
	q.mu.Lock()
	defer q.mu.Unlock()
	return fmt.Sprintf("%d jobs, %d pops without one, %d pops unknown", len(q.jobs), q.emptyPops, q.unknownPops)
}
