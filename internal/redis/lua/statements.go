package lua

import "fmt"

// statements generates a list of statements in a scope of its own.
func (g *generator) statements(list []statement) {
	active := g.active
	for _, s := range list {
		g.statement(s)
		g.free = g.active
	}
	g.active, g.free = active, active
}

func (g *generator) statement(s statement) {
	switch s := s.(type) {
	case *callStatement:
		g.call(s.c, 0)
	case *assign:
		g.assign(s)
	case *declare:
		g.values(s.values, len(s.variables), s.line)
		g.declare(s.variables, s.line)
	case *declareFunction:
		r := g.reserve(1, s.line)
		if s.v.captured {
			g.emit(instruction{op: opNil, a: r, b: r}, s.line)
		}
		g.declare([]*variable{s.v}, s.line)
		g.store(&local{s.v}, &closure{s.f}, s.line)
	case *block:
		g.statements(s.body)
	case *branch:
		g.branch(s)
	case *whileLoop:
		start := len(g.p.code)
		done := g.jumpIf(s.condition, false)
		g.loop(func() {
			g.statements(s.body)
			g.emit(instruction{op: opJump, x: int32(start)}, s.line)
			g.patch(done)
		})
	case *repeatLoop:
		start := len(g.p.code)
		g.loop(func() {
			active := g.active
			for _, inner := range s.body {
				g.statement(inner)
				g.free = g.active
			}
			for _, at := range g.jumpIf(s.condition, false) {
				g.p.code[at].x = int32(start)
			}
			g.active, g.free = active, active
		})
	case *numericFor:
		g.numericFor(s)
	case *genericFor:
		g.genericFor(s)
	case *breakStatement:
		last := len(g.breaks) - 1
		g.breaks[last] = append(g.breaks[last], g.emit(instruction{op: opJump}, s.line))
	case *returnStatement:
		g.returns(s)
	default:
		panic(fmt.Sprintf("lua: unknown statement %T", s))
	}
}

// loop generates a loop, and lets "break" jump to its end.
func (g *generator) loop(body func()) {
	g.breaks = append(g.breaks, nil)
	body()
	last := len(g.breaks) - 1
	g.patch(g.breaks[last])
	g.breaks = g.breaks[:last]
}

func (g *generator) branch(s *branch) {
	var done []int
	for i, c := range s.conditions {
		otherwise := g.jumpIf(c, false)
		g.statements(s.bodies[i])
		if i < len(s.bodies)-1 {
			done = append(done, g.emit(instruction{op: opJump}, g.lineOf(nil)))
		}
		g.patch(otherwise)
	}
	if len(s.bodies) > len(s.conditions) {
		g.statements(s.bodies[len(s.conditions)])
	}
	g.patch(done)
}

func (g *generator) numericFor(s *numericFor) {
	active := g.active
	base := g.push(s.start)
	g.push(s.limit)
	if s.step != nil {
		g.push(s.step)
	} else {
		g.push(&constant{Num(1)})
	}
	prepare := g.emit(instruction{op: opForPrepare, a: base}, s.line)
	g.active += 3
	start := len(g.p.code)
	g.loop(func() {
		g.reserve(1, s.line)
		g.declare([]*variable{s.v}, s.line)
		g.statements(s.body)
		g.patch([]int{prepare})
		g.emit(instruction{op: opForLoop, a: base, x: int32(start)}, s.line)
	})
	g.active, g.free = active, active
}

func (g *generator) genericFor(s *genericFor) {
	active, base := g.active, uint8(g.free)
	g.values(s.values, 3, s.line)
	enter := g.emit(instruction{op: opJump}, s.line)
	g.active += 3
	start := len(g.p.code)
	g.loop(func() {
		g.reserve(len(s.variables), s.line)
		g.declare(s.variables, s.line)
		g.statements(s.body)
		g.patch([]int{enter})
		pc := g.emit(instruction{op: opForEach, a: base, c: uint8(len(s.variables)), x: int32(start)}, s.line)
		g.p.names = append(g.p.names, operandName{int32(pc), base, description{"local", "(for generator)"}})
	})
	g.active, g.free = active, active
}

func (g *generator) returns(s *returnStatement) {
	if len(s.values) == 1 {
		e := s.values[0]
		if c, ok := e.(*call); ok {
			base := g.call(c, -1)
			g.p.code[len(g.p.code)-1].op = opTailCall
			g.emit(instruction{op: opReturn, a: base}, s.line)
			return
		}
		if !isOpen(e) {
			g.emit(instruction{op: opReturn, a: g.register(e), b: 2}, s.line)
			return
		}
	}
	first := uint8(g.free)
	n := g.list(s.values)
	g.emit(instruction{op: opReturn, a: first, b: uint8(n + 1)}, s.line)
}

// store assigns an expression to a variable or an element of a table.
func (g *generator) store(target, value expression, line int) {
	switch t := target.(type) {
	case *local:
		if !t.v.captured {
			g.into(value, t.v.register)
			return
		}
		g.emit(instruction{op: opSetCell, a: t.v.register, b: g.register(value)}, line)
	case *index:
		to := g.element(t)
		g.name(g.set(to, g.register(value), line), to.table, t.table)
	default:
		g.setVariable(target, g.register(value), line)
	}
}

// element evaluates the table and the key of an element.
func (g *generator) element(e *index) element {
	to := element{table: g.register(e.table)}
	g.key(&to, e.key)
	return to
}

// setVariable assigns the value of a register to a variable.
func (g *generator) setVariable(target expression, value uint8, line int) {
	switch t := target.(type) {
	case *local:
		if t.v.captured {
			g.emit(instruction{op: opSetCell, a: t.v.register, b: value}, line)
		} else {
			g.emit(instruction{op: opMove, a: t.v.register, b: value}, line)
		}
	case *upvalue:
		g.emit(instruction{op: opSetUpvalue, a: value, x: int32(t.index)}, line)
	case *global:
		g.emit(instruction{op: opSetGlobal, a: value, x: g.stringConstant(t.name)}, line)
	}
}

// assign evaluates the tables and keys of all targets, then all values, and then assigns from the last to the first.
func (g *generator) assign(s *assign) {
	if len(s.targets) == 1 && len(s.values) == 1 {
		g.store(s.targets[0], s.values[0], s.line)
		return
	}
	elements := make([]element, len(s.targets))
	for i, t := range s.targets {
		if e, ok := t.(*index); ok {
			elements[i] = g.element(g.unchanged(e, s.targets))
		}
	}
	first := uint8(g.free)
	g.values(s.values, len(s.targets), s.line)
	for i := len(s.targets) - 1; i >= 0; i-- {
		value := first + uint8(i)
		if e, ok := s.targets[i].(*index); ok {
			g.name(g.set(elements[i], value, s.line), elements[i].table, e.table)
		} else {
			g.setVariable(s.targets[i], value, s.line)
		}
	}
}

// unchanged returns an element whose table and key are not in the registers of variables that the same statement
// assigns to.
func (g *generator) unchanged(e *index, targets []expression) *index {
	keep := func(part expression) expression {
		l, ok := part.(*local)
		if !ok || l.v.captured {
			return part
		}
		for _, t := range targets {
			if to, ok := t.(*local); ok && to.v == l.v {
				return &single{part} // evaluated into a register of its own
			}
		}
		return part
	}
	return &index{table: keep(e.table), key: keep(e.key), line: e.line}
}
