package shard

import (
	"bytes"
	"cmp"
)

// Kind is the type of a Value. The numbers are on the wire.
type Kind uint8

// The kinds. Apart from Missing, they are in ascending order.
const (
	Missing Kind = iota
	Null
	Number
	Text
)

// Value is a value of a document, by which it is sorted or which a reply shows. The zero Value is missing.
type Value struct {
	Kind Kind
	// Number is never NaN.
	Number float64
	// Text must not be modified.
	Text []byte
}

// NumberValue returns a Value of the kind Number.
func NumberValue(n float64) Value { return Value{Kind: Number, Number: n} }

// TextValue returns a Value of the kind Text.
func TextValue(text []byte) Value { return Value{Kind: Text, Text: text} }

// Compare returns a negative number if a sort puts a before b, a positive one if it puts b first, and otherwise 0. Missing values are
// last in both directions. The order is that of aggregate.Compare.
func Compare(a, b *Value, descending bool) int {
	if a.Kind == Missing || b.Kind == Missing {
		return cmp.Compare(b.Kind, a.Kind)
	}
	if descending {
		a, b = b, a
	}
	switch {
	case a.Kind != b.Kind:
		return cmp.Compare(a.Kind, b.Kind)
	case a.Kind == Text:
		return bytes.Compare(a.Text, b.Text)
	case a.Number < b.Number:
		return -1
	case a.Number > b.Number:
		return 1
	}
	return 0
}
