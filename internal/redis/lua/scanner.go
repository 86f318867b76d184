package lua

import (
	"fmt"
	"strings"
)

// token is a token of the language: a character, or one of the constants below.
type token int

// Tokens with more than one character. The reserved words come first, in alphabetical order.
const (
	tokenAnd token = iota + 257
	tokenBreak
	tokenDo
	tokenElse
	tokenElseif
	tokenEnd
	tokenFalse
	tokenFor
	tokenFunction
	tokenIf
	tokenIn
	tokenLocal
	tokenNil
	tokenNot
	tokenOr
	tokenRepeat
	tokenReturn
	tokenThen
	tokenTrue
	tokenUntil
	tokenWhile
	tokenConcat
	tokenDots
	tokenEqual
	tokenGreaterEqual
	tokenLessEqual
	tokenNotEqual
	tokenNumber
	tokenName
	tokenString
	tokenEnds // end of the text
)

var tokenNames = [...]string{
	"and", "break", "do", "else", "elseif", "end", "false", "for", "function", "if", "in", "local", "nil", "not", "or",
	"repeat", "return", "then", "true", "until", "while", "..", "...", "==", ">=", "<=", "~=", "<number>", "<name>",
	"<string>", "<eof>",
}

var reserved = func() map[string]token {
	m := map[string]token{}
	for t := tokenAnd; t <= tokenWhile; t++ {
		m[t.String()] = t
	}
	return m
}()

// String returns the token as it appears in error messages.
func (t token) String() string {
	if t >= tokenAnd {
		return tokenNames[t-tokenAnd]
	}
	if t < 32 || t == 127 {
		return fmt.Sprintf("char(%d)", int(t))
	}
	return string([]byte{byte(t)})
}

// scanner splits a text into tokens. Like the parser, it ends with a panic of type *Error if the text is wrong.
type scanner struct {
	name string // of the text, for error messages
	text string
	pos  int
	line int // of the next character
	// lastLine is the line in which the last token before the current one ended.
	lastLine int

	kind   token   // the current token
	str    string  // the name or string
	num    float64 // the number
	raw    string  // the text of the token, for error messages
	ahead  bool    // next was called for the token after the current one
	saved  scanned
	opened int // start of the current token
}

// scanned is a token with its value.
type scanned struct {
	kind token
	str  string
	num  float64
	raw  string
}

// next goes on to the next token.
func (s *scanner) next() {
	s.lastLine = s.line
	if s.ahead {
		s.kind, s.str, s.num, s.raw = s.saved.kind, s.saved.str, s.saved.num, s.saved.raw
		s.ahead = false
		return
	}
	s.kind = s.scan()
}

// peek returns the token after the current one.
func (s *scanner) peek() token {
	now := scanned{s.kind, s.str, s.num, s.raw}
	kind := s.scan()
	s.saved = scanned{kind, s.str, s.num, s.raw}
	s.kind, s.str, s.num, s.raw = now.kind, now.str, now.num, now.raw
	s.ahead = true
	return kind
}

// failNear raises a syntax error at a token.
func (s *scanner) failNear(t token, format string, args ...any) {
	near := t.String()
	if t == tokenName || t == tokenString || t == tokenNumber {
		near = s.raw
		if i := strings.IndexByte(near, 0); i >= 0 {
			near = near[:i]
		}
	}
	s.fail("%s near '%s'", fmt.Sprintf(format, args...), near)
}

// fail raises a syntax error.
func (s *scanner) fail(format string, args ...any) {
	panic(&Error{Value: Constant(place(s.name, s.line, 80) + fmt.Sprintf(format, args...)), Source: s.name, Line: s.line})
}

// char returns the next character, or -1 at the end of the text.
func (s *scanner) char() int {
	if s.pos >= len(s.text) {
		return -1
	}
	return int(s.text[s.pos])
}

// take skips the next character if it is c, and reports whether it was.
func (s *scanner) take(c byte) bool {
	if s.pos < len(s.text) && s.text[s.pos] == c {
		s.pos++
		return true
	}
	return false
}

// newline skips a line break, which may be two different characters.
func (s *scanner) newline() {
	c := s.text[s.pos]
	s.pos++
	if n := s.char(); (n == '\n' || n == '\r') && byte(n) != c {
		s.pos++
	}
	s.line++
}

// scan reads one token.
func (s *scanner) scan() token {
	for {
		s.opened = s.pos
		c := s.char()
		if c >= 0 {
			s.pos++
		}
		switch c {
		case -1:
			return tokenEnds
		case '\n', '\r':
			s.pos--
			s.newline()
		case '-':
			if !s.take('-') {
				return '-'
			}
			s.comment()
		case '[':
			switch level := s.bracket('['); {
			case level >= 0:
				s.str = s.long(level, "string")
				s.raw = s.text[s.opened:s.pos]
				return tokenString
			case level < -1:
				s.raw = s.text[s.opened:s.pos]
				s.failNear(tokenString, "invalid long string delimiter")
			}
			return '['
		case '=':
			return s.two(c, tokenEqual)
		case '<':
			return s.two(c, tokenLessEqual)
		case '>':
			return s.two(c, tokenGreaterEqual)
		case '~':
			return s.two(c, tokenNotEqual)
		case '"', '\'':
			s.str = s.quoted(byte(c))
			s.raw = s.text[s.opened:s.pos]
			return tokenString
		case '.':
			if s.take('.') {
				if s.take('.') {
					return tokenDots
				}
				return tokenConcat
			}
			if n := s.char(); n < 0 || !isDigit(byte(n)) {
				return '.'
			}
			return s.numeral()
		default:
			switch b := byte(c); {
			case isSpace(b):
			case isDigit(b):
				return s.numeral()
			case isLetter(b) || b == '_':
				for s.pos < len(s.text) && isNameByte(s.text[s.pos]) {
					s.pos++
				}
				s.str = s.text[s.opened:s.pos]
				s.raw = s.str
				if t, ok := reserved[s.str]; ok {
					return t
				}
				return tokenName
			default:
				return token(c)
			}
		}
	}
}

func isNameByte(c byte) bool { return isLetter(c) || isDigit(c) || c == '_' }

// two returns t if the next character is '=', and otherwise c.
func (s *scanner) two(c int, t token) token {
	if s.take('=') {
		return t
	}
	return token(c)
}

func (s *scanner) comment() {
	if s.char() == '[' {
		s.pos++
		if level := s.bracket('['); level >= 0 {
			s.long(level, "comment")
			return
		}
	}
	for c := s.char(); c >= 0 && c != '\n' && c != '\r'; c = s.char() {
		s.pos++
	}
}

// bracket reads the rest of a long bracket ("[==[" or "]==]") whose first character was read. It returns the number of
// '=', or a negative number if this is none: -1 if no '=' follows.
func (s *scanner) bracket(c byte) int {
	n := 0
	for s.take('=') {
		n++
	}
	if s.char() == int(c) {
		return n
	}
	return -n - 1
}

// long reads a string or a comment in long brackets, from the second opening bracket on.
func (s *scanner) long(level int, what string) string {
	s.pos++
	if c := s.char(); c == '\n' || c == '\r' {
		s.newline()
	}
	start := s.pos
	var out strings.Builder
	for {
		switch c := s.char(); c {
		case -1:
			s.failNear(tokenEnds, "unfinished long %s", what)
		case '[':
			s.pos++
			if s.bracket('[') == level {
				if level == 0 {
					s.failNear('[', "nesting of [[...]] is deprecated")
				}
				s.pos++
			}
		case ']':
			end := s.pos
			s.pos++
			if s.bracket(']') == level {
				s.pos++
				out.WriteString(s.text[start:end])
				return out.String()
			}
		case '\n', '\r':
			out.WriteString(s.text[start:s.pos])
			out.WriteByte('\n')
			s.newline()
			start = s.pos
		default:
			s.pos++
		}
	}
}

// quoted reads the rest of a string in quotes.
func (s *scanner) quoted(quote byte) string {
	var out []byte
	for {
		c := s.char()
		switch c {
		case -1:
			s.failNear(tokenEnds, "unfinished string")
		case '\n', '\r':
			s.raw = string(quote) + string(out)
			s.failNear(tokenString, "unfinished string")
		case int(quote):
			s.pos++
			return string(out)
		case '\\':
			s.pos++
			s.raw = string(quote) + string(out)
			out = s.escape(out)
		default:
			s.pos++
			out = append(out, byte(c))
		}
	}
}

// escape reads an escape sequence after its backslash and appends the character to out.
func (s *scanner) escape(out []byte) []byte {
	c := s.char()
	if c < 0 {
		return out // the caller reports the end
	}
	if c == '\n' || c == '\r' {
		s.newline()
		return append(out, '\n')
	}
	if isDigit(byte(c)) {
		n := 0
		for i := 0; i < 3 && s.pos < len(s.text) && isDigit(s.text[s.pos]); i++ {
			n = n*10 + int(s.text[s.pos]-'0')
			s.pos++
		}
		if n > 255 {
			s.failNear(tokenString, "escape sequence too large")
		}
		return append(out, byte(n))
	}
	s.pos++
	if i := strings.IndexByte("abfnrtv", byte(c)); i >= 0 {
		return append(out, "\a\b\f\n\r\t\v"[i])
	}
	return append(out, byte(c))
}

// numeral reads the rest of a number, and all letters that follow it.
func (s *scanner) numeral() token {
	s.pos = s.opened
	for s.pos < len(s.text) && (isDigit(s.text[s.pos]) || s.text[s.pos] == '.') {
		s.pos++
	}
	if c := s.char(); c == 'e' || c == 'E' {
		s.pos++
		if !s.take('+') {
			s.take('-')
		}
	}
	for s.pos < len(s.text) && isNameByte(s.text[s.pos]) {
		s.pos++
	}
	s.raw = s.text[s.opened:s.pos]
	var ok bool
	if s.num, ok = ParseNumber(s.raw); !ok {
		s.failNear(tokenNumber, "malformed number")
	}
	return tokenNumber
}

// place returns the beginning of a message about a line of a text. As in Lua, the name of a text begins with '@' or '='
// if it is shown as it is; any other name is the beginning of the text itself.
//
// room is 60 in messages of a running program, and 80 in syntax errors. It bounds the length of the name.
func place(name string, line, room int) string {
	switch {
	case strings.HasPrefix(name, "="):
		name = name[1:min(len(name), room)]
	case strings.HasPrefix(name, "@"):
		name = name[1:]
		if room -= len(" '...' ") + 1; len(name) > room {
			name = "..." + name[len(name)-room:]
		}
	default:
		first, _, more := strings.Cut(strings.ReplaceAll(name, "\r", "\n"), "\n")
		if room -= len(` [string "..."] `) + 1; len(first) > room {
			first, more = first[:room], true
		}
		if more {
			first += "..."
		}
		name = `[string "` + first + `"]`
	}
	return fmt.Sprintf("%s:%d: ", name, line)
}
