package regex

import (
	"cmp"
	"regexp/syntax"
	"slices"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/base/unicode15"
)

// factor shortens a list of alternatives. In this order, neighbours share their first letters, share their first class, and merge:
//
//	abc|abd        ab(?:c|d)
//	\d+|\da|\db    \d+|\d(?:a|b)
//	c|d            [c-d]
func (b *builder) factor(branches []*node) []*node {
	branches = replaceRuns(branches, sameLetter, b.shareLetters)
	branches = replaceRuns(branches, sameClass, b.shareClass)
	branches = replaceRuns(branches, func(x, y *node) bool { return x.isCharacter() && y.isCharacter() }, b.merge)
	return replaceRuns(branches, func(x, y *node) bool { return x.op == syntax.OpEmptyMatch && y.op == x.op },
		func(run []*node) *node { return run[len(run)-1] })
}

// replaceRuns replaces each run of two or more nodes that are like its first one.
func replaceRuns(nodes []*node, like func(first, other *node) bool, replace func(run []*node) *node) []*node {
	out := nodes[:0]
	for len(nodes) > 0 {
		n, length := nodes[0], 1
		for length < len(nodes) && like(n, nodes[length]) {
			length++
		}
		if length > 1 {
			n = replace(nodes[:length])
		}
		out, nodes = append(out, n), nodes[length:]
	}
	return out
}

// head returns the first part of a sequence, or any other node itself.
func (n *node) head() *node {
	if n.op == syntax.OpConcat {
		return n.parts[0]
	}
	return n
}

func sameLetter(x, y *node) bool {
	x, y = x.head(), y.head()
	return x.op == syntax.OpLiteral && y.op == x.op && x.ignoresCase() == y.ignoresCase() && x.letters[0] == y.letters[0]
}

// sameClass reports whether two alternatives begin with the same class, or the same fixed number of it.
func sameClass(x, y *node) bool {
	x, y = x.head(), y.head()
	if x.op == syntax.OpRepeat && y.op == x.op && x.min == x.max && y.min == x.min && y.max == x.max && (x.flags^y.flags)&syntax.NonGreedy == 0 {
		x, y = x.parts[0], y.parts[0]
	}
	return x.isCharacter() && x.op == y.op && slices.Equal(x.letters, y.letters) && slices.Equal(x.set, y.set) &&
		(x.op > syntax.OpCharClass || x.ignoresCase() == y.ignoresCase())
}

func (b *builder) shareLetters(run []*node) *node {
	shared := b.node(syntax.OpLiteral, run[0].head().flags&syntax.FoldCase)
	letters := run[0].head().letters
	for _, n := range run {
		other, same := n.head().letters, 0
		for same < min(len(letters), len(other)) && letters[same] == other[same] {
			same++
		}
		letters = letters[:same]
	}
	shared.letters = slices.Clone(letters)
	for i, n := range run {
		head := n.head()
		switch head.letters = head.letters[len(letters):]; {
		case len(head.letters) > 0:
		case head == n:
			n.op = syntax.OpEmptyMatch
		default:
			b.release(head)
			run[i] = b.behead(n)
		}
		b.check(run[i], b.open)
	}
	return b.before(shared, run)
}

func (b *builder) shareClass(run []*node) *node {
	shared := run[0].head()
	for i, n := range run {
		if i > 0 {
			b.release(n.head())
		}
		run[i] = b.behead(n)
		b.check(run[i], b.open)
	}
	return b.before(shared, run)
}

// behead removes the head of a node, and returns the rest.
func (b *builder) behead(n *node) *node {
	if n.op != syntax.OpConcat {
		return b.node(syntax.OpEmptyMatch, 0)
	}
	n.parts = n.parts[1:]
	return b.unwrap(n)
}

// before returns the sequence of a node and a choice.
func (b *builder) before(shared *node, branches []*node) *node {
	choice := b.combine(syntax.OpAlternate, branches)
	n := b.node(syntax.OpConcat, 0)
	n.parts = []*node{shared, choice}
	return n
}

// merge joins nodes that match one character. The result has the flags of the one with the most bounds.
func (b *builder) merge(run []*node) *node {
	largest := slices.MaxFunc(run, func(x, y *node) int { return cmp.Or(cmp.Compare(x.op, y.op), cmp.Compare(x.bounds(), y.bounds())) })
	run[slices.Index(run, largest)] = run[0]
	for _, n := range run[1:] {
		largest.absorb(n)
		b.release(n)
	}
	largest.tidyClass()
	return largest
}

// absorb adds the characters of another node. The op of n must be the greater one, or equal. The result needs tidyClass.
func (n *node) absorb(other *node) {
	switch {
	case n.op == syntax.OpAnyCharNotNL:
		hasNewline := func(in unicode15.Range) bool { return in.First <= '\n' && '\n' <= in.Last }
		if slices.ContainsFunc(other.members(), hasNewline) {
			n.op = syntax.OpAnyChar
		}
	case n.op == syntax.OpCharClass, n.op == syntax.OpLiteral && (n.letters[0] != other.letters[0] || n.flags != other.flags):
		n.op, n.set, n.letters = syntax.OpCharClass, append(n.members(), other.members()...), nil
	}
}

// members returns the ranges of a letter or a class.
func (n *node) members() unicode15.Set {
	if n.op == syntax.OpLiteral {
		return appendRange(nil, n.letters[0], n.letters[0], n.flags)
	}
	return n.set
}

// tidyClass puts a class in order, and turns it into a dot if it has the same characters.
func (n *node) tidyClass() {
	switch n.set = tidy(n.set); {
	case slices.Equal(n.set, unicode15.Set{{Last: utf8.MaxRune}}):
		n.op, n.set = syntax.OpAnyChar, nil
	case slices.Equal(n.set, unicode15.Set{{Last: '\n' - 1}, {First: '\n' + 1, Last: utf8.MaxRune}}):
		n.op, n.set = syntax.OpAnyCharNotNL, nil
	}
}
