package breadth

import (
	"fmt"
	"io"
	"slices"
	"time"
)

// comparison holds the outcomes of all rounds of a trial. theirs is empty if only Quord was measured.
type comparison struct {
	trial
	ours, theirs []outcome
}

// medianOf returns the median of a number in some outcomes, or 0 if there are none.
func medianOf(outcomes []outcome, number func(outcome) float64) float64 {
	var all []float64
	for _, o := range outcomes {
		all = append(all, number(o))
	}
	if all == nil {
		return 0
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// medianPhase returns the median figure of a phase.
func medianPhase(outcomes []outcome, phase int) figure {
	var all []figure
	for _, o := range outcomes {
		all = append(all, o.phases[phase])
	}
	return median(all)
}

// writeComparisons writes a table of the rates, and one of the other figures.
func writeComparisons(out io.Writer, all []comparison) {
	fmt.Fprintln(out, "| operations/s (server CPU us/op) | Quord, 1 node | Valkey, appendfsync always | share | times the CPU |")
	fmt.Fprintln(out, "|---|--:|--:|--:|--:|")
	for _, c := range all {
		for i, p := range c.phases {
			r := row{load: load{name: c.name + ": " + p.name}, ours: medianPhase(c.ours, i), theirs: medianPhase(c.theirs, i)}
			if c.theirs != nil {
				r.peer = c.peer
			}
			if p.name != "" {
				fmt.Fprintln(out, r)
			}
		}
	}
	fmt.Fprint(out, "\n| figure | Quord | its peer | multiple |\n|---|--:|--:|--:|\n")
	for _, c := range all {
		c.writeFigure(out, "highest resident memory, MB", "%.0f", func(o outcome) float64 { return o.memory })
		c.writeFigure(out, "bytes written for a byte of the last fifth", "%.1f", func(o outcome) float64 { return o.written })
		c.writeFigure(out, fmt.Sprintf("longest wait at %d requests a second, ms", steadyRate), "%.0f",
			func(o outcome) float64 { return float64(o.longestWait) / float64(time.Millisecond) })
		c.writeFigure(out, c.delayOf+", seconds late", "%.1f", func(o outcome) float64 { return o.delay.Seconds() })
		kill := "kill -9"
		if c.killedUnder != "" {
			kill += " under load"
		}
		c.writeFigure(out, "ready after "+kill+", seconds", "%.1f", func(o outcome) float64 { return o.restart.Seconds() })
	}
}

// writeFigure writes a row, unless the trial does not measure the number.
func (c comparison) writeFigure(out io.Writer, name, format string, number func(outcome) float64) {
	switch ours, theirs := medianOf(c.ours, number), medianOf(c.theirs, number); {
	case ours == 0:
	case theirs == 0:
		fmt.Fprintf(out, "| %s: %s | "+format+" | | |\n", c.name, name, ours)
	case c.delay != nil: // the peer is often on time
		fmt.Fprintf(out, "| %s: %s | "+format+" | "+format+" | |\n", c.name, name, ours, theirs)
	default:
		fmt.Fprintf(out, "| %s: %s | "+format+" | "+format+" | %.2f |\n", c.name, name, ours, theirs, ours/theirs)
	}
}
