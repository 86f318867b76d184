package query

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/search/schema"
)

// scope holds the fields to which a part of the query applies.
type scope struct {
	// name is the token of the first field. It has no kind outside of all clauses with a field.
	name token
	// field is set if the clause names one field, and positions then holds its position. A field that the index lacks has no position.
	field     *schema.Field
	positions []int

	// text holds the positions of the indexed TEXT fields. stemmed and empty tell whether any of them has stems, or INDEXEMPTY.
	text           []int
	stemmed, empty bool
}

// unknownField stands for a field that the index lacks, in dialect 1. It lets every tag pass.
var unknownField = &schema.Field{NoIndex: true, IndexEmpty: true}

func (s *scope) addText(x *schema.Index, position int) {
	if f := &x.Fields[position]; f.Type == schema.Text && !f.NoIndex {
		s.text = append(s.text, position)
		s.stemmed, s.empty = s.stemmed || !f.NoStem, s.empty || f.IndexEmpty
	}
}

func (p *parser) wholeIndex() *scope {
	s := &scope{}
	for position := range p.index.Fields {
		s.addText(p.index, position)
	}
	return s
}

// named returns the scope of the field that a token names, without its text.
func (p *parser) named(name token) *scope {
	position, ok := p.index.Field(unescape(name.text))
	if ok {
		return &scope{name: name, field: &p.index.Fields[position], positions: []int{position}}
	}
	if p.dialect > 1 {
		p.fail("Unknown field", name, "the index has no field with this name")
	}
	return &scope{name: name, field: unknownField}
}

// need fails in dialect 2 if the scope names one field that lacks a type.
func (p *parser) need(s *scope, want schema.Type) {
	if p.dialect > 1 && s.field != nil && s.field.Type != want {
		p.fail("Expected a "+want.String()+" field", s.name, "its type is %s", s.field.Type)
	}
}

// inField returns a node for the one field of a scope, or its replacement if the field cannot match it.
func (p *parser) inField(s *scope, want schema.Type, n *Node) *Node {
	p.need(s, want)
	switch {
	case s.field == unknownField:
		return nil
	case s.field.Type != want || s.field.NoIndex || n == nil:
		return newNode(None)
	case n.Kind == Or:
		for _, child := range n.Children {
			child.Fields = s.positions
		}
	case n.Kind != None:
		n.Fields = s.positions
	}
	return n
}

// inText is like inField for a word in the TEXT fields of a scope.
func (p *parser) inText(s *scope, n *Node) *Node {
	p.need(s, schema.Text)
	if len(s.text) == 0 {
		return newNode(None)
	}
	n.Fields = s.text
	return n
}

// fieldClause reads a clause that begins with @.
func (p *parser) fieldClause(outer *scope) *Node {
	if p.dialect > 1 && outer.name.kind != noToken {
		p.fail(syntaxError, p.token, "a field cannot stand within the clause of another")
	}
	s := p.named(p.advance())
	if p.token.kind == comparisonToken {
		return p.comparison(s)
	}
	positions := p.fieldList(s)
	p.expect(':', "':' after the field")
	if s.field != nil && (p.token.kind == '{' || p.token.kind == '[') {
		return p.enclosed(s)
	}
	for _, position := range positions {
		// In dialect 1, a word within the clauses of several fields must be in a field that they all name.
		if _, ok := slices.BinarySearch(outer.text, position); ok {
			s.addText(p.index, position)
		}
	}
	return p.nested(s, afterField)
}

// fieldList reads the further fields of @a|b|c, and returns the positions of all in ascending order.
func (p *parser) fieldList(s *scope) []int {
	positions := s.positions
	for p.accept('|') {
		p.need(s, schema.Text)
		s.field, s.positions = nil, nil
		if p.token.kind != wordToken && p.token.kind != numberToken {
			p.expected("the name of a field, without @")
		}
		next := p.named(p.advance())
		p.need(next, schema.Text)
		positions = append(positions, next.positions...)
	}
	slices.Sort(positions)
	return slices.Compact(positions)
}

// enclosed reads the braces or brackets after a field.
func (p *parser) enclosed(s *scope) *Node {
	if p.advance().kind == '{' {
		p.need(s, schema.Tag)
		return p.inField(s, schema.Tag, p.tags(s.field))
	}
	if p.token.kind == wordToken {
		return p.vectorRange(s)
	}
	return p.rangeOrCircle(s)
}

// missing reads ismissing(@field).
func (p *parser) missing() *Node {
	p.advance()
	p.advance()
	s := p.named(p.expect(fieldToken, "a field"))
	if !s.field.IndexMissing {
		p.fail("'ismissing' requires defining the field with 'INDEXMISSING'", s.name, "the field lacks this option")
	}
	p.expect(')', "')'")
	n := p.node(Missing)
	n.Fields = s.positions
	return n
}
