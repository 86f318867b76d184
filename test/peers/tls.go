package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/cli/bench"
)

// withTLS ends the verb of a load that uses TLS.
const withTLS = " with TLS"

var tlsLoads = []load{{"GET", 16}, {"SET", 16}, {"GET", 1}}

// tlsSystems returns one node that gets each load without TLS, and right afterwards with it.
func tlsSystems(options) []system {
	q := &quord{resp: resp{name: quordOne}, nodes: 1}
	for _, l := range tlsLoads {
		q.loads = append(q.loads, l, load{l.verb + withTLS, l.pipeline})
	}
	return []system{encrypting{q}}
}

// encrypting is a node whose loads may use TLS.
type encrypting struct{ *quord }

func (e encrypting) Run(ctx context.Context, o options, l load) (measurement, error) {
	c := bench.Config{
		Addrs: e.addrs, Clients: o.connections, Pipeline: l.pipeline, Duration: o.duration, MinSize: o.size, MaxSize: o.size, Keys: uint64(o.keys), Gets: 1,
	}
	verb, encrypted := strings.CutSuffix(l.verb, withTLS)
	if verb == "SET" {
		c.Gets, c.Sets = 0, 1
	}
	if encrypted {
		dialer := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}} // the verification costs the node nothing
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", addr) }
	}
	report, err := e.run(ctx, c)
	return measurementOf(&report), err
}

// writeTLS writes the processor times. Each round gives one ratio, so a machine whose speed changes distorts little.
func writeTLS(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s. One node, values of %d B, %d connections, %s a measurement, median of %d.\n\n", machine(), o.size, o.connections, o.duration, o.rounds)
	fmt.Fprint(out, "| server CPU us/op | plain | TLS | more | wanted | |\n|---|--:|--:|--:|--:|---|\n")
	middle := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
	for _, l := range tlsLoads {
		var plain, encrypted, more []float64
		for round, m := range r.of[quordOne][load{l.verb + withTLS, l.pipeline}] {
			plain, encrypted = append(plain, r.of[quordOne][l][round].cpu), append(encrypted, m.cpu)
			more = append(more, 100*(m.cpu/plain[round]-1))
		}
		if more == nil {
			continue
		}
		fmt.Fprintf(out, "| %s | %.2f | %.2f | %.0f %% |", l, middle(plain), middle(encrypted), middle(more))
		if l.pipeline == 16 {
			fmt.Fprintf(out, " 20 %% | %s |\n", verdict(middle(more) <= 20))
		} else {
			fmt.Fprintln(out, " | |")
		}
	}
}
