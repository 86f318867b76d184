// Package unicode15 knows the characters of Unicode 15.0, whichever release of Go has built it.
//
// Go's own tables follow the newest Unicode. Code that evaluates a log entry must not read them, or replicas that were built with
// different releases of Go would diverge. So the tables of this package are part of the format, and never change.
//
// The package is pure. Its results are shared, and must not be modified.
package unicode15

import (
	"cmp"
	_ "embed"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"
)

// Range is the characters from First to Last.
type Range struct{ First, Last rune }

// Set is a list of ranges that are in order, and do not overlap.
type Set []Range

// Has reports whether a character is in the set.
func (s Set) Has(r rune) bool {
	i, _ := slices.BinarySearchFunc(s, r, func(in Range, r rune) int { return cmp.Compare(in.Last, r) })
	return i < len(s) && s[i].First <= r
}

// Others returns the characters that are not in the set.
func (s Set) Others() (others Set) {
	next := rune(0)
	for _, in := range s {
		if next < in.First {
			others = append(others, Range{next, in.First - 1})
		}
		next = in.Last + 1
	}
	if next <= utf8.MaxRune {
		others = append(others, Range{next, utf8.MaxRune})
	}
	return others
}

// Class returns a category such as "Lu" or a script such as "Greek", by its name in a regular expression of Go 1.26.
// If case is ignored, a class also has the other cases of its letters.
func Class(name string, ignoreCase bool) (members Set, exists bool) {
	c, exists := tables().classes[strings.Map(spelling, name)]
	if ignoreCase {
		return c.anyCase, exists
	}
	return c.exact, exists
}

// spelling drops the separators in the name of a class, and turns its capitals into small letters.
func spelling(r rune) rune {
	switch {
	case r == '_' || r == '-' || r == ' ':
		return -1
	case r >= 'A' && r <= 'Z':
		return r - 'A' + 'a'
	}
	return r
}

// OtherCases returns the characters outside a range that equal one within it if case is ignored. They have no order, and may repeat.
func OtherCases(in Range) (others []rune) {
	t := tables()
	first, _ := slices.BinarySearch(t.cased, in.First)
	end, _ := slices.BinarySearch(t.cased, in.Last+1)
	for _, letter := range t.cased[first:end] {
		for _, r := range t.cases[letter] {
			if r < in.First || r > in.Last {
				others = append(others, r)
			}
		}
	}
	return others
}

// IsPrint is like unicode.IsPrint: it accepts letters, marks, numbers, punctuation, symbols and the space of ASCII.
func IsPrint(r rune) bool {
	if r < utf8.RuneSelf {
		return r >= ' ' && r <= '~'
	}
	classes := tables().classes
	return !classes["other"].exact.Has(r) && !classes["separator"].exact.Has(r)
}

//go:embed tables.txt
var tablesText string

type class struct{ exact, anyCase Set }

type database struct {
	classes map[string]class
	cased   []rune          // the letters that have another case, in order
	cases   map[rune][]rune // all cases of such a letter
}

// tables are read at their first use, because most nodes never need them.
var tables = sync.OnceValue(func() *database {
	t := &database{classes: map[string]class{}, cases: map[rune][]rune{}}
	for line := range strings.Lines(tablesText) {
		if letters, ok := strings.CutPrefix(line, "="); ok {
			t.addCases(letters)
		} else if line[0] != '#' {
			names, ranges, _ := strings.Cut(line, ":")
			exact, gained, _ := strings.Cut(ranges, ";")
			c := class{parseSet(exact), parseSet(exact + gained)}
			for name := range strings.FieldsSeq(names) {
				t.classes[name] = c
			}
		}
	}
	return t
})

func (t *database) addCases(letters string) {
	for letter := range strings.FieldsSeq(letters) {
		var cases []rune
		for digits := range strings.SplitSeq(letter, "=") {
			cases = append(cases, parseRune(digits))
		}
		for _, r := range cases {
			t.cases[r] = cases
		}
		t.cased = append(t.cased, cases...)
	}
	slices.Sort(t.cased)
}

func parseSet(ranges string) (s Set) {
	for text := range strings.FieldsSeq(ranges) {
		first, last, _ := strings.Cut(text, "-")
		s = append(s, Range{parseRune(first), parseRune(cmp.Or(last, first))})
	}
	slices.SortFunc(s, func(a, b Range) int { return cmp.Compare(a.First, b.First) })
	return s
}

func parseRune(digits string) rune {
	r, _ := strconv.ParseInt(digits, 16, 32) // the tests check the embedded text
	return rune(r)
}
