package lua

// execute runs the function of the last frame until it returns, or until the coroutine is suspended.
//
// A Go function that may fail or call another function must know where the program is: save stores the position before
// each such call. The call may move the stack and the frames, so r and f are loaded again after it.
func (th *thread) execute() {
	s := th.state
	th.depth++
enter:
	f := &th.frames[len(th.frames)-1]
	p := f.fn.proto
	code, k, pc := p.code, p.constants, f.pc
	r := th.window(f.base)
	for {
		i := code[pc]
		pc++
		s.steps--
		if s.steps < 0 {
			s.refill()
		}
		switch i.op {
		case opMove:
			r[i.a] = r[i.b]
		case opConstant:
			r[i.a] = k[i.x]
		case opNil:
			clear(r[i.a : int(i.b)+1])
		case opBool:
			r[i.a] = Bool(i.b != 0)
			if i.c != 0 {
				pc++
			}
		case opGlobal:
			v := s.globals.getString(k[i.x].str())
			if v.of == nil {
				th.save(f, pc)
				v = th.index(s.globals.Value(), k[i.x], 0)
				f, r = th.restore()
			}
			r[i.a] = v
		case opSetGlobal:
			th.save(f, pc)
			th.setIndex(s.globals.Value(), k[i.x], r[i.a], 0)
			f, r = th.restore()
		case opIndex:
			t, key := r[i.b], r[i.c]
			var v Value
			if t.isTable() {
				v = t.table().get(key)
			}
			if v.of == nil {
				th.save(f, pc)
				v = th.index(t, key, i.b)
				f, r = th.restore()
			}
			r[i.a] = v
		case opField:
			t := r[i.b]
			var v Value
			if t.isTable() {
				v = t.table().getString(k[i.x].str())
			}
			if v.of == nil {
				th.save(f, pc)
				v = th.index(t, k[i.x], i.b)
				f, r = th.restore()
			}
			r[i.a] = v
		case opElement:
			t := r[i.b]
			var v Value
			if t.isTable() {
				v = t.table().getInt(int64(i.x))
			}
			if v.of == nil {
				th.save(f, pc)
				v = th.index(t, Num(float64(i.x)), i.b)
				f, r = th.restore()
			}
			r[i.a] = v
		case opSetIndex:
			th.save(f, pc)
			th.setIndex(r[i.a], r[i.b], r[i.c], i.a)
			f, r = th.restore()
		case opSetField:
			th.save(f, pc)
			th.setIndex(r[i.a], k[i.x], r[i.c], i.a)
			f, r = th.restore()
		case opNewTable:
			r[i.a] = s.NewTable(sizeOf(i.b), sizeOf(i.c)).Value()
		case opSetList:
			n := int(i.b)
			if n == 0 {
				n = th.top - f.base - int(i.a) - 1
			}
			at := f.base + int(i.a)
			th.stack[at].table().setList(int(i.x), th.stack[at+1:at+1+n])
		case opSelf:
			t := r[i.b]
			th.save(f, pc)
			v := th.index(t, k[i.x], i.b)
			f, r = th.restore()
			r[i.a+1], r[i.a] = t, v
		case opAdd:
			if b, c := &r[i.b], &r[i.c]; b.isNumber() && c.isNumber() {
				r[i.a] = Num(b.num + c.num)
				continue
			}
			f, r = th.arithmetic(f, pc, i)
		case opSubtract:
			if b, c := &r[i.b], &r[i.c]; b.isNumber() && c.isNumber() {
				r[i.a] = Num(b.num - c.num)
				continue
			}
			f, r = th.arithmetic(f, pc, i)
		case opMultiply:
			if b, c := &r[i.b], &r[i.c]; b.isNumber() && c.isNumber() {
				r[i.a] = Num(b.num * c.num)
				continue
			}
			f, r = th.arithmetic(f, pc, i)
		case opDivide:
			if b, c := &r[i.b], &r[i.c]; b.isNumber() && c.isNumber() {
				r[i.a] = Num(b.num / c.num)
				continue
			}
			f, r = th.arithmetic(f, pc, i)
		case opModulo, opPower, opNegate:
			f, r = th.arithmetic(f, pc, i)
		case opAddConstant:
			if b := &r[i.b]; b.isNumber() {
				r[i.a] = Num(b.num + k[i.x].num)
				continue
			}
			f, r = th.arithmetic(f, pc, i)
		case opNot:
			r[i.a] = Bool(!r[i.b].Truth())
		case opLength:
			switch v := r[i.b]; v.Kind() {
			case TableKind:
				r[i.a] = Num(float64(v.table().length()))
			case String:
				r[i.a] = Num(float64(len(v.str().s)))
			default:
				th.save(f, pc)
				v = th.lengthOf(v, i.b)
				f, r = th.restore()
				r[i.a] = v
			}
		case opConcat:
			th.save(f, pc)
			v := th.concat(f.base+int(i.b), f.base+int(i.c))
			f, r = th.restore()
			r[i.a] = v
		case opJump:
			pc = int(i.x)
		case opJumpIf:
			if r[i.a].Truth() {
				pc = int(i.x)
			}
		case opJumpUnless:
			if !r[i.a].Truth() {
				pc = int(i.x)
			}
		case opEqual:
			b, c := r[i.b], r[i.c]
			equal := b.of == c.of && b.num == c.num
			if !equal && b.of != nil && c.of != nil && b.of.kind == c.of.kind && b.of.kind >= String {
				th.save(f, pc)
				equal = th.equal(b, c)
				f, r = th.restore()
			}
			if equal == (i.a != 0) {
				pc = int(i.x)
			}
		case opEqualK:
			b, c := r[i.b], k[i.c]
			equal := b.of == c.of && b.num == c.num
			if !equal && b.isString() && c.isString() {
				equal = b.str().s == c.str().s
			}
			if equal == (i.a != 0) {
				pc = int(i.x)
			}
		case opLess:
			b, c := &r[i.b], &r[i.c]
			var less bool
			if b.isNumber() && c.isNumber() {
				less = b.num < c.num
			} else {
				th.save(f, pc)
				less = th.less(*b, *c)
				f, r = th.restore()
			}
			if less == (i.a != 0) {
				pc = int(i.x)
			}
		case opLessEqual:
			b, c := &r[i.b], &r[i.c]
			var less bool
			if b.isNumber() && c.isNumber() {
				less = b.num <= c.num
			} else {
				th.save(f, pc)
				less = th.lessEqual(*b, *c)
				f, r = th.restore()
			}
			if less == (i.a != 0) {
				pc = int(i.x)
			}
		case opCall, opTailCall:
			f.pc = pc
			at, n := f.base+int(i.a), int(i.b)-1
			if n < 0 {
				n = th.top - at - 1
			}
			if !r[i.a].isFunction() {
				d := p.describe(pc-1, i.a)
				th.free = at + 1 + n
				n = th.callable(at, n, d)
			}
			fn := th.stack[at].function()
			if fn.native == nil {
				if i.op == opTailCall && !f.entry {
					// The new call takes the place of this one.
					s.Spend(n / valuesPerStep)
					copy(th.stack[f.at:], th.stack[at:at+1+n])
					at = f.at
					want := f.want
					th.frames = th.frames[:len(th.frames)-1]
					th.enter(fn, at, n, want).tail = true
					goto enter
				}
				th.enter(fn, at, n, int(i.c)-1)
				goto enter
			}
			s.steps -= s.extra.native
			f.native = true
			th.free = at + 1 + n
			got := fn.native(Call{th, fn, at + 1, n, true})
			f = &th.frames[len(th.frames)-1]
			f.native = false
			if got == suspended {
				th.depth--
				return
			}
			r = th.window(f.base)
			th.finish(at, got, int(i.c)-1)
		case opReturn:
			at, n := f.base+int(i.a), int(i.b)-1
			if n < 0 {
				n = th.top - at
			}
			if n > valuesPerStep {
				s.Spend(n / valuesPerStep)
			}
			copy(th.stack[f.at:], th.stack[at:at+n])
			th.finish(f.at, n, f.want)
			entry := f.entry
			*f = frame{}
			th.frames = th.frames[:len(th.frames)-1]
			if entry {
				th.depth--
				return
			}
			goto enter
		case opForPrepare:
			th.save(f, pc)
			th.prepareLoop((*[3]Value)(r[i.a:]))
			r[i.a].num -= r[i.a+2].num
			pc = int(i.x)
		case opForLoop:
			step := r[i.a+2].num
			n := r[i.a].num + step
			if step > 0 && n <= r[i.a+1].num || !(step > 0) && r[i.a+1].num <= n {
				r[i.a].num = n
				r[i.a+3] = Num(n)
				pc = int(i.x)
			}
		case opForEach:
			th.save(f, pc)
			if fn := r[i.a]; fn.isFunction() && fn.function() == nextFunction && r[i.a+1].isTable() && i.c <= 2 {
				s.steps -= s.extra.next
				key, v, ok := r[i.a+1].table().next(r[i.a+2])
				if !ok {
					s.fail("invalid key to 'next'")
				}
				r[i.a+3], r[i.a+4] = key, v
			} else {
				at := f.base + int(i.a)
				copy(th.stack[at+3:], th.stack[at:at+3])
				th.free = at + 6
				th.run(at+3, 2, int(i.c))
				f, r = th.restore()
			}
			if r[i.a+3].of != nil {
				r[i.a+2] = r[i.a+3]
				pc = int(i.x)
			}
		case opClosure:
			r[i.a] = th.newClosure(f.fn, p.protos[i.x], r)
		case opVarargs:
			n := f.base - f.at - 1 - int(p.params)
			if i.b == 0 {
				at := f.base + int(i.a)
				s.Spend(n / valuesPerStep)
				th.reserve(at + n + 2*maxRegisters)
				r = th.window(f.base)
				copy(th.stack[at:at+n], th.stack[f.base-n:f.base])
				th.top = at + n
				continue
			}
			to := r[i.a : i.a+i.b-1]
			clear(to[copy(to, th.stack[f.base-n:f.base]):])
		case opCell:
			s.allocate(tableBytes / 2)
			c := s.arena.cells.one()
			c.kind, c.v = kindCell, r[i.a]
			r[i.a] = Value{of: &c.object}
		case opGetCell:
			r[i.a] = r[i.b].cell().v
		case opSetCell:
			r[i.a].cell().v = r[i.b]
		case opGetUpvalue:
			r[i.a] = f.fn.cells[i.x].v
		case opSetUpvalue:
			f.fn.cells[i.x].v = r[i.a]
		}
	}
}

// save records the position of the program before a call that may fail or call another function.
func (th *thread) save(f *frame, pc int) {
	f.pc = pc
	th.free = f.base + f.fn.proto.registers
}

// restore returns the frame and its registers after such a call.
func (th *thread) restore() (*frame, *[maxRegisters]Value) {
	f := &th.frames[len(th.frames)-1]
	return f, th.window(f.base)
}

// finish adjusts got results at a position of the stack to the number that the caller wants.
func (th *thread) finish(at, got, want int) {
	if want < 0 {
		th.top = at + got
		return
	}
	for ; got < want; got++ {
		th.stack[at+got] = Value{}
	}
}

// newClosure returns a function with its upvalues.
func (th *thread) newClosure(outer *Function, p *proto, r *[maxRegisters]Value) Value {
	th.state.allocate(tableBytes + 8*len(p.captures))
	fn := th.state.arena.functions.one()
	fn.kind, fn.proto = FunctionKind, p
	if len(p.captures) > 0 {
		fn.cells = th.state.arena.captures.several(len(p.captures))
		for i, c := range p.captures {
			if c.register {
				fn.cells[i] = r[c.index].cell()
			} else {
				fn.cells[i] = outer.cells[c.index]
			}
		}
	}
	return fn.Value()
}

// prepareLoop converts the control values of a numeric loop to numbers.
func (th *thread) prepareLoop(control *[3]Value) {
	for i, name := range [...]string{"initial value", "limit", "step"} {
		n, ok := th.state.toNumber(control[i])
		if !ok {
			th.state.fail("'for' %s must be a number", name)
		}
		control[i] = Num(n)
	}
}

// setList stores values behind the first n elements of the array.
func (t *Table) setList(n int, values []Value) {
	if n+len(values) > len(t.array) {
		t.resize(n+len(values), len(t.nodes))
	}
	t.spend(len(values))
	copy(t.array[n:], values)
}
