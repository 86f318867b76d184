package resp

import (
	"bytes"
	"errors"
)

// ErrReply is returned when bytes are not one complete, well-formed reply.
var ErrReply = errors.New("resp: not a well-formed reply")

// errShort is returned when a reply is incomplete but well-formed so far.
var errShort = errors.New("resp: the reply is cut off")

// Token is the first element of an encoded reply: a scalar, or the header of an aggregate.
type Token struct {
	Kind byte
	// Text is the rest of the line, or the content of a bulk string.
	Text []byte
	// N is the number of values that follow, which is twice the announced count for '%' and '|'. It is -1 for null.
	N int64
	// Size is the length of the encoded token in bytes.
	Size int
}

// Next parses the token at the start of b. The error means that b ends within the token, or that it is malformed.
func Next(b []byte) (Token, error) {
	if len(b) == 0 {
		return Token{}, errShort
	}
	t := Token{Kind: b[0]}
	cr := bytes.IndexByte(b, '\r')
	if cr < 0 || cr+1 >= len(b) {
		return Token{}, errShort
	}
	if cr == 0 || b[cr+1] != '\n' {
		return Token{}, ErrReply
	}
	t.Text, t.Size = b[1:cr], cr+2
	switch t.Kind {
	case '+', '-', ':', ',', '(':
		return t, nil
	case '_':
		t.N = -1
		if len(t.Text) != 0 {
			return Token{}, ErrReply
		}
		return t, nil
	case '#':
		if len(t.Text) != 1 || t.Text[0] != 't' && t.Text[0] != 'f' {
			return Token{}, ErrReply
		}
		return t, nil
	case '$', '=', '!', '*', '%', '~', '>', '|':
	default:
		return Token{}, ErrReply
	}
	n, ok := ParseInt(t.Text)
	if !ok || n < -1 || n > 1<<40 || n == -1 && t.Kind != '$' && t.Kind != '*' {
		return Token{}, ErrReply
	}
	switch {
	case n == -1:
		t.Kind, t.Text, t.N = '_', nil, -1
	case t.Kind == '$' || t.Kind == '=' || t.Kind == '!':
		if int64(len(b)-t.Size) < n+2 {
			return Token{}, errShort
		}
		end := t.Size + int(n)
		if b[end] != '\r' || b[end+1] != '\n' {
			return Token{}, ErrReply
		}
		if t.Kind == '=' && (n < 4 || b[t.Size+3] != ':') {
			return Token{}, ErrReply
		}
		t.Text, t.Size = b[t.Size:end], end+2
	case t.Kind == '%' || t.Kind == '|':
		t.N = 2 * n
	default:
		t.N = n
	}
	return t, nil
}

// Len returns the length in bytes of the first reply in b, or ErrReply if it is incomplete or malformed.
func Len(b []byte) (int, error) {
	at := 0
	for left := int64(1); left > 0; left-- {
		t, err := Next(b[at:])
		if err != nil {
			return 0, ErrReply
		}
		at += t.Size
		if t.N > 0 {
			left += t.N
		}
		if t.Kind == '|' {
			left++ // attributes precede a value and are not one themselves
		}
		if left-1 > int64(len(b)-at) {
			return 0, ErrReply // each missing value takes at least one byte
		}
	}
	return at, nil
}

// Elements returns the number of elements of the array or set at the start of b, and the rest of b after its header.
func Elements(b []byte) (n int, rest []byte, err error) {
	t, err := Next(b)
	if err != nil || t.Kind != '*' && t.Kind != '~' || t.N > int64(len(b)) {
		return 0, nil, ErrReply
	}
	return int(t.N), b[t.Size:], nil
}

// IntAt returns the integer at the start of b, and the rest of b after it.
func IntAt(b []byte) (n int64, rest []byte, err error) {
	t, err := Next(b)
	if err != nil || t.Kind != ':' {
		return 0, nil, ErrReply
	}
	n, ok := ParseInt(t.Text)
	if !ok {
		return 0, nil, ErrReply
	}
	return n, b[t.Size:], nil
}

// BulkAt returns the bulk string at the start of b, and the rest of b after it.
func BulkAt(b []byte) (s, rest []byte, err error) {
	t, err := Next(b)
	if err != nil || t.Kind != '$' {
		return nil, nil, ErrReply
	}
	return t.Text, b[t.Size:], nil
}
