package main

import (
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"
)

// isControl reports whether a character can move the cursor, change a terminal's state, or reverse the text after it.
func isControl(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) }

// appendEscaped appends text with escapes for its control characters, except for newlines and tabs. JSON keeps its meaning.
func appendEscaped(dst, text []byte) []byte {
	for len(text) > 0 {
		r, n := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && n == 1:
			dst = fmt.Appendf(dst, `\x%02x`, text[0])
		case isControl(r) && r != '\n' && r != '\t':
			dst = fmt.Appendf(dst, `\u%04x`, r)
		default:
			dst = append(dst, text[:n]...)
		}
		text = text[n:]
	}
	return dst
}

func escaped(text string) string { return string(appendEscaped(nil, []byte(text))) }

// terminal is standard output if that is a terminal. It escapes control characters, because the answers of a node may
// contain the names of keys, keyspaces and scripts.
type terminal struct {
	w    io.Writer
	rest []byte // the beginning of a character that the next Write completes
}

func (t *terminal) Write(b []byte) (int, error) {
	text := append(t.rest, b...)
	end := len(text)
	for i := max(end-utf8.UTFMax+1, 0); i < end; i++ {
		if !utf8.FullRune(text[i:]) {
			end = i
		}
	}
	out := appendEscaped(nil, text[:end])
	t.rest = text[end:]
	if _, err := t.w.Write(out); err != nil {
		return 0, err
	}
	return len(b), nil
}
