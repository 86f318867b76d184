package script

import (
	"strings"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/redis/lua"
)

// jsonToken is the kind of a token, as error messages name it.
type jsonToken string

// The tokens of JSON.
const (
	jsonObject      jsonToken = "T_OBJ_BEGIN"
	jsonObjectEnd   jsonToken = "T_OBJ_END"
	jsonArray       jsonToken = "T_ARR_BEGIN"
	jsonArrayEnd    jsonToken = "T_ARR_END"
	jsonString      jsonToken = "T_STRING"
	jsonNumber      jsonToken = "T_NUMBER"
	jsonBoolean     jsonToken = "T_BOOLEAN"
	jsonNull        jsonToken = "T_NULL"
	jsonColon       jsonToken = "T_COLON"
	jsonComma       jsonToken = "T_COMMA"
	jsonEnd         jsonToken = "T_END"
	invalidToken    jsonToken = "invalid token"
	invalidNumber   jsonToken = "invalid number"
	invalidEscape   jsonToken = "invalid escape code"
	invalidUnicode  jsonToken = "invalid unicode escape code"
	unfinishedToken jsonToken = "unexpected end of string"
)

// jsonDecoder parses a text in JSON. As in C, the text ends before its first zero byte.
type jsonDecoder struct {
	c        lua.Call
	s        *lua.State
	settings *jsonSettings
	text     string
	pos      int
	depth    int

	// The current token, its position and its value.
	token jsonToken
	start int
	value lua.Value
}

func decodeJSON(c lua.Call, text string, settings *jsonSettings) lua.Value {
	if len(text) >= 2 && (text[0] == 0 || text[1] == 0) {
		c.Fail("JSON parser does not support UTF-16 or UTF-32")
	}
	text, _, _ = strings.Cut(text, "\x00")
	d := jsonDecoder{c: c, s: c.State(), settings: settings, text: text}
	d.next()
	v := d.parse()
	d.next()
	d.expect(jsonEnd, "the end")
	return v
}

// next reads a token.
func (d *jsonDecoder) next() {
	for d.pos < len(d.text) && strings.IndexByte(" \t\n\r", d.text[d.pos]) >= 0 {
		d.pos++
	}
	d.s.Spend(3 + (d.pos-d.start)/16)
	d.start = d.pos
	if d.pos == len(d.text) {
		d.token = jsonEnd
		return
	}
	rest := d.text[d.pos:]
	switch c := rest[0]; c {
	case '{':
		d.take(1, jsonObject)
	case '}':
		d.take(1, jsonObjectEnd)
	case '[':
		d.take(1, jsonArray)
	case ']':
		d.take(1, jsonArrayEnd)
	case ',':
		d.take(1, jsonComma)
	case ':':
		d.take(1, jsonColon)
	case '"':
		d.string()
	default:
		d.word(rest)
	}
}

func (d *jsonDecoder) take(n int, t jsonToken) { d.pos, d.token = d.pos+n, t }

// word reads a number, true, false or null.
func (d *jsonDecoder) word(rest string) {
	c := rest[0]
	switch {
	case c == '-' || '0' <= c && c <= '9':
		if !d.settings.decodeInvalid && isNoJSON(rest) {
			d.token = invalidNumber
			return
		}
		d.number(rest)
	case strings.HasPrefix(rest, "true"):
		d.value = lua.Bool(true)
		d.take(4, jsonBoolean)
	case strings.HasPrefix(rest, "false"):
		d.value = lua.Bool(false)
		d.take(5, jsonBoolean)
	case strings.HasPrefix(rest, "null"):
		d.value = lua.Null
		d.take(4, jsonNull)
	case strings.IndexByte("iInN+", c) >= 0 && d.settings.decodeInvalid && isNoJSON(rest):
		d.number(rest)
	default:
		d.token = invalidToken
	}
}

func (d *jsonDecoder) number(rest string) {
	n, length := lua.ScanNumber(rest)
	if length == 0 {
		d.token = invalidNumber
		return
	}
	d.s.Spend(20 + length/8)
	d.value = lua.Num(n)
	d.take(length, jsonNumber)
}

// isNoJSON reports whether a number has a form that only C allows: a plus sign, a leading zero, hexadecimal digits,
// infinity or NaN.
func isNoJSON(s string) bool {
	if s[0] == '+' {
		return true
	}
	s = strings.TrimPrefix(s, "-")
	if strings.HasPrefix(s, "0") {
		return len(s) > 1 && (s[1]|0x20 == 'x' || '0' <= s[1] && s[1] <= '9')
	}
	return len(s) >= 3 && (strings.EqualFold(s[:3], "inf") || strings.EqualFold(s[:3], "nan"))
}

// string reads a string.
func (d *jsonDecoder) string() {
	d.pos++
	var out []byte
	from, escapes := d.pos, 0 // from is the start of the characters that are not in out yet
	for {
		if d.pos == len(d.text) {
			d.start, d.token = d.pos, unfinishedToken
			return
		}
		c := d.text[d.pos]
		if c == '"' {
			break
		}
		if c != '\\' {
			d.pos++
			continue
		}
		out = append(out, d.text[from:d.pos]...)
		problem := jsonToken("")
		if out, problem = d.escape(out); problem != "" {
			d.start, d.token = d.pos, problem
			return
		}
		from = d.pos
		escapes++
	}
	d.s.Spend(3 * escapes)
	if out == nil {
		d.value = d.s.String(d.text[from:d.pos])
	} else {
		d.value = d.s.String(string(append(out, d.text[from:d.pos]...)))
	}
	d.take(1, jsonString)
}

// escape reads an escape sequence and appends the character.
func (d *jsonDecoder) escape(out []byte) (_ []byte, problem jsonToken) {
	if d.pos+1 == len(d.text) {
		return out, invalidEscape
	}
	c := d.text[d.pos+1]
	if c == 'u' {
		return d.unicode(out)
	}
	i := strings.IndexByte(`"\/btnfr`, c)
	if i < 0 {
		return out, invalidEscape
	}
	d.pos += 2
	return append(out, "\"\\/\b\t\n\f\r"[i]), ""
}

// unicode reads \uXXXX, or two of them for a character beyond 0xffff.
func (d *jsonDecoder) unicode(out []byte) (_ []byte, problem jsonToken) {
	r, ok := d.unit(d.pos)
	size := 6
	if ok && r&0xf800 == 0xd800 {
		low, second := d.unit(d.pos + size)
		if !second || r&0x400 != 0 || low&0xfc00 != 0xdc00 {
			return out, invalidUnicode
		}
		r = (r&0x3ff<<10 | low&0x3ff) + 0x10000
		size = 12
	}
	if !ok {
		return out, invalidUnicode
	}
	d.pos += size
	return utf8.AppendRune(out, r), ""
}

// unit reads \uXXXX at a position.
func (d *jsonDecoder) unit(at int) (r rune, ok bool) {
	if len(d.text) < at+6 || d.text[at] != '\\' || d.text[at+1] != 'u' {
		return 0, false
	}
	for _, c := range []byte(d.text[at+2 : at+6]) {
		i := strings.IndexByte(hexDigits, c)
		if 'A' <= c && c <= 'F' {
			i = int(c-'A') + 10
		}
		if i < 0 {
			return 0, false
		}
		r = r<<4 | rune(i)
	}
	return r, true
}

// expect fails if the current token is another one.
func (d *jsonDecoder) expect(t jsonToken, name string) {
	if d.token != t {
		d.c.Fail("Expected %s but found %s at character %d", name, d.token, d.start+1)
	}
}

// parse returns the value that begins with the current token.
func (d *jsonDecoder) parse() lua.Value {
	switch d.token {
	case jsonString, jsonNumber, jsonBoolean, jsonNull:
		return d.value
	case jsonObject:
		return d.nested(d.object)
	case jsonArray:
		return d.nested(d.array)
	}
	d.expect("", "value")
	return lua.Value{}
}

func (d *jsonDecoder) nested(parse func(t *lua.Table)) lua.Value {
	d.depth++
	if d.depth > d.settings.decodeDepth || d.depth > maxNesting {
		d.c.Fail("Found too many nested data structures (%d) at character %d", d.depth, d.pos)
	}
	t := d.s.NewTable(0, 0)
	d.next()
	parse(t)
	d.depth--
	return t.Value()
}

func (d *jsonDecoder) object(t *lua.Table) {
	if d.token == jsonObjectEnd {
		return
	}
	for {
		d.expect(jsonString, "object key string")
		key := d.value
		d.next()
		d.expect(jsonColon, "colon")
		d.next()
		t.SetKey(key, d.parse())
		d.next()
		if d.token == jsonObjectEnd {
			return
		}
		d.expect(jsonComma, "comma or object end")
		d.next()
	}
}

func (d *jsonDecoder) array(t *lua.Table) {
	if d.token == jsonArrayEnd {
		return
	}
	for i := 1; ; i++ {
		t.SetIndex(i, d.parse())
		d.next()
		if d.token == jsonArrayEnd {
			return
		}
		d.expect(jsonComma, "comma or array end")
		d.next()
	}
}
