package lua

import (
	"fmt"
	"math"
)

// generator translates the syntax tree of one function into instructions. Local variables have fixed registers, in the
// order of their declaration. Temporary values are in the registers above them, like on a stack.
type generator struct {
	p         *proto
	constants map[constantKey]int32
	active    int     // number of registers of variables
	free      int     // the first free register
	breaks    [][]int // jumps out of each enclosing loop
}

// constantKey identifies a constant: a string, the bits of a number, or whether a boolean is true.
type constantKey struct {
	kind Kind
	s    string
	bits uint64
}

// Program is a compiled text. It is immutable, and many States may run it at the same time.
type Program struct {
	p        *proto
	text     int                    // its length
	literals func() map[string]bool // see HasLiteral
}

// Compile compiles a text. name describes it in error messages; it begins with '@' if it is a name. The error is an *Error.
func Compile(name, text string) (p *Program, err error) {
	defer func() {
		switch e := recover().(type) {
		case nil:
		case *Error:
			err = e
		default: // a defect of the compiler must not stop every replica
			err = &Error{Value: Constant(fmt.Sprintf("internal error: %v", e))}
		}
	}()
	return &Program{generate(parse(name, text)), len(text), lazyLiterals(text)}, nil
}

// Function returns the program as a function without parameters.
func (p *Program) Function() *Function {
	return &Function{object: object{kind: FunctionKind}, proto: p.p}
}

// Size returns an estimate of the memory of the program in bytes.
func (p *Program) Size() int { return p.p.size() + p.text }

func (p *proto) size() int {
	n := 200 + 12*len(p.code) + 80*len(p.constants) + 48*len(p.names)
	for _, inner := range p.protos {
		n += inner.size()
	}
	return n
}

func generate(f *function) *proto {
	g := &generator{
		p: &proto{
			source: f.name, line: f.line, params: uint8(len(f.params)), vararg: f.vararg, needsArg: f.needsArg,
		},
		constants: map[constantKey]int32{},
	}
	for _, c := range f.captures {
		if c.local != nil {
			g.p.captures = append(g.p.captures, cellSource{true, c.local.register})
		} else {
			g.p.captures = append(g.p.captures, cellSource{false, uint8(c.index)})
		}
	}
	variables := f.params
	if f.arg != nil {
		variables = append(variables[:len(variables):len(variables)], f.arg)
		if !f.needsArg {
			g.emit(instruction{op: opNil, a: uint8(len(f.params)), b: uint8(len(f.params))}, f.line)
		}
	}
	g.reserve(len(variables), f.line)
	g.declare(variables, f.line)
	g.statements(f.body)
	g.emit(instruction{op: opReturn, b: 1}, f.lastLine)
	return g.p
}

func (g *generator) emit(i instruction, line int) int {
	g.p.code = append(g.p.code, i)
	g.p.lines = append(g.p.lines, int32(line))
	return len(g.p.code) - 1
}

// reserve takes the next n registers and returns the first one.
func (g *generator) reserve(n, line int) uint8 {
	first := g.free
	g.free += n
	if g.free > maxRegisters-6 { // some instructions use registers behind their operands
		panic(&Error{Value: Constant(place(g.p.source, line, 80) + "function or expression too complex"), Source: g.p.source, Line: line})
	}
	g.p.registers = max(g.p.registers, g.free)
	return uint8(first)
}

// declare makes variables of the last reserved registers.
func (g *generator) declare(variables []*variable, line int) {
	for i, v := range variables {
		v.register = uint8(g.active + i)
		if v.captured {
			g.emit(instruction{op: opCell, a: v.register}, line)
		}
	}
	g.active += len(variables)
}

// patch lets jumps go to the next instruction.
func (g *generator) patch(jumps []int) {
	for _, at := range jumps {
		g.p.code[at].x = int32(len(g.p.code))
	}
}

func (g *generator) stringConstant(s string) int32 { return g.constant(Constant(s)) }

// constant returns the index of a constant. As in Lua 5.1, 0 and -0 are the same one.
func (g *generator) constant(v Value) int32 {
	k := constantKey{v.Kind(), v.Str(), math.Float64bits(v.num + 0)}
	if v.Kind() == Boolean && v.Truth() {
		k.bits = 1
	}
	i, ok := g.constants[k]
	if !ok {
		i = int32(len(g.p.constants))
		g.p.constants = append(g.p.constants, v)
		g.constants[k] = i
	}
	return i
}

// name records the origin of the value in a register for errors at an instruction.
func (g *generator) name(pc int, register uint8, e expression) {
	if d := describe(e); d.name != "" {
		g.p.names = append(g.p.names, operandName{int32(pc), register, d})
	}
}

// describe returns the origin of a value as error messages name it.
func describe(e expression) description {
	switch e := e.(type) {
	case *local:
		return description{"local", e.v.name}
	case *upvalue:
		return description{"upvalue", e.name}
	case *global:
		return description{"global", e.name}
	case *index:
		if k, ok := e.key.(*constant); ok && k.value.isString() {
			return description{"field", k.value.Str()}
		}
		return description{"field", "?"}
	case *single:
		return describe(e.e)
	case *logical:
		if d := describe(e.left); d.kind != "local" {
			return d
		}
	}
	return description{}
}

// Expressions.

// register returns the register with the value of an expression: that of a variable, or a new one.
func (g *generator) register(e expression) uint8 {
	if l, ok := e.(*local); ok && !l.v.captured {
		return l.v.register
	}
	return g.push(e)
}

// push evaluates an expression into the next free register.
func (g *generator) push(e expression) uint8 {
	r := g.reserve(1, g.lineOf(e))
	g.into(e, r)
	return r
}

// lineOf returns a line for the error about too many registers.
func (g *generator) lineOf(expression) int {
	if n := len(g.p.lines); n > 0 {
		return int(g.p.lines[n-1])
	}
	return g.p.line
}

// into evaluates an expression into a register. If this is the register of a variable, the expression may use its old
// value.
func (g *generator) into(e expression, r uint8) {
	before := g.free
	switch e := e.(type) {
	case *constant:
		g.loadConstant(e.value, r)
	case *varargs:
		g.emit(instruction{op: opVarargs, a: r, b: 2}, g.lineOf(e))
	case *local:
		if e.v.captured {
			g.emit(instruction{op: opGetCell, a: r, b: e.v.register}, g.lineOf(e))
		} else if e.v.register != r {
			g.emit(instruction{op: opMove, a: r, b: e.v.register}, g.lineOf(e))
		}
	case *upvalue:
		g.emit(instruction{op: opGetUpvalue, a: r, x: int32(e.index)}, g.lineOf(e))
	case *global:
		g.emit(instruction{op: opGlobal, a: r, x: g.stringConstant(e.name)}, e.line)
	case *index:
		g.index(e, r)
	case *call:
		if base := g.call(e, 1); base != r {
			g.emit(instruction{op: opMove, a: r, b: base}, e.line)
		}
	case *closure:
		g.p.protos = append(g.p.protos, generate(e.f))
		g.emit(instruction{op: opClosure, a: r, x: int32(len(g.p.protos) - 1)}, e.f.lastLine)
	case *unary:
		from := g.register(e.operand)
		op := map[token]opcode{'-': opNegate, tokenNot: opNot, '#': opLength}[e.op]
		g.name(g.emit(instruction{op: op, a: r, b: from}, e.line), from, e.operand)
	case *binary:
		g.binary(e, r)
	case *concat:
		first := uint8(g.free)
		for _, o := range e.operands {
			g.push(o)
		}
		pc := g.emit(instruction{op: opConcat, a: r, b: first, c: uint8(g.free - 1)}, e.line)
		for i, o := range e.operands {
			g.name(pc, first+uint8(i), o)
		}
	case *single:
		g.into(e.e, r)
	case *logical, *constructor:
		to := r
		if int(r) < g.active {
			to = g.reserve(1, g.lineOf(e))
		}
		if l, ok := e.(*logical); ok {
			g.logical(l, to)
		} else {
			g.table(e.(*constructor), to)
		}
		if to != r {
			g.emit(instruction{op: opMove, a: r, b: to}, g.lineOf(e))
		}
	default:
		panic(fmt.Sprintf("lua: unknown expression %T", e))
	}
	g.free = before
}

func (g *generator) loadConstant(v Value, r uint8) {
	i := instruction{op: opConstant, a: r}
	switch v.Kind() {
	case Nil:
		i = instruction{op: opNil, a: r, b: r}
	case Boolean:
		i.op = opBool
		if v.Truth() {
			i.b = 1
		}
	default:
		i.x = g.constant(v)
	}
	g.emit(i, g.lineOf(nil))
}

// element is an element of a table. If name is not negative, it is the constant with the key, otherwise the key is in a
// register.
type element struct {
	table, key uint8
	name       int32
}

// key evaluates the key of an element.
func (g *generator) key(to *element, key expression) {
	to.name = -1
	if k, ok := key.(*constant); ok && k.value.isString() {
		to.name = g.stringConstant(k.value.Str())
	} else {
		to.key = g.register(key)
	}
}

// set stores the value of a register in an element. It returns the position of the instruction.
func (g *generator) set(to element, value uint8, line int) int {
	if to.name >= 0 {
		return g.emit(instruction{op: opSetField, a: to.table, c: value, x: to.name}, line)
	}
	return g.emit(instruction{op: opSetIndex, a: to.table, b: to.key, c: value}, line)
}

func (g *generator) index(e *index, r uint8) {
	from := g.register(e.table)
	i := instruction{op: opIndex, a: r, b: from}
	if k, ok := e.key.(*constant); ok && k.value.isString() {
		i.op, i.x = opField, g.stringConstant(k.value.Str())
	} else if n := k.number(); ok && k.value.isNumber() && n == float64(int32(toInt(n))) {
		i.op, i.x = opElement, int32(n)
	} else {
		i.c = g.register(e.key)
	}
	g.name(g.emit(i, e.line), from, e.table)
}

// comparisons holds the instruction for each comparison. swap exchanges the operands, not negates the result.
var comparisons = map[token]struct {
	op        opcode
	swap, not bool
}{
	tokenEqual: {op: opEqual}, tokenNotEqual: {op: opEqual, not: true}, '<': {op: opLess}, '>': {op: opLess, swap: true},
	tokenLessEqual: {op: opLessEqual}, tokenGreaterEqual: {op: opLessEqual, swap: true},
}

var arithmeticOps = map[token]opcode{
	'+': opAdd, '-': opSubtract, '*': opMultiply, '/': opDivide, '%': opModulo, '^': opPower,
}

func (g *generator) binary(e *binary, r uint8) {
	op, ok := arithmeticOps[e.op]
	if !ok { // a comparison
		jumps := g.jumpIf(e, true)
		g.emit(instruction{op: opBool, a: r, c: 1}, e.line)
		g.patch(jumps)
		g.emit(instruction{op: opBool, a: r, b: 1}, e.line)
		return
	}
	left := g.register(e.left)
	if k, ok := e.right.(*constant); ok && k.value.isNumber() && (e.op == '+' || e.op == '-') {
		i := instruction{op: opAddConstant, a: r, b: left}
		if e.op == '-' {
			i.c, i.x = 1, g.constant(Num(-k.value.num))
		} else {
			i.x = g.constant(k.value)
		}
		g.name(g.emit(i, e.line), left, e.left)
		return
	}
	right := g.register(e.right)
	pc := g.emit(instruction{op: op, a: r, b: left, c: right}, e.line)
	g.name(pc, left, e.left)
	g.name(pc, right, e.right)
}

func (g *generator) logical(e *logical, r uint8) {
	g.into(e.left, r)
	op := opJumpUnless
	if e.or {
		op = opJumpIf
	}
	done := g.emit(instruction{op: op, a: r}, g.lineOf(e))
	g.into(e.right, r)
	g.patch([]int{done})
}

// jumpIf emits jumps for the case that an expression has the truth value sense, and returns them.
func (g *generator) jumpIf(e expression, sense bool) []int {
	before := g.free
	defer func() { g.free = before }()
	flag := uint8(0)
	if sense {
		flag = 1
	}
	switch e := e.(type) {
	case *constant:
		if e.value.Truth() != sense {
			return nil
		}
		return []int{g.emit(instruction{op: opJump}, g.lineOf(e))}
	case *single:
		return g.jumpIf(e.e, sense)
	case *unary:
		if e.op == tokenNot {
			return g.jumpIf(e.operand, !sense)
		}
	case *logical:
		if e.or == sense {
			return append(g.jumpIf(e.left, sense), g.jumpIf(e.right, sense)...)
		}
		skip := g.jumpIf(e.left, !sense)
		jumps := g.jumpIf(e.right, sense)
		g.patch(skip)
		return jumps
	case *binary:
		c, ok := comparisons[e.op]
		if !ok {
			break
		}
		if c.not {
			flag = 1 - flag
		}
		i := instruction{op: c.op, a: flag, b: g.register(e.left)}
		if k, ok := e.right.(*constant); ok && c.op == opEqual && g.constant(k.value) < 256 {
			i.op, i.c = opEqualK, uint8(g.constant(k.value))
		} else {
			i.c = g.register(e.right)
		}
		if c.swap {
			i.b, i.c = i.c, i.b
		}
		return []int{g.emit(i, e.line)}
	}
	op := opJumpUnless
	if sense {
		op = opJumpIf
	}
	r := g.register(e)
	return []int{g.emit(instruction{op: op, a: r}, g.lineOf(e))}
}

// isOpen reports whether an expression can have any number of values.
func isOpen(e expression) bool {
	switch e.(type) {
	case *call, *varargs:
		return true
	}
	return false
}

// open evaluates an open expression into the next registers. want is the number of values, or -1 for all.
func (g *generator) open(e expression, want int) {
	if c, ok := e.(*call); ok {
		g.call(c, want)
		return
	}
	g.emit(instruction{op: opVarargs, a: uint8(g.free), b: uint8(want + 1)}, g.lineOf(e))
}

// call calls a function and returns the register of its first result, which is the next free one. want is the number of
// results, or -1 for all.
func (g *generator) call(e *call, want int) uint8 {
	base := uint8(g.free)
	pc := 0
	if e.method == "" {
		g.push(e.function)
	} else {
		g.reserve(2, e.line)
		object := g.register(e.function)
		pc = g.emit(instruction{op: opSelf, a: base, b: object, x: g.stringConstant(e.method)}, e.selfLine)
		g.name(pc, object, e.function)
		g.free = int(base) + 2
	}
	n := g.list(e.arguments)
	if n >= 0 {
		n = g.free - int(base) - 1
	}
	pc = g.emit(instruction{op: opCall, a: base, b: uint8(n + 1), c: uint8(want + 1)}, e.line)
	if e.method == "" {
		g.name(pc, base, e.function)
	} else {
		g.p.names = append(g.p.names, operandName{int32(pc), base, description{"method", e.method}})
	}
	g.free = int(base)
	return base
}

// list evaluates expressions into the next registers. It returns their number, or -1 if the last one is open.
func (g *generator) list(list []expression) int {
	for i, e := range list {
		if i == len(list)-1 && isOpen(e) {
			g.open(e, -1)
			return -1
		}
		g.push(e)
	}
	return len(list)
}

// values evaluates expressions into exactly want registers.
func (g *generator) values(list []expression, want, line int) {
	first := g.free
	for i, e := range list {
		switch {
		case i == len(list)-1 && isOpen(e) && want > i:
			g.open(e, want-i)
			g.reserve(want-i, line)
		case i < want:
			g.push(e)
		default: // only for its effects
			g.push(e)
			g.free = first + want
		}
	}
	if n := first + want - g.free; n > 0 {
		r := g.reserve(n, line)
		g.emit(instruction{op: opNil, a: r, b: r + uint8(n) - 1}, line)
	}
}

// listItems is the number of array elements of a constructor that are stored together.
const listItems = 50

func (g *generator) table(e *constructor, r uint8) {
	g.emit(instruction{op: opNewTable, a: r, b: roundSize(e.array), c: roundSize(e.hash)}, e.line)
	if len(e.items) == 0 {
		return
	}
	// The array elements lie behind the table. The latest of them is evaluated only when the next item follows.
	t := r
	if int(t) != g.free-1 {
		t = g.reserve(1, e.line)
		g.emit(instruction{op: opMove, a: t, b: r}, e.line)
	}
	stored, pending := 0, 0
	store := func(line int) {
		g.emit(instruction{op: opSetList, a: t, b: uint8(pending), x: int32(stored)}, line)
		stored, pending = stored+pending, 0
		g.free = int(t) + 1
	}
	for i, it := range e.items {
		if it.key != nil {
			before := g.free
			to := element{table: t}
			g.key(&to, it.key)
			g.set(to, g.register(it.value), it.line)
			g.free = before
			continue
		}
		if i == len(e.items)-1 && isOpen(it.value) {
			g.open(it.value, -1)
			g.emit(instruction{op: opSetList, a: t, x: int32(stored)}, it.line)
			g.free = int(t) + 1
			return
		}
		g.push(it.value)
		if pending++; pending == listItems {
			store(it.line)
		}
	}
	if pending > 0 {
		store(e.items[len(e.items)-1].line)
	}
}
