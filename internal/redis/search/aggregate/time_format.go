package aggregate

import (
	"strconv"
	"strings"
	"time"
)

// maxTimeText is the length of the longest result of timefmt, as in Redis.
const maxTimeText = 1023

// shorthands has the directives that stand for several others, or for a byte. They are those of C's default locale.
var shorthands = map[byte]string{
	'c': "%a %b %e %T %Y", 'D': "%m/%d/%y", 'F': "%Y-%m-%d", 'h': "%b", 'n': "\n", 'r': "%I:%M:%S %p", 'R': "%H:%M", 't': "\t",
	'T': "%H:%M:%S", 'x': "%D", 'X': "%T",
}

// wordDirectives has the layouts of package time for the directives that are no numbers.
var wordDirectives = map[byte]string{'a': "Mon", 'A': "Monday", 'b': "Jan", 'B': "January", 'p': "PM", 'P': "pm", 'z': "-0700", 'Z': "GMT", '%': "%"}

// numberDirective is a directive for a number. pad is its default flag, and parsetime accepts the numbers from least to most.
type numberDirective struct {
	digits      int
	pad         byte
	least, most int
	of          func(time.Time) int
}

var numberDirectives = map[byte]numberDirective{
	'C': {2, '0', 0, 99, func(t time.Time) int { return t.Year() / 100 }},
	'd': {2, '0', 1, 31, time.Time.Day},
	'e': {2, '_', 1, 31, time.Time.Day},
	'G': {4, '-', 0, 9999, isoYear},
	'g': {2, '0', 0, 99, func(t time.Time) int { return isoYear(t) % 100 }},
	'H': {2, '0', 0, 23, time.Time.Hour},
	'I': {2, '0', 1, 12, hourOfTwelve},
	'j': {3, '0', 1, 366, time.Time.YearDay},
	'k': {2, '_', 0, 23, time.Time.Hour},
	'l': {2, '_', 1, 12, hourOfTwelve},
	'M': {2, '0', 0, 59, time.Time.Minute},
	'm': {2, '0', 1, 12, func(t time.Time) int { return int(t.Month()) }},
	'S': {2, '0', 0, 61, time.Time.Second},
	's': {16, '-', 0, maxTimestamp, func(t time.Time) int { return int(t.Unix()) }},
	'U': {2, '0', 0, 53, func(t time.Time) int { return (t.YearDay() + 6 - int(t.Weekday())) / 7 }},
	'u': {1, '0', 1, 7, func(t time.Time) int { return daysSinceMonday(t) + 1 }},
	'V': {2, '0', 1, 53, func(t time.Time) int { _, week := t.ISOWeek(); return week }},
	'W': {2, '0', 0, 53, func(t time.Time) int { return (t.YearDay() + 6 - daysSinceMonday(t)) / 7 }},
	'w': {1, '0', 0, 6, func(t time.Time) int { return int(t.Weekday()) }},
	'Y': {4, '-', 0, 9999, time.Time.Year},
	'y': {2, '0', 0, 99, func(t time.Time) int { return t.Year() % 100 }},
}

func isoYear(t time.Time) int         { year, _ := t.ISOWeek(); return year }
func hourOfTwelve(t time.Time) int    { return (t.Hour()+11)%12 + 1 }
func daysSinceMonday(t time.Time) int { return (int(t.Weekday()) + 6) % 7 }

// piece is a directive of a format such as %-d, or else one byte. Then its letter is 0.
type piece struct {
	source       string
	flag, letter byte
}

// eachPiece calls fn for the pieces of a format, and replaces the shorthands. It stops and returns false if fn does, or if the budget ends.
func eachPiece(b *budget, format string, fn func(piece) bool) bool {
	for format != "" {
		p := piece{source: format[:1]}
		switch {
		case format[0] != '%' || len(format) == 1:
		case len(format) > 2 && strings.Contains("-_0", format[1:2]):
			p = piece{format[:3], format[1], format[2]}
		default:
			p = piece{source: format[:2], letter: format[1]}
		}
		format = format[len(p.source):]
		longer, isShorthand := shorthands[p.letter]
		if !b.spend(dateWork) || isShorthand && !eachPiece(b, longer, fn) || !isShorthand && !fn(p) {
			return false
		}
	}
	return true
}

// formatTime is timefmt, which works like C's strftime. As in Redis, it gives null in the place of an empty or a very long string.
func formatTime(b *budget, args arguments) Value {
	format := "%FT%TZ"
	if args[1].kind() == text {
		format = args[1].text
	} else if args[1].kind() != missing {
		return b.fail(errorf("Invalid type for argument 1 in function 'timefmt': expected a string"))
	}
	t, ok := toTime(b, args[0])
	var out []byte
	ok = ok && eachPiece(b, format, func(p piece) bool {
		out = p.append(out, t)
		return len(out) <= maxTimeText
	})
	if !ok || len(out) == 0 || !b.borrow(len(out)) {
		return Null()
	}
	return Text(string(out))
}

// append appends the piece for a time. An unknown directive stands for itself.
func (p piece) append(out []byte, t time.Time) []byte {
	if layout, isWord := wordDirectives[p.letter]; isWord {
		return t.AppendFormat(out, layout)
	}
	d, isNumber := numberDirectives[p.letter]
	if !isNumber {
		return append(out, p.source...)
	}
	if p.flag != 0 {
		d.pad = p.flag
	}
	digits := strconv.Itoa(d.of(t))
	switch lacking := max(d.digits-len(digits), 0); d.pad {
	case '0':
		out = append(out, strings.Repeat("0", lacking)...)
	case '_':
		out = append(out, strings.Repeat(" ", lacking)...)
	}
	return append(out, digits...)
}
