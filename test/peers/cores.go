package main

import (
	"context"
	"fmt"
	"io"

	"github.com/quorddb/quord/internal/base/slowmotion"
)

// The group cores measures in slow motion how many commands are in a stage at the same time (package slowmotion).

const (
	// fewProcessors gives a node one loop and one lane.
	fewProcessors = 2
	// slowRate is the most that one loop or lane can do in a second.
	slowRate = 1000
	// inMemory holds the nodes' directories, so that the speed of the disk is no part of the figures.
	inMemory = "/dev/shm"
	// wantedMultiple is the goal for eight of them.
	wantedMultiple = 5
)

// slowStage is a stage in slow motion, with its load.
type slowStage struct {
	stage      slowmotion.Stage
	name       string
	verb       string
	tablets    string
	processors int // that give the stage eight loops or lanes
}

var slowStages = []slowStage{
	{slowmotion.Parsing, "parsing, eight loops", "SET", "1", 9},
	{slowmotion.LeaseRead, "lease reads, eight loops", "GET", "1", 9},
	{slowmotion.Evaluation, "evaluation in 16 tablets, eight lanes", "SET", "16", 16},
}

func (s slowStage) loads() []load { return []load{{s.verb, 1}, {s.verb, 16}} }

func (s slowStage) nameOf(processors int) string {
	return fmt.Sprintf("Quord, slow %s, GOMAXPROCS=%d", s.stage, processors)
}

func coreSystems(options) (all []system) {
	for _, s := range slowStages {
		for _, processors := range []int{fewProcessors, s.processors} {
			q := &quord{
				resp: resp{name: s.nameOf(processors), loads: s.loads()}, nodes: 1, flags: []string{"--tablets", s.tablets}, in: inMemory,
				tags: []string{"slowmotion"}, env: []string{"SLOWMOTION_STAGE=" + string(s.stage), fmt.Sprint("GOMAXPROCS=", processors)},
			}
			all = append(all, driven{q, &q.resp, slowDriver{s, processors}})
		}
	}
	return all
}

// slowDriver drives a node with a slow stage.
type slowDriver struct {
	slowStage
	processors int
}

// slowKeys is the number of keys that are read. Storing them must not take long.
const slowKeys = 1000

func (d slowDriver) fill(ctx context.Context, o options, server *resp) error {
	if d.verb != "GET" {
		return nil
	}
	o.keys = slowKeys
	return server.Fill(ctx, o)
}

func (slowDriver) prepare(context.Context, options, *resp, load) error { return nil }

func (d slowDriver) run(ctx context.Context, o options, server *resp, l load) (measurement, error) {
	if d.verb == "GET" {
		o.keys = slowKeys
	}
	m, err := server.Run(ctx, o, l)
	if err == nil && d.processors == fewProcessors && m.perSecond > slowRate {
		err = fmt.Errorf("one loop or lane does %.0f commands a second: their sleep does not hold it", m.perSecond)
	}
	return m, err
}

// writeCores writes no rates, because those of slow motion say nothing about a real machine.
func writeCores(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s. One node, %d connections, %s a measurement, median of %d.\n\n", machine(), o.connections, o.duration, o.rounds)
	fmt.Fprintln(out, "| times the rate of one loop or lane | P1 | P16 | wanted | |\n|---|--:|--:|--:|---|")
	for _, s := range slowStages {
		fmt.Fprintf(out, "| %s |", s.name)
		reached := true
		for _, l := range s.loads() {
			multiple, ok := r.share(s.nameOf(s.processors), s.nameOf(fewProcessors), l)
			if reached = reached && multiple >= wantedMultiple; ok {
				fmt.Fprintf(out, " %.1f", multiple)
			}
			fmt.Fprint(out, " |")
		}
		fmt.Fprintf(out, " %d | %s |\n", wantedMultiple, verdict(reached))
	}
}
