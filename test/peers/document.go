package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// The lines that enclose the latest figures in a document. The first one names them.
const (
	figuresBegin = "<!-- %s: written by make bench ARGS=-doc -->\n"
	figuresEnd   = "<!-- end of figures -->\n"
)

// details is a marker. The figures after it are not for the manual: rates that other groups have too, or those of old releases.
const details = "\n<!-- not for the manual -->\n\n"

// withoutGoals returns Markdown without the details, whose tables end before their column "wanted". The manual has figures; goals stay in bench-results.
func withoutGoals(figures string) string {
	figures, _, _ = strings.Cut(figures, details)
	var out strings.Builder
	goals := -1 // the column "wanted" of the current table
	for line := range strings.Lines(figures) {
		cells := strings.Split(line, "|")
		switch {
		case !strings.HasPrefix(line, "|"):
			goals = -1
		case goals < 0:
			goals = slices.IndexFunc(cells, func(c string) bool { return strings.HasPrefix(c, " wanted") })
		}
		if goals >= 0 {
			line = strings.Join(cells[:goals], "|") + "|\n"
		}
		out.WriteString(line)
	}
	return out.String()
}

// update replaces the figures with this name in a document.
func update(path, name, figures string) error {
	begin := fmt.Sprintf(figuresBegin, name)
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	before, rest, ok1 := strings.Cut(string(b), begin)
	_, after, ok2 := strings.Cut(rest, figuresEnd)
	if !ok1 || !ok2 {
		return fmt.Errorf("%s has no place for figures: want the lines %q and %q", path, begin, figuresEnd)
	}
	return os.WriteFile(path, []byte(before+begin+"\n"+figures+"\n"+figuresEnd+after), 0o644)
}
