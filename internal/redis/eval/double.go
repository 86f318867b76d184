package eval

import (
	"bytes"
	"errors"
	"math"
	"strconv"
)

// parseDouble parses a score, in all forms that the function strtod of C accepts. If the number is too large or too small
// for a double, exact is false and the result is infinite or 0. ok is false for NaN and anything else.
func parseDouble(b []byte) (f float64, exact, ok bool) {
	for _, c := range b {
		if c != '+' && c != '-' && c != '.' && c != 'e' && c != 'E' && (c < '0' || c > '9') {
			// Infinity or a hexadecimal number
			long, ok := ParseLongDouble(b)
			if !ok {
				return 0, false, false
			}
			f, _ = long.Float64()
			return f, long.IsInf() || !math.IsInf(f, 0), true
		}
	}
	f, err := strconv.ParseFloat(string(b), 64)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return f, false, true
	case err != nil:
		return 0, false, false
	}
	return f, f != 0 || !bytes.ContainsAny(mantissa(b), "123456789"), true
}

// mantissa returns the part of a decimal number before the exponent.
func mantissa(b []byte) []byte {
	if i := bytes.IndexAny(b, "eE"); i >= 0 {
		return b[:i]
	}
	return b
}

// ParseScore parses the score of a member.
func ParseScore(b []byte) (float64, bool) {
	f, exact, ok := parseDouble(b)
	return f, ok && exact
}

// ParseScoreBound parses a bound of a range of scores. exclusive is set if it begins with '('.
func ParseScoreBound(b []byte) (f float64, exclusive, ok bool) {
	if len(b) > 0 && b[0] == '(' {
		exclusive, b = true, b[1:]
	}
	f, _, ok = ParseNumber(b)
	return f, exclusive, ok
}

// ParseNumber is like parseDouble, but also accepts what Redis does where it calls strtod itself: spaces before the number,
// anything after a NUL byte, and nothing at all for 0.
func ParseNumber(b []byte) (f float64, exact, ok bool) {
	b, _, _ = bytes.Cut(b, []byte{0})
	b = bytes.TrimLeft(b, " \t\n\v\f\r")
	if len(b) == 0 {
		return 0, true, true
	}
	return parseDouble(b)
}
