package lua

import "fmt"

// Function is a Lua function, or a Go function that programs can call.
type Function struct {
	object
	proto *proto
	cells []*cell
	// native is the Go function, or nil.
	native Native
	name   string
	// values belong to a Go function that was made for one purpose, such as an iterator.
	values []Value
}

// Native is a function in Go. It returns the result of Call.Return.
type Native func(c Call) int

// NewFunction returns a Go function that all States may share.
func NewFunction(name string, f Native) *Function {
	return &Function{object: object{kind: FunctionKind, frozen: true, hashed: true, hash: hashOf(name)}, native: f, name: name}
}

// newNative returns a Go function of this State with values of its own.
func (s *State) newNative(f Native, values ...Value) Value {
	s.allocate(tableBytes + len(values)*valueBytes)
	fn := &Function{object: object{kind: FunctionKind}, native: f, values: values}
	return fn.Value()
}

// Call is a call of a Go function.
type Call struct {
	th   *thread
	fn   *Function
	base int // position of the first argument in the stack
	n    int // number of arguments
	// direct is set if a Lua function has called this one, not another Go function.
	direct bool
}

// State returns the State of the program.
func (c Call) State() *State { return c.th.state }

// Len returns the number of arguments.
func (c Call) Len() int { return c.n }

// Arg returns an argument, counted from 1, or nil if there are fewer.
func (c Call) Arg(i int) Value {
	if i > c.n {
		return Value{}
	}
	return c.th.stack[c.base+i-1]
}

// Args returns all arguments. They are valid until the function returns or calls another one.
func (c Call) Args() []Value { return c.th.stack[c.base : c.base+c.n] }

// Return sets the results.
func (c Call) Return(results ...Value) int {
	at := c.base - 1
	c.th.reserve(at + len(results) + 2*maxRegisters)
	return copy(c.th.stack[at:], results)
}

// Call calls a function and returns its first result.
func (c Call) Call(f Value, args ...Value) Value { return c.th.call1(f, args...) }

// Fail raises an error. The message begins with the place from which the program has called the function.
func (c Call) Fail(format string, args ...any) {
	c.th.state.throw(c.th.state.String(c.where() + fmt.Sprintf(format, args...)))
}

// Dropped reports whether the program is certain to ignore the results, because the call is a statement.
func (c Call) Dropped() bool {
	if !c.direct {
		return false
	}
	f := &c.th.frames[len(c.th.frames)-1]
	i := f.fn.proto.code[f.pc-1]
	return i.op == opCall && i.c == 1 || i.op == opTailCall && f.want == 0 && !f.entry
}

// Throw raises an error with any value.
func (c Call) Throw(v Value) { c.th.state.throw(v) }

// where returns the place of the call, or "" if it is unknown.
func (c Call) where() string {
	if !c.direct || len(c.th.frames) == 0 {
		return ""
	}
	return c.th.frames[len(c.th.frames)-1].where()
}

// FailArg raises the error about a bad argument.
func (c Call) FailArg(i int, format string, args ...any) {
	problem, name, kind := fmt.Sprintf(format, args...), "?", ""
	if c.direct {
		f := &c.th.frames[len(c.th.frames)-1]
		if d := f.fn.proto.calleeAt(f.pc - 1); d.name != "" {
			name, kind = d.name, d.kind
		}
	}
	if kind == "method" {
		i--
		if i == 0 {
			c.Fail("calling '%s' on bad self (%s)", name, problem)
		}
	}
	c.Fail("bad argument #%d to '%s' (%s)", i, name, problem)
}

// failType raises the error about an argument of the wrong type.
func (c Call) failType(i int, want string) {
	got := "no value"
	if i <= c.n {
		got = c.Arg(i).Kind().String()
	}
	c.FailArg(i, "%s expected, got %s", want, got)
}

// String returns an argument that must be a string or a number.
func (c Call) String(i int) string {
	switch v := c.Arg(i); v.Kind() {
	case String:
		return v.str().s
	case Number:
		text, _ := c.th.state.toText(v)
		return text
	}
	c.failType(i, "string")
	return ""
}

// Number returns an argument that must be a number, or a string that contains one.
func (c Call) Number(i int) float64 {
	v := c.Arg(i)
	if v.isNumber() {
		return v.num
	}
	n, ok := c.th.state.toNumber(v)
	if !ok {
		c.failType(i, "number")
	}
	return n
}

// Int returns an argument like Number, without its fraction.
func (c Call) Int(i int) int64 { return toInt(c.Number(i)) }

// Int32 returns an argument like Int, but only its lower 32 bits, as the functions with the C type int do.
func (c Call) Int32(i int) int { return int(int32(c.Int(i))) }

// OptInt is like Int, but returns other if the argument is missing or nil.
func (c Call) OptInt(i int, other int64) int64 {
	if c.Arg(i).IsNil() {
		return other
	}
	return c.Int(i)
}

// Table returns an argument that must be a table.
func (c Call) Table(i int) *Table {
	v := c.Arg(i)
	if !v.isTable() {
		c.failType(i, "table")
	}
	return v.table()
}

// any checks that an argument was passed, if only nil.
func (c Call) any(i int) {
	if i > c.n {
		c.FailArg(i, "value expected")
	}
}
