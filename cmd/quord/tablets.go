package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
)

// maxShown is the maximum number of tablets that `quord ring` prints.
const maxShown = 16

// tabletTable prints the first few tablets of a list, in which the largest and busiest ones come first. total is the
// number of tablets in the cluster.
func tabletTable(w io.Writer, list []admin.Tablet, total int) error {
	if len(list) == 0 {
		return nil
	}
	list = list[:min(len(list), maxShown)]
	fmt.Fprintln(w)
	if len(list) < total {
		fmt.Fprintf(w, "the largest and busiest %d of %d tablets (`quord ring --json` lists all):\n", len(list), total)
	}
	rows := [][]string{{"TABLET", "SLOTS", "SIZE", "KEYS", "READS/S", "WRITES/S", "CPU", "LEADER", "REPLICAS"}}
	splitting := slices.ContainsFunc(list, func(t admin.Tablet) bool { return t.Split != nil })
	if splitting {
		rows[0] = append(rows[0], "SPLIT")
	}
	for _, t := range list {
		replicas := make([]string, len(t.Replicas))
		for i, id := range t.Replicas {
			replicas[i] = short(id)
		}
		row := []string{strconv.Itoa(t.Tablet), fmt.Sprintf("%d to %d", t.Slots[0], t.Slots[1]), "?", "?", "?", "?", "?", "none", orDash(strings.Join(replicas, " "))}
		if t.Leader != "" { // it has reported the rest
			for i, text := range []string{
				bytesText(t.Bytes), strconv.FormatInt(t.Keys, 10), strconv.FormatInt(t.ReadsPerSec, 10), strconv.FormatInt(t.WritesPerSec, 10), fmt.Sprintf("%d%%", t.CPUPercent), short(t.Leader),
			} {
				row[2+i] = text
			}
		}
		switch {
		case t.Split != nil:
			row = append(row, splitText(*t.Split))
		case splitting:
			row = append(row, "-")
		}
		rows = append(rows, row)
	}
	return table(w, rows)
}

func splitText(s admin.SplitProgress) string {
	if s.Done >= s.Total {
		return s.Step
	}
	return fmt.Sprintf("%d%%, %s", 100*s.Done/s.Total, s.Step)
}
