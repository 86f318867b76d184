package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
	"github.com/quorddb/quord/test/workload"
)

// resp measures a server that speaks the Redis protocol with the load generator of `quord bench`.
type resp struct {
	name  string
	loads []load
	addrs []string
	then  []string // a command after each batch of SETs
}

func (r *resp) Name() string  { return r.name }
func (r *resp) Cases() []load { return r.loads }

// Fill stores every key once.
func (r *resp) Fill(ctx context.Context, o options) error {
	_, err := r.run(ctx, bench.Config{
		Addrs: r.addrs, Clients: o.connections, Pipeline: 16, MinSize: o.size, MaxSize: o.size, Keys: uint64(o.keys),
		Prefill: true, Requests: 1,
	})
	return err
}

func (*resp) Prepare(context.Context, options, load) error { return nil }

func (r *resp) Run(ctx context.Context, o options, l load) (measurement, error) {
	report, err := r.run(ctx, r.config(o, l))
	return measurementOf(&report), err
}

// config describes a load of GET or SET.
func (r *resp) config(o options, l load) bench.Config {
	c := bench.Config{
		Addrs: r.addrs, Clients: o.connections, Pipeline: l.pipeline, Duration: o.duration, MinSize: o.size,
		MaxSize: o.size, Keys: uint64(o.keys), Gets: 1,
	}
	if l.verb == "SET" {
		c.Gets, c.Sets, c.Then = 0, 1, r.then
	}
	return c
}

// fill executes a command with random keys.
func (r *resp) fill(ctx context.Context, o options, command string, keys uint64, pipeline int, requests int64) error {
	_, err := r.run(ctx, bench.Config{
		Addrs: r.addrs, Clients: o.connections, Pipeline: pipeline, Requests: requests, MinSize: o.size, MaxSize: o.size, Keys: keys, Command: strings.Fields(command),
	})
	return err
}

// fillRandomly stores random values of a size under numbered names.
func (r *resp) fillRandomly(ctx context.Context, count int, names string, size int) error {
	const together = 500
	client, noise := workload.NewClient(r.addrs[0], 1), rand.NewChaCha8([32]byte{})
	defer client.Close()
	for first := 0; first < count; first += together {
		command := []any{"MSET"}
		for i := first; i < min(first+together, count); i++ {
			value := make([]byte, size)
			_, _ = noise.Read(value) // never fails
			command = append(command, fmt.Sprintf(names, i), value)
		}
		if err := client.Do(ctx, command...).Err(); err != nil {
			return err
		}
	}
	return nil
}

func measurementOf(r *bench.Report) measurement {
	us := func(v int64) time.Duration { return time.Duration(v) * time.Microsecond }
	return measurement{
		operations: r.Operations, perSecond: r.PerSecond, p50: us(r.Latency.All.P50), p99: us(r.Latency.All.P99), p999: us(r.Latency.All.P999),
	}
}

// run returns an error if any operation failed or did not find its key: such a result would not be comparable.
func (*resp) run(ctx context.Context, c bench.Config) (bench.Report, error) {
	report, err := bench.Run(ctx, c)
	switch {
	case err != nil:
		return report, err
	case report.Failed() > 0:
		return report, fmt.Errorf("operations failed: %v", report.Errors)
	case report.Misses > 0:
		return report, fmt.Errorf("%d keys were not found", report.Misses)
	}
	return report, nil
}
