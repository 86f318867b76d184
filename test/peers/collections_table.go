package main

import (
	"fmt"
	"io"
	"slices"
)

// writeCollections writes a row for each goal of scripts and collections: first those beside Redis, then those that compare a large
// collection with a small one.
func writeCollections(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s. Values of %d B, %d small collections, %d connections, %s a measurement, median of %d.\n\n",
		machine(), o.size, smallCollections, o.connections, o.duration, o.rounds)
	wanted := map[load]float64{}
	for _, g := range collectionGoals() {
		_, wanted[g.load], _ = g.reached(r)
	}
	plain := []load{{"GET", 1}, {"GET", 16}, {"SET", 1}, {"SET", 16}}
	others := slices.DeleteFunc(collections(false), func(l load) bool { return slices.Contains(plain, l) })
	goalOf := func(l load) float64 { return wanted[l] }
	writeShares(out, r, quordOne, redisSync, others, goalOf)

	fmt.Fprintln(out, "\n| requests/s (server CPU us/op) | Quord, 1 node | share of a small collection's rate | wanted | |\n|---|--:|--:|--:|---|")
	for _, g := range collectionGoals() {
		if share, least, ok := g.reached(r); ok && g.peer == quordOne {
			m, _ := r.median(quordOne, g.load)
			fmt.Fprintf(out, "| %s | %.0f (%.1f) | %.2f | %.2f | %s |\n", g.load, m.perSecond, m.cpu, share, least, verdict(share >= least))
		}
	}

	fmt.Fprintln(out, "\n| figure | measured | wanted | |\n|---|--:|--:|---|")
	for _, l := range serverTimeLimits(r) {
		fmt.Fprintln(out, l.String())
	}
	fmt.Fprint(out, details)
	writeShares(out, r, quordOne, redisSync, plain, goalOf)
}
