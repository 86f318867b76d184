package breadth

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
)

// figure is the result of one measurement.
type figure struct {
	perSecond float64
	cpu       float64 // microseconds of the server's processor time for an operation
}

func (f figure) String() string { return fmt.Sprintf("%.0f (%.1f)", f.perSecond, f.cpu) }

// row is the result of a load. peer is empty if only Quord was measured.
type row struct {
	load
	peer         string
	ours, theirs figure
}

// share returns Quord's share of the peer's rate. Without a peer it is infinite.
func (r row) share() float64 {
	if r.peer == "" {
		return math.Inf(1)
	}
	return r.ours.perSecond / r.theirs.perSecond
}

func (r row) String() string {
	if r.peer == "" {
		return fmt.Sprintf("| %s | %s | | | |", r.name, r.ours)
	}
	theirs := r.theirs.String()
	if r.peer != valkey {
		theirs = r.peer + ": " + theirs
	}
	return fmt.Sprintf("| %s | %s | %s | %.2f | %.1f |", r.name, r.ours, theirs, r.share(), r.ours.cpu/r.theirs.cpu)
}

// sortByShare puts the lowest share first. Rows without a peer come last, by their rate.
func sortByShare(rows []row) {
	slices.SortStableFunc(rows, func(a, b row) int {
		return cmp.Or(cmp.Compare(a.share(), b.share()), cmp.Compare(a.ours.perSecond, b.ours.perSecond))
	})
}

// writeTable writes rows in Markdown.
func writeTable(out io.Writer, rows []row) {
	if len(rows) == 0 {
		return
	}
	fmt.Fprintln(out, "| operations/s (server CPU us/op) | Quord, 1 node | Valkey, appendfsync always | share | times the CPU |")
	fmt.Fprintln(out, "|---|--:|--:|--:|--:|")
	for _, r := range rows {
		fmt.Fprintln(out, r)
	}
}
