package main

import (
	"cmp"
	"fmt"
	"strings"
)

// answers returns the table of doc/performance.md, from the results of each group. It is complete if one run has measured all its rows.
func answers(o options, measured map[string]*results) (table string, complete bool) {
	complete = true
	in := func(group string) *results { return cmp.Or(measured[group], newResults()) }
	of := func(group, system string, l load) measurement {
		m, ok := in(group).median(system, l)
		complete = complete && ok
		return m
	}
	var out strings.Builder
	row := func(format string, args ...any) { fmt.Fprintf(&out, "| "+format+" |\n", args...) }
	rates := func(what, group, ours, theirs, peer string, loads ...load) {
		for _, l := range loads {
			rate := of(group, ours, l).perSecond
			row("%s%s | %.0f/s | %.2f of %s", what, strings.TrimSuffix(l.String(), " P1"), rate, rate/of(group, theirs, l).perSecond, peer)
		}
	}
	fmt.Fprintf(&out, "%s. Rates: %d values of %d B, %d connections, median of %d rounds of %s. Pauses: the longest of %d kills and of %d splits, with 8 tablets.\n\n",
		machine(), o.keys, o.size, o.connections, o.rounds, o.duration, max(o.kills, 1), o.splits)
	out.WriteString("| three nodes | measured | compared |\n|---|--:|---|\n")
	rates("1 tablet: ", "replicas", quordThree, valkeyThree, "Valkey with two synced replicas and WAIT 1", replicaLoads...)
	rates("64 tablets, `pipelines parallel`: ", "replicas", quordMany, quordThree, "one tablet", highestRate)
	rates("16 tablets: ", "tablets", quordSixteen, quordWhole, "one tablet", tabletLoads...)

	kill, split := of("failover", quordThree, leaderKilled).gap, splitGap{}
	for _, m := range in("failover").of[quordThree][leaderKilled] {
		kill.longest, kill.longestOthers = max(kill.longest, m.gap.longest), max(kill.longestOthers, m.gap.longestOthers)
		kill.longestRead = max(kill.longestRead, m.gap.longestRead)
	}
	row("kill -9 of a leader: writes pause | %d ms | other keys %d ms, quorum reads %d ms",
		kill.longest.Milliseconds(), kill.longestOthers.Milliseconds(), kill.longestRead.Milliseconds())
	for _, s := range of("changes", changingName, someSplits).changes.splits {
		split.during, split.before = max(split.during, s.during), max(split.before, s.before)
	}
	row("a split: writes pause | %d ms | before it %d ms", split.during.Milliseconds(), split.before.Milliseconds())
	join := of("changes", changingName, oneJoin).changes
	row("%s | %.0f s | p99 %d ms instead of %d, longest %d ms, %d failed", join.during.name, join.during.span.Seconds(),
		join.during.p99.Milliseconds(), join.before.p99.Milliseconds(), join.during.longest.Milliseconds(), join.during.failed)
	row("`quord backup` of %d MB in values of 1 kB, from one node | %.1f s | Valkey saves them in %.1f s",
		o.copied, 1/of("archive", quordRestore, saving).perSecond, 1/of("archive", valkeyLoad, saving).perSecond)
	row("`quord restore` of %d MB in values of 1 kB, into one node | %.0f s | Valkey loads them in %.0f s",
		o.copied, 1/of("archive", quordRestore, loading).perSecond, 1/of("archive", valkeyLoad, loading).perSecond)
	return out.String(), complete
}
