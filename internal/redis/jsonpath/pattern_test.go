package jsonpath

import (
	"testing"
	"unicode"

	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

// A filter decides what a write changes, and the states of a pattern decide whether it exceeds its work. So Go's tables of Unicode and
// its syntax of regular expressions are part of the format.
//
// If this test fails with a new release of Go, replicas built with it would diverge from the others. Do not just update the test: stay
// with the older Go, or keep the old behaviour for the released formats (with a copy of the old tables and parser) and make the new one
// a rule of the next format.
func TestRegularExpressionsArePartOfTheFormat(t *testing.T) {
	if unicode.Version != "15.0.0" {
		t.Errorf("Go has Unicode %s", unicode.Version)
	}
	const invalid = 0
	for source, want := range map[string]int{
		``: 1, `abc`: 3, `^a$`: 4, `a|b`: 1, `ab|cd`: 5, `abc|abd`: 4, `a*?`: 2, `a{3}`: 6, `a{2,5}`: 10, `a{,2}`: 5, `(a?){1000}b`: 4002,
		`(?i)straße`: 6, `(?P<n>a)`: 2, `(?<n>a)`: 2, `\Qa.\E`: 2, `\d\b\z`: 4, `[[:alpha:]]`: 1, `\x{10FFFF}`: 1,
		`\pL`: 1, `\p{Letter}`: 1, `\p{Greek}`: 1, `\p{greek}`: 1, `\p{Assigned}`: 1, `\p{Kawi}`: 1,

		`(`: invalid, `[b-a]`: invalid, `a{1001}`: invalid, `(a{100}){100}`: invalid, `a++`: invalid, `(a)\1`: invalid,
		`(?=a)`: invalid, `(?<=a)b`: invalid, `(?>a)`: invalid, `(?x)a`: invalid, `\C`: invalid, `\Z`: invalid, `\u0061`: invalid,
		`\p{Garay}`: invalid, `\p{Script=Greek}`: invalid, `\p{Emoji}`: invalid,
	} {
		d := jsondoc.Open(nil, nil, &jsontext.Meter{Left: jsontext.MaxWork})
		w := walker{doc: &d}
		if p := w.compile(source); p.states != want || (p.regexp == nil) != (want == invalid) {
			t.Errorf("%s has %d states, want %d; it is valid: %t", source, p.states, want, p.regexp != nil)
		}
	}
}
