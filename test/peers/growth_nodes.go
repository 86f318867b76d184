package main

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
)

// printNodes shows why a node is the busiest one: its processor time between two samples, and the tablets that it leads and follows,
// with their writes a second.
func (g *growing) printNodes(r *admin.Ring, first, last cpuSample) {
	for i, n := range g.c.Nodes {
		at := slices.IndexFunc(r.Nodes, func(m admin.Node) bool { return m.Addr == n.Addr })
		if at < 0 {
			continue
		}
		var led, followed []int64
		for _, t := range r.TabletList {
			if id := r.Nodes[at].ID; t.Leader == id {
				led = append(led, t.WritesPerSec)
			} else if slices.Contains(t.Replicas, id) {
				followed = append(followed, t.WritesPerSec)
			}
		}
		each := float64((last.cpu[i] - first.cpu[i]).Microseconds()) / float64(last.done-first.done)
		fmt.Printf(" %-4s %6.1f us CPU/op, leads %v, follows %v\n", n.Name, each, led, followed)
	}
}
