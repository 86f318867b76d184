package lua

const (
	// maxLocals, maxUpvalues and maxLevels are the limits of Lua 5.1 for variables of a function and for nested syntax.
	maxLocals   = 200
	maxUpvalues = 60
	maxLevels   = 200
)

// parser builds the syntax tree of a text.
type parser struct {
	scanner
	scope  *scope
	levels int // of nested syntax
}

// scope is the state of the parser for one function.
type scope struct {
	outer  *scope
	f      *function
	active []*variable // the visible local variables
	loops  int
}

// parse returns the function for a whole text. It panics with an *Error if the syntax is wrong.
func parse(name, text string) *function {
	p := &parser{scanner: scanner{name: name, text: text, line: 1, lastLine: 1}}
	p.open(0)
	p.scope.f.vararg = true
	p.next()
	p.scope.f.body = p.body()
	p.check(tokenEnds)
	return p.close()
}

// open begins a function.
func (p *parser) open(line int) {
	p.scope = &scope{outer: p.scope, f: &function{name: p.name, line: line}}
}

// close ends a function and returns it.
func (p *parser) close() *function {
	f := p.scope.f
	f.lastLine = p.line
	p.scope = p.scope.outer
	return f
}

func (p *parser) accept(t token) bool {
	if p.kind == t {
		p.next()
		return true
	}
	return false
}

func (p *parser) check(t token) {
	if p.kind != t {
		p.failNear(p.kind, "'%s' expected", t)
	}
}

func (p *parser) expect(t token) {
	p.check(t)
	p.next()
}

// expectClosing expects the token that closes another one, which is in the given line.
func (p *parser) expectClosing(t, opening token, line int) {
	if p.accept(t) {
		return
	}
	if line == p.line {
		p.check(t)
	}
	p.failNear(p.kind, "'%s' expected (to close '%s' at line %d)", t, opening, line)
}

func (p *parser) identifier() string {
	p.check(tokenName)
	name := p.str
	p.next()
	return name
}

// nest begins a level of nested syntax. The caller ends it by decreasing levels.
func (p *parser) nest() {
	p.levels++
	if p.levels > maxLevels {
		p.fail("chunk has too many syntax levels")
	}
}

// limit fails if a function has more than most variables of a kind.
func (p *parser) limit(n, most int, what string) {
	if n <= most {
		return
	}
	if line := p.scope.f.line; line > 0 {
		p.fail("function at line %d has more than %d %s", line, most, what)
	}
	p.fail("main function has more than %d %s", most, what)
}

// newVariable returns a local variable. It is visible after activate. hidden is the number of variables that will become
// visible together with it.
func (p *parser) newVariable(name string, hidden int) *variable {
	p.limit(len(p.scope.active)+hidden+1, maxLocals, "local variables")
	return &variable{name: name}
}

func (p *parser) activate(v ...*variable) { p.scope.active = append(p.scope.active, v...) }

// resolve returns the variable with a name.
func (p *parser) resolve(name string) expression {
	if v := p.scope.find(name); v != nil {
		return &local{v}
	}
	if i := p.upvalue(p.scope, name); i >= 0 {
		return &upvalue{i, name}
	}
	return &global{name: name}
}

func (s *scope) find(name string) *variable {
	for i := len(s.active) - 1; i >= 0; i-- {
		if s.active[i].name == name {
			return s.active[i]
		}
	}
	return nil
}

// upvalue returns the index of an upvalue and adds it if it is new. It returns -1 for a global variable.
func (p *parser) upvalue(s *scope, name string) int {
	if s.outer == nil {
		return -1
	}
	c := capture{local: s.outer.find(name), name: name}
	if c.local != nil {
		c.local.captured = true
	} else if c.index = p.upvalue(s.outer, name); c.index < 0 {
		return -1
	}
	for i, have := range s.f.captures {
		if have == c {
			return i
		}
	}
	p.limit(len(s.f.captures)+1, maxUpvalues, "upvalues")
	s.f.captures = append(s.f.captures, c)
	return len(s.f.captures) - 1
}

// settle sets the line of an expression that is evaluated now. Lua evaluates it when it has read the next operator or
// comma, whose line it reports.
func (p *parser) settle(e expression) {
	switch e := e.(type) {
	case *index:
		e.line = p.lastLine
	case *global:
		e.line = p.lastLine
	}
}

// Statements.

// ends reports whether the current token ends a block.
func (p *parser) ends() bool {
	switch p.kind {
	case tokenElse, tokenElseif, tokenEnd, tokenUntil, tokenEnds:
		return true
	}
	return false
}

// body parses statements up to the end of a block.
func (p *parser) body() (list []statement) {
	p.nest()
	defer func() { p.levels-- }()
	for last := false; !last && !p.ends(); {
		var s statement
		s, last = p.statement()
		list = append(list, s)
		p.accept(';')
	}
	return list
}

// block parses a block with variables of its own.
func (p *parser) block() []statement {
	visible := len(p.scope.active)
	list := p.body()
	p.scope.active = p.scope.active[:visible]
	return list
}

// statement parses one statement. last is set if no other can follow.
func (p *parser) statement() (s statement, last bool) {
	line := p.line
	switch p.kind {
	case tokenIf:
		return p.branch(line), false
	case tokenWhile:
		p.next()
		s := &whileLoop{condition: p.condition(), line: line}
		p.expect(tokenDo)
		s.body = p.loopBody()
		p.expectClosing(tokenEnd, tokenWhile, line)
		return s, false
	case tokenDo:
		p.next()
		s := &block{p.block()}
		p.expectClosing(tokenEnd, tokenDo, line)
		return s, false
	case tokenFor:
		return p.loop(line), false
	case tokenRepeat:
		p.next()
		visible := len(p.scope.active)
		p.scope.loops++
		s := &repeatLoop{body: p.body()}
		p.scope.loops--
		p.expectClosing(tokenUntil, tokenRepeat, line)
		s.condition = p.condition() // it sees the variables of the block
		p.scope.active = p.scope.active[:visible]
		return s, false
	case tokenFunction:
		return p.functionStatement(line), false
	case tokenLocal:
		p.next()
		if p.accept(tokenFunction) {
			s := &declareFunction{v: p.newVariable(p.identifier(), 0)}
			p.activate(s.v)
			s.f = p.function(false, p.line)
			s.line = p.lastLine
			return s, false
		}
		return p.declare(), false
	case tokenReturn:
		p.next()
		s := &returnStatement{}
		if !p.ends() && p.kind != ';' {
			s.values = p.list()
		}
		s.line = p.lastLine
		return s, true
	case tokenBreak:
		p.next()
		if p.scope.loops == 0 {
			p.failNear(p.kind, "no loop to break")
		}
		return &breakStatement{p.lastLine}, true
	}
	return p.expressionStatement(), false
}

func (p *parser) condition() expression {
	e := p.expression()
	p.settle(e)
	return e
}

func (p *parser) loopBody() []statement {
	p.scope.loops++
	list := p.block()
	p.scope.loops--
	return list
}

func (p *parser) branch(line int) statement {
	s := &branch{}
	for {
		p.next() // "if" or "elseif"
		s.conditions = append(s.conditions, p.condition())
		p.expect(tokenThen)
		s.bodies = append(s.bodies, p.block())
		if p.kind != tokenElseif {
			break
		}
	}
	if p.accept(tokenElse) {
		s.bodies = append(s.bodies, p.block())
	}
	p.expectClosing(tokenEnd, tokenIf, line)
	return s
}

// loop parses both forms of "for".
func (p *parser) loop(line int) (s statement) {
	p.next()
	name := p.identifier()
	visible := len(p.scope.active)
	// Three hidden variables control the loop.
	hidden := []*variable{{}, {}, {}}
	switch p.kind {
	case '=':
		f := &numericFor{v: p.newVariable(name, len(hidden)), line: line}
		p.next()
		f.start = p.listElement()
		p.expect(',')
		f.limit = p.listElement()
		if p.accept(',') {
			f.step = p.listElement()
		}
		p.expect(tokenDo)
		p.activate(append(hidden, f.v)...)
		f.body = p.loopBody()
		s = f
	case ',', tokenIn:
		f := &genericFor{variables: []*variable{p.newVariable(name, len(hidden))}}
		for p.accept(',') {
			f.variables = append(f.variables, p.newVariable(p.identifier(), len(hidden)+len(f.variables)))
		}
		p.expect(tokenIn)
		f.line = p.line
		f.values = p.list()
		p.expect(tokenDo)
		p.activate(append(hidden, f.variables...)...)
		f.body = p.loopBody()
		s = f
	default:
		p.failNear(p.kind, "'=' or 'in' expected")
	}
	p.expectClosing(tokenEnd, tokenFor, line)
	p.scope.active = p.scope.active[:visible]
	return s
}

func (p *parser) functionStatement(line int) statement {
	p.next()
	target := p.resolve(p.identifier())
	method := false
	for p.kind == '.' || p.kind == ':' {
		method = p.kind == ':'
		p.settle(target)
		p.next()
		target = &index{table: target, key: &constant{Constant(p.identifier())}, line: p.lastLine}
		if method {
			break
		}
	}
	f := p.function(method, line)
	if t, ok := target.(*index); ok {
		t.line = line
	}
	return &assign{targets: []expression{target}, values: []expression{&closure{f}}, line: line}
}

func (p *parser) declare() statement {
	s := &declare{}
	for {
		s.variables = append(s.variables, p.newVariable(p.identifier(), len(s.variables)))
		if !p.accept(',') {
			break
		}
	}
	if p.accept('=') {
		s.values = p.list()
	}
	s.line = p.lastLine
	p.activate(s.variables...)
	return s
}

// expressionStatement parses a call or an assignment.
func (p *parser) expressionStatement() statement {
	e := p.primary()
	if c, ok := e.(*call); ok {
		return &callStatement{c}
	}
	s := &assign{}
	for {
		switch e.(type) {
		case *local, *upvalue, *global, *index:
		default:
			p.failNear(p.kind, "syntax error")
		}
		s.targets = append(s.targets, e)
		if !p.accept(',') {
			break
		}
		p.limit(len(s.targets), maxLevels-p.levels, "variables in assignment")
		e = p.primary()
	}
	p.expect('=')
	s.values = p.list()
	s.line = p.lastLine
	for _, t := range s.targets {
		p.settle(t)
	}
	return s
}

// function parses the parameters and the body of a function.
func (p *parser) function(method bool, line int) *function {
	p.open(line)
	f := p.scope.f
	p.expect('(')
	if method {
		f.params = append(f.params, p.newVariable("self", 0))
	}
	for p.kind != ')' && !f.vararg {
		switch p.kind {
		case tokenName:
			f.params = append(f.params, p.newVariable(p.identifier(), len(f.params)))
		case tokenDots:
			p.next()
			f.vararg, f.needsArg = true, true
		default:
			p.failNear(p.kind, "<name> or '...' expected")
		}
		if !f.vararg && !p.accept(',') {
			break
		} else if !f.vararg && p.kind == ')' {
			p.failNear(p.kind, "<name> or '...' expected")
		}
	}
	p.activate(f.params...)
	if f.vararg {
		f.arg = &variable{name: "arg"}
		p.activate(f.arg)
	}
	p.expect(')')
	f.body = p.body()
	p.expectClosing(tokenEnd, tokenFunction, line)
	return p.close()
}

// Expressions.

// list parses one or more expressions with commas between them.
func (p *parser) list() []expression {
	list := []expression{p.listElement()}
	for p.accept(',') {
		p.settle(list[len(list)-1])
		list = append(list, p.listElement())
	}
	return list
}

func (p *parser) listElement() expression {
	e := p.expression()
	p.settle(e)
	return e
}

func (p *parser) expression() expression {
	e, _ := p.operation(0)
	return e
}

// priority holds the priorities of the binary operators on their left and their right side.
var priority = map[token][2]int{
	'+': {6, 6}, '-': {6, 6}, '*': {7, 7}, '/': {7, 7}, '%': {7, 7}, '^': {10, 9}, tokenConcat: {5, 4},
	tokenNotEqual: {3, 3}, tokenEqual: {3, 3}, '<': {3, 3}, tokenLessEqual: {3, 3}, '>': {3, 3}, tokenGreaterEqual: {3, 3},
	tokenAnd: {2, 2}, tokenOr: {1, 1},
}

const unaryPriority = 8

// operation parses an expression up to the first binary operator whose priority is at most limit, and returns it.
func (p *parser) operation(limit int) (e expression, op token) {
	p.nest()
	if t := p.kind; t == tokenNot || t == '-' || t == '#' {
		p.next()
		e, _ = p.operation(unaryPriority)
		p.settle(e)
		e = fold(&unary{t, e, p.lastLine})
	} else {
		e = p.simple()
	}
	op = p.kind
	for {
		pr, ok := priority[op]
		if !ok || pr[0] <= limit {
			break
		}
		p.next()
		p.settle(e)
		right, following := p.operation(pr[1])
		p.settle(right)
		e = p.join(op, e, right)
		op = following
	}
	p.levels--
	return e, op
}

// join returns the node of a binary operator.
func (p *parser) join(op token, left, right expression) expression {
	switch op {
	case tokenAnd, tokenOr:
		return &logical{op == tokenOr, left, right}
	case tokenConcat:
		if c, ok := right.(*concat); ok { // the operator is right associative
			c.operands = append([]expression{left}, c.operands...)
			return c
		}
		return &concat{[]expression{left, right}, p.lastLine}
	}
	return fold(&binary{op, left, right, p.lastLine})
}

func (p *parser) simple() expression {
	var e expression
	switch p.kind {
	case tokenNumber:
		e = &constant{Num(p.num)}
	case tokenString:
		e = &constant{Constant(p.str)}
	case tokenNil:
		e = &constant{}
	case tokenTrue:
		e = &constant{Bool(true)}
	case tokenFalse:
		e = &constant{Bool(false)}
	case tokenDots:
		if !p.scope.f.vararg {
			p.failNear(p.kind, "cannot use '...' outside a vararg function")
		}
		p.scope.f.needsArg = false
		e = &varargs{}
	case '{':
		return p.constructor()
	case tokenFunction:
		p.next()
		return &closure{p.function(false, p.line)}
	default:
		return p.primary()
	}
	p.next()
	return e
}

// primary parses a variable or an expression in parentheses, with all indices and calls that follow.
func (p *parser) primary() expression {
	var e expression
	switch p.kind {
	case '(':
		line := p.line
		p.next()
		inner := p.expression()
		p.expectClosing(')', '(', line)
		p.settle(inner)
		e = &single{inner}
	case tokenName:
		e = p.resolve(p.identifier())
	default:
		p.failNear(p.kind, "unexpected symbol")
	}
	for {
		switch p.kind {
		case '.':
			p.settle(e)
			p.next()
			e = &index{table: e, key: &constant{Constant(p.identifier())}, line: p.lastLine}
		case '[':
			p.settle(e)
			p.next()
			key := p.listElement()
			p.expect(']')
			e = &index{table: e, key: key, line: p.lastLine}
		case ':':
			p.next()
			c := &call{function: e, method: p.identifier(), selfLine: p.lastLine}
			p.settle(e)
			p.arguments(c)
			e = c
		case '(', tokenString, '{':
			p.settle(e)
			c := &call{function: e}
			p.arguments(c)
			e = c
		default:
			return e
		}
	}
}

// arguments parses the arguments of a call.
func (p *parser) arguments(c *call) {
	c.line = p.line
	switch p.kind {
	case '(':
		if c.line != p.lastLine {
			p.failNear(p.kind, "ambiguous syntax (function call x new statement)")
		}
		p.next()
		if p.kind != ')' {
			c.arguments = p.list()
		}
		p.expectClosing(')', '(', c.line)
	case '{':
		c.arguments = []expression{p.constructor()}
	case tokenString:
		c.arguments = []expression{&constant{Constant(p.str)}}
		p.next()
	default:
		p.failNear(p.kind, "function arguments expected")
	}
}

func (p *parser) constructor() expression {
	line := p.line
	t := &constructor{line: p.lastLine}
	p.expect('{')
	for p.kind != '}' {
		var i item
		switch {
		case p.kind == tokenName && p.peek() == '=':
			i.key = &constant{Constant(p.identifier())}
		case p.kind == '[':
			p.next()
			i.key = p.listElement()
			p.expect(']')
		}
		if i.key != nil {
			p.expect('=')
			t.hash++
		} else {
			t.array++
		}
		i.value = p.listElement()
		i.line = p.lastLine
		t.items = append(t.items, i)
		if !p.accept(',') && !p.accept(';') {
			break
		}
	}
	p.expectClosing('}', '{', line)
	return t
}

// fold calculates an operation on constant numbers.
func fold(e expression) expression {
	number := func(e expression) (float64, bool) {
		c, ok := e.(*constant)
		return c.number(), ok && c.value.isNumber()
	}
	switch e := e.(type) {
	case *unary:
		if n, ok := number(e.operand); ok && e.op == '-' {
			return &constant{Num(-n)}
		}
	case *binary:
		a, first := number(e.left)
		b, second := number(e.right)
		do := arithmetic(e.op)
		if !first || !second || do == nil || b == 0 && (e.op == '/' || e.op == '%') {
			return e
		}
		if n := do(a, b); n == n {
			return &constant{Num(n)}
		}
	}
	return e
}

func (c *constant) number() float64 {
	if c == nil {
		return 0
	}
	return c.value.num
}
