package regex

import (
	"regexp/syntax"
	"slices"
	"unicode/utf16"

	"github.com/quorddb/quord/internal/base/unicode15"
)

// Tree is a valid expression.
type Tree struct {
	root *node
	// Groups is the number of groups that capture.
	Groups int
}

// node is a part of an expression.
type node struct {
	op       syntax.Op
	flags    syntax.Flags
	letters  []rune        // of a literal. If case is ignored, each is the lowest of its cases
	set      unicode15.Set // of a class
	min, max int           // of a counted repetition; max is -1 if it has no end
	parts    []*node

	size int // see budget
}

func (n *node) ignoresCase() bool { return n.flags&syntax.FoldCase != 0 }

// isCharacter reports whether a node matches exactly one character.
func (n *node) isCharacter() bool {
	return len(n.letters) == 1 || n.op == syntax.OpCharClass || n.op == syntax.OpAnyCharNotNL || n.op == syntax.OpAnyChar
}

// bounds returns the number of a node's own letters, or of the bounds of its ranges.
func (n *node) bounds() int { return len(n.letters) + 2*len(n.set) }

func (n *node) height() (below int) {
	for _, part := range n.parts {
		below = max(below, part.height())
	}
	return below + 1
}

// States returns about the number of states of the program, up to a bound.
func (t Tree) States(most int) int { return t.root.states(most) }

func (n *node) states(most int) int {
	states := max(len(n.letters), 1)
	for _, part := range n.parts {
		states += part.states(most)
	}
	return min(states*max(n.min, n.max, 1), most)
}

// Bounds returns the number of letters, and of bounds of ranges, in the expression.
func (t Tree) Bounds() int { return t.root.allBounds() }

func (n *node) allBounds() int {
	bounds := n.bounds()
	for _, part := range n.parts {
		bounds += part.allBounds()
	}
	return bounds
}

// HasSurrogate reports whether the expression has a letter such as \x{D800}.
func (t Tree) HasSurrogate() bool { return t.root.hasSurrogate() }

func (n *node) hasSurrogate() bool {
	return slices.ContainsFunc(n.letters, utf16.IsSurrogate) || slices.ContainsFunc(n.parts, (*node).hasSurrogate)
}
