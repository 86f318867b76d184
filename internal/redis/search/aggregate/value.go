package aggregate

import (
	"encoding/binary"
	"iter"
	"math"
	"strconv"

	"github.com/quorddb/quord/internal/redis/resp"
)

// Value is a property of a row: missing, null, a number, a string or a list. The zero Value is missing.
//
// As in Redis, a reply leaves out a missing value, and shows a null. Null is the result of some functions, and the key of the group whose
// rows lack the property.
type Value struct {
	// text is the string, or the elements of the list in the form of appendElement.
	text string
	// bits is the kind. For a number it is the complement of its bits. Only NaNs have a complement as small as a kind, and Number
	// replaces them by one that has not.
	bits uint64
}

// valueSize is the size of a Value without its text.
const valueSize = 24

type kind uint8

const (
	missing kind = iota
	null
	text
	list
	number
)

// Null returns the null value.
func Null() Value { return Value{bits: uint64(null)} }

// Number returns a number.
func Number(n float64) Value {
	if math.IsNaN(n) {
		n = math.NaN()
	}
	return Value{bits: ^math.Float64bits(n)}
}

// Text returns a string.
func Text(s string) Value { return Value{text: s, bits: uint64(text)} }

// List returns a list. Lists are flat: a list among the values gives its elements, and a missing value gives none.
func List(values ...Value) Value {
	var elements []byte
	for _, v := range values {
		for element := range v.elements() {
			elements = appendElement(elements, element)
		}
	}
	return listOf(elements)
}

func listOf(elements []byte) Value { return Value{text: string(elements), bits: uint64(list)} }

func boolean(b bool) Value {
	if b {
		return Number(1)
	}
	return Number(0)
}

func (v Value) kind() kind { return kind(min(v.bits, uint64(number))) }

// float returns the value of a number.
func (v Value) float() float64 { return math.Float64frombits(^v.bits) }

// isTrue reports whether v passes a FILTER. Null, 0, the empty string and the empty list do not.
func (v Value) isTrue() bool {
	if v.kind() == number {
		return v.float() != 0
	}
	return v.text != ""
}

// normal replaces -0 by 0. Two normal values belong to one group if they are equal by Go's ==.
func (v Value) normal() Value {
	if v.kind() == number && v.float() == 0 {
		return Number(0)
	}
	return v
}

// maxElementHeader is the most that appendElement adds to the text of a value.
const maxElementHeader = 9

// appendElement appends a null, a number or a string. It writes the kind in one byte. Then a number has its 8 bytes, and a string has its
// length as a varint, and its bytes.
func appendElement(dst []byte, v Value) []byte {
	dst = append(dst, byte(v.kind()))
	switch v.kind() {
	case number:
		dst = binary.LittleEndian.AppendUint64(dst, v.normal().bits)
	case text:
		dst = append(binary.AppendUvarint(dst, uint64(len(v.text))), v.text...)
	}
	return dst
}

// cutElement returns the first of the elements that appendElement has written, and the others.
func cutElement(elements string) (first Value, rest string) {
	rest = elements[1:]
	switch kind(elements[0]) {
	case number:
		return Value{bits: binary.LittleEndian.Uint64([]byte(rest[:8]))}, rest[8:]
	case text:
		length, n := binary.Uvarint([]byte(rest[:min(len(rest), maxElementHeader)]))
		return Text(rest[n:][:length]), rest[n:][length:]
	}
	return Null(), rest
}

// elements yields the elements of a list, nothing for a missing value, and any other value itself.
func (v Value) elements() iter.Seq[Value] {
	return func(yield func(Value) bool) {
		if v.kind() != list {
			if v.kind() != missing {
				yield(v)
			}
			return
		}
		for rest := v.text; rest != ""; {
			var element Value
			element, rest = cutElement(rest)
			if !yield(element) {
				return
			}
		}
	}
}

// length returns the number of the values that elements yields.
func (v Value) length() (n int) {
	for range v.elements() {
		n++
	}
	return n
}

// AppendReply appends v in RESP3: a number or a string as a bulk string, a list as an array, and anything else as null.
func (v Value) AppendReply(dst []byte) []byte {
	switch v.kind() {
	case number:
		var digits [maxNumberBytes]byte
		return resp.AppendBulk(dst, appendNumber(digits[:0], v.float()))
	case text:
		return resp.AppendBulk(dst, v.text)
	case list:
		dst = resp.AppendArray(dst, v.length())
		for rest := v.text; rest != ""; {
			var element Value
			element, rest = cutElement(rest)
			dst = element.AppendReply(dst)
		}
		return dst
	}
	return resp.AppendNull(dst)
}

// maxNumberBytes is the length of the longest result of appendNumber.
const maxNumberBytes = len("-9223372036854775808")

// appendNumber formats a number like Redis's search: an integer of 64 bits with all its digits, and any other number with twelve.
func appendNumber(dst []byte, n float64) []byte {
	switch {
	case math.IsNaN(n):
		return append(dst, "nan"...)
	case math.IsInf(n, 1):
		return append(dst, "inf"...)
	case math.IsInf(n, -1):
		return append(dst, "-inf"...)
	case n == math.Trunc(n) && -(1<<63) <= n && n < 1<<63:
		return strconv.AppendInt(dst, int64(n), 10)
	}
	return strconv.AppendFloat(dst, n, 'g', 12, 64)
}
