package query

import (
	"strings"

	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/text"
)

// A tokenKind is one of these constants, or one of the symbols.
type tokenKind byte

const (
	noToken tokenKind = iota // before the first token, and after the last
	wordToken
	numberToken
	quotedToken
	paramToken
	partToken // one of these four with a star before it, after it, or both
	patternToken
	fieldToken
	comparisonToken
	arrowToken
)

// symbols are the tokens of one byte. A quotation mark is one only if it is not closed.
const symbols = `|(){}[]:;-~*%"`

type token struct {
	kind   tokenKind
	offset int
	// source is the whole token. text lacks its stars, quotes, $ or @, but has its backslashes.
	source, text string
	// part is Prefix, Suffix or Infix for a partToken.
	part Kind
	// isParam is set if text is the name of a parameter.
	isParam bool
}

// isValue reports whether the token may stand for a word or a tag.
func (t *token) isValue() bool { return wordToken <= t.kind && t.kind <= paramToken }

// lexer splits a query into tokens. It skips all bytes that begin none.
type lexer struct {
	query      string
	at         int
	index      *schema.Index
	dialect    int
	previous   tokenKind
	inBrackets bool
}

func (l *lexer) next() token {
	for ; l.at < len(l.query); l.at++ {
		t := l.match(l.query[l.at:])
		if t.kind == noToken {
			continue
		}
		t.offset = l.at
		l.at += len(t.source)
		l.previous, l.inBrackets = t.kind, t.kind == '[' || l.inBrackets && t.kind != ']'
		return t
	}
	return token{offset: len(l.query)}
}

// match returns the token at the beginning of s, if there is one.
func (l *lexer) match(s string) token {
	if l.previous == fieldToken {
		for _, operator := range [...]string{"==", "!=", "<=", ">=", "<", ">"} {
			if strings.HasPrefix(s, operator) {
				return token{kind: comparisonToken, source: operator}
			}
		}
	}
	if strings.HasPrefix(s, "=>") {
		return token{kind: arrowToken, source: "=>"}
	}
	if s[0] == '@' {
		return l.field(s)
	}
	if t := l.starred(s); t.kind != noToken {
		return t
	}
	if strings.IndexByte(symbols, s[0]) >= 0 {
		return token{kind: tokenKind(s[0]), source: s[:1]}
	}
	return token{}
}

// field returns the field at the beginning of s, if there is one. Its name may have bare dots and hyphens if the index has such a field.
func (l *lexer) field(s string) token {
	n := 1 + wordLength(s[1:], "")
	if n == 1 {
		return token{}
	}
	if longer := n + wordLength(s[n:], ".-"); longer > n {
		if _, ok := l.index.Field(unescape(s[1:longer])); ok {
			n = longer
		}
	}
	return token{kind: fieldToken, source: s[:n], text: s[1:n]}
}

// starred is like value, but includes a star on either side.
func (l *lexer) starred(s string) token {
	rest, before := strings.CutPrefix(s, "*")
	t := l.value(rest)
	rest, after := strings.CutPrefix(rest[len(t.source):], "*")
	switch {
	case t.kind == noToken || t.kind == patternToken || !before && !after:
		return t
	case !before:
		t.part = Prefix
	case !after:
		t.part = Suffix
	default:
		t.part = Infix
	}
	t.kind, t.source = partToken, s[:len(s)-len(rest)]
	return t
}

// value returns the word, number, quoted text, parameter or pattern at the beginning of s, if there is one.
func (l *lexer) value(s string) token {
	switch {
	case s == "":
		return token{}
	case s[0] == '$':
		if n := 1 + wordLength(s[1:], ""); n > 1 {
			return token{kind: paramToken, source: s[:n], text: s[1:n], isParam: true}
		}
	case s[0] == 'w' && l.dialect > 1:
		if n := 1 + l.quotedLength(s[1:]); n > 1 {
			return token{kind: patternToken, source: s[:n]}
		}
	}
	if n := l.quotedLength(s); n > 0 {
		return token{kind: quotedToken, source: s[:n], text: s[1 : n-1]}
	}
	word, number := wordLength(s, ""), numberLength(s, l.dialect > 1 || l.inBrackets)
	switch {
	case word > number:
		return token{kind: wordToken, source: s[:word], text: s[:word]}
	case number > 0:
		return token{kind: numberToken, source: s[:number], text: s[:number]}
	}
	return token{}
}

// quotedLength returns the length of the quoted text at the beginning of s with its quotes, or 0.
func (l *lexer) quotedLength(s string) int {
	if s == "" || s[0] != '"' && (s[0] != '\'' || l.dialect == 1) {
		return 0
	}
	for i := 1; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case s[0]:
			return i + 1
		}
	}
	return 0
}

// wordLength returns the length of the word at the beginning of s. The bytes of also count as letters.
func wordLength(s, also string) int {
	for i := 0; i < len(s); i++ {
		if isEscape(s[i:]) {
			i++
		} else if !text.IsWordByte(s[i]) && strings.IndexByte(also, s[i]) < 0 {
			return i
		}
	}
	return len(s)
}

// numberLength returns the length of the number at the beginning of s, or 0. Only a free number may have a plus sign, or lack the digits
// on one side of its point. Among the words of dialect 1, these characters are separators.
func numberLength(s string, free bool) int {
	sign := func(at int) int {
		if at < len(s) && (s[at] == '-' || s[at] == '+' && free) {
			return at + 1
		}
		return at
	}
	digits := func(at int) int {
		for at < len(s) && s[at]-'0' < 10 {
			at++
		}
		return at
	}
	start := sign(0)
	if rest := s[start:]; len(rest) >= 3 && strings.EqualFold(rest[:3], "inf") && wordLength(rest, "") == 3 {
		return start + 3
	}
	n := digits(start)
	if strings.HasPrefix(s[n:], ".") {
		after := digits(n + 1)
		if whole, fraction := n > start, after > n+1; whole && fraction || free && (whole || fraction) {
			n = after
		}
	}
	if n == start {
		return 0
	}
	if n < len(s) && s[n]|0x20 == 'e' {
		if first := sign(n + 1); digits(first) > first {
			n = digits(first)
		}
	}
	return n
}

// isEscape reports whether s begins with a backslash before punctuation or white space.
func isEscape(s string) bool {
	if len(s) < 2 || s[0] != '\\' {
		return false
	}
	c := s[1]
	return c == '_' || '\t' <= c && c <= '\r' || ' ' <= c && c <= '~' && !text.IsWordByte(c)
}

// unescape removes the backslashes before punctuation and white space.
func unescape(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	plain := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if isEscape(s[i:]) {
			i++
		}
		plain = append(plain, s[i])
	}
	return string(plain)
}
