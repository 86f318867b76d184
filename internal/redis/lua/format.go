package lua

import (
	"bytes"
	"math"
	"strconv"
	"strings"
)

// verb is a format specification of string.format, such as %-5.2f.
type verb struct {
	minus, plus, space, sharp, zero bool
	width, precision                int // precision is -1 if there is none
	kind                            byte
}

func stringFormat(c Call) int {
	format, s := c.String(1), c.th.state
	var out []byte
	arg := 1
	for i := 0; i < len(format); {
		next := strings.IndexByte(format[i:], '%')
		if next < 0 {
			next = len(format) - i
		}
		out = append(out, format[i:i+next]...)
		if i += next + 1; i > len(format) {
			break
		}
		if i < len(format) && format[i] == '%' {
			out = append(out, '%')
			i++
			continue
		}
		if arg++; arg > c.n {
			c.FailArg(arg, "no value")
		}
		var v verb
		v, i = c.parseVerb(format, i)
		s.Spend(numberSteps + v.width + 10*max(v.precision, 0))
		out = c.appendFormatted(out, v, arg)
	}
	s.allocate(len(out))
	return c.Return(s.adopt(string(out)))
}

// parseVerb parses the specification at position i and returns the position behind it.
func (c Call) parseVerb(format string, i int) (v verb, end int) {
	v.precision = -1
	at := func(i int) byte {
		if i < len(format) {
			return format[i]
		}
		return 0
	}
	start := i
	for ; strings.IndexByte("-+ #0", at(i)) >= 0; i++ {
		switch at(i) {
		case '-':
			v.minus = true
		case '+':
			v.plus = true
		case ' ':
			v.space = true
		case '#':
			v.sharp = true
		case '0':
			v.zero = true
		}
	}
	if i-start > 5 {
		c.Fail("invalid format (repeated flags)")
	}
	number := func() (n int) {
		for digits := 0; digits < 2 && isDigit(at(i)); digits++ {
			n = n*10 + int(at(i)-'0')
			i++
		}
		return n
	}
	v.width = number()
	if at(i) == '.' {
		i++
		v.precision = number()
	}
	if isDigit(at(i)) {
		c.Fail("invalid format (width or precision too long)")
	}
	v.kind = at(i)
	return v, i + 1
}

// appendFormatted appends an argument. As in C, a text ends before its first zero byte, unless it is long.
func (c Call) appendFormatted(out []byte, v verb, arg int) []byte {
	switch v.kind {
	case 'c':
		b := []byte{byte(toInt(c.Number(arg)))}
		if b[0] == 0 {
			return append(out, bytes.Repeat([]byte{' '}, pad(v, 1, !v.minus))...)
		}
		return v.pad(out, "", string(b))
	case 'd', 'i':
		n := toInt(c.Number(arg))
		digits := strconv.FormatUint(uint64(max(n, -n)), 10) // -n is right as an unsigned number for the smallest n
		return v.appendInteger(out, v.sign(n < 0), digits, n == 0)
	case 'o', 'u', 'x', 'X':
		n := ToUnsigned(c.Number(arg))
		digits, prefix := strconv.FormatUint(n, map[byte]int{'o': 8, 'u': 10, 'x': 16, 'X': 16}[v.kind]), ""
		if v.sharp && n != 0 && v.kind != 'u' {
			prefix = map[byte]string{'o': "0", 'x': "0x", 'X': "0x"}[v.kind]
		}
		if v.kind == 'X' {
			digits, prefix = strings.ToUpper(digits), strings.ToUpper(prefix)
		}
		return v.appendInteger(out, prefix, digits, n == 0)
	case 'e', 'E', 'f', 'g', 'G':
		return v.appendFloat(out, c.Number(arg))
	case 'q':
		return appendQuoted(out, c.String(arg))
	case 's':
		s := c.String(arg)
		if v.precision < 0 && len(s) >= 100 {
			c.th.state.allocate(len(s))
			return append(out, s...)
		}
		s, _, _ = strings.Cut(s, "\x00")
		if v.precision >= 0 {
			s = s[:min(v.precision, len(s))]
		}
		v.zero = false
		return v.pad(out, "", s)
	}
	kind := string([]byte{v.kind})
	if v.kind == 0 {
		kind = ""
	}
	c.Fail("invalid option '%%%s' to 'format'", kind)
	return out
}

// ToUnsigned converts a number to an unsigned integer like the processors of the x86 family.
func ToUnsigned(n float64) uint64 {
	if n < 1<<63 {
		return uint64(toInt(n))
	}
	return uint64(toInt(n-1<<63)) ^ 1<<63
}

func (v verb) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case v.plus:
		return "+"
	case v.space:
		return " "
	}
	return ""
}

func (v verb) appendInteger(out []byte, prefix, digits string, zero bool) []byte {
	if v.precision >= 0 {
		v.zero = false // the precision says how many digits there are
		if zero && v.precision == 0 {
			digits = ""
		}
		digits = strings.Repeat("0", max(v.precision-len(digits), 0)) + digits
	}
	return v.pad(out, prefix, digits)
}

// pad returns the number of spaces on one side of n characters.
func pad(v verb, n int, side bool) int {
	if !side {
		return 0
	}
	return max(v.width-n, 0)
}

// pad appends a text after its sign or prefix, and fills up the width.
func (v verb) pad(out []byte, prefix, text string) []byte {
	fill := max(v.width-len(prefix)-len(text), 0)
	switch {
	case v.minus:
		out = append(append(out, prefix...), text...)
		return append(out, strings.Repeat(" ", fill)...)
	case v.zero:
		out = append(append(out, prefix...), strings.Repeat("0", fill)...)
	default:
		out = append(append(out, strings.Repeat(" ", fill)...), prefix...)
	}
	return append(out, text...)
}

func (v verb) appendFloat(out []byte, n float64) []byte {
	kind := v.kind | 0x20
	precision := v.precision
	if precision < 0 {
		precision = 6
	}
	if kind == 'g' {
		precision = max(precision, 1)
	}
	negative, text := math.Signbit(n) || n != n, ""
	switch {
	case n != n:
		text, v.zero = "nan", false
	case math.IsInf(n, 0):
		text, v.zero = "inf", false
	default:
		text = strconv.FormatFloat(math.Abs(n), kind, precision, 64)
		if v.sharp {
			text = withPoint(text, kind, precision)
		}
	}
	if v.kind != kind {
		text = strings.ToUpper(text)
	}
	return v.pad(out, v.sign(negative), text)
}

// withPoint adds a decimal point if there is none, and with %g also the zeros at the end.
func withPoint(text string, kind byte, precision int) string {
	mantissa, exponent, hasExponent := strings.Cut(text, "e")
	if !strings.Contains(mantissa, ".") {
		mantissa += "."
	}
	if kind == 'g' {
		digits := strings.TrimLeft(strings.ReplaceAll(mantissa, ".", ""), "0")
		if digits == "" {
			digits = "0"
		}
		mantissa += strings.Repeat("0", max(precision-len(digits), 0))
	}
	if hasExponent {
		mantissa += "e" + exponent
	}
	return mantissa
}

// appendQuoted appends a string as a literal of the language.
func appendQuoted(out []byte, s string) []byte {
	out = append(out, '"')
	for _, b := range []byte(s) {
		switch b {
		case '"', '\\', '\n':
			out = append(out, '\\', b)
		case '\r':
			out = append(out, `\r`...)
		case 0:
			out = append(out, `\000`...)
		default:
			out = append(out, b)
		}
	}
	return append(out, '"')
}
