package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// slowest is the number of tests whose time the summary shows.
const slowest = 10

// options holds the flags that shape the summary.
type options struct{ strict, brief bool }

// summarize prints the results of all stages, and reports whether all have passed.
func summarize(out io.Writer, stages []*stage, total time.Duration, opts options) bool {
	var tests []timing
	var table, skips, failures []string
	for _, s := range stages {
		failed := s.failures
		if opts.strict && len(s.skips) > 0 {
			failed = append(slices.Clone(failed), "a check was skipped")
		}
		verdict := "passed"
		if len(failed) > 0 {
			verdict = "FAILED"
		}
		table = append(table, fmt.Sprintf("%-13s %s %7s, processor %7s", s.name, verdict, s.wall.Round(time.Second), s.cpu.Round(time.Second)))
		tests = append(tests, s.tests...)
		for _, skip := range s.skips {
			skips = append(skips, s.name+": "+skip)
		}
		for _, failure := range failed {
			failures = append(failures, s.name+": "+failure)
		}
	}
	slices.SortStableFunc(tests, func(a, b timing) int { return cmp.Compare(b.seconds, a.seconds) })
	var times []string
	for _, test := range tests[:min(len(tests), slowest)] {
		times = append(times, fmt.Sprintf("%4.0fs %s", test.seconds, test.name))
	}
	section(out, "Slowest tests", times)
	section(out, "Stages, in "+total.Round(time.Second).String(), table)
	if opts.brief {
		section(out, "Skipped", countByReason(skips))
	} else {
		section(out, "Skipped", skips)
	}
	section(out, "Failed", failures)
	fmt.Fprintf(out, "\n%d passed, %d failed, %d skipped\n", len(tests), len(failures), len(skips))
	return len(failures) == 0
}

// beforeReason matches the stage, the test and the line of its source in the text of a skip.
var beforeReason = regexp.MustCompile(`^.*?\.go:\d+: `)

func countByReason(skips []string) (lines []string) {
	counts := map[string]int{}
	for _, skip := range skips {
		counts[beforeReason.ReplaceAllString(skip, "")]++
	}
	for _, why := range slices.Sorted(maps.Keys(counts)) {
		lines = append(lines, fmt.Sprintf("%4d %s", counts[why], why))
	}
	return lines
}

func section(out io.Writer, title string, lines []string) {
	if len(lines) == 0 {
		fmt.Fprintf(out, "\n%s: none\n", title)
		return
	}
	fmt.Fprintf(out, "\n%s:\n  %s\n", title, strings.Join(lines, "\n  "))
}
