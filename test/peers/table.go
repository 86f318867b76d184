package main

import (
	"fmt"
	"io"
	"slices"
)

// results collects the measurements of all rounds.
type results struct {
	of     map[string]map[load][]measurement
	limits []limit
}

func newResults() *results { return &results{of: map[string]map[load][]measurement{}} }

func (r *results) add(name string, l load, m measurement) {
	if r.of[name] == nil {
		r.of[name] = map[load][]measurement{}
	}
	r.of[name][l] = append(r.of[name][l], m)
}

// median returns the measurement with the median throughput.
func (r *results) median(name string, l load) (measurement, bool) {
	all := slices.Clone(r.of[name][l])
	if len(all) == 0 {
		return measurement{}, false
	}
	slices.SortFunc(all, func(a, b measurement) int { return int(a.perSecond - b.perSecond) })
	return all[len(all)/2], true
}

// goal is the intended ratio of Quord's throughput to that of another system, or to its own with another load.
type goal struct {
	system string
	load   load
	peer   string
	other  load // of the peer; the same if it has no verb
	ratio  float64
	// share is another load of the same systems: ratio is a part of the ratio that this one reaches.
	share load
}

// reached returns the ratio and the intended one. ok is false if something was not measured.
func (g *goal) reached(r *results) (ratio, wanted float64, ok bool) {
	other := g.other
	if other.verb == "" {
		other = g.load
	}
	ours, ok1 := r.median(g.system, g.load)
	theirs, ok2 := r.median(g.peer, other)
	if !ok1 || !ok2 {
		return 0, 0, false
	}
	wanted = g.ratio
	if g.share.verb != "" {
		all := goal{system: g.system, load: g.share, peer: g.peer}
		share, _, measured := all.reached(r)
		if !measured {
			return 0, 0, false
		}
		wanted *= share
	}
	return ours.perSecond / theirs.perSecond, wanted, true
}

// against describes the other side of the ratio.
func (g *goal) against() string {
	switch {
	case g.system == g.peer:
		return g.other.String()
	case g.other.verb != "":
		return g.other.String() + " of " + g.peer
	}
	return g.peer
}

var goals = []goal{
	{system: quordOne, load: load{"GET", 1}, peer: redisSync, ratio: 0.95},
	{system: quordOne, load: load{"GET", 16}, peer: redisSync, ratio: 0.95},
	{system: quordOne, load: load{"SET", 1}, peer: redisSync, ratio: 0.9},
	{system: quordOne, load: load{"SET", 16}, peer: redisSync, ratio: 0.9},
	{system: quordOne, load: load{"PUBLISH", 1}, peer: redisSync, ratio: 0.5},
	{system: quordThree, load: load{"SET", 1}, peer: etcdThree, ratio: 3},
	{system: quordThree, load: load{"SET", 16}, peer: redisThree, ratio: 1},
	{system: quordThree, load: load{"GET", 1}, peer: etcdThree, ratio: 12},
	{system: quordThree, load: load{sessionGet, 1}, peer: quordOne, other: load{"GET", 1}, ratio: 0.8},
	{system: quordThree, load: load{sessionGet, 16}, peer: quordOne, other: load{"GET", 16}, ratio: 0.8},
	{system: quordOne, load: load{"MULTI", 4}, peer: quordOne, other: load{"SET", 4}, ratio: 1},
}

// collectionGoals returns the goals for scripts and collections.
func collectionGoals() (all []goal) {
	for _, pipeline := range []int{1, 16} {
		all = append(all, goal{system: quordOne, load: load{"EVAL", pipeline}, peer: redisSync, ratio: 0.3})
		for _, verb := range []string{"HSET of 10", "LPUSH", "RPOP", "SADD", "ZADD", "XADD"} {
			all = append(all, goal{system: quordOne, load: load{verb, pipeline}, peer: redisSync, ratio: 0.85, share: load{"SET", pipeline}})
		}
		all = append(all, goal{system: quordOne, load: load{"HGET of 10", pipeline}, peer: redisSync, ratio: 0.85, share: load{"GET", pipeline}})
		for _, verb := range []string{"HGETALL of 10", "LRANGE of 10", "ZRANGE of 10"} {
			all = append(all, goal{system: quordOne, load: load{verb, pipeline}, peer: redisSync, ratio: 0.5})
		}
	}
	for _, verbs := range onLarge {
		for _, pipeline := range []int{1, 16} {
			all = append(all, goal{system: quordOne, load: load{verbs[0], pipeline}, peer: quordOne, other: load{verbs[1], pipeline}, ratio: 0.5})
		}
	}
	return all
}

// write writes the results as Markdown.
func write(out io.Writer, o options, r *results, limits []limit) {
	fmt.Fprintf(out, "%s. Values of %d B, %d keys, %d connections over all nodes, %s a measurement, median of %d.\n\n",
		machine(), o.size, o.keys, o.connections, o.duration, o.rounds)
	fmt.Fprintln(out, "| figure | measured | wanted | |")
	fmt.Fprintln(out, "|---|--:|--:|---|")
	for _, g := range goals {
		if ratio, wanted, ok := g.reached(r); ok {
			fmt.Fprintf(out, "| %s: %s / %s | %.2f | %.2f | %s |\n", g.load, g.system, g.against(), ratio, wanted, verdict(ratio >= wanted))
		}
	}
	for _, l := range []load{{"SET", 1}, {"SET", 16}} {
		if ratio, _, ok := (&goal{system: quordOne, load: l, peer: redisPlain}).reached(r); ok {
			fmt.Fprintf(out, "| %s: %s / %s | %.2f | | |\n", l, quordOne, redisPlain, ratio)
		}
	}
	for _, name := range []string{quordOne, quordThree} {
		if m, ok := r.median(name, load{"GET", 1}); ok {
			fmt.Fprintf(out, "| GET P1: %s: p50; p99 | %s; %s | | |\n", name, m.p50, m.p99)
		}
	}
	for _, l := range slices.Concat(latencyLimits(r), limits) {
		fmt.Fprintln(out, l.String())
	}
	fmt.Fprint(out, details)
	fmt.Fprintln(out, "| system | work | requests/s | p50 | p99 | p99.9 | server CPU us/op |")
	fmt.Fprintln(out, "|---|---|--:|--:|--:|--:|--:|")
	for _, s := range systems("", false) {
		for _, l := range s.Cases() {
			if m, ok := r.median(s.Name(), l); ok {
				fmt.Fprintf(out, "| %s | %s | %.0f | %s | %s | %s | %.1f |\n", s.Name(), l, m.perSecond, m.p50, m.p99, m.p999, m.cpu)
			}
		}
	}
}

func verdict(reached bool) string {
	if reached {
		return "reached"
	}
	return "missed"
}
