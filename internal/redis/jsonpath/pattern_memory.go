package jsonpath

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf16"
)

// Like its work, the memory of a regular expression is counted before package regexp takes it. These sizes in bytes are part of the format.
const (
	sourceBytes = 256      // a byte of the text, in the tree
	tableBytes  = 16 << 10 // a class of Unicode, such as \pL, in the tree
	stateBytes  = 192      // a state
	groupBytes  = 32       // a group in parentheses, for each state
	boundBytes  = 12       // a bound of a range of characters, for each state of a one-pass program

	// maxOnePass bounds the one-pass programs of a path.
	maxOnePass = 1 << 20
)

// hold counts memory until the walk ends.
func (w *walker) hold(bytes int) {
	w.held += bytes
	w.doc.Meter.Hold(bytes)
}

// treeBytes returns the memory of a parsed expression.
func treeBytes(source string) int {
	return sourceBytes*len(source) + tableBytes*(strings.Count(source, `\p`)+strings.Count(source, `\P`))
}

// program compiles a valid expression with a number of states.
//
// For an expression that begins with ^, package regexp builds a faster one-pass program, in which each state has a copy of its characters:
// ^\pL{990} takes megabytes. An empty group before the ^ prevents that, and changes no match.
func (w *walker) program(source string, tree *syntax.Regexp, states int, s swap) *regexp.Regexp {
	w.hold(states * (stateBytes + groupBytes*tree.MaxCap()))
	onePass := states * bounds(tree, s) * boundBytes
	if w.onePass+onePass > maxOnePass && !hasSurrogate(tree) {
		if r, err := regexp.Compile("()" + source); err == nil { // otherwise the tree has become too deep
			return r
		}
	}
	w.onePass += onePass
	w.hold(onePass)
	return regexp.MustCompile(source)
}

// bounds returns the number of characters, and of bounds of their ranges, in an expression before its swap.
func bounds(tree *syntax.Regexp, s swap) int {
	n := len(tree.Rune)
	if tree.Op == syntax.OpCharClass {
		n = s.boundsBefore(tree.Rune)
	}
	for _, sub := range tree.Sub {
		n += bounds(sub, s)
	}
	return n
}

// hasSurrogate reports whether an expression has a literal such as \x{D800}. Only a one-pass program lets it match U+FFFD.
func hasSurrogate(tree *syntax.Regexp) bool {
	return tree.Op == syntax.OpLiteral && slices.ContainsFunc(tree.Rune, utf16.IsSurrogate) || slices.ContainsFunc(tree.Sub, hasSurrogate)
}
