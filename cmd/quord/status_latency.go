package main

import (
	"fmt"
	"io"

	"github.com/quorddb/quord/internal/base/admin"
)

// printLatency prints a line of `quord status` for the reads, and one for the writes, if there were any.
func printLatency(w io.Writer, s *admin.Status) {
	if s.Latency == nil {
		return
	}
	label, where := "latency", ""
	if s.Latency.Nodes < s.Nodes.Up {
		where = " at " + plural(s.Latency.Nodes, "node")
	}
	millis := func(micros int64) string {
		if micros < 1000 {
			return fmt.Sprintf("%.2f ms", float64(micros)/1000)
		}
		return millisText(micros)
	}
	line := func(kind string, p admin.Percentiles) {
		if p.Requests > 0 {
			fmt.Fprintf(w, "%-8s %s%s in the last 5 minutes: median %s, p99 %s, p99.9 %s\n",
				label, plural(p.Requests, kind), where, millis(p.P50Micros), millis(p.P99Micros), millis(p.P999Micros))
			label = ""
		}
	}
	line("read", s.Latency.Reads)
	line("write", s.Latency.Writes)
}
