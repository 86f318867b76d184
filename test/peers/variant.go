package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/cli/bench"
)

// variant is another way to send a load, such as with TLS. A node gets each load plainly, and right afterwards in this way.
type variant struct {
	suffix  string // ends the verb of a load that is sent in this way
	columns string // the headings of the plain figure and of the variant's
	change  func(*bench.Config)
	wanted  map[load]float64 // how much more processor time a load may take, in per cent
}

var variantLoads = []load{{"GET", 16}, {"SET", 16}, {"GET", 1}}

func (v variant) of(l load) load { return load{l.verb + v.suffix, l.pipeline} }

// variantNode is a single node that runs the loads of a variant.
type variantNode struct {
	*quord
	variant variant
}

func (v variant) node() variantNode {
	q := &quord{resp: resp{name: quordOne}, nodes: 1}
	for _, l := range variantLoads {
		q.loads = append(q.loads, l, v.of(l))
	}
	return variantNode{q, v}
}

func (n variantNode) Run(ctx context.Context, o options, l load) (measurement, error) {
	c := bench.Config{
		Addrs: n.addrs, Clients: o.connections, Pipeline: l.pipeline, Duration: o.duration, MinSize: o.size, MaxSize: o.size, Keys: uint64(o.keys), Gets: 1,
	}
	verb, changed := strings.CutSuffix(l.verb, n.variant.suffix)
	if verb == "SET" {
		c.Gets, c.Sets = 0, 1
	}
	if changed {
		n.variant.change(&c)
	}
	report, err := n.run(ctx, c)
	return measurementOf(&report), err
}

func (v variant) write(out io.Writer, o options, r *results) {
	v.writeTimes(out, o, "One node", func(l load) (plain, changed []float64) {
		for round, m := range r.of[quordOne][v.of(l)] {
			plain, changed = append(plain, r.of[quordOne][l][round].cpu), append(changed, m.cpu)
		}
		return plain, changed
	})
}

// writeTimes writes the processor times that each round has for a load. Each round gives one ratio, so a machine whose speed changes distorts little.
func (v variant) writeTimes(out io.Writer, o options, nodes string, times func(load) (plain, changed []float64)) {
	fmt.Fprintf(out, "%s. %s, values of %d B, %d connections, %s a measurement, median of %d.\n\n", machine(), nodes, o.size, o.connections, o.duration, o.rounds)
	fmt.Fprintf(out, "| load | further CPU time of the server | wanted | | us/op: %s |\n|---|--:|--:|---|--:|--:|\n", v.columns)
	middle := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
	for _, l := range variantLoads {
		var more []float64
		plain, changed := times(l)
		for round := range changed {
			more = append(more, 100*(changed[round]/plain[round]-1))
		}
		if more == nil {
			continue
		}
		judged := "|"
		if wanted, ok := v.wanted[l]; ok {
			judged = fmt.Sprintf("%.0f %% | %s", wanted, verdict(middle(more) <= wanted))
		}
		fmt.Fprintf(out, "| %s | %.1f %% | %s | %.2f | %.2f |\n", l, middle(more), judged, middle(plain), middle(changed))
	}
}
