package aggregate

import (
	"strings"
	"time"
)

// timeParser reads a date like C's strptime.
type timeParser struct {
	rest                                   string
	year, month, day, hour, minute, second int
	twelveHours, afternoon                 bool
	zone                                   int // the seconds by which it is ahead of UTC
}

// parseTime is parsetime. It gives null unless the string begins with a date in the format.
//
// Departs from Redis: Redis ignores the offset of %z, and takes a date without a day for the last day of the month before.
func parseTime(b *budget, args arguments) Value {
	p := timeParser{rest: args[0].text, year: 1900, month: 1, day: 1}
	if !b.spend(len(p.rest)/4) || !eachPiece(b, args[1].text, p.read) {
		return Null()
	}
	if p.twelveHours && p.afternoon {
		p.hour += 12
	}
	return Number(float64(time.Date(p.year, time.Month(p.month), p.day, p.hour, p.minute, p.second-p.zone, 0, time.UTC).Unix()))
}

// read reads the text for a piece of the format, and reports whether it fits.
func (p *timeParser) read(next piece) (ok bool) {
	switch next.letter {
	case 0:
		if !isBlank(next.source[0]) {
			return p.accept(next.source)
		}
		p.pass(isBlank)
		return true
	case '%':
		return p.accept("%")
	case 'a', 'A':
		_, ok = p.name(0, 6, func(i int) string { return time.Weekday(i).String() })
		return ok
	case 'b', 'B':
		p.month, ok = p.name(1, 12, func(i int) string { return time.Month(i).String() })
		return ok
	case 'p', 'P':
		p.afternoon = p.accept("PM")
		return p.afternoon || p.accept("AM")
	case 'Z':
		p.pass(isLetter)
		return true
	case 'z':
		return p.readZone()
	}
	p.pass(isBlank)
	n, ok := p.number(next.letter)
	return ok && p.set(next.letter, n)
}

// set takes the number of a directive. It returns false for weeks and centuries, from which it makes no date.
func (p *timeParser) set(letter byte, n int) bool {
	switch letter {
	case 'Y':
		p.year = n
	case 'y':
		p.year = 1969 + (n+31)%100
	case 'm':
		p.month = n
	case 'd', 'e':
		p.day = n
	case 'j':
		p.month, p.day = 1, n
	case 'H', 'k':
		p.hour, p.twelveHours = n, false
	case 'I', 'l':
		p.hour, p.twelveHours = n%12, true
	case 'M':
		p.minute = n
	case 'S':
		p.second = n
	case 's':
		*p = timeParser{rest: p.rest, year: 1970, month: 1, day: 1, second: n}
	case 'u', 'w': // the date implies the day of the week
	default:
		return false
	}
	return true
}

func (p *timeParser) pass(accept func(byte) bool) { p.rest = p.rest[skip(p.rest, 0, accept):] }

// accept reads a word in any case, and reports whether it was next.
func (p *timeParser) accept(word string) bool {
	next := p.rest[:min(len(word), len(p.rest))]
	found := next == word || isLetter(word[0]) && strings.EqualFold(next, word)
	if found {
		p.rest = p.rest[len(next):]
	}
	return found
}

// name reads one of some numbered names, or its first three letters.
func (p *timeParser) name(first, last int, nameOf func(int) string) (i int, ok bool) {
	for i = first; i <= last; i++ {
		if p.accept(nameOf(i)) || p.accept(nameOf(i)[:3]) {
			return i, true
		}
	}
	return 0, false
}

// number reads the number of a directive. An unknown directive has no digits, so it fails.
func (p *timeParser) number(letter byte) (n int, ok bool) {
	d := numberDirectives[letter]
	end := 0
	for ; end < min(d.digits, len(p.rest)) && isDigit(p.rest[end]) && 10*n <= d.most; end++ {
		n = 10*n + int(p.rest[end]-'0')
	}
	p.rest = p.rest[end:]
	return n, end > 0 && d.least <= n && n <= d.most
}

// readZone reads Z, +hh, +hhmm or +hh:mm.
func (p *timeParser) readZone() bool {
	sign := 1
	if p.accept("-") {
		sign = -1
	} else if !p.accept("+") {
		return p.accept("Z")
	}
	hours, ok := p.number('H')
	minutes := 0
	if ok && (p.accept(":") || p.rest != "" && isDigit(p.rest[0])) {
		minutes, ok = p.number('M')
	}
	p.zone = sign * 60 * (60*hours + minutes)
	return ok
}
