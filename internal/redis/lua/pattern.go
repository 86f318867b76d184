package lua

import "strings"

const (
	// maxCaptures is the number of captures in a pattern.
	maxCaptures = 32
	// maxMatchDepth bounds the recursion of match, and so the number of optional items in a pattern.
	maxMatchDepth = 10000
)

// The lengths of captures that have no text.
const (
	captureOpen     = -1 // its closing parenthesis was not reached
	capturePosition = -2 // "()": the position in the text
)

// matcher matches a pattern of Lua 5.1 against a text. As in C, the pattern ends before its first zero byte.
type matcher struct {
	c        Call
	text     string
	pattern  string
	level    int // number of captures
	captures [maxCaptures]struct{ start, length int }
	depth    int
	work     int // steps that were not counted yet
}

func newMatcher(c Call, text, pattern string) *matcher {
	pattern, _, _ = strings.Cut(pattern, "\x00")
	return &matcher{c: c, text: text, pattern: pattern}
}

// try matches the pattern from position p on with the text from position s on. It returns the end of the match, or -1.
func (m *matcher) try(s, p int) int {
	m.level = 0
	end := m.match(s, p)
	m.pay(1)
	return end
}

// pay counts steps, many at a time.
func (m *matcher) pay(steps int) {
	if m.work += steps; m.work >= 64 {
		m.c.th.state.Spend(m.work * 3)
		m.work = 0
	}
}

// at returns a byte of the pattern, or 0 behind its end.
func (m *matcher) at(p int) byte {
	if p < len(m.pattern) {
		return m.pattern[p]
	}
	return 0
}

// match is like try for a part of the pattern.
func (m *matcher) match(s, p int) int {
	if m.depth++; m.depth > maxMatchDepth {
		m.c.Fail("pattern too complex")
	}
	end := m.items(s, p)
	m.depth--
	return end
}

func (m *matcher) items(s, p int) int {
	for {
		m.pay(1)
		if p >= len(m.pattern) {
			return s
		}
		switch c := m.pattern[p]; {
		case c == '(' && m.at(p+1) == ')':
			return m.open(s, p+2, capturePosition)
		case c == '(':
			return m.open(s, p+1, captureOpen)
		case c == ')':
			return m.close(s, p+1)
		case c == '$' && p+1 == len(m.pattern):
			if s == len(m.text) {
				return s
			}
			return -1
		case c == '%' && m.at(p+1) == 'b':
			if s = m.balance(s, p+2); s < 0 {
				return -1
			}
			p += 4
			continue
		case c == '%' && m.at(p+1) == 'f':
			p += 2
			if m.at(p) != '[' {
				m.c.Fail("missing '[' after '%%f' in pattern")
			}
			end := m.itemEnd(p)
			var before, after byte
			if s > 0 {
				before = m.text[s-1]
			}
			if s < len(m.text) {
				after = m.text[s]
			}
			if m.inSet(before, p, end-1) || !m.inSet(after, p, end-1) {
				return -1
			}
			p = end
			continue
		case c == '%' && isDigit(m.at(p+1)):
			captured := m.captured(m.at(p + 1))
			if !strings.HasPrefix(m.text[s:], captured) {
				return -1
			}
			m.pay(len(captured) / bytesPerStep)
			s, p = s+len(captured), p+2
			continue
		}
		end := m.itemEnd(p)
		switch m.at(end) {
		case '?':
			if m.single(s, p, end) {
				if r := m.match(s+1, end+1); r >= 0 {
					return r
				}
			}
			p = end + 1
		case '*':
			return m.most(s, p, end)
		case '+':
			if !m.single(s, p, end) {
				return -1
			}
			return m.most(s+1, p, end)
		case '-':
			for {
				if r := m.match(s, end+1); r >= 0 {
					return r
				}
				if !m.single(s, p, end) {
					return -1
				}
				s++
			}
		default:
			if !m.single(s, p, end) {
				return -1
			}
			s, p = s+1, end
		}
	}
}

// most matches as many repetitions of an item as possible.
func (m *matcher) most(s, p, end int) int {
	n := 0
	for m.single(s+n, p, end) {
		n++
	}
	m.pay(n / 2)
	for ; n >= 0; n-- {
		if r := m.match(s+n, end+1); r >= 0 {
			return r
		}
	}
	return -1
}

func (m *matcher) open(s, p, length int) int {
	if m.level >= maxCaptures {
		m.c.Fail("too many captures")
	}
	m.captures[m.level].start, m.captures[m.level].length = s, length
	m.level++
	r := m.match(s, p)
	if r < 0 {
		m.level--
	}
	return r
}

func (m *matcher) close(s, p int) int {
	i := m.level - 1
	for i >= 0 && m.captures[i].length != captureOpen {
		i--
	}
	if i < 0 {
		m.c.Fail("invalid pattern capture")
	}
	m.captures[i].length = s - m.captures[i].start
	r := m.match(s, p)
	if r < 0 {
		m.captures[i].length = captureOpen
	}
	return r
}

// captured returns the text of the capture that a digit of the pattern refers to.
func (m *matcher) captured(digit byte) string {
	i := int(digit) - '1'
	if i < 0 || i >= m.level || m.captures[i].length == captureOpen {
		m.c.Fail("invalid capture index")
	}
	c := m.captures[i]
	return m.text[c.start : c.start+max(c.length, 0)]
}

// itemEnd returns the end of the item at p: a character, an escape or a set.
func (m *matcher) itemEnd(p int) int {
	c := m.at(p)
	p++
	if c == '%' {
		if p >= len(m.pattern) {
			m.c.Fail("malformed pattern (ends with '%%')")
		}
		return p + 1
	}
	if c != '[' {
		return p
	}
	if m.at(p) == '^' {
		p++
	}
	for first := true; first || m.at(p) != ']'; first = false {
		if p >= len(m.pattern) {
			m.c.Fail("malformed pattern (missing ']')")
		}
		if m.pattern[p] == '%' && p+1 < len(m.pattern) {
			p++
		}
		p++
	}
	return p + 1
}

// single reports whether the character at s matches the item from p to end.
func (m *matcher) single(s, p, end int) bool {
	if s >= len(m.text) {
		return false
	}
	switch c := m.text[s]; m.pattern[p] {
	case '.':
		return true
	case '%':
		return inClass(c, m.pattern[p+1])
	case '[':
		m.pay((end - p) / 4)
		return m.inSet(c, p, end-1)
	default:
		return m.pattern[p] == c
	}
}

// inSet reports whether a character is in the set whose brackets are at p and end.
func (m *matcher) inSet(c byte, p, end int) bool {
	in := true
	p++
	if m.pattern[p] == '^' {
		in = false
		p++
	}
	for ; p < end; p++ {
		switch {
		case m.pattern[p] == '%':
			p++
			if inClass(c, m.at(p)) {
				return in
			}
		case p+2 < end && m.pattern[p+1] == '-':
			if m.pattern[p] <= c && c <= m.pattern[p+2] {
				return in
			}
			p += 2
		case m.pattern[p] == c:
			return in
		}
	}
	return !in
}

// inClass reports whether a character belongs to a class, such as 'd' for digits. An upper-case letter is the opposite.
func inClass(c, class byte) (in bool) {
	switch class | 0x20 {
	case 'a':
		in = isLetter(c)
	case 'c':
		in = c < 32 || c == 127
	case 'd':
		in = isDigit(c)
	case 'l':
		in = 'a' <= c && c <= 'z'
	case 'p':
		in = 32 < c && c < 127 && !isLetter(c) && !isDigit(c)
	case 's':
		in = isSpace(c)
	case 'u':
		in = 'A' <= c && c <= 'Z'
	case 'w':
		in = isLetter(c) || isDigit(c)
	case 'x':
		in = isHex(c)
	case 'z':
		in = c == 0
	default:
		return class == c
	}
	if !isLetter(class) {
		return class == c
	}
	return in == (class >= 'a')
}

// balance matches a text between two characters that contains as many of the first as of the second.
func (m *matcher) balance(s, p int) int {
	if p+1 >= len(m.pattern) {
		m.c.Fail("unbalanced pattern")
	}
	first, last := m.pattern[p], m.pattern[p+1]
	if s >= len(m.text) || m.text[s] != first {
		return -1
	}
	open := 1
	for i := s + 1; i < len(m.text); i++ {
		if m.text[i] == last {
			if open--; open == 0 {
				m.pay((i - s) / 4)
				return i + 1
			}
		} else if m.text[i] == first {
			open++
		}
	}
	m.pay((len(m.text) - s) / 4)
	return -1
}

// capture returns capture i of a match from start to end. Without captures, the first one is the whole match.
func (m *matcher) capture(i, start, end int) Value {
	s := m.c.th.state
	if i >= m.level {
		if i > 0 {
			m.c.Fail("invalid capture index")
		}
		return s.String(m.text[start:end])
	}
	switch c := m.captures[i]; c.length {
	case captureOpen:
		m.c.Fail("unfinished capture")
		return Value{}
	case capturePosition:
		return Num(float64(c.start + 1))
	default:
		return s.String(m.text[c.start : c.start+c.length])
	}
}

// all returns the captures of a match, or the whole match if there are none.
func (m *matcher) all(start, end int) []Value {
	values := make([]Value, max(m.level, 1))
	for i := range values {
		values[i] = m.capture(i, start, end)
	}
	return values
}
