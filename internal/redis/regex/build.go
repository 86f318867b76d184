package regex

import (
	"regexp/syntax"
	"slices"

	"github.com/quorddb/quord/internal/base/unicode15"
)

// builder makes a tree from the tokens of an expression.
type builder struct {
	budget
	flags  syntax.Flags
	open   []*group // the whole expression, and the groups in it that have not ended
	groups int
}

// group is a list of alternatives that is being read.
type group struct {
	node     *node // it has the flags from before the group
	captures bool
	branches []*node // the alternatives before the last |
	items    []*node // the parts of the one after it
}

func (b *builder) current() *group { return b.open[len(b.open)-1] }

func (b *builder) leaf(op syntax.Op) { b.add(b.node(op, b.flags)) }

func (b *builder) letter(c rune) {
	n := b.node(syntax.OpLiteral, b.flags)
	if n.ignoresCase() {
		c = slices.Min(append(unicode15.OtherCases(unicode15.Range{First: c, Last: c}), c))
	}
	n.letters = []rune{c}
	b.add(n)
}

func (b *builder) class(set unicode15.Set) {
	n := b.node(syntax.OpCharClass, b.flags)
	n.set = set
	b.add(n)
}

// add appends an item to the current alternative. The last item is not yet joined to the letters before it, because a * may follow.
func (b *builder) add(n *node) {
	g := b.current()
	becameLetter := b.count(n)
	switch free := g.joinLetters(); {
	case free != nil && becameLetter:
		free.letters, free.flags = n.letters, n.flags
		g.items = append(g.items, free)
		return
	case free != nil:
		b.release(free)
	}
	g.items = append(g.items, n)
	b.check(n, b.open)
}

// joinLetters joins the last two items if they are literals that treat case alike. It returns the node that this frees.
func (g *group) joinLetters() (free *node) {
	last := len(g.items) - 1
	if last < 1 {
		return nil
	}
	first, second := g.items[last-1], g.items[last]
	if first.op != syntax.OpLiteral || second.op != syntax.OpLiteral || first.ignoresCase() != second.ignoresCase() {
		return nil
	}
	first.letters, g.items = append(first.letters, second.letters...), g.items[:last]
	return second
}

// count charges for the bounds of a node. It turns a class such as [a] or [Aa] into a letter, and reports whether it has done so.
func (b *builder) count(n *node) (becameLetter bool) {
	b.bounds += n.bounds()
	b.exceeded = b.exceeded || b.bounds > maxBounds
	if len(n.set) == 0 || len(n.set) > 2 || characters(n.set) > 2 {
		return false
	}
	c, other := n.set[0].First, n.set[len(n.set)-1].Last
	switch {
	case c == other:
		n.flags = b.flags &^ syntax.FoldCase
	case slices.Equal(unicode15.OtherCases(unicode15.Range{First: c, Last: c}), []rune{other}):
		n.flags = b.flags | syntax.FoldCase
	default:
		return false
	}
	n.op, n.letters, n.set = syntax.OpLiteral, []rune{c}, nil
	return true
}

func characters(set unicode15.Set) (n int) {
	for _, in := range set {
		n += int(in.Last-in.First) + 1
	}
	return n
}

// repeat repeats the last item. It fails if there is none, or if the counts become too large.
func (b *builder) repeat(op syntax.Op, least, most int, lazy bool) (ok bool) {
	items := b.current().items
	if len(items) == 0 {
		return false
	}
	n, last := b.node(op, b.flags), &items[len(items)-1]
	if lazy {
		n.flags ^= syntax.NonGreedy
	}
	n.min, n.max, n.parts, *last = least, most, []*node{*last}, n
	b.check(n, b.open)
	return max(least, most) < 2 || n.repeatsWithin(maxRepeats)
}

// begin opens a group.
func (b *builder) begin(captures bool) {
	n := b.node(syntax.OpCapture, b.flags)
	b.endLetters()
	b.check(n, b.open)
	if b.open = append(b.open, &group{node: n, captures: captures}); captures {
		b.groups++
	}
}

func (b *builder) endLetters() {
	if free := b.current().joinLetters(); free != nil {
		b.release(free)
	}
}

// end closes the current group. It fails if none is open.
func (b *builder) end() (ok bool) {
	g := b.current()
	if g.node == nil {
		return false
	}
	n := b.alternatives()
	if b.open, b.flags = b.open[:len(b.open)-1], g.node.flags; g.captures {
		n, g.node.parts = g.node, []*node{n}
	}
	b.add(n)
	return true
}

// bar ends an alternative at a |. The first bar of a group takes a node of the budget.
func (b *builder) bar() {
	first := len(b.current().branches) == 0
	if b.endBranch(); first {
		b.check(b.node(syntax.OpAlternate, b.flags), b.open)
	}
}

// endBranch turns the current items into an alternative. Two in a row that match one character become one class.
func (b *builder) endBranch() {
	b.endLetters()
	g := b.current()
	n := b.finish(syntax.OpConcat, &g.items)
	if len(g.branches) > 0 {
		last := &g.branches[len(g.branches)-1]
		if n.isCharacter() && (*last).isCharacter() {
			if n.op > (*last).op {
				n, *last = *last, n
			}
			(*last).absorb(n)
			b.release(n)
			return
		}
		(*last).tidyClass()
	}
	g.branches = append(g.branches, n)
}

// alternatives returns the content of the current group.
func (b *builder) alternatives() *node {
	b.endBranch()
	g := b.current()
	g.branches[len(g.branches)-1].tidyClass()
	return b.finish(syntax.OpAlternate, &g.branches)
}

// finish empties a list of a group, and returns its sequence or its choice.
func (b *builder) finish(op syntax.Op, list *[]*node) *node {
	parts := *list
	*list = nil
	n := b.combine(op, parts)
	b.count(n)
	b.check(n, b.open)
	return n
}

// combine returns a sequence or a choice. A part with the same op is replaced by its own parts.
func (b *builder) combine(op syntax.Op, parts []*node) *node {
	switch len(parts) {
	case 0:
		return b.node(syntax.OpEmptyMatch, 0)
	case 1:
		return parts[0]
	}
	n := b.node(op, 0)
	for _, part := range parts {
		if part.op == op {
			n.parts = append(n.parts, part.parts...)
			b.release(part)
		} else {
			n.parts = append(n.parts, part)
		}
	}
	if op == syntax.OpAlternate {
		n.parts = b.factor(n.parts)
	}
	return b.unwrap(n)
}

// unwrap returns the only part of a sequence or choice in its place.
func (b *builder) unwrap(n *node) *node {
	if len(n.parts) > 1 {
		return n
	}
	b.release(n)
	return n.parts[0]
}
