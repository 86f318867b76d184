package main

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/visible"
)

// printSearch prints the line about the memory of the indexes, if there are any.
func printSearch(w io.Writer, s *admin.Search) {
	if s == nil {
		return
	}
	fmt.Fprintf(w, "search   %s of indexes on all nodes; the fullest, %s, uses %s of its --search-memory of %s\n",
		bytesText(s.Bytes), short(s.Fullest.ID), bytesText(s.Fullest.Bytes), bytesText(s.Fullest.LimitBytes))
}

// indexTable prints a row for each index.
func indexTable(w io.Writer, s *admin.Search) error {
	if s == nil || len(s.Indexes) == 0 {
		return nil
	}
	const shownBytes = 64
	fmt.Fprintln(w)
	if len(s.Missing) > 0 {
		fmt.Fprintf(w, "the indexes, without the parts on %s that did not answer, such as %s\n", plural(len(s.Missing), "node"), short(s.Missing[0]))
	}
	rows := [][]string{{"INDEX", "DOCUMENTS", "NOT INDEXED", "MEMORY", "STATE"}}
	for _, x := range s.Indexes {
		name, documents := printable(x.Name), strconv.FormatInt(x.Documents, 10)
		if len(x.Name) > shownBytes {
			name = printable(visible.Prefix(x.Name, shownBytes)) + "..."
		}
		if x.Counted < 100 {
			documents = "at least " + documents
		}
		rows = append(rows, []string{name, documents, strconv.FormatInt(x.Failures, 10), bytesText(x.Bytes), indexState(x)})
	}
	return table(w, rows)
}

// indexState tells whether an index answers searches.
func indexState(x admin.Index) string {
	var parts []string
	switch {
	case x.UnfitLeaders > 0:
		parts = append(parts, fmt.Sprintf("searches fail: no memory at %s, needs about %s more", plural(x.UnfitLeaders, "leader"), bytesText(x.NeededBytes)))
	case x.UnfitFollowers > 0:
		parts = append(parts, fmt.Sprintf("no memory at %s, needs about %s more", plural(x.UnfitFollowers, "follower"), bytesText(x.NeededBytes)))
	}
	if x.Building > 0 {
		parts = append(parts, fmt.Sprintf("being built, %d %% done", x.BuiltPercent))
	}
	if len(parts) == 0 && x.Counted < 100 {
		return "not all leaders have answered"
	}
	return cmp.Or(strings.Join(parts, "; "), "ready")
}
