package jsonpath

import (
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

// The work of a regular expression is an upper bound, which follows from its text and its states. It is counted before the work is
// done, because package regexp cannot be interrupted.
const (
	patternByteWork = 50_000     // to parse a byte; the longest pattern has about 20 KiB
	foldedRangeWork = 10_000_000 // to fold the case of a range of characters beyond ASCII
	stateWork       = 10_000     // to compile a state
	matchWork       = 8          // to try a state at a byte
)

// pattern is a compiled regular expression. regexp is nil if it is invalid.
type pattern struct {
	regexp *regexp.Regexp
	swap   swap
	states int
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
	return p.regexp != nil && w.afford(int64(p.states)*int64(s.Size())*matchWork) && p.matches(w.content(s))
}

func (p pattern) matches(text []byte) bool { return p.regexp.Match(p.swap.text(text)) }

func (w *walker) compile(source string) (p pattern) {
	work := int64(len(source)) * patternByteWork
	if strings.Contains(source, "(?") && (strings.Contains(source, `\x{`) || utf8.RuneCountInString(source) < len(source)) {
		work += int64(strings.Count(source, "-")) * foldedRangeWork
	}
	if !w.afford(work) {
		return p
	}
	w.hold(treeBytes(source))
	source, swap, ok := inUnicode15(source)
	if !ok {
		return p
	}
	tree, err := syntax.Parse(source, syntax.Perl)
	if err != nil {
		return p
	}
	if p.states = states(tree); w.afford(int64(p.states) * stateWork) {
		p.regexp, p.swap = w.program(source, tree, p.states, swap), swap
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

// states returns about the number of states of an expression. The parser has refused those with many millions.
func states(tree *syntax.Regexp) int {
	n := 1
	if tree.Op == syntax.OpLiteral {
		n = len(tree.Rune)
	}
	for _, sub := range tree.Sub {
		n += states(sub)
	}
	if tree.Op == syntax.OpRepeat {
		n *= max(tree.Min, tree.Max, 1)
	}
	return n
}
