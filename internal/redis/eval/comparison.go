package eval

// Comparison is a condition of SET and DELEX on the string at a key. The zero value is no condition.
type Comparison struct {
	Kind ComparisonKind
	// Operand is a value or its digest.
	Operand []byte
}

// ComparisonKind is the option that makes a Comparison.
type ComparisonKind uint8

// The kinds of comparisons.
const (
	IfEqual ComparisonKind = iota + 1
	IfNotEqual
	IfDigestEqual
	IfDigestNotEqual
)

var comparisonWords = [...]string{IfEqual: "ifeq", IfNotEqual: "ifne", IfDigestEqual: "ifdeq", IfDigestNotEqual: "ifdne"}

// ComparisonOf returns the kind that a word names, or 0.
func ComparisonOf(word []byte) ComparisonKind {
	for kind := IfEqual; kind <= IfDigestNotEqual; kind++ {
		if EqualFold(word, comparisonWords[kind]) {
			return kind
		}
	}
	return 0
}

// Given reports whether there is a condition.
func (c Comparison) Given() bool { return c.Kind != 0 }

// Negated reports whether the condition wants a difference. Then it also holds if the key does not exist.
func (c Comparison) Negated() bool { return c.Kind == IfNotEqual || c.Kind == IfDigestNotEqual }

// OfDigest reports whether the operand is a digest.
func (c Comparison) OfDigest() bool { return c.Kind == IfDigestEqual || c.Kind == IfDigestNotEqual }
