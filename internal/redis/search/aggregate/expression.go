package aggregate

import "strings"

// expression is the parsed argument of APPLY or FILTER.
type expression struct {
	root       node
	properties names
	parameters names
	operands   int
}

// node is a part of an expression.
type node struct {
	kind nodeKind
	// operator joins this node to the result of those before it in a chain.
	operator operator
	// index is the place of a property or a parameter among the expression's names.
	index    int
	value    Value // of a literal
	function *function
	operands []node
}

type nodeKind uint8

const (
	literalNode nodeKind = iota
	propertyNode
	parameterNode
	notNode
	callNode
	// chainNode combines its operands from left to right. Thus a long sum, or a long list of alternatives, needs no deep recursion.
	chainNode
)

// names numbers strings in the order of their first appearance.
type names struct {
	list    []string
	indexes map[string]int
}

// add returns the index of a name, which may be new.
func (n *names) add(name string) int {
	index, known := n.indexes[name]
	if !known {
		if n.indexes == nil {
			n.indexes = map[string]int{}
		}
		index = len(n.list)
		n.indexes[name], n.list = index, append(n.list, name)
	}
	return index
}

// parser reads an expression by precedence climbing.
type parser struct {
	expression
	source       string
	next         token
	depth        int
	mostOperands int
}

// parseExpression parses an expression that may have mostOperands operands.
func parseExpression(source []byte, mostOperands int) (*expression, error) {
	if len(source) > maxExpressionBytes {
		return nil, errorf("An expression cannot have more than %d bytes", maxExpressionBytes)
	}
	p := parser{source: string(source), mostOperands: mostOperands}
	p.advance()
	var err error
	if p.root, err = p.chain(orLevel); err != nil {
		return nil, err
	}
	if p.next.kind != endToken {
		return nil, syntaxError(p.next, "expected an operator")
	}
	return &p.expression, nil
}

func syntaxError(at token, format string, args ...any) error {
	return errorf("Syntax error at offset %d near '%.64s': %v", at.offset, at.source, errorf(format, args...))
}

// advance takes the next token.
func (p *parser) advance() token {
	t := p.next
	p.next = scan(p.source, t.offset+len(t.source))
	return t
}

// accept takes the next token if it is the given mark.
func (p *parser) accept(mark string) bool {
	if p.next.source != mark {
		return false
	}
	p.advance()
	return true
}

// chain parses operands with operators of the given level, or stronger ones.
func (p *parser) chain(weakest level) (node, error) {
	p.depth++
	defer func() { p.depth-- }()
	if p.depth > maxDepth {
		return node{}, syntaxError(p.next, "the expression is nested more than %d deep", maxDepth)
	}
	first, err := p.operand()
	if err != nil || operators[p.next.source].level() < weakest {
		return first, err
	}
	operands := []node{first}
	for operators[p.next.source].level() >= weakest {
		op := operators[p.advance().source]
		// The right operand takes all stronger operators, and for a power also further powers.
		stronger := op.level() + 1
		if op == power {
			stronger = powerLevel
		}
		right, err := p.chain(stronger)
		if err != nil {
			return node{}, err
		}
		if op.level() == comparisonLevel && operators[p.next.source].level() == comparisonLevel {
			return node{}, syntaxError(p.next, "join comparisons with && or ||")
		}
		right.operator = op
		operands = append(operands, right)
	}
	return node{kind: chainNode, operands: operands}, nil
}

func (p *parser) operand() (node, error) {
	t := p.advance()
	p.operands++
	if p.operands > p.mostOperands {
		return node{}, syntaxError(t, "the expressions have more than %d operands", maxOperands)
	}
	switch t.kind {
	case literalToken:
		return node{value: t.value}, nil
	case propertyToken:
		return node{kind: propertyNode, index: p.properties.add(t.value.text)}, nil
	case parameterToken:
		return node{kind: parameterNode, index: p.parameters.add(t.value.text)}, nil
	case wordToken:
		if p.accept("(") {
			return p.call(t)
		}
		if value, known := constants[t.source]; known {
			return node{value: value}, nil
		}
		return node{}, syntaxError(t, "Unknown symbol '%.64s'", t.source)
	case markToken:
		return p.afterMark(t)
	}
	return node{}, syntaxError(t, "the expression ends too early")
}

// afterMark parses the rest of an operand that begins with a mark.
func (p *parser) afterMark(mark token) (node, error) {
	switch mark.source[0] {
	case '(':
		inner, err := p.chain(orLevel)
		if err == nil && !p.accept(")") {
			err = syntaxError(p.next, "expected an operator or ')'")
		}
		return inner, err
	case '+', '-':
		sign := Number(1)
		if mark.source == "-" {
			sign = Number(-1)
		}
		inner, err := p.chain(signLevel)
		inner.operator = times
		return node{kind: chainNode, operands: []node{{value: sign}, inner}}, err
	case '"', '\'':
		return node{}, syntaxError(mark, "the string has no closing quote")
	}
	if mark.source == "!" {
		inner, err := p.chain(comparisonLevel)
		return node{kind: notNode, operands: []node{inner}}, err
	}
	return node{}, syntaxError(mark, "expected a value")
}

// call parses the arguments of a function, and the closing parenthesis.
func (p *parser) call(name token) (node, error) {
	f := functions[strings.ToLower(name.source)]
	if f == nil {
		return node{}, syntaxError(name, "Unknown function name '%.64s', or the function is not supported", name.source)
	}
	call := node{kind: callNode, function: f}
	for !p.accept(")") {
		if len(call.operands) > 0 && !p.accept(",") {
			return node{}, syntaxError(p.next, "expected an operator, ',' or ')'")
		}
		argument, err := p.chain(orLevel)
		if err != nil {
			return node{}, err
		}
		call.operands = append(call.operands, argument)
	}
	switch n := len(call.operands); {
	case f.least <= n && n <= f.most:
		return call, nil
	case f.least == f.most:
		return node{}, syntaxError(name, "Function '%s' expects %d arguments, but got %d", name.source, f.least, n)
	default:
		return node{}, syntaxError(name, "Function '%s' expects between %d and %d arguments, but got %d", name.source, f.least, f.most, n)
	}
}
