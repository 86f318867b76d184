package unicode15

import (
	"fmt"
	"strconv"
	"unicode/utf8"
)

// Quote is like strconv.Quote.
func Quote(s string) string {
	quoted := []byte{'"'}
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if size > 1 && IsPrint(r) {
			quoted = append(quoted, s[:size]...)
		} else {
			escaped := strconv.QuoteToASCII(s[:size])
			quoted = append(quoted, escaped[1:len(escaped)-1]...)
		}
		s = s[size:]
	}
	return string(append(quoted, '"'))
}

// Sprintf is like fmt.Sprintf, but bytes count as a string, and %q prints a string with Quote.
// That verb may have a precision, and no flag or width.
func Sprintf(format string, args ...any) string {
	wrapStrings(args)
	return fmt.Sprintf(format, args...)
}

// Errorf is like fmt.Errorf, but quotes as Sprintf does.
func Errorf(format string, args ...any) error {
	wrapStrings(args)
	return fmt.Errorf(format, args...)
}

func wrapStrings(args []any) {
	for i, arg := range args {
		switch s := arg.(type) {
		case string:
			args[i] = text(s)
		case []byte:
			args[i] = text(s)
		}
	}
}

type text string

// Format implements fmt.Formatter.
func (t text) Format(f fmt.State, verb rune) {
	if verb == 'q' {
		fmt.Fprint(f, Quote(fmt.Sprintf(fmt.FormatString(f, 's'), string(t))))
	} else {
		fmt.Fprintf(f, fmt.FormatString(f, verb), string(t))
	}
}
