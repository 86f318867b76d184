package script

import (
	"strings"

	"github.com/quorddb/quord/internal/redis/lua"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Fields of the tables that stand for replies.
var (
	fieldErr      = lua.Constant("err")
	fieldOK       = lua.Constant("ok")
	fieldDouble   = lua.Constant("double")
	fieldBig      = lua.Constant("big_number")
	fieldVerbatim = lua.Constant("verbatim_string")
	fieldFormat   = lua.Constant("format")
	fieldString   = lua.Constant("string")
	fieldMap      = lua.Constant("map")
	fieldSet      = lua.Constant("set")
	fieldIgnore   = lua.Constant("ignore_error_stats_update")
)

// decoder converts the reply to a command into a Lua value.
type decoder struct {
	s    *lua.State
	rest []byte
	// resp3 selects the conversion for RESP3. Otherwise a value is converted to RESP2 first.
	resp3 bool
}

// value converts the next value of the reply.
func (d *decoder) value() lua.Value {
	t, err := resp.Next(d.rest)
	if err != nil {
		d.s.Abort(err)
	}
	d.rest = d.rest[t.Size:]
	d.s.Spend(4)
	switch t.Kind {
	case '$':
		return d.s.Copy(t.Text)
	case ':':
		n, _ := resp.ParseInt(t.Text)
		return lua.Num(float64(n))
	case '+':
		return d.field(fieldOK, d.s.Copy(t.Text))
	case '-', '!':
		e := errorTable(d.s, "-"+string(t.Text))
		e.Table().SetKey(fieldIgnore, lua.Bool(true))
		return e
	case '|': // attributes come before the value
		for range t.N {
			d.value()
		}
		return d.value()
	case '*', '>':
		a := d.s.NewTable(int(t.N), 0)
		for i := range int(t.N) {
			a.SetIndex(i+1, d.value())
		}
		return a.Value()
	}
	if d.resp3 {
		return d.newValue(t)
	}
	switch t.Kind {
	case '_':
		return lua.Bool(false)
	case '#':
		return lua.Num(map[bool]float64{true: 1}[t.Text[0] == 't'])
	case '%', '~':
		a := d.s.NewTable(int(t.N), 0)
		for i := range int(t.N) {
			a.SetIndex(i+1, d.value())
		}
		return a.Value()
	case '=':
		return d.s.Copy(t.Text[4:])
	default: // ',' and '('
		return d.s.Copy(t.Text)
	}
}

// newValue converts a value of a type that RESP2 does not have.
func (d *decoder) newValue(t resp.Token) lua.Value {
	switch t.Kind {
	case '#':
		return lua.Bool(t.Text[0] == 't')
	case ',':
		n, _ := lua.ParseNumber(string(t.Text))
		return d.field(fieldDouble, lua.Num(n))
	case '(':
		return d.field(fieldBig, d.s.Copy(t.Text))
	case '=':
		v := d.s.NewTable(0, 2)
		v.SetKey(fieldString, d.s.Copy(t.Text[4:]))
		v.SetKey(fieldFormat, d.s.Copy(t.Text[:3]))
		return d.field(fieldVerbatim, v.Value())
	case '%':
		m := d.s.NewTable(0, 0)
		for range t.N / 2 {
			k := d.value()
			m.SetKey(k, d.value())
		}
		return d.field(fieldMap, m.Value())
	case '~':
		m := d.s.NewTable(0, 0)
		for range t.N {
			m.SetKey(d.value(), lua.Bool(true))
		}
		return d.field(fieldSet, m.Value())
	}
	return lua.Value{} // '_'
}

// field returns a table with one field.
func (d *decoder) field(name, v lua.Value) lua.Value {
	t := d.s.NewTable(0, 1)
	t.SetKey(name, v)
	return t.Value()
}

// errorTable returns the table for an error. A message that begins with '-' contains its code, others get the code ERR.
// As in C, the message ends before its first zero byte.
func errorTable(s *lua.State, message string) lua.Value {
	code := "ERR"
	message, _, _ = strings.Cut(message, "\x00")
	if rest, ok := strings.CutPrefix(message, "-"); ok {
		message = rest
		if c, m, ok := strings.Cut(rest, " "); ok {
			code, message = c, m
		}
	}
	t := s.NewTable(0, 1)
	t.SetKey(fieldErr, s.String(code+" "+strings.Trim(message, "\r\n")))
	return t.Value()
}

// maxNesting is the number of nested tables in the reply of a script.
const maxNesting = 7996

// encoder converts the result of a script into a reply.
type encoder struct {
	s *lua.State
	// resp3 makes booleans of booleans. In RESP2, true is 1 and false is null.
	resp3 bool
	// countsFields and oldNumbers are those of the Run.
	countsFields, oldNumbers bool
}

// text returns the string in a field of a table. A reply may have one table many times.
func (e *encoder) text(v lua.Value) string {
	if e.countsFields {
		e.s.Allocate(len(v.Str()))
	}
	return v.Str()
}

// append appends a value in RESP3. Like Redis, it ends an array at the first nil, and cuts off the fraction of numbers.
func (e *encoder) append(out []byte, v lua.Value, depth int) []byte {
	if depth > maxNesting {
		return resp.AppendError(out, "ERR reached lua stack limit")
	}
	e.s.Allocate(len(v.Str()) + 16)
	switch v.Kind() {
	case lua.String:
		return resp.AppendBulk(resp.Grow(out, len(v.Str())), v.Str())
	case lua.Boolean:
		switch {
		case e.resp3:
			return resp.AppendBool(out, v.Truth())
		case v.Truth():
			return resp.AppendInt(out, 1)
		}
	case lua.Number:
		return resp.AppendInt(out, lua.ToInt(v.Number()))
	case lua.TableKind:
		return e.appendTable(out, v.Table(), depth)
	}
	return resp.AppendNull(out)
}

func (e *encoder) appendTable(out []byte, t *lua.Table, depth int) []byte {
	if v := t.Get(fieldErr); v.Kind() == lua.String {
		return resp.AppendError(out, e.text(v))
	}
	if v := t.Get(fieldOK); v.Kind() == lua.String {
		return resp.AppendSimple(out, e.text(v))
	}
	if v := t.Get(fieldDouble); v.Kind() == lua.Number {
		if e.oldNumbers {
			return resp.AppendOldDouble(out, v.Number())
		}
		return resp.AppendDouble(out, v.Number())
	}
	if v := t.Get(fieldBig); v.Kind() == lua.String {
		return resp.AppendBigNumber(out, e.text(v))
	}
	if v := t.Get(fieldVerbatim).Table(); v != nil {
		format, text := v.Get(fieldFormat), v.Get(fieldString)
		if format.Kind() == lua.String && text.Kind() == lua.String {
			return resp.AppendVerbatimAs(out, format.Str(), e.text(text))
		}
	}
	if m := t.Get(fieldMap).Table(); m != nil {
		out = resp.AppendMap(out, count(m))
		for k, v := m.Next(lua.Value{}); !k.IsNil(); k, v = m.Next(k) {
			out = e.append(e.append(out, k, depth+1), v, depth+1)
		}
		return out
	}
	if m := t.Get(fieldSet).Table(); m != nil {
		out = resp.AppendSet(out, count(m))
		for k, _ := m.Next(lua.Value{}); !k.IsNil(); k, _ = m.Next(k) {
			out = e.append(out, k, depth+1)
		}
		return out
	}
	n := 0
	for !t.Index(n + 1).IsNil() {
		n++
	}
	e.s.Spend(n)
	out = resp.AppendArray(out, n)
	for i := range n {
		out = e.append(out, t.Index(i+1), depth+1)
	}
	return out
}

// count returns the number of keys of a table.
func count(t *lua.Table) (n int) {
	for k, _ := t.Next(lua.Value{}); !k.IsNil(); k, _ = t.Next(k) {
		n++
	}
	return n
}
