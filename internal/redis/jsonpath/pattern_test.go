package jsonpath

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

// A filter selects the values that a write changes, and a pattern with many states can exceed the limit of work. So Go's syntax of
// regular expressions is part of the format.
//
// If this test fails with a new release of Go, replicas built with it would diverge from the others. Do not just update the test:
// keep the old behaviour, as inUnicode15 does.
func TestRegularExpressionsArePartOfTheFormat(t *testing.T) {
	const invalid = 0
	for source, want := range map[string]int{
		``: 1, `abc`: 3, `^a$`: 4, `a|b`: 1, `ab|cd`: 5, `abc|abd`: 4, `a*?`: 2, `a{3}`: 6, `a{2,5}`: 10, `a{,2}`: 5, `(a?){1000}b`: 4002,
		`(?i)straße`: 6, `(?P<n>a)`: 2, `(?<n>a)`: 2, `\Qa.\E`: 2, `\d\b\z`: 4, `[[:alpha:]]`: 1, `\x{10FFFF}`: 1,
		`\pL`: 1, `\p{Letter}`: 1, `\p{Greek}`: 1, `\p{greek}`: 1, `\p{Assigned}`: 1, `\p{Kawi}`: 1,
		`(?i)Μαΐου`: 5, `(?i)(?:ɤabc|Ɤabc){1000}`: 10_000,

		`(`: invalid, `[b-a]`: invalid, `a{1001}`: invalid, `(a{100}){100}`: invalid, `a++`: invalid, `(a)\1`: invalid,
		`(?=a)`: invalid, `(?<=a)b`: invalid, `(?>a)`: invalid, `(?x)a`: invalid, `\C`: invalid, `\Z`: invalid, `\u0061`: invalid,
		`\p{Garay}`: invalid, `\p{Old_Italic}`: invalid, `\p{Script=Greek}`: invalid, `\p{Emoji}`: invalid,
	} {
		d := jsondoc.Open(nil, nil, &jsontext.Meter{Left: jsontext.MaxWork})
		w := walker{doc: &d}
		if p := w.compile(source); p.states != want || (p.regexp == nil) != (want == invalid) {
			t.Errorf("%s has %d states, want %d; it is valid: %t", source, p.states, want, p.regexp != nil)
		}
	}
}

// Replicas of format 3 have one-pass programs where this version saves their memory. Both must delete the same values.
func TestASmallerProgramMatchesAlike(t *testing.T) {
	tokens := strings.Fields(`a b K é . ^ $ | ( ) (?: (?i) (?m) (?s) * + ? {2} {0,2} [ab] [^a] \pL \b \B \n \Q \E \x{D800} [\x{D800}] \x{FFFD}`)
	letters := []string{"a", "b", "k", "\u212a", "é", " ", "\n", "\ufffd"}
	chance := rand.New(rand.NewPCG(1, 2))
	draw := func(from []string, most int) (s string) {
		for range chance.IntN(most + 1) {
			s += from[chance.IntN(len(from))]
		}
		return s
	}
	for range 5000 {
		inner := draw(tokens, 6)
		for _, source := range []string{inner, "^" + inner, "^(?:" + inner + ")$"} {
			plain, err := regexp.Compile(source)
			if err != nil {
				continue
			}
			d := jsondoc.Open(nil, nil, &jsontext.Meter{Left: jsontext.MaxWork})
			smaller := (&walker{doc: &d, onePass: maxOnePass + 1}).compile(source)
			for range 30 {
				if s := draw(letters, 3); smaller.matches([]byte(s)) != plain.MatchString(s) {
					t.Fatalf("%s and %s differ for %q", smaller.regexp, plain, s)
				}
			}
		}
	}
}
