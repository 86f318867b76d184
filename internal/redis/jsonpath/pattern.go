package jsonpath

import (
	"math"
	"strings"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/regex"
)

// The work of a regular expression is an upper bound, which follows from its text and its states. It is counted before the work is
// done, because package regex cannot be interrupted.
const (
	patternByteWork = 50_000     // to parse a byte; the longest pattern has about 20 KiB
	foldedRangeWork = 10_000_000 // to fold the case of a range of characters beyond ASCII
	stateWork       = 10_000     // to compile a state
	matchWork       = 8          // to try a state at a byte
)

// mostStates is far beyond the work of a command. Counting ends there, so that no number overflows.
const mostStates = 1 << 30

// pattern is a compiled regular expression. program is nil if it is invalid.
type pattern struct {
	program *regex.Program
	states  int
}

// search holds if a string contains a match of the regular expression b.
func search(w *walker, a, b jsondoc.Value) bool { return w.matches(a, b, false) }

// match holds if all of a string matches.
func match(w *walker, a, b jsondoc.Value) bool { return w.matches(a, b, true) }

func (w *walker) matches(s, expression jsondoc.Value, whole bool) bool {
	if s.Kind() != jsontext.String || expression.Kind() != jsontext.String {
		return false
	}
	source := string(w.content(expression))
	if whole {
		source = `^(?:` + source + `)$`
	}
	p, known := w.patterns[source]
	if !known {
		if p = w.compile(source); w.patterns == nil {
			w.patterns = map[string]pattern{}
		}
		w.patterns[source] = p
	}
	return p.program != nil && w.afford(int64(p.states)*int64(s.Size())*matchWork) && p.program.Match(w.content(s))
}

func (w *walker) compile(source string) (p pattern) {
	work := int64(len(source)) * patternByteWork
	if strings.Contains(source, "(?") && (strings.Contains(source, `\x{`) || utf8.RuneCountInString(source) < len(source)) {
		work += int64(strings.Count(source, "-")) * foldedRangeWork
	}
	if !w.afford(work) {
		return p
	}
	w.hold(treeBytes(source))
	tree, valid := regex.Parse(source)
	if !valid {
		return p
	}
	most := mostStates
	if w.doc.Meter.Overflows {
		most = math.MaxInt
	}
	if p.states = tree.States(most); w.afford(int64(p.states) * stateWork) {
		w.holdProgram(source, tree, p.states)
		p.program = tree.Compile()
	}
	return p
}

// afford counts work that is still to be done, and reports whether the Meter allows it.
func (w *walker) afford(work int64) bool {
	if m := w.doc.Meter; work > m.Left {
		m.Left = -1
		return false
	}
	return w.doc.Meter.Spend(int(work))
}
