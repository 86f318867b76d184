package jsontext

import (
	"bytes"
	"cmp"
	"math"
	"strconv"
)

// digits skips digits and returns them.
func (p *parser) digits() []byte {
	rest := p.src[p.at:]
	n := countDigits(rest)
	p.at += n
	return rest[:n]
}

func (p *parser) number() error {
	start := p.at
	if p.next() == '-' {
		p.at++
	}
	var fraction, exponent []byte
	whole := p.digits()
	valid := len(whole) == 1 || len(whole) > 1 && whole[0] != '0'
	if valid && p.next() == '.' {
		p.at++
		fraction = p.digits()
		valid = len(fraction) > 0
	}
	if valid && p.next()|0x20 == 'e' {
		if p.at++; p.next() == '+' || p.next() == '-' {
			p.at++
		}
		exponent = p.digits()
		valid = len(exponent) > 0
	}
	text := p.src[start:p.at]
	switch {
	case !valid:
		return p.fail("invalid number")
	case exponent == nil && fraction == nil && isInteger(text), exponent == nil && fraction != nil && isShortest(whole, fraction):
		return nil
	case exponent != nil && isShortestScientific(text, whole, fraction, exponent):
		return nil
	}
	// The counted work is part of the format. It includes the conversion, even if isLongShortest spares it.
	plain, work := exponent == nil && len(text) <= maxShort, plainWork(text)
	if !plain {
		work = NumberWork(text)
	}
	switch {
	case !p.meter.Spend(2 * work):
		return ErrWork
	case p.position() > MaxSize: // only numbers grow
		return ErrTooLarge
	case plain && fraction != nil && isLongShortest(whole, fraction):
		return nil
	}
	f, err := parseFloat(text)
	if err != nil {
		return p.fail("number out of range")
	}
	p.omit(start)
	p.out = AppendFloat(p.out, f)
	return nil
}

// isInteger reports whether 64 bits hold a number without a fraction and an exponent. No integer is -0.
func isInteger(text []byte) bool {
	const lowest, highest = "-9223372036854775808", "18446744073709551615"
	if len(text) < len(highest) {
		return string(text) != "-0"
	}
	if text[0] == '-' {
		return len(text) == len(lowest) && string(text) <= lowest
	}
	return len(text) == len(highest) && string(text) <= highest
}

// isShortest reports whether a decimal is certain to be canonical. Such a number counts no work, so the answers are part
// of the format.
func isShortest(whole, fraction []byte) bool {
	return len(whole)+len(fraction) <= exactDigits && (len(fraction) == 1 || fraction[len(fraction)-1] != '0') &&
		(whole[0] != '0' || !bytes.HasPrefix(fraction, []byte("00000")))
}

// isShortestScientific is like isShortest for a number with an exponent. exponent lacks its sign.
func isShortestScientific(text, whole, fraction, exponent []byte) bool {
	if len(whole) > 1 || whole[0] == '0' || len(fraction) >= exactDigits || bytes.HasSuffix(fraction, []byte("0")) ||
		len(exponent) > 3 || exponent[0] == '0' {
		return false
	}
	n, _ := strconv.Atoi(string(exponent))
	before := text[:len(text)-len(exponent)]
	return n <= -leastNormal && (n >= 16 && bytes.HasSuffix(before, []byte("e")) || n > 5 && bytes.HasSuffix(before, []byte("e-")))
}

// NumberWork returns the work of converting a number. Many digits or an extreme exponent may need long arithmetic, but no canonical
// number has the highest price. So each stored document can be restored.
func NumberWork(text []byte) int {
	const tinyWork, slowWork = 512, 20_000
	switch d, short := decimalOf(text); {
	case short && d.isTiny():
		return tinyWork
	case short && d.magnitude >= leastNormal && d.magnitude <= greatest:
	case len(text) > maxShort:
		return slowWork
	default:
		if e := bytes.IndexAny(text, "eE"); e >= 0 && len(bytes.TrimLeft(text[e+1:], "+-")) > 2 {
			return slowWork
		}
	}
	return plainWork(text)
}

// plainWork is NumberWork for a number that needs no long arithmetic.
func plainWork(text []byte) int { return 32 + 4*len(text) }

// AppendFloat appends the canonical text of a finite number.
func AppendFloat(dst []byte, f float64) []byte {
	if abs := math.Abs(f); abs == 0 || abs >= 1e-5 && abs < 1e16 {
		if dst = strconv.AppendFloat(dst, f, 'f', -1, 64); f == math.Trunc(f) {
			dst = append(dst, ".0"...)
		}
		return dst
	}
	dst = strconv.AppendFloat(dst, f, 'e', -1, 64)
	e := bytes.LastIndexByte(dst, 'e') + 1
	exponent, _ := strconv.Atoi(string(dst[e:])) // such as +16 or -07
	return strconv.AppendInt(dst[:e], int64(exponent), 10)
}

// Number is a number for arithmetic. An integer above the range of int64 counts as a float64, as in Redis.
type Number struct {
	Float float64 // is always set
	Int   int64   // is set if IsInt is
	IsInt bool
}

// ReadNumber returns the value of a number.
func ReadNumber(text []byte) Number {
	if KindOf(text) == Integer {
		if n, err := strconv.ParseInt(string(text), 10, 64); err == nil {
			return Number{Float: float64(n), Int: n, IsInt: true}
		}
	}
	f, _ := parseFloat(text)
	return Number{Float: f}
}

// Append appends the canonical text of the number.
func (n Number) Append(dst []byte) []byte {
	if n.IsInt {
		return strconv.AppendInt(dst, n.Int, 10)
	}
	return AppendFloat(dst, n.Float)
}

// Compare returns -1, 0 or 1 if n is less than, equal to or greater than o.
func (n Number) Compare(o Number) int {
	if n.IsInt && o.IsInt {
		return cmp.Compare(n.Int, o.Int)
	}
	return cmp.Compare(n.Float, o.Float)
}
