package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
)

// program works at some nodes until ctx ends, and returns the number of its operations. It reports that number about once a second. A failed
// operation is an error.
type program func(ctx context.Context, o options, addrs []string, report func(done int64)) (int64, error)

// failures is the error of a program that has gone on after failed operations.
type failures struct{ *bench.Report }

func (f failures) Error() string { return fmt.Sprintf("operations failed: %v", f.Errors) }

// generated returns a program of `quord bench`.
func generated(c bench.Config) program {
	return func(ctx context.Context, o options, addrs []string, report func(int64)) (int64, error) {
		c := c
		c.Addrs, c.Clients, c.Duration, c.Timeout = addrs, o.each*len(addrs), growsWithin, time.Minute
		c.MinSize, c.MaxSize, c.Keys = o.size, o.size, uint64(o.keys)
		c.Progress = func(p bench.Progress) { report(p.Done) }
		r, err := bench.Run(ctx, c)
		switch {
		case err != nil && ctx.Err() == nil:
			return 0, err
		case r.Failed() > 0:
			return 0, failures{&r}
		case r.Misses > 0:
			return 0, fmt.Errorf("%d keys were not found", r.Misses)
		}
		return r.Operations, nil
	}
}

func singleKeys(gets, sets int) program { return generated(bench.Config{Gets: gets, Sets: sets}) }

var tenKeys = generated(bench.Config{Command: strings.Fields("MGET" + strings.Repeat(" key:__rand_int__", 10))})

// twoKeys counts transactions of two SETs.
func twoKeys(ctx context.Context, o options, addrs []string, report func(int64)) (int64, error) {
	sets, err := generated(bench.Config{Sets: 1, Pipeline: 2, Transactions: true})(ctx, o, addrs, func(sets int64) { report(sets / 2) })
	return sets / 2, err
}

const queues = 24

// manyQueues gives each node as many connections as the other programs do. A worker has two.
func manyQueues(ctx context.Context, o options, addrs []string, report func(int64)) (int64, error) {
	return countJobs(ctx, o, max(o.each*len(addrs)/(2*queues), 1), addrs, report)
}

// singleWorkers has one worker for each queue. A worker fetches its jobs one by one, so each of twelve nodes gets small batches.
func singleWorkers(ctx context.Context, o options, addrs []string, report func(int64)) (int64, error) {
	return countJobs(ctx, o, 1, addrs, report)
}

// countJobs counts the jobs of BullMQ with so many workers for each queue.
func countJobs(ctx context.Context, o options, workers int, addrs []string, report func(int64)) (done int64, err error) {
	if err := installPrograms(ctx); err != nil {
		return 0, err
	}
	cmd, err := inPrograms(ctx, "node", append([]string{"queue_rate.js", strconv.Itoa(queues), strconv.Itoa(workers), strconv.Itoa(o.each * len(addrs))}, addrs...)...)
	if err != nil {
		return 0, err
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		return 0, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return 0, err
	}
	cmd.Cancel, cmd.WaitDelay = in.Close, 2*time.Minute // it completes the jobs under way
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if n, err := strconv.ParseInt(lines.Text(), 10, 64); err == nil { // BullMQ may print warnings
			done = n
			report(done)
		}
	}
	if err := cmd.Wait(); !errors.Is(err, context.Canceled) {
		return 0, fmt.Errorf("queue_rate.js has ended: %w", err)
	}
	return done, nil
}
