// Package visible shows the keys, values and names of users to people, on a terminal or in the console.
//
// Text of any script stays text, also with the joiners that it needs. A character is hidden if a reader cannot see it, or would take it for
// a plain space, or if it changes how other text is shown. Hidden characters and invalid UTF-8 are escaped as in Go.
//
// Letters that merely look alike, such as a Latin and a Cyrillic a, are not told apart.
package visible

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Text returns s if that is plain text, and otherwise Quoted(s). Different arguments give different results.
func Text(s string) string {
	looksQuoted := strings.HasPrefix(s, `"`) && strings.HasSuffix(s, `"`)
	if s == "" || looksQuoted || strings.TrimSpace(s) != s || Escaped(s) != s {
		return Quoted(s)
	}
	return s
}

// Word is like Text for one of several words in a line.
func Word(s string) string {
	if strings.ContainsAny(s, ` "`+string(wideSpace)) {
		return Quoted(s)
	}
	return Text(s)
}

// Quoted returns s as a string literal of Go.
func Quoted(s string) string { return `"` + escape(s, `\"`) + `"` }

// Escaped escapes only the hidden characters. It suits messages, and JSON, which has already escaped its backslashes.
func Escaped(s string) string { return escape(s, "") }

// Prefix returns the first n bytes of s, or up to three fewer, so that it divides no character.
func Prefix(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for end := n; end > max(n-utf8.UTFMax, 0); end-- {
		if utf8.RuneStart(s[end]) {
			return s[:end]
		}
	}
	return s[:n]
}

// escape escapes the hidden characters, and some others.
func escape(s, others string) string {
	var out strings.Builder
	before := ' ' // the last character, if it is shown as itself
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		after, _ := utf8.DecodeRuneInString(s[size:])
		if r == utf8.RuneError && size == 1 || strings.ContainsRune(others, r) || isHidden(before, r, after) {
			literal := strconv.QuoteToASCII(s[:size])
			out.WriteString(literal[1 : len(literal)-1])
			r = ' '
		} else {
			size = max(size, flagLength(s))
			out.WriteString(s[:size])
		}
		before, s = r, s[size:]
	}
	return out.String()
}

const (
	nonJoiner, joiner = '\u200c', '\u200d'
	emojiStyle        = '\ufe0f'
	keycap            = '\u20e3'
	wideSpace         = '\u3000'
	brailleBlank      = '\u2800'
)

// isHidden reports whether a character is hidden between two others.
func isHidden(before, r, after rune) bool {
	switch {
	case r < utf8.RuneSelf:
		return r < ' ' || r == unicode.MaxASCII
	case r == wideSpace:
		return false
	case r == joiner && (isPicture(before) || before == emojiStyle) && isPicture(after):
		return false
	case r == joiner || r == nonJoiner: // Indic scripts also end words with a mark and a joiner
		return !isShaped(before) || !isShaped(after) && !unicode.IsMark(before)
	case unicode.Is(unicode.Variation_Selector, r):
		hasVariants := before >= utf8.RuneSelf && unicode.In(before, unicode.S, unicode.P, unicode.Han) || before == 'ℹ'
		return !hasVariants && (after != keycap || before == ' ')
	}
	return !strconv.IsPrint(r) || r == brailleBlank || unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r)
}

// isPicture reports whether a character may be part of an emoji.
func isPicture(r rune) bool { return r >= '←' && r != utf8.RuneError && unicode.IsSymbol(r) }

// isShaped reports whether a joiner can change the form of a letter or a mark. The range reaches from Arabic over the Indic scripts to Sinhala.
func isShaped(r rune) bool {
	return (r >= 0x600 && r <= 0xdff || unicode.In(r, unicode.Myanmar, unicode.Khmer, unicode.Mongolian)) && unicode.In(r, unicode.L, unicode.M)
}

// flags are the emoji of England, Scotland and Wales. Anywhere else their tag characters would hide text.
var flags = []string{
	"🏴\U000e0067\U000e0062\U000e0065\U000e006e\U000e0067\U000e007f",
	"🏴\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f",
	"🏴\U000e0067\U000e0062\U000e0077\U000e006c\U000e0073\U000e007f",
}

// flagLength returns the bytes of the flag at the beginning of s, or 0.
func flagLength(s string) int {
	for _, flag := range flags {
		if strings.HasPrefix(s, flag) {
			return len(flag)
		}
	}
	return 0
}
