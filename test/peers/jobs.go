package main

import (
	"context"
	"fmt"
	"io"
)

// The group jobs measures BullMQ on one node and on Valkey.

var (
	jobsAdded = load{"jobs added", 1}
	jobsDone  = load{"jobs done from a backlog", 1}
	// jobLoads has jobsAdded first, because it leaves the backlog.
	jobLoads = []load{jobsAdded, jobsDone}
)

func jobSystems(o options) []system { return besideValkey(o, jobLoads, 0, bullMQ{}) }

func writeJobs(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s. BullMQ with 50 jobs under way, %s a measurement, median of %d.\n\n", machine(), o.duration, o.rounds)
	writeShares(out, r, quordOne, valkeySync, jobLoads)
}

// bullMQ is the driver of the group.
type bullMQ struct{}

func (bullMQ) fill(ctx context.Context, _ options, _ *resp) error { return installPrograms(ctx) }

func (bullMQ) prepare(context.Context, options, *resp, load) error { return nil }

func (bullMQ) run(ctx context.Context, o options, server *resp, l load) (measurement, error) {
	side := "add"
	if l == jobsDone {
		side = "work"
	}
	return runJobs(ctx, o.duration, "job_backlog.js", side, fmt.Sprint(o.duration.Milliseconds()), server.addrs[0])
}
