package lua

// threadStatus is the state of a coroutine.
type threadStatus uint8

const (
	statusSuspended threadStatus = iota // not started, or in yield
	statusRunning
	statusNormal // it has resumed another coroutine
	statusDead
)

func (s threadStatus) String() string {
	return [...]string{"suspended", "running", "normal", "dead"}[s]
}

// suspended is the result of a Go function that has suspended its coroutine.
const suspended = -1

// coroutineLibrary returns the table coroutine.
func coroutineLibrary() *Table {
	return Library("coroutine", map[string]Native{
		"create":  func(c Call) int { return c.Return(c.newCoroutine()) },
		"resume":  coroutineResume,
		"running": coroutineRunning,
		"status":  coroutineStatus,
		"wrap": func(c Call) int {
			return c.Return(c.th.state.newNative(coroutineNext, c.newCoroutine()))
		},
		"yield": coroutineYield,
	})
}

func (c Call) newCoroutine() Value {
	f := c.Arg(1)
	if !f.isFunction() || f.function().native != nil {
		c.FailArg(1, "Lua function expected")
	}
	s := c.th.state
	s.allocate(2 * coroutineStack * valueBytes)
	th := newThread(s, coroutineStack)
	th.first = f.function()
	return Value{of: &th.object}
}

func (c Call) coroutine() *thread {
	if c.Arg(1).Kind() != Thread {
		c.FailArg(1, "coroutine expected")
	}
	return c.Arg(1).thread()
}

func coroutineResume(c Call) int {
	co := c.coroutine()
	results, err := co.resume(c.th, c.Args()[1:])
	if err != nil {
		return c.Return(Bool(false), err.Value)
	}
	return c.ReturnList(results, Bool(true))
}

// coroutineNext is the function that wrap returns.
func coroutineNext(c Call) int {
	results, err := c.fn.values[0].thread().resume(c.th, c.Args())
	if err == nil {
		return c.ReturnList(results)
	}
	if v := err.Value; v.isString() {
		c.Fail("%s", v.Str())
	}
	c.Throw(err.Value)
	return 0
}

func coroutineStatus(c Call) int { return c.Return(Constant(c.coroutine().status.String())) }

func coroutineRunning(c Call) int {
	if c.th == c.th.state.main {
		return c.Return(Value{})
	}
	return c.Return(Value{of: &c.th.object})
}

func coroutineYield(c Call) int {
	th := c.th
	if th == th.state.main || th.depth > 1 || !c.direct {
		th.state.fail("attempt to yield across metamethod/C-call boundary")
	}
	th.top = c.base + c.n // the values are the arguments
	th.free = c.base
	return suspended
}

// resume runs a coroutine until it is suspended or ends, and returns the values that it passes. They are valid until the
// next call.
func (th *thread) resume(by *thread, args []Value) (results []Value, err *Error) {
	s := th.state
	if th.status != statusSuspended {
		return nil, &Error{Value: s.String("cannot resume " + th.status.String() + " coroutine")}
	}
	if s.depth >= maxDepth {
		s.fail("C stack overflow")
	}
	by.status, th.status, s.current = statusNormal, statusRunning, th
	err = by.protect(func() {
		s.depth++
		if th.first != nil {
			th.reserve(len(args) + 1 + 2*maxRegisters)
			copy(th.stack[1:], args)
			th.enter(th.first, 0, len(args), -1).entry = true
			th.first = nil
		} else { // the arguments are the results of yield
			f := &th.frames[len(th.frames)-1]
			i := f.fn.proto.code[f.pc-1]
			at := f.base + int(i.a)
			th.reserve(at + len(args) + 2*maxRegisters)
			th.finish(at, copy(th.stack[at:], args), int(i.c)-1)
		}
		th.execute()
		s.depth--
	})
	by.status, s.current = statusRunning, by
	switch {
	case err != nil:
		th.status = statusDead
		return nil, err
	case len(th.frames) == 0:
		th.status = statusDead
		return th.stack[:th.top], nil
	}
	th.status = statusSuspended
	return th.stack[th.free:th.top], nil
}
