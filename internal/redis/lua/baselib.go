package lua

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// nextFunction is the function next. pairs returns it, and loops over it need no call.
var nextFunction = NewFunction("next", func(c Call) int {
	k, v, ok := c.Table(1).next(c.Arg(2))
	if !ok {
		c.th.state.fail("invalid key to 'next'")
	}
	if k.IsNil() {
		return c.Return(k)
	}
	return c.Return(k, v)
})

// Library returns a table of functions for all States. name is only for the identity of the table.
func Library(name string, functions map[string]Native) *Table {
	t := &Table{object: object{kind: TableKind, hashed: true, hash: hashOf(name)}}
	t.Add(functions)
	return t
}

// Add adds functions to a table of Library.
func (t *Table) Add(functions map[string]Native) {
	values := make(map[string]Value, len(functions))
	for name, f := range functions {
		values[name] = NewFunction(name, f).Value()
	}
	t.SetAll(values)
}

// SetAll stores values, always in the same order, because this determines the order in which pairs visits them.
func (t *Table) SetAll(values map[string]Value) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		t.Set(name, values[name])
	}
}

// NewGlobals returns the standard library of Lua 5.1 without the functions that reach outside of the program. The caller
// may add to the table before it calls Share.
func NewGlobals() *Table {
	t := Library("_G", map[string]Native{
		"assert": baseAssert, "collectgarbage": baseCollect, "error": baseError, "gcinfo": baseMemory,
		"getmetatable": baseGetMetatable, "ipairs": baseIpairs, "load": baseLoad,
		"loadstring": baseLoadString, "pairs": basePairs, "pcall": basePcall,
		"rawequal": baseRawEqual, "rawget": baseRawGet, "rawset": baseRawSet, "select": baseSelect,
		"setmetatable": baseSetMetatable, "tonumber": baseToNumber, "tostring": baseToString,
		"type": baseType, "unpack": baseUnpack, "xpcall": baseXpcall,
	})
	t.SetAll(map[string]Value{
		"next": nextFunction.Value(), "_VERSION": Constant("Lua 5.1"), "coroutine": coroutineLibrary().Value(),
		"math": mathLibrary().Value(), "string": stringMeta.Get(metaIndex), "table": tableLibrary().Value(),
	})
	t.Reserve("_G")
	return t
}

// Reserve makes room for the values of some names, so that a copy of the table need not grow when it gets them.
func (t *Table) Reserve(names ...string) {
	for _, name := range names {
		t.Set(name, Bool(true))
	}
	for _, name := range names {
		t.Set(name, Value{})
	}
}

// Share makes a table of globals read-only, so that many States can copy it.
func (t *Table) Share() { t.freeze() }

func baseAssert(c Call) int {
	c.any(1)
	if c.Arg(1).Truth() {
		return c.ReturnList(c.Args())
	}
	if c.Arg(2).IsNil() {
		c.Fail("assertion failed!")
	}
	c.Fail("%s", c.String(2))
	return 0
}

// baseCollect is collectgarbage. There is nothing to collect; "count" returns the allocated memory, which is the same on
// every replica.
func baseCollect(c Call) int {
	option := "collect"
	if !c.Arg(1).IsNil() {
		option = c.String(1)
	}
	switch option {
	case "count":
		return c.Return(Num(float64(c.th.state.used) / 1024))
	case "step":
		return c.Return(Bool(false))
	case "collect", "stop", "restart", "setpause", "setstepmul":
		return c.Return(Num(0))
	}
	c.FailArg(1, "invalid option '%s'", option)
	return 0
}

func baseMemory(c Call) int { return c.Return(Num(float64(c.th.state.used / 1024))) }

func baseError(c Call) int {
	v, level := c.Arg(1), c.OptInt(2, 1)
	if text, ok := c.th.state.toText(v); ok && level > 0 {
		v = c.th.state.String(c.placeOf(int(level)) + text)
	}
	c.Throw(v)
	return 0
}

// placeOf returns the place of the call at a level: 1 is the function that has called this one, 2 its caller.
func (c Call) placeOf(level int) string {
	if f := c.frameOf(level); f != nil {
		return f.where()
	}
	return ""
}

// frameOf returns the frame of the Lua function at a level, or nil if this level is a Go function or does not exist.
func (c Call) frameOf(level int) *frame {
	if !c.direct {
		level-- // a Go function is at level 1
	}
	for i := len(c.th.frames) - 1; i >= 0 && level > 0; i-- {
		f := &c.th.frames[i]
		if level == 1 {
			return f
		}
		level--
		if f.tail || f.entry { // a function that was replaced, or a Go function
			level--
		}
	}
	return nil
}

func baseGetMetatable(c Call) int {
	c.any(1)
	m := c.th.state.metatable(c.Arg(1))
	if m == nil {
		return c.Return(Value{})
	}
	if v := m.getString(metaTable.str()); !v.IsNil() {
		return c.Return(v)
	}
	return c.Return(m.Value())
}

func baseSetMetatable(c Call) int {
	t, m := c.Table(1), c.Arg(2)
	if !m.IsNil() && !m.isTable() || c.n < 2 {
		c.FailArg(2, "nil or table expected")
	}
	if t.meta != nil && !t.meta.getString(metaTable.str()).IsNil() {
		c.Fail("cannot change a protected metatable")
	}
	if t.frozen {
		c.th.state.fail("Attempt to modify a readonly table")
	}
	t.meta = m.Table()
	return c.Return(t.Value())
}

var ipairsNext = NewFunction("ipairs_next", func(c Call) int {
	i := c.Int32(2) + 1
	v := c.Table(1).getInt(int64(i))
	if v.IsNil() {
		return c.Return()
	}
	return c.Return(Num(float64(i)), v)
})

func baseIpairs(c Call) int {
	return c.Return(ipairsNext.Value(), c.Table(1).Value(), Num(0))
}

func basePairs(c Call) int { return c.Return(nextFunction.Value(), c.Table(1).Value(), Value{}) }

func baseLoadString(c Call) int {
	text := c.String(1)
	name := text
	if !c.Arg(2).IsNil() {
		name = c.String(2)
	}
	return c.load(text, name)
}

// load returns the function for a text, or nil and the error.
func (c Call) load(text, name string) int {
	s := c.th.state
	s.Spend(compileSteps * len(text))
	s.allocate(compileSteps * len(text))
	p, err := Compile(name, text)
	if err != nil {
		return c.Return(Value{}, s.String(err.Error()))
	}
	return c.Return(p.Function().Value())
}

// baseLoad is load: a function returns the text in pieces.
func baseLoad(c Call) int {
	name := "=(load)"
	if !c.Arg(2).IsNil() {
		name = c.String(2)
	}
	f := c.Arg(1)
	if !f.isFunction() {
		c.failType(1, "function")
	}
	var text strings.Builder
	for {
		v := c.Call(f)
		if v.IsNil() {
			break
		}
		piece, ok := c.th.state.toText(v)
		if !ok {
			return c.Return(Value{}, c.th.state.String("reader function must return a string"))
		}
		if piece == "" {
			break
		}
		c.th.state.allocate(len(piece))
		text.WriteString(piece)
	}
	return c.load(text.String(), name)
}

func basePcall(c Call) int {
	c.any(1)
	results, err := c.Protected(c.Arg(1), c.Args()[1:]...)
	if err != nil {
		return c.Return(Bool(false), err.Value)
	}
	return c.ReturnList(results, Bool(true))
}

func baseXpcall(c Call) int {
	if c.n < 2 {
		c.FailArg(2, "value expected")
	}
	handler := c.Arg(2)
	results, err := c.Protected(c.Arg(1))
	if err != nil {
		return c.Return(Bool(false), c.Call(handler, err.Value))
	}
	return c.ReturnList(results, Bool(true))
}

// Protected calls a function and returns its results, or the error that ended it. The results are valid until the next
// call.
func (c Call) Protected(f Value, args ...Value) (results []Value, err *Error) {
	err = c.th.protect(func() {
		at, n := c.th.call(f, -1, args...)
		results = c.th.stack[at : at+n]
	})
	return results, err
}

// ReturnList returns values, and others before them.
func (c Call) ReturnList(values []Value, before ...Value) int {
	at := c.base - 1
	c.th.state.Spend(len(values) / valuesPerStep)
	c.th.reserve(at + len(values) + len(before) + 2*maxRegisters)
	copy(c.th.stack[at+len(before):], values)
	copy(c.th.stack[at:], before)
	return len(before) + len(values)
}

func baseRawEqual(c Call) int {
	c.any(1)
	c.any(2)
	return c.Return(Bool(rawEqual(c.Arg(1), c.Arg(2))))
}

func baseRawGet(c Call) int {
	t := c.Table(1)
	c.any(2)
	return c.Return(t.get(c.Arg(2)))
}

func baseRawSet(c Call) int {
	t := c.Table(1)
	c.any(2)
	c.any(3)
	if t.frozen {
		c.th.state.fail("Attempt to modify a readonly table")
	}
	t.set(c.Arg(2), c.Arg(3))
	return c.Return(t.Value())
}

func baseSelect(c Call) int {
	if v := c.Arg(1); v.isString() && strings.HasPrefix(v.Str(), "#") {
		return c.Return(Num(float64(c.n - 1)))
	}
	i := c.Int32(1)
	if i < 0 {
		i += c.n
	} else {
		i = min(i, c.n)
	}
	if i < 1 {
		c.FailArg(1, "index out of range")
	}
	return c.ReturnList(c.Args()[i:])
}

func baseToNumber(c Call) int {
	base := c.OptInt(2, 10)
	if base == 10 {
		c.any(1)
		if n, ok := c.th.state.toNumber(c.Arg(1)); ok {
			return c.Return(Num(n))
		}
		return c.Return(Value{})
	}
	text := c.String(1)
	if base < 2 || base > 36 {
		c.FailArg(2, "base out of range")
	}
	if n, ok := parseUnsigned(text, uint64(base)); ok {
		return c.Return(Num(float64(n)))
	}
	return c.Return(Value{})
}

// parseUnsigned parses an integer like strtoul in C, with spaces around it.
func parseUnsigned(s string, base uint64) (uint64, bool) {
	s = strings.TrimFunc(s, func(r rune) bool { return r < 128 && isSpace(byte(r)) })
	negative := strings.HasPrefix(s, "-")
	if negative || strings.HasPrefix(s, "+") {
		s = s[1:]
	}
	if base == 16 && len(s) > 2 && s[0] == '0' && s[1]|0x20 == 'x' {
		s = s[2:]
	}
	n, overflow := uint64(0), false
	for i := range len(s) {
		d := uint64(99)
		if isDigit(s[i]) {
			d = uint64(s[i] - '0')
		} else if isLetter(s[i]) {
			d = uint64(s[i]|0x20-'a') + 10
		}
		if d >= base {
			return 0, false
		}
		if n > (1<<64-1-d)/base {
			overflow = true
		}
		n = n*base + d
	}
	if overflow {
		return 1<<64 - 1, true
	}
	if negative {
		n = -n
	}
	return n, len(s) > 0
}

func baseToString(c Call) int {
	c.any(1)
	return c.Return(c.toString(c.Arg(1)))
}

// toString returns a value as a string like the function tostring, whose result may be any value if there is a metamethod.
func (c Call) toString(v Value) Value {
	s := c.th.state
	if by := s.metamethod(v, metaText); !by.IsNil() {
		return c.Call(by, v)
	}
	switch v.Kind() {
	case Nil:
		return Constant("nil")
	case Boolean:
		if v.Truth() {
			return Constant("true")
		}
		return Constant("false")
	case Number:
		text, _ := s.toText(v)
		return s.String(text)
	case String:
		return v
	case Userdata:
		return Constant("userdata: (nil)")
	}
	return s.String(fmt.Sprintf("%s: 0x%08x", v.Kind(), s.identify(v.of)))
}

func baseType(c Call) int {
	c.any(1)
	return c.Return(kindNames[c.Arg(1).Kind()])
}

// kindNames holds the results of type.
var kindNames = func() (names [Userdata + 1]Value) {
	for k := range names {
		names[k] = Constant(Kind(k).String())
	}
	return names
}()

func baseUnpack(c Call) int {
	t := c.Table(1)
	first, last := int64(1), int64(0)
	if !c.Arg(2).IsNil() {
		first = int64(c.Int32(2))
	}
	if c.Arg(3).IsNil() {
		last = int64(t.length())
	} else {
		last = int64(c.Int32(3))
	}
	if first > last {
		return c.Return()
	}
	n := last - first + 1
	if n >= MaxResults {
		c.Fail("too many results to unpack")
	}
	at := c.base - 1
	c.th.reserve(at + int(n) + 2*maxRegisters)
	c.th.state.Spend(int(n))
	for i := range n {
		c.th.stack[at+int(i)] = t.getInt(first + i)
	}
	return int(n)
}
