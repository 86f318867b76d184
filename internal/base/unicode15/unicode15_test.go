package unicode15

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"unicode/utf8"
)

// The sum is that of strconv.Quote and unicode.SimpleFold in Go 1.26.
func TestEveryCharacterIsAsInUnicode15(t *testing.T) {
	sum := sha256.New()
	for r := range rune(utf8.MaxRune + 1) {
		others := OtherCases(Range{r, r})
		slices.Sort(others)
		io.WriteString(sum, Quote(string(r))+string(others))
	}
	if got := fmt.Sprintf("%x", sum.Sum(nil)[:8]); got != "3bf3ef856e542ea7" {
		t.Errorf("the sum is %s", got)
	}
}

func TestTheClassesNeverChange(t *testing.T) {
	if got := fmt.Sprintf("%.8x", sha256.Sum256([]byte(tablesText))); got != "0f246707d057b9ea" {
		t.Errorf("the sum of tables.txt is %s", got)
	}
	assigned, _ := Class("Assigned", false)
	unassigned, _ := Class("c_N", false)
	if !slices.Equal(assigned.Others(), unassigned) || !assigned.Has(0x1F6DC) || assigned.Has(0x1FAE9) {
		t.Error("want the characters of Unicode 15 to be assigned, and no others")
	}
}

func TestOnlyQuotesDifferFromPackageFmt(t *testing.T) {
	const s = "é\U0001FAE9\xff\n\"x"
	err := Errorf("%q %.2q %s %3v %d: %w", s, []byte(s), s, "a", 7, io.EOF)
	if want := `"é\U0001fae9\xff\n\"x" "é\U0001fae9" ` + s + "   a 7: EOF"; err.Error() != want || !errors.Is(err, io.EOF) {
		t.Errorf("got %s, want %s", err, want)
	}
}
