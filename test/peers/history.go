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

const (
	historyTurn = 200 * time.Millisecond
	// historyBytes is the size of the values that each node stores at least. It is that of three checkpoints, which write the history to tables.
	historyBytes = 3 * 128 << 20
)

var withHistory = variant{columns: "history off | on", wanted: map[load]float64{{"SET", 16}: 25}}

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

// Run gives each node the load for the time of a measurement, and writes until historyBytes.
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
	more := func() bool { return l.verb == "SET" && min(operations[0], operations[1])*int64(o.size) < historyBytes }
	for turn := 0; turn < 2*int(turns) || turn%2 == 1 || more(); turn++ {
		n := nodes[turn%2]
		n.variant.change = func(c *bench.Config) { c.Seed = uint64(1 + turn/2) } // each turn has other keys
		one, err := n.Run(ctx, o, l)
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
	withHistory.writeTimes(out, o, fmt.Sprintf("Two single nodes in turns of %s, SET until each has taken %d MiB", historyTurn, historyBytes>>20), func(l load) (off, on []float64) {
		for _, m := range r.of[quordOne][l] {
			off, on = append(off, m.offAndOn[0]), append(on, m.offAndOn[1])
		}
		return off, on
	})
}
