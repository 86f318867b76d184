package main

import (
	"context"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
)

// resp measures a server that speaks the Redis protocol with the load generator of `quord bench`.
type resp struct {
	name  string
	loads []load
	addrs []string
	then  []string // a command after each batch of SETs
	// highest is the rate of the latest load SET P1.
	highest float64
}

func (r *resp) Name() string  { return r.name }
func (r *resp) Cases() []load { return r.loads }

// Fill stores every key once.
func (r *resp) Fill(ctx context.Context, o options) error {
	_, err := r.run(ctx, bench.Config{
		Addrs: r.addrs, Clients: o.connections, Pipeline: 16, MinSize: o.size, MaxSize: o.size, Keys: uint64(o.keys),
		Prefill: true, Requests: 1,
	})
	if err == nil && o.collections {
		err = r.fillCollections(ctx, o)
	}
	return err
}

// Prepare fills the lists from which elements are removed, because removing nothing would cost nothing.
func (r *resp) Prepare(ctx context.Context, o options, l load) error {
	if l.verb != "RPOP" {
		return nil
	}
	return r.fillLists(ctx, o, "l", popsOfEach*3/2)
}

func (r *resp) Run(ctx context.Context, o options, l load) (measurement, error) {
	if l.verb == "PUBLISH" {
		return publish(ctx, r.addrs, o, l.pipeline)
	}
	if command, ok := commands[l.verb]; ok {
		return r.runCommand(ctx, o, l, fields(command), nil)
	}
	c := bench.Config{
		Addrs: r.addrs, Clients: o.connections, Pipeline: l.pipeline, Duration: o.duration, MinSize: o.size,
		MaxSize: o.size, Keys: uint64(o.keys), Gets: 1,
	}
	switch l.verb {
	case "GET":
	case sessionGet:
		c.Level = "session"
	default:
		c.Gets, c.Sets, c.Transactions = 0, 1, l.verb == "MULTI"
	}
	if l.verb == "SET" {
		c.Then = r.then
	}
	if l.verb == halfSpeed {
		c.Rate = r.highest / 2
	}
	report, err := r.run(ctx, c)
	if l == (load{"SET", 1}) {
		r.highest = report.PerSecond
	}
	return measurementOf(&report), err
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
