package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
)

// printHotKeys prints a line for each of the first hot keys.
func printHotKeys(w io.Writer, keys []admin.HotKey) {
	const shown, shownBytes = 5, 120
	label := "hot"
	for _, k := range keys[:min(len(keys), shown)] {
		name := printable(k.Key)
		if len(k.Key) > shownBytes {
			name = printable(strings.ToValidUTF8(k.Key[:shownBytes], "")) + "..."
		}
		fmt.Fprintf(w, "%-8s %s with %s and %s a second", label, name, plural(k.ReadsPerSecond, "read"), plural(k.WritesPerSecond, "write"))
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
