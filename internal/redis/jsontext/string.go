package jsontext

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// The characters with a short escape, and the letters after their backslashes. A slash is never written that way.
const escaped, escapeLetters = "\"\\\b\f\n\r\t/", `"\bfnrt/`

func (p *parser) string() error {
	p.at++
	for {
		p.at += plainPrefix(p.src[p.at:])
		switch c := p.next(); {
		case c == '"':
			p.at++
			return nil
		case c == '\\':
			start := p.at
			r, size, problem := unescape(p.src[start:])
			if p.at += size; problem != "" {
				return p.unexpected(problem, "a string")
			}
			p.omit(start)
			p.out = appendRune(p.out, r)
		case c < ' ':
			return p.unexpected(`control character (\u0000-\u001F) found while parsing a string`, "a string")
		default:
			r, size := utf8.DecodeRune(p.src[p.at:])
			if r == utf8.RuneError && size == 1 {
				return p.fail("invalid unicode code point")
			}
			p.at += size
		}
	}
}

// plainPrefix returns the number of leading bytes that are ASCII and need no escape. It examines eight at a time.
func plainPrefix(b []byte) (n int) {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	for ; n+8 <= len(b); n += 8 {
		// A subtraction sets the high bit of a byte that is too small. Its borrow reaches only later bytes.
		w := binary.LittleEndian.Uint64(b[n:])
		if special := (w | (w - ones*' ') | ((w ^ ones*'"') - ones) | ((w ^ ones*'\\') - ones)) & highs; special != 0 {
			return n + bits.TrailingZeros64(special)/8
		}
	}
	for n < len(b) && b[n] >= ' ' && b[n] < utf8.RuneSelf && b[n] != '"' && b[n] != '\\' {
		n++
	}
	return n
}

// unescape decodes the escape at the beginning of b. With a problem, size is the place of the fault.
func unescape(b []byte) (r rune, size int, problem string) {
	if len(b) > 1 {
		if i := strings.IndexByte(escapeLetters, b[1]); i >= 0 {
			return rune(escaped[i]), 2, ""
		}
	}
	r, ok := codeUnit(b)
	switch {
	case !ok:
		return 0, 1, "invalid escape"
	case !utf16.IsSurrogate(r):
		return r, 6, ""
	}
	low, _ := codeUnit(b[6:])
	if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
		return 0, 5, "lone leading surrogate in hex escape"
	}
	return r, 12, ""
}

// codeUnit decodes \uXXXX at the beginning of b.
func codeUnit(b []byte) (_ rune, ok bool) {
	if len(b) < 6 || b[0] != '\\' || b[1] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(b[2:6]), 16, 16)
	return rune(n), err == nil
}

func appendRune(dst []byte, r rune) []byte {
	const hex = "0123456789abcdef"
	if r >= ' ' && r != '"' && r != '\\' {
		return utf8.AppendRune(dst, r)
	}
	if i := strings.IndexRune(escaped, r); i >= 0 {
		return append(dst, '\\', escapeLetters[i])
	}
	return append(dst, '\\', 'u', '0', '0', hex[r>>4], hex[r&15])
}

// AppendQuoted appends the text of a string. The text is canonical if s is UTF-8.
func AppendQuoted(dst, s []byte) []byte {
	dst = append(dst, '"')
	for _, c := range s {
		if c >= ' ' && c != '"' && c != '\\' {
			dst = append(dst, c)
		} else {
			dst = appendRune(dst, rune(c))
		}
	}
	return append(dst, '"')
}

// Unquote returns the content of a string.
func Unquote(text []byte) []byte {
	var content []byte
	for rest := text[1 : len(text)-1]; ; {
		i := bytes.IndexByte(rest, '\\')
		switch {
		case i < 0 && content == nil:
			return rest
		case i < 0:
			return append(content, rest...)
		}
		r, size, _ := unescape(rest[i:])
		content, rest = append(append(content, rest[:i]...), byte(r)), rest[i+size:]
	}
}
