package script

import (
	"math"
	"slices"

	"github.com/quorddb/quord/internal/redis/lua"
)

// jsonSettings are the settings of cjson. In Redis they last until the server ends; here each run begins with the defaults,
// because a replica that has restarted would not know them.
type jsonSettings struct {
	sparseConvert bool // encode sparse arrays as objects; otherwise they are an error
	sparseRatio   int  // an array is sparse if its length is more than this times the number of its elements,
	sparseSafe    int  // and more than this
	encodeDepth   int  // maximum nesting
	decodeDepth   int
	precision     int // digits of numbers
	encodeInvalid int // infinite numbers: 0: an error, 1: as in Lua, 2: null
	decodeInvalid bool
	keepBuffer    bool // has no effect
}

var defaultJSON = jsonSettings{
	sparseRatio: 2, sparseSafe: 10, encodeDepth: 1000, decodeDepth: 1000, precision: 14, decodeInvalid: true, keepBuffer: true,
}

// jsonLibrary returns the table cjson. settings returns the settings for a call.
func jsonLibrary(settings func(c lua.Call) *jsonSettings) *lua.Table {
	integer := func(field func(s *jsonSettings) *int, low, high int64) lua.Native {
		return func(c lua.Call) int {
			atMost(c, 1)
			return c.Return(integerOption(c, 1, field(settings(c)), low, high))
		}
	}
	boolean := func(field func(s *jsonSettings) *bool) lua.Native {
		return func(c lua.Call) int {
			atMost(c, 1)
			return c.Return(booleanOption(c, 1, field(settings(c))))
		}
	}
	t := lua.Library("cjson", map[string]lua.Native{
		"encode": func(c lua.Call) int {
			exactlyOne(c)
			e := jsonEncoder{c: c, out: buffer{s: c.State()}, settings: settings(c)}
			e.value(c.Arg(1), 0)
			return c.Return(e.out.value())
		},
		"decode": func(c lua.Call) int {
			exactlyOne(c)
			return c.Return(decodeJSON(c, c.String(1), settings(c)))
		},
		"encode_sparse_array": func(c lua.Call) int {
			atMost(c, 3)
			s := settings(c)
			return c.Return(booleanOption(c, 1, &s.sparseConvert), integerOption(c, 2, &s.sparseRatio, 0, math.MaxInt32),
				integerOption(c, 3, &s.sparseSafe, 0, math.MaxInt32))
		},
		"encode_max_depth":        integer(func(s *jsonSettings) *int { return &s.encodeDepth }, 1, math.MaxInt32),
		"decode_max_depth":        integer(func(s *jsonSettings) *int { return &s.decodeDepth }, 1, math.MaxInt32),
		"encode_number_precision": integer(func(s *jsonSettings) *int { return &s.precision }, 1, 14),
		"encode_keep_buffer":      boolean(func(s *jsonSettings) *bool { return &s.keepBuffer }),
		"decode_invalid_numbers":  boolean(func(s *jsonSettings) *bool { return &s.decodeInvalid }),
		"encode_invalid_numbers": func(c lua.Call) int {
			atMost(c, 1)
			return c.Return(invalidNumbersOption(c, &settings(c).encodeInvalid))
		},
		"new": func(c lua.Call) int {
			own := defaultJSON
			c.State().Allocate(4 << 10)
			return c.Return(jsonLibrary(func(lua.Call) *jsonSettings { return &own }).Value())
		},
	})
	t.Set("null", lua.Null)
	t.Set("_NAME", lua.Constant("cjson"))
	t.Set("_VERSION", lua.Constant("2.1.0"))
	return t
}

func exactlyOne(c lua.Call) {
	if c.Len() != 1 {
		c.FailArg(1, "expected 1 argument")
	}
}

func atMost(c lua.Call, n int) {
	if c.Len() > n {
		c.FailArg(n+1, "found too many arguments")
	}
}

// integerOption sets an option if argument i is not nil, and returns its value.
func integerOption(c lua.Call, i int, option *int, low, high int64) lua.Value {
	if !c.Arg(i).IsNil() {
		n := int64(c.Int32(i))
		if n < low || n > high {
			c.FailArg(1, "expected integer between %d and %d", low, high)
		}
		*option = int(n)
	}
	return lua.Num(float64(*option))
}

func booleanOption(c lua.Call, i int, option *bool) lua.Value {
	switch v := c.Arg(i); v.Kind() {
	case lua.Nil:
	case lua.Boolean:
		*option = v.Truth()
	default:
		*option = optionOf(c, i, "off", "on") == 1
	}
	return lua.Bool(*option)
}

func invalidNumbersOption(c lua.Call, option *int) lua.Value {
	switch v := c.Arg(1); v.Kind() {
	case lua.Nil:
	case lua.Boolean:
		*option = 0
		if v.Truth() {
			*option = 1
		}
	default:
		*option = optionOf(c, 1, "off", "on", "null")
	}
	if *option == 2 {
		return lua.Constant("null")
	}
	return lua.Bool(*option == 1)
}

// optionOf returns the index of an argument among the allowed words.
func optionOf(c lua.Call, arg int, words ...string) int {
	word := c.String(arg)
	i := slices.Index(words, word)
	if i < 0 {
		c.FailArg(arg, "invalid option '%s'", word)
	}
	return i
}

// buffer is a string under construction. The program pays for it while it grows.
type buffer struct {
	s    *lua.State
	b    []byte
	paid int
}

// pay counts the new bytes, many at a time.
func (b *buffer) pay() {
	if n := len(b.b) - b.paid; n >= 256 {
		b.s.Allocate(n)
		b.paid = len(b.b)
	}
}

func (b *buffer) value() lua.Value { return b.s.Copy(b.b) }

type jsonEncoder struct {
	c        lua.Call
	out      buffer
	settings *jsonSettings
}

func (e *jsonEncoder) fail(v lua.Value, reason string) {
	e.c.Fail("Cannot serialise %s: %s", v.Kind(), reason)
}

func (e *jsonEncoder) add(s string) { e.out.b = append(e.out.b, s...) }

func (e *jsonEncoder) value(v lua.Value, depth int) {
	e.out.pay()
	e.out.s.Spend(3)
	switch v.Kind() {
	case lua.Nil:
		e.add("null")
	case lua.Boolean:
		if v.Truth() {
			e.add("true")
		} else {
			e.add("false")
		}
	case lua.Number:
		e.number(v)
	case lua.String:
		e.text(v.Str())
	case lua.TableKind:
		depth++
		if depth > e.settings.encodeDepth || depth > maxNesting {
			e.c.Fail("Cannot serialise, excessive nesting (%d)", depth)
		}
		if n := e.arrayLength(v); n > 0 {
			e.array(v.Table(), n, depth)
		} else {
			e.object(v.Table(), depth)
		}
	default:
		if v != lua.Null {
			e.fail(v, "type not supported")
		}
		e.add("null")
	}
}

func (e *jsonEncoder) number(v lua.Value) {
	n := v.Number()
	if n != n || math.IsInf(n, 0) {
		switch e.settings.encodeInvalid {
		case 0:
			e.fail(v, "must not be NaN or Inf")
		case 2:
			e.add("null")
			return
		}
		if n != n {
			e.add("nan")
			return
		}
	}
	e.out.s.Spend(10)
	e.out.b = lua.AppendNumber(e.out.b, n, e.settings.precision)
}

const hexDigits = "0123456789abcdef"

// jsonEscapes holds the escape sequence of each byte that a string may not contain.
var jsonEscapes = func() (escapes [256]string) {
	for c := range byte(' ') {
		escapes[c] = string([]byte{'\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15]})
	}
	escapes[127] = `\u007f`
	for i, c := range []byte("\"\\/\b\t\n\f\r") {
		escapes[c] = `\` + `"\/btnfr`[i:i+1]
	}
	return escapes
}()

func (e *jsonEncoder) text(s string) {
	out, from, escapes := append(e.out.b, '"'), 0, 0
	for i := range len(s) {
		if x := jsonEscapes[s[i]]; x != "" {
			out = append(append(out, s[from:i]...), x...)
			from = i + 1
			escapes++
		}
	}
	e.out.b = append(append(out, s[from:]...), '"')
	e.out.s.Spend(len(s)/8 + 2*escapes)
}

// arrayLength returns the length of an array, or -1 for a table with other keys. An empty table is no array.
func (e *jsonEncoder) arrayLength(v lua.Value) int {
	t, longest, items := v.Table(), 0.0, 0
	for k, _ := t.Next(lua.Value{}); !k.IsNil(); k, _ = t.Next(k) {
		n := k.Number()
		if k.Kind() != lua.Number || n < 1 || n != math.Floor(n) {
			return -1
		}
		longest = max(longest, n)
		items++
	}
	e.out.s.Spend(items)
	s := e.settings
	if s.sparseRatio > 0 && longest > float64(items)*float64(s.sparseRatio) && longest > float64(s.sparseSafe) {
		if !s.sparseConvert {
			e.fail(v, "excessively sparse array")
		}
		return -1
	}
	return int(min(longest, math.MaxInt32))
}

func (e *jsonEncoder) array(t *lua.Table, n, depth int) {
	e.add("[")
	for i := 1; i <= n; i++ {
		if i > 1 {
			e.add(",")
		}
		e.value(t.Index(i), depth)
	}
	e.add("]")
}

func (e *jsonEncoder) object(t *lua.Table, depth int) {
	e.add("{")
	for k, v := t.Next(lua.Value{}); !k.IsNil(); {
		switch k.Kind() {
		case lua.Number:
			e.add(`"`)
			e.number(k)
			e.add(`"`)
		case lua.String:
			e.text(k.Str())
		default:
			e.fail(k, "table key must be a number or string")
		}
		e.add(":")
		e.value(v, depth)
		if k, v = t.Next(k); !k.IsNil() {
			e.add(",")
		}
	}
	e.add("}")
}
