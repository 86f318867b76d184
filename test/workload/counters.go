package workload

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/seed"
)

// backoff is the pause after a command that was not applied, so that a worker does not spin on a dead node.
const backoff = 10 * time.Millisecond

// readShare makes one in readShare commands of Counters a read.
const readShare = 4

// Counters increments and reads a few counters through random nodes, and checks three invariants:
//
//   - no two increments return the same number (no increment is counted twice);
//   - a reply is not lower than any reply received before the command was sent (no stale read, no lost write). Reads at
//     the levels session and stale have to keep only their own promises;
//   - at the end, each counter is at least the number of acknowledged increments, and at most that number plus
//     the number of increments with an unknown outcome.
type Counters struct {
	// Pause is how long a worker rests after each command; it is set before Run.
	Pause time.Duration
	// Levels are those at which a worker reads; none means the default. It is set before Run.
	Levels []string

	nodes    *Nodes
	counters []*counter

	mu    sync.Mutex
	wrong []error // guarded by mu; the first few errors
}

type counter struct {
	key string

	mu       sync.Mutex
	seen     map[int64]struct{} // guarded by mu; the results of all increments
	floor    int64              // guarded by mu; the highest result so far
	acked    int64              // guarded by mu
	unknown  int64              // guarded by mu
	refused  int64              // guarded by mu
	reads    int64              // guarded by mu
	promises promises           // guarded by mu
}

// Tally counts the commands of Counters by outcome.
type Tally struct{ Acked, Unknown, Refused, Reads int64 }

// String formats the counts in one line.
func (t Tally) String() string {
	return fmt.Sprintf("%d increments acknowledged, %d unknown, %d refused; %d reads",
		t.Acked, t.Unknown, t.Refused, t.Reads)
}

// maxWrong bounds the number of errors that are kept. The first ones usually explain the others.
const maxWrong = 10

// NewCounters returns n counters with keys that begin with prefix. None of the keys may exist.
func NewCounters(nodes *Nodes, prefix string, n int) *Counters {
	c := &Counters{nodes: nodes}
	for i := range n {
		c.counters = append(c.counters, &counter{key: prefix + strconv.Itoa(i), seen: map[int64]struct{}{}})
	}
	return c
}

// Run runs the given number of workers until ctx ends, and returns the errors found so far.
func (c *Counters) Run(ctx context.Context, workers int) error {
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for ctx.Err() == nil {
				c.step(ctx)
				if c.Pause > 0 {
					_ = Sleep(ctx, c.Pause) // the loop condition checks ctx
				}
			}
		})
	}
	wg.Wait()
	return c.Err()
}

func (c *Counters) step(ctx context.Context) {
	// A command that has been sent is completed even if ctx ends, because a cancelled command would have an unknown
	// outcome.
	client, sent := c.nodes.Random(), context.WithoutCancel(ctx)
	one := c.counters[seed.Rand.IntN(len(c.counters))]
	floor := one.known()
	if seed.Rand.IntN(readShare) == 0 {
		err := c.read(sent, client, one)
		switch OutcomeOf(err) {
		case Done:
		case Unexpected:
			c.addError(fmt.Errorf("GET %s: %w", one.key, err))
		default:
			_ = Sleep(ctx, backoff) // the loop condition checks ctx
		}
		return
	}
	v, err := client.Incr(sent, one.key).Result()
	switch OutcomeOf(err) {
	case Done:
		c.addError(one.incremented(v, floor, client.Options().Addr))
	case NotApplied:
		one.count(&one.refused)
		_ = Sleep(ctx, backoff) // the loop condition checks ctx
	case Unknown:
		one.count(&one.unknown)
		_ = Sleep(ctx, backoff) // the loop condition checks ctx
	case Unexpected:
		c.addError(fmt.Errorf("INCR %s: %w", one.key, err))
	}
}

func (c *counter) known() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.floor
}

func (c *counter) count(what *int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*what++
}

func (c *counter) incremented(v, floor int64, node string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.acked++
	_, twice := c.seen[v]
	c.seen[v] = struct{}{}
	c.floor = max(c.floor, v)
	c.promises.note(node, v, true)
	switch {
	case twice:
		return fmt.Errorf("INCR %s answered %d twice: an increment is lost", c.key, v)
	case v <= floor:
		return fmt.Errorf("INCR %s answered %d after %d had been answered: increments are lost", c.key, v, floor)
	}
	return nil
}

// Tally returns the counts so far.
func (c *Counters) Tally() (t Tally) {
	for _, one := range c.counters {
		one.mu.Lock()
		t.Acked += one.acked
		t.Unknown += one.unknown
		t.Refused += one.refused
		t.Reads += one.reads
		one.mu.Unlock()
	}
	return t
}

// Verify reads every counter through the node at addr and checks it against the acknowledged increments. No Run may be
// active.
func (c *Counters) Verify(ctx context.Context, addr string) error {
	client := NewClient(addr, 1)
	defer client.Close()
	errs := []error{c.Err()}
	for _, one := range c.counters {
		var v int64
		err := retry(ctx, func() error {
			var err error
			v, err = client.Get(ctx, one.key).Int64()
			return err
		})
		one.mu.Lock()
		switch {
		case err != nil && (OutcomeOf(err) != Done || one.acked > 0):
			errs = append(errs, fmt.Errorf("GET %s at %s: %w", one.key, addr, err))
		case v < max(one.acked, one.floor):
			errs = append(errs, fmt.Errorf("%s is %d at %s, but %d increments were acknowledged and %d was answered",
				one.key, v, addr, one.acked, one.floor))
		case v > one.acked+one.unknown:
			errs = append(errs, fmt.Errorf("%s is %d at %s, but only %d increments were acknowledged and %d unknown: "+
				"some were counted twice", one.key, v, addr, one.acked, one.unknown))
		}
		one.mu.Unlock()
	}
	return errors.Join(errs...)
}

// Err returns the errors found so far.
func (c *Counters) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Join(c.wrong...)
}

func (c *Counters) addError(err error) {
	if err == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.wrong) < maxWrong {
		c.wrong = append(c.wrong, err)
	}
}

// Sleep waits for d. If ctx ends first, it returns the cause.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// retry repeats an idempotent command until its outcome is Done or Unexpected, or until ctx ends.
func retry(ctx context.Context, do func() error) error {
	for {
		err := do()
		if outcome := OutcomeOf(err); outcome == Done || outcome == Unexpected || ctx.Err() != nil {
			return err
		}
		_ = Sleep(ctx, backoff) // the loop condition checks ctx
	}
}
