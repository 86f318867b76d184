package query

import (
	"fmt"
	"strconv"
	"strings"
)

// attribute is a name with a value: an element of =>{...}, or an option of KNN.
type attribute struct {
	at token
	// name is in lower case. value is never empty.
	name, value string
}

// attribute reads the value that follows a name.
func (p *parser) attribute(name token) attribute {
	a := attribute{at: name, name: strings.ToLower(name.text), value: p.value("a value")}
	p.check(a, a.value != "")
	return a
}

// attributeList reads =>{...}, and yields its elements.
func (p *parser) attributeList(yield func(attribute) bool) {
	p.advance()
	p.expect('{', "'{'")
	for p.token.kind == paramToken || p.token.kind == ';' {
		if p.accept(';') {
			continue
		}
		name := p.advance()
		p.expect(':', "':'")
		if !yield(p.attribute(name)) {
			return
		}
		if p.token.kind != '}' {
			p.expect(';', "';' or '}'")
		}
	}
	p.expect('}', "an attribute such as $weight, or '}'")
}

// attributes reads =>{...}, and applies it to a node, which may be nil.
func (p *parser) attributes(n *Node) {
	if n == nil {
		n = newNode(None)
	}
	n.attributed = true
	for a := range p.attributeList {
		switch {
		case p.commonAttribute(n, a):
		case n.Kind == VectorRange:
			p.vectorAttribute(&n.Distance, a)
		default:
			p.unknown(a)
		}
	}
}

// commonAttribute applies an attribute that any node may have, and reports whether it is one.
func (p *parser) commonAttribute(n *Node, a attribute) bool {
	movable := n.Kind == And && !n.phrase
	switch a.name {
	case "weight":
		n.Weight, p.lastWeight = p.amount(a), a.at
	case "slop":
		slop, err := strconv.Atoi(a.value)
		p.check(a, err == nil && slop >= -1)
		if movable && slop >= 0 {
			n.Slop = min(slop, maxSlop)
		}
	case "inorder":
		if inOrder := p.truth(a); movable {
			n.InOrder = inOrder || p.options.InOrder
		}
	case "phonetic":
		if p.truth(a) {
			p.fail(unsupported, a.at, "phonetic matching is not supported")
		}
	default:
		return false
	}
	return true
}

// amount returns the value of an attribute that is a number of at least 0.
func (p *parser) amount(a attribute) float64 {
	b, ok := p.convert(a.at, a.value)
	p.check(a, ok && !b.excluded && b.value >= 0)
	return b.value
}

// truth returns the value of an attribute that is true or false.
func (p *parser) truth(a attribute) bool {
	isTrue := a.value == "1" || strings.EqualFold(a.value, "true")
	p.check(a, isTrue || a.value == "0" || strings.EqualFold(a.value, "false"))
	return isTrue
}

// check fails unless the value of an attribute is valid.
func (p *parser) check(a attribute, valid bool) {
	if !valid {
		p.fail(fmt.Sprintf("Invalid value (%.64s) for `%.64s`", a.value, a.at.text), a.at, "the attribute cannot have this value")
	}
}

func (p *parser) unknown(a attribute) {
	p.fail(fmt.Sprintf("Invalid attribute %.64s", a.at.text), a.at, "the clause has no such attribute")
}
