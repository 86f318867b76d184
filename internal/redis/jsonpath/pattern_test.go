package jsonpath

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

// A filter selects the values that a write changes, and a pattern with many states can exceed the limit of work. So the syntax of
// regular expressions is part of the format. A change needs a rule of the next one.
func TestRegularExpressionsArePartOfTheFormat(t *testing.T) {
	const invalid = 0
	for source, want := range map[string]int{
		``: 1, `abc`: 3, `^a$`: 4, `a|b`: 1, `ab|cd`: 5, `abc|abd`: 4, `a*?`: 2, `a{3}`: 6, `a{2,5}`: 10, `a{,2}`: 5, `(a?){1000}b`: 4002,
		`(?i)straße`: 6, `(?P<n>a)`: 2, `(?<n>a)`: 2, `\Qa.\E`: 2, `\d\b\z`: 4, `[[:alpha:]]`: 1, `\x{10FFFF}`: 1,
		`\pL`: 1, `\p{Letter}`: 1, `\p{Greek}`: 1, `\p{greek}`: 1, `\p{Assigned}`: 1, `\p{Kawi}`: 1,
		`(?i)Μαΐου`: 5, `(?i)(?:ɤabc|Ɤabc){1000}`: 10_000,
		`(?:x[ɠ-ɰ]|x(?i:[13]))y|x[13ɠ-ɰ]z`: 9, `(?:x[ɠ-ɰ]|x[13])y|x[13ɠ-ɰ]z`: 5,

		`(`: invalid, `[b-a]`: invalid, `a{1001}`: invalid, `(a{100}){100}`: invalid, `a++`: invalid, `(a)\1`: invalid,
		`(?=a)`: invalid, `(?<=a)b`: invalid, `(?>a)`: invalid, `(?x)a`: invalid, `\C`: invalid, `\Z`: invalid, `\u0061`: invalid,
		`\p{Garay}`: invalid, `\p{Old_Italic}`: invalid, `\p{Script=Greek}`: invalid, `\p{Emoji}`: invalid,
	} {
		d := jsondoc.Open(nil, nil, &jsontext.Meter{Left: jsontext.MaxWork})
		w := walker{doc: &d}
		if p := w.compile(source); p.states != want || (p.program == nil) != (want == invalid) {
			t.Errorf("%s has %d states, want %d; it is valid: %t", source, p.states, want, p.program != nil)
		}
	}
}

// Nothing within {0} counts towards the parser's limit of repetitions, so the states of such an expression can have any number.
func TestNestedCountsGainNoWork(t *testing.T) {
	for depth := 2; depth < 30; depth++ {
		source := strings.Repeat("(?:(?:", depth) + "a" + strings.Repeat("){1000}){0}", depth)
		meter := jsontext.Meter{Left: jsontext.MaxWork}
		d := jsondoc.Open(nil, nil, &meter)
		if p := (&walker{doc: &d}).compile(source); p.program != nil || meter.Err() == nil {
			t.Errorf("%d counts leave the work %d", depth, meter.Left)
		}
	}
}
