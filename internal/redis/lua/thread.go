package lua

const (
	// maxRegisters is the number of registers of a function.
	maxRegisters = 256
	// firstStack is the size of a new main stack, and the largest one that is kept for reuse; coroutineStack that of a
	// coroutine.
	firstStack     = 4 * maxRegisters
	coroutineStack = maxRegisters + 32
	// maxFrames is the number of nested calls of Lua functions, and maxDepth that of Go functions.
	maxFrames = 16384
	maxDepth  = 200
	// MaxResults is the number of values that one function may return.
	MaxResults = 8000
)

// thread is the stack of a program or of one of its coroutines.
type thread struct {
	object
	state  *State
	stack  []Value
	frames []frame
	// used is the length of the part of the stack that may hold values.
	used int
	// top is the end of the values of an open list: the results of a call that returns all, or all varargs.
	top int
	// free is the first place in the stack that a call from a Go function may use.
	free int
	// depth is the number of nested calls of execute. Only the outermost one can be suspended.
	depth  int
	status threadStatus
	// first is the function of a coroutine that has not started.
	first *Function
}

// frame is a call of a Lua function that has not returned.
type frame struct {
	fn *Function
	pc int // the next instruction
	// base is the position of the first register in the stack. at is the position of the function, and later of its first
	// result. The varargs lie between the two, after the place of the parameters.
	base, at int
	want     int  // number of results that the caller needs; -1: all
	entry    bool // a Go function has called this one
	native   bool // this function has called a Go function that has not returned
	tail     bool // the function has replaced its caller
}

func newThread(s *State, size int) *thread {
	return &thread{object: object{kind: Thread}, state: s, stack: make([]Value, size), frames: make([]frame, 0, 8)}
}

// reset clears the thread and reports whether it can be reused.
func (th *thread) reset() bool {
	if len(th.stack) > firstStack {
		return false
	}
	clear(th.stack[:th.used])
	clear(th.frames[:cap(th.frames)])
	*th = thread{object: object{kind: Thread}, stack: th.stack, frames: th.frames[:0]}
	return cap(th.frames) <= maxRegisters
}

// line returns the line of the current instruction.
func (f *frame) line() int { return int(f.fn.proto.lines[max(f.pc-1, 0)]) }

// where returns the place of the current instruction, in front of an error message.
func (f *frame) where() string { return f.fn.proto.place(f.line()) }

// reserve makes the stack at least n long.
func (th *thread) reserve(n int) {
	th.used = max(th.used, n)
	if n <= len(th.stack) {
		return
	}
	size := max(n, 2*len(th.stack))
	th.state.allocate(size * valueBytes)
	grown := make([]Value, size)
	copy(grown, th.stack)
	th.stack = grown
}

// window returns the registers of the function with its first register at base.
func (th *thread) window(base int) *[maxRegisters]Value {
	return (*[maxRegisters]Value)(th.stack[base : base+maxRegisters])
}

// enter begins a call of a Lua function, which is at position at of the stack, with n arguments behind it.
func (th *thread) enter(fn *Function, at, n, want int) *frame {
	if len(th.frames) >= maxFrames {
		th.state.fail("stack overflow")
	}
	th.state.steps -= callSteps
	p := fn.proto
	base := at + 1
	if p.vararg {
		base = at + 1 + max(n, int(p.params))
	}
	th.reserve(base + 2*maxRegisters) // also for the arguments of the next call
	for i := n; i < int(p.params); i++ {
		th.stack[at+1+i] = Value{}
	}
	if p.vararg {
		copy(th.stack[base:], th.stack[at+1:at+1+int(p.params)])
		if p.needsArg {
			th.stack[base+int(p.params)] = th.argTable(th.stack[at+1+int(p.params) : max(at+1+n, at+1+int(p.params))])
		}
	}
	th.frames = append(th.frames, frame{fn: fn, base: base, at: at, want: want})
	return &th.frames[len(th.frames)-1]
}

// argTable returns the value of the variable arg in a function with varargs that does not use them by "...".
func (th *thread) argTable(varargs []Value) Value {
	t := th.state.NewTable(len(varargs), 1)
	for i, v := range varargs {
		t.set(Num(float64(i+1)), v)
	}
	t.set(Constant("n"), Num(float64(len(varargs))))
	return t.Value()
}

// call calls a value from a Go function. The results are at stack[at:at+n]; they are valid until the next call. want is
// their number, or -1 for all.
func (th *thread) call(f Value, want int, args ...Value) (at, n int) {
	at = th.free
	th.reserve(at + len(args) + 1 + maxRegisters)
	th.stack[at] = f
	copy(th.stack[at+1:], args)
	return at, th.run(at, len(args), want)
}

// call1 is like call and returns the first result.
func (th *thread) call1(f Value, args ...Value) Value {
	at, _ := th.call(f, 1, args...)
	return th.stack[at]
}

// run calls the value at a position of the stack with the n arguments behind it, and returns the number of results.
func (th *thread) run(at, n, want int) int {
	s := th.state
	s.steps -= s.extra.nested
	if !th.stack[at].isFunction() {
		n = th.callable(at, n, description{})
	}
	fn := th.stack[at].function()
	if s.depth >= maxDepth {
		s.fail("C stack overflow")
	}
	s.depth++
	free := th.free
	if fn.native != nil {
		th.free = at + 1 + n
		n = th.runNative(fn, at, n)
		for ; n < want; n++ {
			th.stack[at+n] = Value{}
		}
	} else {
		th.enter(fn, at, n, want).entry = true
		th.execute()
		n = th.top - at // if want is -1
	}
	th.free = free
	s.depth--
	if want >= 0 {
		return want
	}
	return n
}

// runNative calls a Go function, which may have been called by an operation of a Lua function or by a Go function.
func (th *thread) runNative(fn *Function, at, n int) int {
	last := len(th.frames) - 1
	if last < 0 || th.frames[last].native {
		return fn.native(Call{th, fn, at + 1, n, false})
	}
	th.frames[last].native = true
	n = fn.native(Call{th, fn, at + 1, n, true})
	th.frames[last].native = false
	return n
}

// callable puts the metamethod __call in front of a value that is no function and its n arguments. It returns the new
// number of arguments. d describes the value in the error message.
func (th *thread) callable(at, n int, d description) int {
	f := th.state.metamethod(th.stack[at], metaCall)
	if !f.isFunction() {
		th.typeError("call", th.stack[at], d)
	}
	th.reserve(at + n + 2 + maxRegisters)
	copy(th.stack[at+1:], th.stack[at:at+1+n])
	th.stack[at] = f
	return n + 1
}

// protect calls fn and returns the error of the program that ends it, or nil.
func (th *thread) protect(fn func()) (err *Error) {
	s, frames, free, nested, depth := th.state, len(th.frames), th.free, th.depth, th.state.depth
	defer func() {
		if r := recover(); r != nil {
			e, ok := r.(*Error)
			if !ok {
				panic(r)
			}
			clear(th.frames[frames:])
			th.frames, th.free, th.depth, s.depth, s.current = th.frames[:frames], free, nested, depth, th
			err = e
		}
	}()
	fn()
	return nil
}
