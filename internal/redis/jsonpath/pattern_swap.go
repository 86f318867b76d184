package jsonpath

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/base/unicode15"
)

// newCases returns, in order, the letters that have another case in Go's tables of Unicode and none in Unicode 15.
var newCases = sync.OnceValue(func() (letters []rune) {
	for c := range rune(unassignedFirst) {
		if unicode.SimpleFold(c) != c && unicode15.OtherCases(unicode15.Range{First: c, Last: c}) == nil {
			letters = append(letters, c)
		}
	}
	return letters
})

// Planes 4 to 13 of Unicode have no characters.
const unassignedFirst, unassignedEnd = 0x40000, 0xE0000

// mayBeUnassigned finds the characters of an expression that may lie in those planes.
var mayBeUnassigned = regexp.MustCompile(`\\x\{[[:xdigit:]]+\}|[\x{40000}-\x{DFFFF}]`)

// swap hides the new cases from package regexp. It exchanges their letters with a block of unassigned characters, in an expression
// and in the strings that it tests. Its value is the first character of the block. The zero swap exchanges nothing.
//
// The expression names no character of the block, so each class has all of them or none. Their new cases thus change no match.
type swap rune

// swapFor returns the swap with the first block that an expression does not name. The longest expression is too short to name all.
func swapFor(source string) swap {
	size := rune(len(newCases()))
	named := map[rune]bool{}
	for _, token := range mayBeUnassigned.FindAllString(source, -1) {
		named[character(token)/size] = true
	}
	block := unassignedFirst/size + 1
	for named[block] {
		block++
	}
	return swap(block * size)
}

// of returns the character that c is exchanged with, or c itself.
func (s swap) of(c rune) rune {
	letters := newCases()
	if i, found := slices.BinarySearch(letters, c); found {
		return rune(s) + rune(i)
	}
	if i := int(c - rune(s)); i >= 0 && i < len(letters) {
		return letters[i]
	}
	return c
}

// text swaps the characters of a string. It makes a copy only if one changes.
func (s swap) text(text []byte) []byte {
	if s == 0 || !bytes.ContainsFunc(text, func(c rune) bool { return c >= utf8.RuneSelf && s.of(c) != c }) {
		return text
	}
	return bytes.Map(s.of, text)
}

// appendRanges swaps the characters of a range, and appends the ranges that result. They do not overlap, and have no order.
func (s swap) appendRanges(out []unicode15.Range, in unicode15.Range) []unicode15.Range {
	for c := s.next(in.First); c <= in.Last; c = s.next(in.First) {
		if c > in.First {
			out = append(out, unicode15.Range{First: in.First, Last: c - 1})
		}
		out, in.First = append(out, unicode15.Range{First: s.of(c), Last: s.of(c)}), c+1
	}
	if in.First <= in.Last {
		out = append(out, in)
	}
	return out
}

// next returns the first character from c on that the swap changes, or one beyond Unicode.
func (s swap) next(c rune) rune {
	letters := newCases()
	if i, _ := slices.BinarySearch(letters, c); i < len(letters) {
		return letters[i]
	}
	if c < rune(s)+rune(len(letters)) {
		return max(c, rune(s))
	}
	return unicode.MaxRune + 1
}

// boundsBefore returns the number of bounds that a parsed class has without the swap.
func (s swap) boundsBefore(class []rune) (n int) {
	if s == 0 {
		return len(class)
	}
	var all []unicode15.Range
	for bounds := range slices.Chunk(class, 2) {
		all = s.appendRanges(all, unicode15.Range{First: bounds[0], Last: bounds[1]})
	}
	slices.SortFunc(all, func(a, b unicode15.Range) int { return cmp.Compare(a.First, b.First) })
	for i, in := range all {
		if i == 0 || in.First > all[i-1].Last+1 {
			n += 2
		}
	}
	return n
}
