package query

import (
	"cmp"
	"slices"
	"strings"
)

// A place is the context of an expression: the operator or bracket before it. It decides how far the expression reaches.
type place uint8

const (
	inParentheses place = iota // or at the beginning of the query
	afterOperand
	afterBar
	afterMinus
	afterTilde
	afterField
)

// expression reads operands, and the operators between them that bind more tightly than its place.
func (p *parser) expression(s *scope, at place) *Node {
	left := p.operand(s)
	for {
		switch {
		case p.token.kind == arrowToken && p.following.kind == '{':
			p.attributes(left)
		case p.token.kind == '|' && p.reachesOverBar(at):
			p.advance()
			left = p.join(Or, left, p.expression(s, afterBar))
		case beginsOperand(p.token.kind) && p.reachesOperand(at, p.token.kind):
			left = p.join(And, left, p.expression(s, afterOperand))
		default:
			return left
		}
	}
}

func beginsOperand(kind tokenKind) bool {
	return wordToken <= kind && kind <= fieldToken || strings.IndexByte("({[-~%", byte(kind)) >= 0
}

// reachesOverBar reports whether an expression goes on after a |. That operator binds most tightly in dialect 1, and least in dialect 2.
func (p *parser) reachesOverBar(at place) bool {
	if p.dialect == 1 {
		return at != afterBar
	}
	return at == inParentheses
}

// reachesOperand reports whether an expression includes the operand that follows it. In Redis's grammars this depends on the operand's
// first token. So even in dialect 2, `-x y*` is `-(x y*)`.
func (p *parser) reachesOperand(at place, next tokenKind) bool {
	switch {
	case at == inParentheses:
		return true
	case at == afterOperand:
		return false
	case p.dialect > 1:
		return at == afterBar || slices.Contains([]tokenKind{numberToken, paramToken, partToken, '%'}, next)
	case at == afterMinus:
		return next != '-' && next != '~' && next != quotedToken
	default:
		return at == afterTilde && next != '~'
	}
}

// join returns an And or an Or of two nodes. Either may be nil.
func (p *parser) join(kind Kind, left, right *Node) *Node {
	switch {
	case left == nil || right == nil:
		return cmp.Or(left, right)
	case left.isPlain(kind):
		left.Children = append(left.Children, right)
		return left
	}
	n := p.node(kind, left, right)
	if kind == And {
		n.InOrder = p.options.InOrder
		if p.options.Slop != nil {
			n.Slop = max(-1, min(*p.options.Slop, maxSlop))
		}
	}
	return n
}

func (p *parser) operand(s *scope) *Node {
	switch p.token.kind {
	case '(':
		p.advance()
		n := p.nested(s, inParentheses)
		p.expect(')', "')'")
		return n
	case '-':
		p.advance()
		return p.not(p.nested(s, afterMinus))
	case '~':
		p.advance()
		if child := p.nested(s, afterTilde); child != nil {
			return p.node(Optional, child)
		}
		return nil
	case '*':
		return p.star(s)
	case fieldToken:
		return p.fieldClause(s)
	case '{', '[':
		if p.dialect > 1 && s.field != nil {
			return p.enclosed(s)
		}
	case wordToken, numberToken, paramToken:
		if p.dialect > 1 && p.following.kind == '(' && strings.EqualFold(p.token.source, "ismissing") {
			return p.missing()
		}
		return p.words(s)
	case quotedToken:
		return p.phrase(s)
	case partToken:
		return p.inText(s, p.part(false))
	case '%':
		return p.inText(s, p.fuzzy())
	}
	p.expected("a word, a field or '('")
	return nil
}

// nested reads an expression that counts towards MaxDepth. All recursion without a bound passes through here.
func (p *parser) nested(s *scope, at place) *Node {
	if p.depth == MaxDepth {
		p.fail(tooLarge, p.previous, "a query may be nested at most %d deep", MaxDepth)
		return nil
	}
	p.depth++
	n := p.expression(s, at)
	p.depth--
	return n
}

func (p *parser) not(child *Node) *Node {
	switch {
	case child == nil:
		return nil
	case child.isPlain(Not):
		return child.Children[0]
	}
	return p.node(Not, child)
}

// star reads a * that stands alone in the query or in parentheses. Anywhere else, it is more likely a misplaced part of a word.
func (p *parser) star(s *scope) *Node {
	first := p.previous.kind == noToken || p.previous.kind == '('
	last := p.following.kind == noToken || p.following.kind == ')' || p.following.kind == arrowToken
	if !first || !last || s.name.kind != noToken {
		p.fail(syntaxError, p.token, "a * must touch a word, or stand alone for all documents")
	}
	p.advance()
	return p.node(All)
}
