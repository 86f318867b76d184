package jsontext

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
)

// Precision is a binary format in which Redis may keep an array of numbers. Its numbers are printed in the fewest digits that
// identify them in that format.
type Precision struct {
	name        string
	bits        int // of the significand
	minExponent int // of a normal number, as math.Frexp counts it
	highest     float64
}

// The precisions.
var (
	BFloat16 = &Precision{"BF16", 8, -125, 0x1.fep127}
	Float16  = &Precision{"F16", 11, -13, 65504}
	Float32  = &Precision{"F32", 24, -125, math.MaxFloat32}
	Float64  = &Precision{"F64", 53, -1021, math.MaxFloat64}
)

// PrecisionWork is the work of printing a number in a Precision.
const PrecisionWork = 512

// round returns the nearest number with the significand of the format. All its steps are exact, but for the rounding itself.
func (p *Precision) round(f float64) float64 {
	_, exponent := math.Frexp(f)
	unit := max(exponent, p.minExponent) - p.bits
	return math.Ldexp(math.RoundToEven(math.Ldexp(f, -unit)), unit)
}

// Append appends the canonical text of the shortest decimal for f, a finite number of the format.
func (p *Precision) Append(dst []byte, f float64) []byte {
	decimal := func(fractionDigits, bits int) float64 {
		var room [32]byte
		d, _ := strconv.ParseFloat(string(strconv.AppendFloat(room[:0], f, 'e', fractionDigits, bits)), 64)
		return d
	}
	switch {
	case p == Float32 && math.Abs(f) == 0x1p-12: // two decimals are equally near, and releases of Go choose differently
		return AppendFloat(dst, math.Copysign(2.4414063e-4, f))
	case p == Float32:
		return AppendFloat(dst, decimal(-1, 32))
	case p != Float64 && f != math.Trunc(f):
		for digits := range 5 {
			if d := decimal(digits, 64); p.round(d) == f {
				return AppendFloat(dst, d)
			}
		}
	}
	return AppendFloat(dst, f)
}

// Round returns a text in which the arrays that hold only numbers are rounded to the precision.
func (p *Precision) Round(text []byte, m *Meter) (out []byte, err error) {
	for len(text) > 0 && err == nil {
		n := 1
		switch text[0] {
		case '"':
			n = stringEnd(text)
		case '[':
			if rest := bytes.TrimLeft(text[1:], "0123456789-.e,"); rest[0] == ']' {
				out, err = p.appendRounded(out, text[:len(text)-len(rest)+1], m)
				text = rest[1:]
				continue
			}
		}
		out, text = append(out, text[:n]...), text[n:]
	}
	if len(out) > MaxSize {
		return nil, ErrTooLarge
	}
	return out, err
}

func (p *Precision) appendRounded(dst, array []byte, m *Meter) ([]byte, error) {
	dst = append(dst, '[')
	for c := Children(array); c.Next(); {
		if !m.Spend(NumberWork(c.Value) + PrecisionWork) {
			return nil, ErrWork
		}
		f := p.round(ReadNumber(c.Value).Float)
		if math.Abs(f) > p.highest {
			return nil, fmt.Errorf("value out of range for %s", p.name)
		}
		if c.Start > 1 {
			dst = append(dst, ',')
		}
		dst = p.Append(dst, f)
	}
	return append(dst, ']'), nil
}
