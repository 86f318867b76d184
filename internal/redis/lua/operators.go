package lua

import (
	"math"

	"github.com/quorddb/quord/internal/redis/lua/elementary"
)

// Names of metamethods.
var (
	metaIndex    = Constant("__index")
	metaNewIndex = Constant("__newindex")
	metaCall     = Constant("__call")
	metaEqual    = Constant("__eq")
	metaLess     = Constant("__lt")
	metaLessEq   = Constant("__le")
	metaConcat   = Constant("__concat")
	metaLength   = Constant("__len")
	metaNegate   = Constant("__unm")
	metaText     = Constant("__tostring")
	metaTable    = Constant("__metatable")
	metaOperator = [...]Value{
		Constant("__add"), Constant("__sub"), Constant("__mul"), Constant("__div"), Constant("__mod"), Constant("__pow"),
	}
)

// maxChain is the number of __index or __newindex values that one access follows.
const maxChain = 100

// metatable returns the metatable of a value, or nil.
func (s *State) metatable(v Value) *Table {
	switch v.Kind() {
	case TableKind:
		return v.table().meta
	case String:
		return stringMeta
	}
	return nil
}

// metamethod returns a metamethod of a value, or nil.
func (s *State) metamethod(v, name Value) Value {
	if m := s.metatable(v); m != nil {
		return m.getString(name.str())
	}
	return Value{}
}

// typeError raises the error about an operation on a value of the wrong type. d describes its origin.
func (th *thread) typeError(operation string, v Value, d description) {
	if d.name == "" {
		th.state.fail("attempt to %s a %s value", operation, v.Kind())
	}
	th.state.fail("attempt to %s %s '%s' (a %s value)", operation, d.kind, d.name, v.Kind())
}

// describe returns the origin of a register at the current instruction.
func (th *thread) describe(register uint8) description {
	f := &th.frames[len(th.frames)-1]
	return f.fn.proto.describe(f.pc-1, register)
}

// index returns t[key]. register is that of t.
func (th *thread) index(t, key Value, register uint8) Value {
	for range maxChain {
		var by Value
		if t.isTable() {
			v := t.table().get(key)
			if v.of != nil || t.table().meta == nil {
				return v
			}
			if by = t.table().meta.getString(metaIndex.str()); by.of == nil {
				return Value{}
			}
		} else if by = th.state.metamethod(t, metaIndex); by.of == nil {
			th.typeError("index", t, th.describe(register))
		}
		if by.isFunction() {
			return th.call1(by, t, key)
		}
		t = by
	}
	th.state.fail("loop in gettable")
	return Value{}
}

// setIndex executes t[key] = v. register is that of t.
func (th *thread) setIndex(t, key, v Value, register uint8) {
	for range maxChain {
		var by Value
		if t.isTable() {
			tab := t.table()
			if tab.frozen {
				th.state.fail("Attempt to modify a readonly table")
			}
			if tab.meta == nil {
				tab.set(key, v)
				return
			}
			if by = tab.meta.getString(metaNewIndex.str()); by.of == nil || tab.get(key).of != nil {
				tab.set(key, v)
				return
			}
		} else if by = th.state.metamethod(t, metaNewIndex); by.of == nil {
			th.typeError("index", t, th.describe(register))
		}
		if by.isFunction() {
			th.call(by, 0, t, key, v)
			return
		}
		t = by
	}
	th.state.fail("loop in settable")
}

// arithmetic returns the function for an operator, or nil. The conversions to float64 keep processors from combining two
// operations into one with another result.
func arithmetic(op token) func(a, b float64) float64 {
	switch op {
	case '+':
		return func(a, b float64) float64 { return a + b }
	case '-':
		return func(a, b float64) float64 { return a - b }
	case '*':
		return func(a, b float64) float64 { return a * b }
	case '/':
		return func(a, b float64) float64 { return a / b }
	case '%':
		return modulo
	case '^':
		return elementary.Pow
	}
	return nil
}

func modulo(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }

// operators are the binary operators in the order of their instructions.
var operators = [...]func(a, b float64) float64{
	arithmetic('+'), arithmetic('-'), arithmetic('*'), arithmetic('/'), modulo, elementary.Pow,
}

// arithmetic executes an arithmetic instruction: for strings that contain numbers, with metamethods, and for operators
// that are rare.
func (th *thread) arithmetic(f *frame, pc int, i instruction) (*frame, *[maxRegisters]Value) {
	s := th.state
	r := th.window(f.base)
	a, b, second, op, name := r[i.b], r[i.c], i.c, int(i.op-opAdd), Value{}
	switch i.op {
	case opNegate:
		b, second, op, name = a, i.b, 1, metaNegate
	case opAddConstant:
		b, second, op = f.fn.proto.constants[i.x], i.b, 0
		if i.c != 0 {
			b.num, op = -b.num, 1
		}
	}
	if name.of == nil {
		name = metaOperator[op]
	}
	th.save(f, pc)
	x, first := s.toNumber(a)
	y, both := s.toNumber(b)
	var v Value
	switch {
	case first && both && i.op == opNegate:
		v = Num(-x)
	case first && both:
		if op == int(opPower-opAdd) {
			s.Spend(functionSteps)
		}
		v = Num(operators[op](x, y))
	default:
		by := s.metamethod(a, name)
		if by.of == nil {
			by = s.metamethod(b, name)
		}
		if by.of == nil {
			if first {
				th.typeError("perform arithmetic on", b, th.describe(second))
			}
			th.typeError("perform arithmetic on", a, th.describe(i.b))
		}
		v = th.call1(by, a, b)
	}
	f, r = th.restore()
	r[i.a] = v
	return f, r
}

// lengthOf returns the length of a value that is neither a table nor a string.
func (th *thread) lengthOf(v Value, register uint8) Value {
	by := th.state.metamethod(v, metaLength)
	if by.of == nil {
		th.typeError("get length of", v, th.describe(register))
	}
	return th.call1(by, v, Value{})
}

// concat concatenates the values from stack[first] to stack[last], beginning at the end.
func (th *thread) concat(first, last int) Value {
	s := th.state
	base := th.frames[len(th.frames)-1].base
	for last > first {
		left, right := th.stack[last-1], th.stack[last]
		if !left.IsText() || !right.IsText() {
			by := s.metamethod(left, metaConcat)
			if by.of == nil {
				by = s.metamethod(right, metaConcat)
			}
			if by.of == nil {
				wrong := last - 1
				if left.IsText() {
					wrong = last
				}
				th.typeError("concatenate", th.stack[wrong], th.describe(uint8(wrong-base)))
			}
			v := th.call1(by, left, right)
			last--
			th.stack[last] = v
			continue
		}
		from, size := last, 0
		for ; from >= first && th.stack[from].IsText(); from-- {
			text, _ := s.toText(th.stack[from])
			if th.stack[from].isNumber() {
				th.stack[from] = s.String(text)
			}
			size += len(text)
		}
		from++
		s.allocate(size)
		joined := s.chunks.take(size)
		for _, v := range th.stack[from : last+1] {
			joined = append(joined, v.str().s...)
		}
		last = from
		th.stack[last] = s.adopt(stringOf(joined))
	}
	return th.stack[first]
}

// equal reports whether two different values are equal, which strings and tables can be.
func (th *thread) equal(a, b Value) bool {
	if a.Kind() != b.Kind() {
		return false
	}
	if a.isString() {
		x, y := a.str().s, b.str().s
		if len(x) == len(y) {
			th.state.Spend(len(x) / bytesPerStep)
		}
		return x == y
	}
	by := th.comparator(a, b, metaEqual)
	return by.of != nil && th.call1(by, a, b).Truth()
}

// comparator returns a metamethod that both values have.
func (th *thread) comparator(a, b, name Value) Value {
	by := th.state.metamethod(a, name)
	if by.of == nil || !rawEqual(by, th.state.metamethod(b, name)) {
		return Value{}
	}
	return by
}

// less reports whether a < b.
func (th *thread) less(a, b Value) bool {
	if a.Kind() == b.Kind() {
		switch a.Kind() {
		case Number:
			return a.num < b.num
		case String:
			return th.compareStrings(a, b) < 0
		}
		if by := th.comparator(a, b, metaLess); by.of != nil {
			return th.call1(by, a, b).Truth()
		}
	}
	th.orderError(a, b)
	return false
}

// lessEqual reports whether a <= b.
func (th *thread) lessEqual(a, b Value) bool {
	if a.Kind() == b.Kind() {
		switch a.Kind() {
		case Number:
			return a.num <= b.num
		case String:
			return th.compareStrings(a, b) <= 0
		}
		if by := th.comparator(a, b, metaLessEq); by.of != nil {
			return th.call1(by, a, b).Truth()
		}
		if by := th.comparator(b, a, metaLess); by.of != nil {
			return !th.call1(by, b, a).Truth()
		}
	}
	th.orderError(a, b)
	return false
}

func (th *thread) compareStrings(a, b Value) int {
	x, y := a.str().s, b.str().s
	th.state.Spend(min(len(x), len(y)) / bytesPerStep)
	switch {
	case x == y:
		return 0
	case x < y:
		return -1
	}
	return 1
}

func (th *thread) orderError(a, b Value) {
	if a.Kind() == b.Kind() {
		th.state.fail("attempt to compare two %s values", a.Kind())
	}
	th.state.fail("attempt to compare %s with %s", a.Kind(), b.Kind())
}
