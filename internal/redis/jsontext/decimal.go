package jsontext

import (
	"bytes"
	"math"
	"math/big"
	"strconv"
)

// No canonical number has more than maxDigits significant digits, or more than maxShort bytes.
const maxDigits, maxShort = 17, 25

// The magnitudes of a float64. Below leastNormal, it may have fewer than 53 bits.
const least, leastNormal, greatest = -324, -307, 308

// decimal is a number without its sign: digits times ten to the power of exponent. magnitude is the exponent of its first digit.
type decimal struct {
	digits              uint64
	exponent, magnitude int
}

// decimalOf decodes a number. short is false unless it has an exponent, is not zero, and is within maxDigits and maxShort.
func decimalOf(text []byte) (d decimal, short bool) {
	e := max(bytes.IndexByte(text, 'e'), bytes.IndexByte(text, 'E'))
	if e < 0 || len(text) > maxShort {
		return d, false
	}
	exponent, err := strconv.ParseInt(string(text[e+1:]), 10, 16)
	d.exponent = int(exponent)
	n := 0
	for i, c := range text[:e] {
		switch {
		case c == '.':
			d.exponent -= e - i - 1
		case isDigit(c) && (n > 0 || c != '0'):
			d.digits, n = 10*d.digits+uint64(c-'0'), n+1
		}
	}
	d.magnitude = d.exponent + n - 1
	return d, err == nil && n > 0 && n <= maxDigits
}

func (d decimal) isTiny() bool { return d.magnitude >= least && d.magnitude < leastNormal }

// tinyDivisors holds the powers of ten for the exponents of tiny numbers, from leastNormal downwards.
var tinyDivisors = func() (powers [leastNormal - least + maxDigits]*big.Int) {
	for i := range powers {
		powers[i] = new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(i-leastNormal)), nil)
	}
	return powers
}()

// parseFloat has the results of strconv.ParseFloat, which computes with hundreds of digits for a subnormal number.
func parseFloat(text []byte) (float64, error) {
	if d, short := decimalOf(text); short && d.isTiny() {
		// Up to 2^53, the bits of a float64 count its units of 2^-1074. No tiny decimal lies halfway between two of them.
		halves := new(big.Int).SetUint64(d.digits)
		halves.Lsh(halves, 1075).Quo(halves, tinyDivisors[leastNormal-d.exponent])
		if bits := (halves.Uint64() + 1) / 2; bits < 1<<53 {
			if text[0] == '-' {
				bits |= 1 << 63
			}
			return math.Float64frombits(bits), nil
		}
	}
	return strconv.ParseFloat(string(text), 64)
}
