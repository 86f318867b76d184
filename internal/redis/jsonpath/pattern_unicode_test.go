package jsonpath

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

func compiled(source string) (p pattern, held int) {
	d := jsondoc.Open(nil, nil, &jsontext.Meter{Left: jsontext.MaxWork})
	w := walker{doc: &d}
	return w.compile(source), w.held
}

// Each of these has the other result with Unicode 17.
func TestPatternsHaveUnicode15(t *testing.T) {
	for _, c := range []struct {
		source, text string
		want         bool
	}{
		{`\p{So}`, "\U0001FAE9", false},
		{`\p{Cn}`, "\U0001FAE9", true},
		{`^[^\pL]$`, "\U0002EBF0", true},
		{`\p{Ll}`, "\u0295", true},
		{`(?i)ɤ`, "\uA7CB", false},
		{`(?i)\Qaɤ\E`, "a\uA7CB", false},
		{`(?i)\633`, "\uA7DC", false},
		{`(?i:[ɐ-ɯ])`, "\uA7CB", false},
		{`(?i)[^\x{390}]`, "\u1FD3", true},
	} {
		if p, _ := compiled(c.source); p.program.Match([]byte(c.text)) != c.want {
			t.Errorf("%s for %+q: want %t", c.source, c.text, c.want)
		}
	}
}

// The expected sum comes from release 0.7.0, built with Go 1.26.
func TestPatternsMatchAsInFormat7(t *testing.T) {
	tokens := strings.Fields(`a k K é ɤ Ɤ ΐ \x{1FD3} \633 \x{10D50} \x41 . ^ $ | ( ) ) (?: (?P<i> (?i) (?i) (?i: (?-i) (?s-i: * + ? {2} {
		[ [ [^ ] ] ] - - a-z ɐ-ɯ \x{10D00}-\x{10D6F} [:upper:] [:^alpha:] [: \w \W \d \b \n \\ \] \Q \E \x{D800}
		\pL \PL \p{Lu} \P{Ll} \p{^Lu} \P{^So} \p{l_c} \p{Han} \p{greek} \p{Assigned} \p{Cs} \p{Zl} \p{Any} \P{Any} \p{ASCII} \p{Garay} \p{Old_Italic}`)
	letters := []rune("aAkK\u212aéÉɤ\uA7CBƛ\uA7DC\u0390\u1FD3\u0295\u0345\U00010D50\U00010D70\U0001FAE9\U0002EBF0\u2028\ufffd1-]\\\n")
	chance := rand.New(rand.NewPCG(3, 4))
	sum, matches := sha256.New(), 0
	for range 20_000 {
		source := [...]string{"", "(?i)", "^(?i)", "(?i)[", "["}[chance.IntN(5)]
		closing := strings.Repeat("]", strings.Count(source, "["))
		for range 1 + chance.IntN(5) {
			source += tokens[chance.IntN(len(tokens))]
		}
		p, held := compiled(source + closing)
		results := []byte{}
		for i := 0; p.program != nil && i < 2*len(letters); i++ {
			text := string(letters[i/2])
			for range i % 2 * (1 + chance.IntN(2)) {
				text += string(letters[chance.IntN(len(letters))])
			}
			if results = append(results, '0'); p.program.Match([]byte(text)) {
				results[i], matches = '1', matches+1
			}
		}
		fmt.Fprintf(sum, "%s %d %d %s\n", source+closing, p.states, held, results)
	}
	if got := fmt.Sprintf("%x", sum.Sum(nil)[:8]); got != "d6af21271fa9ae6d" {
		t.Errorf("the sum is %s, with %d matches", got, matches)
	}
}

// The parser merges letters, classes and alternatives by their cases. The expected sum comes from release 0.7.0, built with Go 1.26.
func TestAlternativesCostAsInFormat7(t *testing.T) {
	atoms := strings.Fields(`a A 0 ɤ Ɤ ΐ \x{1FD3} ꟓ \x{A7D2} \Qaɤ\E [aA] [ɤꟋ] [\x{1C89}-\x{1C8A}] [^ɤ] [ɐ-ɯ] [0-9] \d . (?s:.) [^\n] [\s\S]
		\pN \PL \p{Zl} \p{Braille} [⠀-⣿] \p{Any} [\pL\PL] [^\n\P{Any}] [^\W\pN] [ɤ\p{Lu}] [^\x00-\x{1C88}\x{1C8B}-\x{10FFFF}]
		\x{40050} [\x{40000}-\x{40060}] [\x{400C0}\x{400C1}] (?i) (?-i)`)
	letters := []rune("aA0ɤ\uA7CB\u0390\u1FD3\uA7D2\uA7D3\u1C89\u1C8A⠁\n\U00040050\U00040070\U000400C0\U00040100")
	chance := rand.New(rand.NewPCG(5, 6))
	var draw func(few []string, depth int) string
	draw = func(few []string, depth int) (s string) {
		for range 1 + chance.IntN(5) {
			if depth > 0 && chance.IntN(5) == 0 {
				s += [...]string{"(", "(?:", "(?i:", "(?-i:"}[chance.IntN(4)] + draw(few, depth-1) + ")"
			} else {
				s += few[chance.IntN(len(few))]
			}
			s += [...]string{"", "", "", "", "|", "|", "|", "{2}", "*"}[chance.IntN(9)]
		}
		return s
	}
	sum := sha256.New()
	for range 1500 {
		few := []string{atoms[chance.IntN(len(atoms))], atoms[chance.IntN(len(atoms))], atoms[chance.IntN(len(atoms))]}
		source := [...]string{"^(?:", "(?i)^(?:"}[chance.IntN(2)] + draw(few, 2) + ")$"
		p, held := compiled(source)
		fmt.Fprint(sum, source, p.states, held)
		for i := 0; p.program != nil && i < 3*len(letters); i++ {
			text := string(letters[i/3])
			for range i % 3 {
				text += string(letters[chance.IntN(len(letters))])
			}
			fmt.Fprint(sum, p.program.Match([]byte(text)))
		}
	}
	if got := fmt.Sprintf("%x", sum.Sum(nil)[:8]); got != "b34c91f9525d3915" {
		t.Errorf("the sum is %s", got)
	}
}

// The depths are those of release 0.7.0, built with Go 1.26.
func TestPatternsNestAsInFormat7(t *testing.T) {
	for inner, groups := range map[string]int{`(?i)aɤ`: 999, `(?i:a)[ɤꟋ]`: 998, `(?i)ɤa+|Ɤb+`: 996, `(?i)a\pL|b`: 997} {
		for depth, valid := range map[int]bool{groups: true, groups + 1: false} {
			if p, _ := compiled(strings.Repeat("(", depth) + inner + strings.Repeat(")", depth)); (p.program != nil) != valid {
				t.Errorf("%s in %d groups: want it to be valid: %t", inner, depth, valid)
			}
		}
	}
}
