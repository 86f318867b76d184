package main

import (
	"fmt"
	"io"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/visible"
	"github.com/quorddb/quord/internal/serving/hot"
)

// printHotKeys prints a line for each of the costliest hot keys.
func printHotKeys(w io.Writer, keys []admin.HotKey) {
	const shown, shownBytes = 5, 120
	label := "hot"
	hot.SortByCost(keys)
	for _, k := range keys[:min(len(keys), shown)] {
		name := printable(k.Key)
		if len(k.Key) > shownBytes {
			name = printable(visible.Prefix(k.Key, shownBytes)) + "..."
		}
		fmt.Fprintf(w, "%-8s %s with %s and %s a second", label, name, plural(k.ReadsPerSecond, "read"), plural(k.WritesPerSecond, "write"))
		if k.BytesPerSecond > 0 {
			fmt.Fprintf(w, ", %s", bytesPerSecond(k.BytesPerSecond))
		}
		if k.WorkMicrosPerSecond > 0 {
			fmt.Fprintf(w, ", %s/s of work", millisText(k.WorkMicrosPerSecond))
		}
		if k.Database != 0 {
			fmt.Fprintf(w, ", in database %d", k.Database)
		}
		if k.Copies > 0 {
			fmt.Fprintf(w, ", copied to %s", plural(int64(k.Copies), "node"))
		}
		fmt.Fprintln(w)
		label = ""
	}
}
