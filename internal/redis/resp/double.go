package resp

import (
	"bytes"
	"math"
	"strconv"
)

// AppendDouble appends a double with the text of AppendNumber.
func AppendDouble(dst []byte, f float64) []byte {
	return append(AppendNumber(append(dst, ','), f), '\r', '\n')
}

// AppendNumber appends the text of a double in the notation of Redis 8.8. A whole number up to 2⁶² has all its digits, so that it
// is valid as an integer. Any other has the fewest digits that parse to the same value.
func AppendNumber(dst []byte, f float64) []byte {
	switch abs := math.Abs(f); {
	case f != 0 && abs <= 1<<62 && f == math.Trunc(f): // most scores
		return strconv.AppendInt(dst, int64(f), 10)
	case math.IsInf(f, 1):
		return append(dst, "inf"...)
	case math.IsInf(f, -1):
		return append(dst, "-inf"...)
	case math.IsNaN(f):
		return append(dst, "nan"...)
	case f == 0 || abs >= 1e-6 && abs < 1e24: // beyond these bounds, every number needs an exponent
		plain := strconv.AppendFloat(dst, f, 'f', -1, 64)
		if !needsExponent(plain[len(dst):], abs) {
			return plain
		}
	}
	dst = strconv.AppendFloat(dst, f, 'e', -1, 64)
	if n := len(dst); dst[n-4] == 'e' && dst[n-2] == '0' { // Go pads an exponent to two digits
		return append(dst[:n-2], dst[n-1])
	}
	return dst
}

// needsExponent reports whether Redis prefers an exponent to the plain text of a number with the absolute value abs.
func needsExponent(plain []byte, abs float64) bool {
	const mostZeros, mostDecimals = 7, 6
	_, decimals, hasPoint := bytes.Cut(plain, []byte("."))
	if !hasPoint {
		return len(plain)-len(bytes.TrimRight(plain, "0")) > mostZeros
	}
	return len(decimals) > mostDecimals && (abs < 1e-3 || abs >= 1e4)
}

// AppendOldDouble is AppendDouble for the formats before format.WholeNumbers. A number below 1e-4 or from 1e17 on has an exponent.
func AppendOldDouble(dst []byte, f float64) []byte {
	dst = append(dst, ',')
	switch {
	case math.IsInf(f, 1):
		dst = append(dst, "inf"...)
	case math.IsInf(f, -1):
		dst = append(dst, "-inf"...)
	case math.IsNaN(f):
		dst = append(dst, "nan"...)
	case f != 0 && math.Abs(f) < 1e15 && f == math.Trunc(f): // most scores; the digits are the same
		dst = strconv.AppendInt(dst, int64(f), 10)
	default:
		format := byte('f')
		if abs := math.Abs(f); abs != 0 && abs < 1e-4 || abs >= 1e17 {
			format = 'e'
		}
		dst = strconv.AppendFloat(dst, f, format, -1, 64)
	}
	return append(dst, '\r', '\n')
}
