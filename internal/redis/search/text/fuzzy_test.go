package text

import (
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// distance fills the whole table of Wagner and Fischer.
func distance(a, b []rune) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range a {
		diagonal := row[0]
		row[0] = i + 1
		for j := range b {
			if a[i] != b[j] {
				diagonal++
			}
			diagonal, row[j+1] = row[j+1], min(diagonal, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}

// %word% must find exactly the words within its distance, counted in characters.
func TestWithinEdits(t *testing.T) {
	if d := distance([]rune("kitten"), []rune("sitting")); d != 3 {
		t.Fatalf("the oracle gives %d, want 3", d)
	}
	for range short.Choose(100000, 10000) {
		a, b := randomText(7, "a", "b", "ä", "ö", "😀"), randomText(7, "a", "b", "ä", "ö", "😀")
		d := distance([]rune(a), []rune(b))
		for edits := range MaxEdits + 1 {
			if WithinEdits(a, b, edits) != (d <= edits) {
				t.Fatalf("WithinEdits(%q, %q, %d) is wrong: the distance is %d", a, b, edits, d)
			}
		}
	}
}
