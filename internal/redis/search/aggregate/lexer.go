package aggregate

import (
	"strconv"
	"strings"
)

type tokenKind uint8

const (
	endToken     tokenKind = iota
	literalToken           // a number or a string
	propertyToken
	parameterToken
	wordToken // the name of a function, inf or NULL
	markToken // an operator, a parenthesis, a comma, or a byte that means nothing
)

type token struct {
	kind   tokenKind
	offset int
	source string // the token as it stands in the expression
	value  Value  // of a literal; for a property or a parameter, its name
}

// scan returns the token at or after offset.
func scan(expression string, offset int) token {
	offset = skip(expression, offset, isBlank)
	s := expression[offset:]
	t := token{offset: offset}
	switch {
	case s == "":
	case isDigit(s[0]):
		t.kind, t.source = literalToken, s[:numberLength(s)]
		n, _ := strconv.ParseFloat(t.source, 64) // the only error is that of a huge number, which becomes inf
		t.value = Number(n)
	case isLetter(s[0]):
		t.kind, t.source = wordToken, s[:skip(s, 0, isWordByte)]
	case s[0] == '@' || s[0] == '$':
		name, length := unescape(s[1:], isNameByte)
		t.kind, t.source, t.value = propertyToken, s[:1+length], Text(name)
		if length == 0 {
			t.kind = markToken
		} else if s[0] == '$' {
			t.kind = parameterToken
		}
	case s[0] == '"' || s[0] == '\'':
		content, length := unescape(s[1:], func(c byte) bool { return c != s[0] })
		if 1+length == len(s) { // the string has no end
			t.kind, t.source = markToken, s
		} else {
			t.kind, t.source, t.value = literalToken, s[:2+length], Text(content)
		}
	case len(s) > 1 && operators[s[:2]] != 0:
		t.kind, t.source = markToken, s[:2]
	default:
		t.kind, t.source = markToken, s[:1]
	}
	return t
}

// numberLength returns the length of the number that s begins with: digits, then perhaps a fraction, then perhaps an exponent.
func numberLength(s string) int {
	end := skip(s, 0, isDigit)
	if end+1 < len(s) && s[end] == '.' && isDigit(s[end+1]) {
		end = skip(s, end+1, isDigit)
	}
	if end+1 < len(s) && (s[end] == 'e' || s[end] == 'E') {
		digits := end + 1
		if s[digits] == '+' || s[digits] == '-' {
			digits++
		}
		if digits < len(s) && isDigit(s[digits]) {
			end = skip(s, digits, isDigit)
		}
	}
	return end
}

// unescape reads s up to the first byte that is neither accepted nor escaped. It returns that part without the backslashes that escape,
// and its length in s.
func unescape(s string, accept func(byte) bool) (plain string, length int) {
	var out strings.Builder
	for ; length < len(s); length++ {
		if s[length] == '\\' && length+1 < len(s) && (isPunctuation(s[length+1]) || isBlank(s[length+1])) {
			length++
		} else if !accept(s[length]) {
			break
		}
		out.WriteByte(s[length])
	}
	return out.String(), length
}

// skip returns the offset of the first byte from offset on that is not accepted.
func skip(s string, offset int, accept func(byte) bool) int {
	for offset < len(s) && accept(s[offset]) {
		offset++
	}
	return offset
}

func isBlank(c byte) bool       { return c == ' ' || '\t' <= c && c <= '\r' }
func isDigit(c byte) bool       { return '0' <= c && c <= '9' }
func isLetter(c byte) bool      { return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' }
func isWordByte(c byte) bool    { return isLetter(c) || isDigit(c) || c == '_' }
func isNameByte(c byte) bool    { return isWordByte(c) || c >= 0x80 }
func isPunctuation(c byte) bool { return '!' <= c && c <= '~' && !isLetter(c) && !isDigit(c) }
