package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/base/visible"
)

func jsonFlag(cmd *cobra.Command, into *bool) {
	cmd.Flags().BoolVar(into, "json", false, "print JSON")
}

// printJSON writes v in one line. It does not escape angle brackets, because the output is not for HTML.
func printJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// table writes rows in aligned columns. The first row is the heading.
func table(w io.Writer, rows [][]string) error {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		fmt.Fprintln(tw, strings.Join(row, "\t"))
	}
	return tw.Flush()
}

func isTerminal(stream any) bool {
	if _, ok := stream.(*terminal); ok {
		return true
	}
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// printable returns data for output on a terminal. It quotes data that is not plain text.
func printable(data string) string { return visible.Text(data) }

// short returns the first characters of an id. Subcommands accept such a prefix.
func short(id string) string { return id[:min(8, len(id))] }

// orDash returns "-" for an empty string.
func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func plural[N int | int64](n N, what string) string { return noun.Count(n, what) }

// progress is a status line on a terminal that is updated in place. If the output is not a terminal, it is disabled.
// Lines written with Write appear above the status line. It is safe for concurrent use.
type progress struct {
	live bool

	mu   sync.Mutex
	w    io.Writer
	line string // current text on the terminal
}

func newProgress(w io.Writer) *progress { return &progress{w: w, live: isTerminal(w)} }

// show replaces the status line. "" removes it.
func (p *progress) show(line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.live && line != p.line {
		fmt.Fprintf(p.w, "\r\x1b[K%s", escaped(line))
		p.line = line
	}
}

// Write writes complete lines above the status line.
func (p *progress) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	text := appendEscaped(nil, b)
	if p.line != "" {
		text = fmt.Appendf(nil, "\r\x1b[K%s%s", text, escaped(p.line))
	}
	if _, err := p.w.Write(text); err != nil {
		return 0, err
	}
	return len(b), nil
}

// bytesText formats a number of bytes.
func bytesText(n int64) string {
	switch {
	case n >= 1<<30:
		return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
	case n >= 1<<20:
		return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
	case n >= 1<<10:
		return fmt.Sprintf("%.1f KiB", float64(n)/(1<<10))
	}
	return fmt.Sprintf("%d B", n)
}

// bytesPerSecond formats a rate.
func bytesPerSecond(n int64) string { return bytesText(n) + "/s" }

// seconds formats a duration in whole seconds.
func seconds(n int64) string { return (time.Duration(n) * time.Second).String() }
