package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
)

// The group history gives a load to a node without history and to one with it, in short turns. So both meet the same changes of the
// machine's speed, and each pays for its own checkpoints.

const historyTurn = 200 * time.Millisecond

var withHistory = variant{columns: "history off | on", change: func(*bench.Config) {}, wanted: map[load]float64{{"SET", 16}: 25}}

func historySystems(options) []system {
	node := func() variantNode {
		return variantNode{&quord{resp: resp{name: quordOne, loads: variantLoads}, nodes: 1}, withHistory}
	}
	return []system{recording{node(), node()}}
}

// recording is a node without history, and one with it.
type recording struct {
	variantNode
	on variantNode
}

func (r recording) Start(ctx context.Context, round int) error {
	if err := r.variantNode.Start(ctx, round); err != nil {
		return err
	}
	if err := r.on.Start(ctx, round); err != nil {
		return errors.Join(err, r.variantNode.Stop())
	}
	return nil
}

func (r recording) Stop() error { return errors.Join(r.variantNode.Stop(), r.on.Stop()) }

func (r recording) PIDs() []int { return append(r.variantNode.PIDs(), r.on.PIDs()...) }

func (r recording) Fill(ctx context.Context, o options) error {
	return errors.Join(r.variantNode.Fill(ctx, o), r.on.Fill(ctx, o), patiently(ctx, &r.on.resp, "QUORD.SETTING", "history", "1h"),
		patiently(ctx, &r.on.resp, "QUORD.CHANGES", "$")) // it waits until all tablets have followed
}

// Run gives each node the load for the time of a measurement.
func (r recording) Run(ctx context.Context, o options, l load) (m measurement, err error) {
	nodes, turns := []variantNode{r.variantNode, r.on}, max(o.duration/historyTurn, 1)
	var before [2]time.Duration
	var operations [2]int64
	for i, n := range nodes {
		if before[i], err = processorTime(n.PIDs()); err != nil {
			return m, err
		}
	}
	begun := time.Now()
	o.duration /= turns
	for turn := range 2 * turns {
		one, err := nodes[turn%2].Run(ctx, o, l)
		if err != nil {
			return m, err
		}
		operations[turn%2] += one.operations
	}
	m.operations = operations[0] + operations[1]
	m.perSecond = float64(m.operations) / time.Since(begun).Seconds()
	if err := awaitIdle(ctx, max(o.idle, time.Second)); err != nil { // a checkpoint that has begun counts
		return m, err
	}
	for i, n := range nodes {
		after, err := processorTime(n.PIDs())
		if err != nil {
			return m, err
		}
		m.offAndOn[i] = float64((after - before[i]).Microseconds()) / float64(operations[i])
	}
	return m, nil
}

func writeHistory(out io.Writer, o options, r *results) {
	withHistory.writeTimes(out, o, fmt.Sprintf("Two single nodes in turns of %s", historyTurn), func(l load) (off, on []float64) {
		for _, m := range r.of[quordOne][l] {
			off, on = append(off, m.offAndOn[0]), append(on, m.offAndOn[1])
		}
		return off, on
	})
}
