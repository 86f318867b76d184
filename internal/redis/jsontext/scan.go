package jsontext

import "bytes"

// Kind is the type of a value. The numbers are stored.
type Kind uint8

// The kinds. The zero value stands for no value.
const (
	Null Kind = iota + 1
	Boolean
	Integer
	Float
	String
	Array
	Object
)

// String returns the reply of JSON.TYPE.
func (k Kind) String() string {
	return [...]string{"none", "null", "boolean", "integer", "number", "string", "array", "object"}[k]
}

// IsNumber reports whether the kind is Integer or Float.
func (k Kind) IsNumber() bool { return k == Integer || k == Float }

// IsContainer reports whether the kind is Array or Object.
func (k Kind) IsContainer() bool { return k == Array || k == Object }

// KindOf returns the kind of a text, or 0 if it is empty.
func KindOf(text []byte) Kind {
	if len(text) == 0 {
		return 0
	}
	switch text[0] {
	case '{':
		return Object
	case '[':
		return Array
	case '"':
		return String
	case 't', 'f':
		return Boolean
	case 'n':
		return Null
	}
	for _, c := range text {
		if c == '.' || c == 'e' {
			return Float
		}
	}
	return Integer
}

// End returns the length of the value at the beginning of b, or 0 if b ends within a string, an array or an object.
func End(b []byte) int {
	switch b[0] {
	case '"':
		return stringEnd(b)
	case '{', '[':
		end, _ := containerEnd(b)
		return end
	}
	// Only closing brackets stand between any other value and the next comma.
	end := bytes.IndexByte(b, ',')
	if end < 0 {
		end = len(b)
	}
	for end > 0 && (b[end-1] == ']' || b[end-1] == '}') {
		end--
	}
	return end
}

// Depth returns how deep the arrays and objects of a text are nested: 0 for a scalar.
func Depth(text []byte) (depth int) {
	if KindOf(text).IsContainer() {
		_, depth = containerEnd(text)
	}
	return depth
}

func stringEnd(b []byte) int {
	for at := 1; ; at++ {
		i := bytes.IndexByte(b[at:], '"')
		if i < 0 {
			return 0
		}
		at += i
		backslashes := 0
		for b[at-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return at + 1
		}
	}
}

func containerEnd(b []byte) (end, deepest int) {
	for at, depth := 0, 0; at < len(b); at++ {
		switch b[at] {
		case '"':
			n := stringEnd(b[at:])
			if n == 0 {
				return 0, deepest
			}
			at += n - 1
		case '{', '[':
			depth++
			deepest = max(deepest, depth)
		case '}', ']':
			if depth--; depth == 0 {
				return at + 1, deepest
			}
		}
	}
	return 0, deepest
}

// Cursor steps through the elements of an array or the members of an object.
type Cursor struct {
	// Name is the name of the current member, with its quotation marks. It is nil in an array.
	Name, Value []byte
	// Start and End are the bounds of the child in the container, with its name. After the last child, both are at the closing bracket.
	Start, End int

	container []byte
}

// Children returns a cursor before the first child of an array or an object.
func Children(container []byte) Cursor { return Cursor{container: container} }

// Next moves to the next child, and reports whether there is one.
func (c *Cursor) Next() bool {
	bracket := len(c.container) - 1
	at := c.End + 1
	if at >= bracket {
		c.Start, c.End = bracket, bracket
		return false
	}
	c.Start = at
	if c.container[0] == '{' {
		c.Name = c.container[at : at+stringEnd(c.container[at:])]
		at += len(c.Name) + len(":")
	}
	c.End = at + End(c.container[at:])
	c.Value = c.container[at:c.End]
	return true
}
