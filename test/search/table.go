package search

import (
	"fmt"
	"io"
	"strings"

	"github.com/quorddb/quord/test/corpus"
)

// results holds the figures of the parts that have ended.
type results struct {
	disjoint, whole int // see corpus.Corpus.Sizes
	trials          []trial
	rows            []row // of the parts without vectors
}

// row compares a figure of Quord with another.
type row struct {
	name, other  string
	ours, theirs float64
}

func (r row) String() string {
	return fmt.Sprintf("| %s | %s | %s: %s | %.2f |", r.name, number(r.ours), r.other, number(r.theirs), r.ours/r.theirs)
}

// number formats a figure with three digits, or with all those of its whole part.
func number(x float64) string {
	if x >= 100 {
		return fmt.Sprintf("%.0f", x)
	}
	return fmt.Sprintf("%.3g", x)
}

// comparisons returns the rows that compare a trial with its graph.
func (t *trial) comparisons() []row {
	vsim := fmt.Sprint("VSIM with EF ", t.graph.effort)
	return []row{
		{"HNSW query on " + t.name() + ": us", vsim, t.hnsw.wall, t.graph.wall},
		{"HNSW query on " + t.name() + ": server CPU us", vsim, t.hnsw.cpu, t.graph.cpu},
		{"vectors written and searchable, a second", "VADD", t.write.perSecond(), t.graph.write.perSecond()},
		{"memory of the index for a vector, bytes", "vector set", t.bytes, t.graph.bytes},
	}
}

func (r *results) write(out io.Writer, o options) {
	fmt.Fprintf(out, "Median of %d alternating turns of at least %s.", o.rounds, o.duration)
	if r.whole > 0 {
		fmt.Fprintf(out, " %d queries. The first %d passages are disjoint, the next %d overlap them, and any others are joined from halves.",
			corpus.Queries, r.disjoint, r.whole-r.disjoint)
	}
	fmt.Fprintln(out)
	rows := r.rows
	if len(r.trials) > 0 && r.trials[0].withGraph {
		rows = append(r.trials[0].comparisons(), rows...)
	}
	if len(rows) > 0 {
		fmt.Fprint(out, "\n| figure | Quord, 1 node | compared with | multiple |\n|---|--:|--:|--:|\n")
		for _, row := range rows {
			fmt.Fprintln(out, row)
		}
	}
	if len(r.trials) > 0 {
		r.writeTrials(out)
	}
}

// trialRows are the rows of the table that has a column for each trial. A figure of 0 was not measured.
var trialRows = []struct {
	name, format string
	figure       func(t *trial) float64
}{
	{"FLAT: recall@10", "%.4f", func(t *trial) float64 { return t.flat.recall }},
	{"FLAT: query, ms", "%.2f", func(t *trial) float64 { return t.flat.wall / 1000 }},
	{"FLAT: its server CPU, ms", "%.2f", func(t *trial) float64 { return t.flat.cpu / 1000 }},
	{"HNSW: recall@10", "%.4f", func(t *trial) float64 { return t.hnsw.recall }},
	{"HNSW: query, ms", "%.2f", func(t *trial) float64 { return t.hnsw.wall / 1000 }},
	{"HNSW: its server CPU, ms", "%.2f", func(t *trial) float64 { return t.hnsw.cpu / 1000 }},
	{"vectors written and searchable, a second", "%.0f", func(t *trial) float64 { return t.write.perSecond() }},
	{"server CPU for each, us", "%.0f", func(t *trial) float64 { return t.write.cpu }},
	{"bytes for a vector, by FT.INFO", "%.0f", func(t *trial) float64 { return t.bytes }},
	{"bytes for a vector, by the heap profile", "%.0f", func(t *trial) float64 { return t.heapBytes }},
	{"after kill -9: ready, s", "%.2f", func(t *trial) float64 { return t.ready.Seconds() }},
	{"after kill -9: index rebuilt, s", "%.2f", func(t *trial) float64 { return t.searchable.Seconds() }},
	{"Redis 8.8: EF of VSIM", "%.0f", func(t *trial) float64 { return float64(t.graph.effort) }},
	{"Redis 8.8: recall@10", "%.4f", func(t *trial) float64 { return t.graph.recall }},
	{"Redis 8.8: query, ms", "%.2f", func(t *trial) float64 { return t.graph.wall / 1000 }},
	{"Redis 8.8: its server CPU, ms", "%.2f", func(t *trial) float64 { return t.graph.cpu / 1000 }},
	{"Redis 8.8: VADD, a second", "%.0f", func(t *trial) float64 { return t.graph.write.perSecond() }},
	{"Redis 8.8: bytes for a vector", "%.0f", func(t *trial) float64 { return t.graph.bytes }},
}

func (r *results) writeTrials(out io.Writer) {
	fmt.Fprint(out, "\n| figure |")
	for i := range r.trials {
		fmt.Fprintf(out, " %s |", r.trials[i].name())
	}
	fmt.Fprintf(out, "\n|---|%s\n", strings.Repeat("--:|", len(r.trials)))
	for _, row := range trialRows {
		cells, measured := "", false
		for i := range r.trials {
			if x := row.figure(&r.trials[i]); x != 0 {
				cells, measured = cells+" "+fmt.Sprintf(row.format, x), true
			}
			cells += " |"
		}
		if measured {
			fmt.Fprintf(out, "| %s |%s\n", row.name, cells)
		}
	}
}
