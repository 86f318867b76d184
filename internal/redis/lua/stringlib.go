package lua

import "strings"

// stringLibrary returns the table string.
func stringLibrary() *Table {
	t := Library("string", map[string]Native{
		"byte": stringByte, "char": stringChar, "dump": stringDump, "find": stringFind, "format": stringFormat,
		"gmatch": stringGmatch, "gsub": stringGsub, "len": stringLen, "lower": stringLower,
		"match": stringMatch, "rep": stringRep, "reverse": stringReverse, "sub": stringSub, "upper": stringUpper,
	})
	t.Set("gfind", t.Get(Constant("gmatch")))
	return t
}

// stringMeta is the metatable of all strings. It makes the functions of string their methods.
var stringMeta *Table

func init() {
	stringMeta = Library("string methods", nil)
	stringMeta.Set("__index", stringLibrary().Value())
	stringMeta.freeze()
}

// position converts an argument that may count from the end of a string.
func position(i int64, length int) int {
	if i < 0 {
		i += int64(length) + 1
	}
	return int(max(i, 0))
}

func stringByte(c Call) int {
	s := c.String(1)
	first := position(c.OptInt(2, 1), len(s))
	last := min(position(c.OptInt(3, int64(first)), len(s)), len(s))
	first = max(first, 1)
	if first > last {
		return c.Return()
	}
	if last-first+1 >= MaxResults {
		c.Fail("stack overflow (string slice too long)")
	}
	values := make([]Value, 0, 8)
	for _, b := range []byte(s[first-1 : last]) {
		values = append(values, Num(float64(b)))
	}
	return c.ReturnList(values)
}

func stringChar(c Call) int {
	b := make([]byte, c.n)
	for i := range b {
		n := c.Int32(i + 1)
		if n < 0 || n > 255 {
			c.FailArg(i+1, "invalid value")
		}
		b[i] = byte(n)
	}
	return c.Return(c.th.state.String(string(b)))
}

func stringDump(c Call) int {
	if !c.Arg(1).isFunction() {
		c.failType(1, "function")
	}
	c.Fail("unable to dump given function")
	return 0
}

func stringLen(c Call) int { return c.Return(Num(float64(len(c.String(1))))) }

// mapped returns a string after a change of its bytes.
func (c Call) mapped(fn func(b []byte)) int {
	s := c.String(1)
	c.th.state.allocate(len(s))
	c.th.state.Spend(len(s) / 8)
	b := []byte(s)
	fn(b)
	return c.Return(c.th.state.adopt(string(b)))
}

func stringLower(c Call) int {
	return c.mapped(func(b []byte) {
		for i := range b {
			if 'A' <= b[i] && b[i] <= 'Z' {
				b[i] += 'a' - 'A'
			}
		}
	})
}

func stringUpper(c Call) int {
	return c.mapped(func(b []byte) {
		for i := range b {
			if 'a' <= b[i] && b[i] <= 'z' {
				b[i] -= 'a' - 'A'
			}
		}
	})
}

func stringReverse(c Call) int {
	return c.mapped(func(b []byte) {
		for i, j := 0, len(b)-1; i < j; i, j = i+1, j-1 {
			b[i], b[j] = b[j], b[i]
		}
	})
}

func stringRep(c Call) int {
	s, n := c.String(1), max(c.Int32(2), 0)
	if len(s) > 0 && n > 1<<31/len(s) {
		panic(stop{ErrMemory})
	}
	c.th.state.allocate(len(s) * n)
	return c.Return(c.th.state.adopt(strings.Repeat(s, n)))
}

func stringSub(c Call) int {
	s := c.String(1)
	first := max(position(c.Int(2), len(s)), 1)
	last := min(position(c.OptInt(3, -1), len(s)), len(s))
	if first > last {
		return c.Return(Constant(""))
	}
	return c.Return(c.th.state.String(s[first-1 : last]))
}

func stringFind(c Call) int  { return c.find(true) }
func stringMatch(c Call) int { return c.find(false) }

// specials are the characters with a meaning in patterns.
const specials = "^$*+?.([%-"

// find searches for a pattern. It returns the place of the match if find is set, and all captures.
func (c Call) find(find bool) int {
	s, pattern := c.String(1), c.String(2)
	from := min(max(position(c.OptInt(3, 1), len(s))-1, 0), len(s))
	m := newMatcher(c, s, pattern)
	if find && (c.Arg(4).Truth() || !strings.ContainsAny(m.pattern, specials)) {
		i := strings.Index(s[from:], pattern)
		c.th.state.Spend(len(s[from:]) / bytesPerStep)
		if i < 0 {
			return c.Return(Value{})
		}
		return c.Return(Num(float64(from+i+1)), Num(float64(from+i+len(pattern))))
	}
	p := 0
	if m.at(0) == '^' {
		p = 1
	}
	for at := from; at <= len(s); at++ {
		if end := m.try(at, p); end >= 0 {
			if !find {
				return c.ReturnList(m.all(at, end))
			}
			place := []Value{Num(float64(at + 1)), Num(float64(end))}
			if m.level == 0 {
				return c.ReturnList(place)
			}
			return c.ReturnList(m.all(at, end), place...)
		}
		if p == 1 {
			break
		}
	}
	return c.Return(Value{})
}

func stringGmatch(c Call) int {
	s, pattern := c.String(1), c.String(2)
	from := 0
	return c.Return(c.th.state.newNative(func(c Call) int {
		m := newMatcher(c, s, pattern)
		for at := from; at <= len(s); at++ {
			if end := m.try(at, 0); end >= 0 {
				from = end
				if end == at {
					from++
				}
				return c.ReturnList(m.all(at, end))
			}
		}
		from = len(s) + 1
		return c.Return()
	}))
}

func stringGsub(c Call) int {
	s, pattern, by := c.String(1), c.String(2), c.Arg(3)
	if k := by.Kind(); k != Number && k != String && k != TableKind && k != FunctionKind {
		c.FailArg(3, "string/function/table expected")
	}
	most := len(s) + 1
	if !c.Arg(4).IsNil() {
		most = c.Int32(4)
	}
	m := newMatcher(c, s, pattern)
	p := 0
	if m.at(0) == '^' {
		p = 1
	}
	var out strings.Builder
	add := func(part string) {
		c.th.state.allocate(len(part))
		out.WriteString(part)
	}
	n, at, copied := 0, 0, 0
	for n < most {
		end := m.try(at, p)
		if end >= 0 {
			n++
			add(s[copied:at])
			add(m.replacement(by, at, end))
			copied = end
		}
		if end > at {
			at = end
		} else if at < len(s) {
			at++
		} else {
			break
		}
		if p == 1 {
			break
		}
	}
	add(s[copied:])
	return c.Return(c.th.state.adopt(out.String()), Num(float64(n)))
}

// replacement returns the text that takes the place of a match.
func (m *matcher) replacement(by Value, start, end int) string {
	s := m.c.th.state
	var v Value
	switch by.Kind() {
	case FunctionKind:
		v = m.c.Call(by, m.all(start, end)...)
	case TableKind:
		v = m.c.th.index(by, m.capture(0, start, end), 0)
	default:
		return m.expand(m.c.String(3), start, end)
	}
	if !v.Truth() {
		return m.text[start:end]
	}
	text, ok := s.toText(v)
	if !ok {
		m.c.Fail("invalid replacement value (a %s)", v.Kind())
	}
	return text
}

// expand replaces %0 to %9 by the match and its captures.
func (m *matcher) expand(by string, start, end int) string {
	m.pay(len(by) / 4)
	if strings.IndexByte(by, '%') < 0 {
		return by
	}
	var out []byte
	for i := 0; i < len(by); i++ {
		if by[i] != '%' {
			out = append(out, by[i])
			continue
		}
		i++
		switch {
		case i == len(by):
			out = append(out, 0) // the end of a string in C
		case !isDigit(by[i]):
			out = append(out, by[i])
		case by[i] == '0':
			m.c.th.state.allocate(end - start)
			out = append(out, m.text[start:end]...)
		default:
			text, _ := m.c.th.state.toText(m.capture(int(by[i]-'1'), start, end))
			out = append(out, text...)
		}
	}
	return string(out)
}
