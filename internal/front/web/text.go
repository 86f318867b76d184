package web

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// maxText bounds the bytes that a page shows of a name, an element or an argument.
const maxText = 512

// display returns the first limit bytes of a key or a value as visible text. Invalid UTF-8, control characters and marks of the
// writing direction are escaped as in Go. An ellipsis shows that the rest is cut off.
func display(s string, limit int) string {
	var out strings.Builder
	for at := 0; at < len(s); {
		r, size := utf8.DecodeRuneInString(s[at:])
		switch {
		case at+size > limit:
			return out.String() + "…"
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&out, `\x%02x`, s[at])
		case strconv.IsPrint(r):
			out.WriteRune(r)
		default:
			out.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
		at += size
	}
	return out.String()
}

// displayAll replaces texts with their display.
func displayAll(texts ...*string) {
	for _, text := range texts {
		*text = display(*text, maxText)
	}
}
