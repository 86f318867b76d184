package schema

import (
	"encoding/binary"
	"math"
	"slices"
)

// NumberType is the type of the numbers in a vector. A blob holds them one after the other, in little-endian order.
type NumberType uint8

// The types of numbers.
const (
	Float32 NumberType = iota
	Float64
	Float16  // IEEE 754's binary16
	BFloat16 // the upper half of a Float32
	Int8
	Uint8
)

var (
	numberTypeNames = []string{Float32: "FLOAT32", Float64: "FLOAT64", Float16: "FLOAT16", BFloat16: "BFLOAT16", Int8: "INT8", Uint8: "UINT8"}
	numberSizes     = []int{Float32: 4, Float64: 8, Float16: 2, BFloat16: 2, Int8: 1, Uint8: 1}
)

// String returns the type's word in FT.CREATE.
func (t NumberType) String() string { return numberTypeNames[t] }

// Size returns the length of a number in bytes.
func (t NumberType) Size() int { return numberSizes[t] }

// Decode appends the numbers of a blob to dst. It ignores an incomplete number at the end. The numbers need not be finite.
func (t NumberType) Decode(dst []float64, blob []byte) []float64 {
	start, n := len(dst), len(blob)/t.Size()
	dst = slices.Grow(dst, n)[:start+n]
	numbers := dst[start:]
	switch t {
	case Float32:
		for i := range numbers {
			numbers[i] = float64(math.Float32frombits(binary.LittleEndian.Uint32(blob[4*i:])))
		}
	case Float64:
		for i := range numbers {
			numbers[i] = math.Float64frombits(binary.LittleEndian.Uint64(blob[8*i:]))
		}
	case Float16:
		for i := range numbers {
			numbers[i] = fromFloat16(binary.LittleEndian.Uint16(blob[2*i:]))
		}
	case BFloat16:
		for i := range numbers {
			numbers[i] = float64(math.Float32frombits(uint32(binary.LittleEndian.Uint16(blob[2*i:])) << 16))
		}
	case Int8:
		for i := range numbers {
			numbers[i] = float64(int8(blob[i]))
		}
	case Uint8:
		for i := range numbers {
			numbers[i] = float64(blob[i])
		}
	}
	return dst
}

// fromFloat16 decodes a sign, 5 bits of exponent and 10 bits of fraction.
func fromFloat16(bits uint16) float64 {
	sign, exponent, fraction := uint64(bits>>15)<<63, uint64(bits>>10&31), uint64(bits&1023)
	switch exponent {
	case 0:
		return math.Float64frombits(sign | math.Float64bits(float64(fraction)*0x1p-24))
	case 31:
		return math.Float64frombits(sign | 2047<<52 | fraction<<42)
	}
	return math.Float64frombits(sign | (exponent-15+1023)<<52 | fraction<<42)
}

// Round rounds a number of a JSON document to the nearest value of the type, with ties to even. The result is not finite if the type cannot
// hold the number, which for Int8 and Uint8 includes every fraction.
func (t NumberType) Round(f float64) float64 {
	switch t {
	case Float32:
		if math.Abs(f) <= math.MaxFloat32 { // beyond it, the result of Go's conversion is not defined
			return float64(float32(f))
		}
		return roundBinary(f, 24, -125, math.MaxFloat32)
	case Float16:
		return roundBinary(f, 11, -13, 65504)
	case BFloat16:
		return roundBinary(f, 8, -125, 0x1.fep127)
	case Int8:
		return integerOrNaN(f, math.MinInt8, math.MaxInt8)
	case Uint8:
		return integerOrNaN(f, 0, math.MaxUint8)
	}
	return f
}

// roundBinary rounds to a significand of some bits. minExponent is that of the smallest normal number, as math.Frexp counts it.
func roundBinary(f float64, bits, minExponent int, highest float64) float64 {
	_, exponent := math.Frexp(f)
	unit := max(exponent, minExponent) - bits
	f = math.Ldexp(math.RoundToEven(math.Ldexp(f, -unit)), unit)
	if math.Abs(f) > highest {
		return math.Copysign(math.Inf(1), f)
	}
	return f
}

func integerOrNaN(f, lowest, highest float64) float64 {
	if f != math.Trunc(f) || f < lowest || f > highest {
		return math.NaN()
	}
	return f
}
