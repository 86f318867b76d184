package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/visible"
)

// printTransactions prints the work across tablets, if there is any.
func printTransactions(out io.Writer, t *admin.Transactions) {
	if t.CommandsPerSecond == 0 && t.RetriesPerSecond == 0 && t.OldestLockMillis == 0 {
		return
	}
	fmt.Fprintf(out, "across   %.1f commands/s on several tablets, in %.1f batches/s with %.1f retries/s; oldest lock %d ms\n",
		t.CommandsPerSecond, t.BatchesPerSecond, t.RetriesPerSecond, t.OldestLockMillis)
	var busiest []string
	for _, p := range t.BusiestPrefixes {
		busiest = append(busiest, fmt.Sprintf("%s %.1f/s", visible.Quoted(p.Prefix), p.CommandsPerSecond))
	}
	if len(busiest) > 0 {
		fmt.Fprintf(out, "         busiest prefixes: %s\n", strings.Join(busiest, ", "))
	}
	if t.IndependentPerSecond > t.CommandsPerSecond/2 {
		fmt.Fprintln(out, "         most are calls of one script that only keep the order of their pipeline. If other clients need not see them\n"+
			"         in that order, `quord set pipelines independent` runs them side by side")
	}
	if t.ParallelPerSecond > t.CommandsPerSecond/2 {
		fmt.Fprintln(out, "         most are bulk writes that only keep the order of their pipeline. `quord set pipelines parallel` spreads them over the nodes.\n"+
			"         Other clients may then see a SET before an earlier write of its pipeline, such as a pointer before its page")
	} else if t.UnorderedPerSecond > t.CommandsPerSecond/2 {
		fmt.Fprintln(out, "         most only keep the order of their pipeline, which one node does for all. `quord set pipelines unordered` spreads them\n"+
			"         over the nodes. Other clients may then see a pipeline's writes in another order, such as a job before its data")
	}
}
