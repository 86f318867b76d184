package jsonpath

import (
	"strings"

	"github.com/quorddb/quord/internal/redis/regex"
)

// Like its work, the memory of a regular expression is counted before it is taken. These sizes in bytes are part of the format.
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

// holdProgram counts the memory of a valid expression with a number of states.
//
// The format also counts a one-pass program, in which each state has a copy of its characters, although package regex builds none.
// Beyond maxOnePass it does so only for an expression that has a surrogate, or becomes invalid after an empty group.
func (w *walker) holdProgram(source string, tree regex.Tree, states int) {
	w.hold(states * (stateBytes + groupBytes*tree.Groups))
	onePass := states * tree.Bounds() * boundBytes
	if w.onePass+onePass > maxOnePass && !tree.HasSurrogate() {
		if _, valid := regex.Parse("()" + source); valid {
			return
		}
	}
	w.onePass += onePass
	w.hold(onePass)
}
