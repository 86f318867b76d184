package jsonpath

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/redis/jsontext"
)

// The bounds of a path. They are part of the format.
const (
	// MaxLength is its length in bytes.
	MaxLength = 64 << 10
	// MaxNesting is the number of filters, parentheses, negations and functions that may enclose each other.
	MaxNesting = 32
)

const (
	// pathByteWork is the work of compiling a byte.
	pathByteWork = 32
	// farthest stands for any index beyond all arrays.
	farthest = 100_000_000
)

// SyntaxError is returned for an invalid path. Its beginning is that of Redis.
type SyntaxError struct {
	Position int // in bytes, from 0
	Problem  string
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("Error occurred at position %d, %s", e.Position, e.Problem)
}

// Compile compiles a path. The error is a *SyntaxError.
func Compile(text []byte, m *jsontext.Meter) (Path, error) {
	switch {
	case string(text) == "$":
		return Path{}, nil
	case string(text) == ".":
		return Path{Legacy: true}, nil
	case len(text) > MaxLength:
		return Path{}, &SyntaxError{MaxLength, fmt.Sprintf("a path may take at most %d bytes", MaxLength)}
	case !utf8.Valid(text):
		return Path{}, &SyntaxError{0, "a path must be UTF-8"}
	}
	m.Spend(pathByteWork * len(text))
	c := compiler{text: string(text), meter: m}
	path := Path{Legacy: len(text) < 2 || text[0] != '$' || strings.IndexByte(".[\t\n\r", text[1]) < 0}
	switch {
	case !path.Legacy:
		c.at = 1
	case c.next() != '.': // a legacy path may lack its first dot
		path.segments = append(path.segments, segment{selectors: c.afterDot()})
	}
	path.segments = c.segments(path.segments)
	if c.skipSpace(); c.at < len(c.text) || strings.TrimRight(c.text, " ") != strings.TrimRight(c.text, whiteSpace) {
		c.fail("expected '.' or '['")
	}
	return path, c.err
}

// compiler is a recursive-descent parser. Its first error moves it to the end of the text, which ends all its loops.
type compiler struct {
	text      string
	at, depth int
	meter     *jsontext.Meter
	err       error
	// loose is set after an integer that only Redis has.
	loose bool
}

func (c *compiler) fail(problem string) {
	if c.err == nil {
		c.err = &SyntaxError{c.at, problem}
	}
	c.at = len(c.text)
}

// next returns the next byte, or 0 at the end.
func (c *compiler) next() byte {
	if c.at < len(c.text) {
		return c.text[c.at]
	}
	return 0
}

// span skips the bytes that pass a test, and returns them.
func (c *compiler) span(passes func(byte) bool) string {
	start := c.at
	for c.at < len(c.text) && passes(c.text[c.at]) {
		c.at++
	}
	return c.text[start:c.at]
}

// whiteSpace is that of RFC 9535. Redis has only the space, but also in further places.
const whiteSpace = " \t\n\r"

func (c *compiler) skipSpace() {
	c.span(func(b byte) bool { return strings.IndexByte(whiteSpace, b) >= 0 })
}

// accept skips white space, and then a token if it is next.
func (c *compiler) accept(token string) bool {
	c.skipSpace()
	found := strings.HasPrefix(c.text[c.at:], token)
	if found {
		c.at += len(token)
	}
	return found
}

func (c *compiler) expect(token string) {
	if !c.accept(token) {
		c.fail("expected '" + token + "'")
	}
}

func isSpace(b byte) bool  { return b == ' ' }
func isDigit(b byte) bool  { return b-'0' < 10 }
func isLetter(b byte) bool { return (b|0x20)-'a' < 26 }

func isOfName(b byte) bool {
	return isLetter(b) || isDigit(b) || b >= utf8.RuneSelf || strings.IndexByte("_-`~+#%$^/:", b) >= 0
}

// segments appends all segments that follow.
func (c *compiler) segments(list []segment) []segment {
	for {
		switch {
		case c.accept(".."):
			list = append(list, segment{descends: true, selectors: c.afterDot()})
		case c.accept("."), c.next() == '[':
			list = append(list, segment{selectors: c.afterDot()})
		default:
			return list
		}
	}
}

func (c *compiler) afterDot() (list []selector) {
	c.span(isSpace)
	switch {
	case strings.IndexByte(whiteSpace, c.next()) >= 0: // is no name
	case c.accept("*"):
		return []selector{wildcard{}}
	case c.accept("["):
		for more := true; more; more = c.accept(",") {
			list = append(list, c.selector())
		}
		c.expect("]")
		return list
	}
	name := c.span(isOfName)
	if name == "" {
		c.fail("expected a name, '*' or '['")
	}
	return []selector{member(`"` + name + `"`)}
}

func (c *compiler) selector() selector {
	switch {
	case c.accept("*"):
		return wildcard{}
	case c.accept("?"):
		return filter{c.test()}
	case c.next() == '"' || c.next() == '\'':
		return member(c.string())
	}
	c.loose = false
	start, hasStart := c.integer()
	if !c.accept(":") {
		if !hasStart {
			c.fail("expected a name in quotes, an index, a slice, '*' or '?'")
		}
		return index(start)
	}
	end, hasEnd := c.integer()
	s := slice{start: 0, end: farthest, step: 1}
	if c.accept(":") {
		if step, ok := c.integer(); ok {
			s.step = step
		}
	}
	if s.step <= 0 && c.loose {
		c.fail("a slice whose step is not positive wants integers below 2^53, and no -0")
	}
	if s.step < 0 {
		s.start, s.end = farthest, -farthest
	}
	if hasStart {
		s.start = start
	}
	if hasEnd {
		s.end = end
	}
	return s
}

// integer parses an integer if one follows.
func (c *compiler) integer() (n int, ok bool) {
	negative := c.accept("-")
	digits := c.span(isDigit)
	if negative && digits == "" || len(digits) > 1 && digits[0] == '0' {
		c.fail("expected an integer")
	}
	const exact = "9007199254740991"
	c.loose = c.loose || negative && digits == "0" || len(digits) > len(exact) || len(digits) == len(exact) && digits > exact
	for _, d := range []byte(digits) {
		n = min(10*n+int(d-'0'), farthest)
	}
	if negative {
		n = -n
	}
	return n, digits != ""
}

// string parses a string in either kind of quotes, and returns its canonical text.
func (c *compiler) string() []byte {
	quote, text := c.next(), []byte{'"'}
	for c.at++; c.at < len(c.text) && c.next() != quote; c.at++ {
		switch rest := c.text[c.at:]; {
		case strings.HasPrefix(rest, `\'`) && quote == '"', strings.HasPrefix(rest, `\"`) && quote == '\'':
			c.fail("only the quote of its string may be escaped")
			return nil
		case strings.HasPrefix(rest, `\'`):
			text, c.at = append(text, '\''), c.at+1
		case rest[0] == '\\' && len(rest) > 1:
			text, c.at = append(text, rest[:2]...), c.at+1
		case rest[0] == '"' || rest[0] < ' ':
			text = fmt.Appendf(text, `\u%04x`, rest[0])
		default:
			text = append(text, rest[0])
		}
	}
	text = c.canonical(append(text, '"'), "the string before it has an invalid escape")
	c.expect(string(quote))
	return text
}

func (c *compiler) canonical(text []byte, problem string) []byte {
	text, err := jsontext.Parse(text, c.meter)
	if err != nil {
		c.fail(problem)
	}
	return text
}

// enter begins a nested part of a filter. The caller ends it with leave.
func (c *compiler) enter() {
	if c.depth++; c.depth > MaxNesting {
		c.fail(fmt.Sprintf("a filter may be nested %d deep", MaxNesting))
	}
}

func (c *compiler) leave() { c.depth-- }

func (c *compiler) test() test {
	var alternatives anyOf
	for more := true; more; more = c.accept("||") {
		all := allOf{c.simpleTest()}
		for c.accept("&&") {
			all = append(all, c.simpleTest())
		}
		alternatives = append(alternatives, all)
	}
	return alternatives
}

// operators lists the relations, each before those whose token is a prefix of its own.
var operators = []struct {
	token    string
	relation relation
}{
	{"==", equal}, {"=~", search}, {"<=", ordered(-1, 0)}, {">=", ordered(0, 1)}, {"<", ordered(-1, -1)}, {">", ordered(1, 1)},
}

func (c *compiler) simpleTest() test {
	c.enter()
	defer c.leave()
	switch {
	case c.accept("!"):
		return negation{c.simpleTest()}
	case c.accept("("):
		t := c.test()
		c.expect(")")
		return t
	case c.accept("match"):
		both := c.arguments(2)
		return comparison{both[0], both[1], match}
	case c.accept("search"):
		both := c.arguments(2)
		return comparison{both[0], both[1], search}
	}
	left := c.operand()
	if c.accept("!=") {
		return negation{comparison{left, c.operand(), equal}}
	}
	for _, op := range operators {
		if c.accept(op.token) {
			return comparison{left, c.operand(), op.relation}
		}
	}
	return existence{left}
}

// arguments parses the n arguments of a function.
func (c *compiler) arguments(n int) []operand {
	c.enter()
	defer c.leave()
	if c.span(isSpace); c.next() != '(' {
		c.fail("expected '('")
	}
	c.expect("(")
	list := []operand{c.operand()}
	for len(list) < n {
		c.expect(",")
		list = append(list, c.operand())
	}
	c.expect(")")
	return list
}

func (c *compiler) operand() operand {
	switch {
	case c.accept("@"):
		return query{segments: c.segments(nil)}
	case c.accept("$"):
		return query{fromRoot: true, segments: c.segments(nil)}
	case c.next() == '"' || c.next() == '\'':
		return literal(c.string())
	case c.accept("length"):
		return lengthOf{c.arguments(1)[0]}
	case c.accept("count"):
		return countOf{c.arguments(1)[0]}
	case c.accept("value"):
		return valueOf{c.arguments(1)[0]}
	}
	word := c.span(func(b byte) bool { return isLetter(b) || isDigit(b) || slices.Contains([]byte("+-."), b) })
	return literal(c.canonical([]byte(word), "expected '@', '$', a string, a number, true, false or null"))
}
