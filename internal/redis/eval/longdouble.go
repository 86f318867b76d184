package eval

import (
	"math/big"
	"math/bits"
	"strconv"
)

// Redis computes INCRBYFLOAT with the long double of C, which on x86-64 is the x87 extended format. It has a 64-bit
// mantissa, exponents from -16382 to 16383, and below that subnormal numbers down to 2^-16445.
const (
	mantissaBits = 64
	// longestFloat is the size of the buffer into which Redis copies the text of a number; a longer text is not a valid
	// number.
	longestFloat = 5*1024 - 1
	// exponentBound is larger than every decimal exponent that matters with longestFloat digits.
	exponentBound = 2 * longestFloat
)

var (
	ZeroLongDouble = new(big.Float).SetPrec(mantissaBits)
	// MaxLongDouble is the largest finite number.
	MaxLongDouble = new(big.Float).SetMantExp(new(big.Float).SetUint64(1<<mantissaBits-1), 16384-mantissaBits)
	// overflow is the smallest power of two that is too large; underflow is the largest number that rounds to zero.
	overflow  = new(big.Float).SetMantExp(big.NewFloat(1), 16384)
	underflow = new(big.Float).SetMantExp(big.NewFloat(1), -16446)
)

// ParseLongDouble parses the numbers that Redis accepts through C's strtold: decimal and hexadecimal numbers and
// infinity, without surrounding spaces. It rejects NaN, and numbers that would overflow or round to zero.
func ParseLongDouble(b []byte) (*big.Float, bool) {
	if len(b) == 0 || len(b) > longestFloat {
		return nil, false
	}
	negative := b[0] == '-'
	if negative || b[0] == '+' {
		b = b[1:]
	}
	if EqualFold(b, "inf") || EqualFold(b, "infinity") {
		return new(big.Float).SetPrec(mantissaBits).SetInf(negative), true
	}
	f, ok := parseFinite(b)
	if !ok {
		return nil, false
	}
	if negative {
		f.Neg(f)
	}
	return f, true
}

// parseFinite parses an unsigned number and rounds it once, to nearest even, as C does.
func parseFinite(b []byte) (*big.Float, bool) {
	base := 10
	if len(b) > 2 && b[0] == '0' && lower(b[1]) == 'x' {
		base, b = 16, b[2:]
	}
	digits, exponent, ok := parseParts(b, base)
	if !ok {
		return nil, false
	}
	f := new(big.Float).SetPrec(mantissaBits)
	if digits.Sign() == 0 {
		return f, true
	}
	if base == 16 {
		// Rounding to 64 bits and scaling by a power of two are independent.
		f.SetInt(digits)
		f.SetMantExp(f, exponent)
	} else {
		if exponent > exponentBound || exponent < -exponentBound {
			return nil, false
		}
		power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(exponent, -exponent))), nil)
		if exponent >= 0 {
			f.SetInt(digits.Mul(digits, power))
		} else {
			f.Quo(new(big.Float).SetInt(digits), new(big.Float).SetInt(power)) // both are exact
		}
	}
	return f, f.Cmp(overflow) < 0 && f.Cmp(underflow) > 0
}

// parseParts parses digits with at most one point and an optional exponent. The exponent is decimal after 'e', or
// binary after 'p' in hexadecimal numbers. The value is digits times 10 (or 2) to the power of exponent.
func parseParts(b []byte, base int) (digits *big.Int, exponent int, ok bool) {
	var text []byte
	point := -1
	i := 0
	for ; i < len(b); i++ {
		c := lower(b[i])
		if c == '.' && point < 0 {
			point = len(text)
			continue
		}
		if !(('0' <= c && c <= '9') || (base == 16 && 'a' <= c && c <= 'f')) {
			break
		}
		text = append(text, c)
	}
	if len(text) == 0 {
		return nil, 0, false
	}
	mark, perDigit := byte('e'), 1
	if base == 16 {
		mark, perDigit = 'p', 4
	}
	if point >= 0 {
		exponent = -(len(text) - point) * perDigit
	}
	if i < len(b) {
		if lower(b[i]) != mark {
			return nil, 0, false
		}
		e, ok := parseExponent(b[i+1:])
		if !ok {
			return nil, 0, false
		}
		exponent += e
	}
	digits, ok = new(big.Int).SetString(string(text), base)
	return digits, exponent, ok
}

// parseExponent parses a signed number. It truncates very large values to a bound that is still out of range.
func parseExponent(b []byte) (int, bool) {
	negative := len(b) > 0 && b[0] == '-'
	if negative || (len(b) > 0 && b[0] == '+') {
		b = b[1:]
	}
	if len(b) == 0 {
		return 0, false
	}
	n := 0
	for _, c := range b {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = min(n*10+int(c-'0'), 1<<20)
	}
	if negative {
		n = -n
	}
	return n, true
}

// AddLongDouble returns a+b; ok is false if the sum is not finite.
func AddLongDouble(a, b *big.Float) (*big.Float, bool) {
	if a.IsInf() || b.IsInf() {
		return nil, false
	}
	sum := new(big.Float).SetPrec(mantissaBits).Add(a, b)
	return sum, sum.MantExp(nil) <= 16384
}

// AppendLongDouble appends f in decimal notation with up to 17 decimals, without trailing zeros or exponent.
func AppendLongDouble(dst []byte, f *big.Float) []byte {
	start := len(dst)
	dst = appendDecimals(dst, f)
	for dst[len(dst)-1] == '0' {
		dst = dst[:len(dst)-1]
	}
	if dst[len(dst)-1] == '.' {
		dst = dst[:len(dst)-1]
	}
	if string(dst[start:]) == "-0" {
		dst = append(dst[:start], '0')
	}
	return dst
}

// appendDecimals appends f with 17 decimals, rounded to nearest even. For most numbers, the whole part and the fraction have 64 bits
// each, and need no long arithmetic.
func appendDecimals(dst []byte, f *big.Float) []byte {
	const decimals, one, half = 17, 1e17, 1 << 63
	exponent := f.MantExp(nil)
	shift := mantissaBits - max(exponent, 0)
	var scaled big.Float
	scaled.SetMantExp(f, shift)
	if shift <= 0 || !scaled.IsInt() {
		return f.Append(dst, 'f', decimals)
	}
	mantissa, _ := scaled.Abs(&scaled).Uint64()
	fraction, rest := bits.Mul64(mantissa<<(mantissaBits-shift), one)
	if rest > half || rest == half && fraction%2 == 1 {
		fraction++
	}
	if f.Signbit() {
		dst = append(dst, '-')
	}
	dst = strconv.AppendUint(dst, mantissa>>shift+fraction/one, 10)
	point := len(dst)
	dst = strconv.AppendUint(dst, one+fraction%one, 10) // the 1 keeps the leading zeros, and the point replaces it
	dst[point] = '.'
	return dst
}
