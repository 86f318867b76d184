package jsondump

import (
	"math"
	"strconv"

	"github.com/quorddb/quord/internal/redis/jsontext"
)

// Version 4 is CBOR (RFC 8949) with definite lengths. An array of numbers may be a typed array (RFC 8746): a tag, and the numbers as a
// byte string, in little endian.

// The major types of CBOR, and the kinds of the last one.
const (
	unsignedItem = iota
	negativeItem
	bytesItem
	textItem
	arrayItem
	mapItem
	tagItem
	simpleItem

	falseKind, trueKind, nullKind         = 20, 21, 22
	float16Kind, float32Kind, float64Kind = 25, 26, 27
)

// numberType is the type of a number of a fixed size in bytes. precision is nil for an integer.
type numberType struct {
	size      int
	signed    bool
	precision *jsontext.Precision
}

// typedArrays has the types of the elements, by tag. The last tag is Redis's own.
var typedArrays = map[uint64]numberType{
	64: {size: 1}, 69: {size: 2}, 70: {size: 4}, 71: {size: 8},
	72: {size: 1, signed: true}, 77: {size: 2, signed: true}, 78: {size: 4, signed: true}, 79: {size: 8, signed: true},
	84: {size: 2, precision: jsontext.Float16}, 85: {size: 4, precision: jsontext.Float32}, 86: {size: 8, precision: jsontext.Float64},
	0x10000: {size: 2, precision: jsontext.BFloat16},
}

// cbor is the input of the decoder. After a failure it has no bytes.
type cbor struct {
	rest   []byte
	failed bool
}

func (in *cbor) take(n uint64) (b []byte) {
	if n > uint64(len(in.rest)) {
		*in = cbor{failed: true}
		return nil
	}
	b, in.rest = in.rest[:n], in.rest[n:]
	return b
}

// head reads the beginning of an item: its major type, the other bits of its first byte, and its argument.
func (in *cbor) head() (major, kind byte, argument uint64) {
	first := in.take(1)
	if first == nil || first[0]&31 > float64Kind {
		*in = cbor{failed: true}
		return simpleItem, 0, 0
	}
	major, kind = first[0]>>5, first[0]&31
	if kind < 24 {
		return major, kind, uint64(kind)
	}
	for _, b := range in.take(1 << (kind - 24)) {
		argument = argument<<8 | uint64(b)
	}
	return major, kind, argument
}

// content reads a string of a major type.
func (in *cbor) content(want byte) []byte {
	major, _, size := in.head()
	if major != want {
		*in = cbor{failed: true}
	}
	return in.take(size)
}

func (w *writer) item(in *cbor, depth int) {
	switch major, kind, n := in.head(); {
	case !w.begin(depth):
	case major == unsignedItem:
		w.text = strconv.AppendUint(w.text, n, 10)
	case major == negativeItem && n <= math.MaxInt64:
		w.text = strconv.AppendInt(w.text, -1-int64(n), 10)
	case major == textItem:
		w.string(in.take(n))
	case major == arrayItem:
		w.container("[]", n, func() { w.item(in, depth+1) })
	case major == mapItem:
		w.container("{}", n, func() {
			w.string(in.content(textItem))
			w.text = append(w.text, ':')
			w.item(in, depth+1)
		})
	case major == tagItem:
		w.typedArray(typedArrays[n], in.content(bytesItem), depth)
	case major != simpleItem:
		w.fail(ErrMalformed)
	case kind == falseKind || kind == trueKind:
		w.text = strconv.AppendBool(w.text, kind == trueKind)
	case kind == nullKind:
		w.text = append(w.text, "null"...)
	case kind >= float16Kind: // a float64, in the shortest size that holds it exactly
		size := [...]*jsontext.Precision{jsontext.Float16, jsontext.Float32, jsontext.Float64}[kind-float16Kind]
		w.float(floatOf(n, size), jsontext.Float64)
	default:
		w.fail(ErrMalformed)
	}
}

func (w *writer) typedArray(t numberType, numbers []byte, depth int) {
	if t.size == 0 || len(numbers)%t.size != 0 {
		w.fail(ErrMalformed)
		return
	}
	w.container("[]", uint64(len(numbers)/t.size), func() {
		var bits uint64
		for i, b := range numbers[:t.size] {
			bits |= uint64(b) << (8 * i)
		}
		numbers = numbers[t.size:]
		switch unused := 64 - 8*t.size; {
		case !w.begin(depth + 1):
		case t.precision != nil && w.packed == Exact:
			w.float(floatOf(bits, t.precision), jsontext.Float64)
		case t.precision != nil:
			w.float(floatOf(bits, t.precision), t.precision)
		case t.signed:
			w.text = strconv.AppendInt(w.text, int64(bits<<unused)>>unused, 10)
		default:
			w.text = strconv.AppendUint(w.text, bits, 10)
		}
	})
}

// floatOf returns the number with some bits in a precision. An infinity of 16 bits becomes NaN.
func floatOf(bits uint64, p *jsontext.Precision) float64 {
	switch p {
	case jsontext.Float64:
		return math.Float64frombits(bits)
	case jsontext.Float32:
		return float64(math.Float32frombits(uint32(bits)))
	case jsontext.BFloat16:
		return float64(math.Float32frombits(uint32(bits << 16)))
	}
	exponent, significand := int(bits>>10&31), bits&1023
	if exponent == 31 {
		return math.NaN()
	}
	if exponent > 0 {
		significand += 1024
	}
	return math.Copysign(math.Ldexp(float64(significand), max(exponent, 1)-25), float64(int16(bits)))
}
