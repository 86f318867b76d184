package jsonpath

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"regexp"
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
		if p, _ := compiled(c.source); p.regexp.MatchString(c.text) != c.want {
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
		for i := 0; p.regexp != nil && i < 2*len(letters); i++ {
			text := string(letters[i/2])
			for range i % 2 * (1 + chance.IntN(2)) {
				text += string(letters[chance.IntN(len(letters))])
			}
			if results = append(results, '0'); p.regexp.MatchString(text) {
				results[i], matches = '1', matches+1
			}
		}
		fmt.Fprintf(sum, "%s %d %d %s\n", source+closing, p.states, held, results)
	}
	if got := fmt.Sprintf("%x", sum.Sum(nil)[:8]); got != "d6af21271fa9ae6d" {
		t.Errorf("the sum is %s, with %d matches", got, matches)
	}
}

// Unicode has not changed the characters of ASCII, so the rewriting changes no match among them.
func FuzzInUnicode15(f *testing.F) {
	for _, source := range []string{`(?i)[^]a-c\pL[:digit:]-]+é`, `(a(?i)\Qɤ\\E*)|\P{^Lu}{2}`, `(?i:\x41[\101-\x{17f}])\pN`} {
		f.Add(source, "Ab1")
	}
	f.Fuzz(func(t *testing.T, source, text string) {
		plain, err := regexp.Compile(source)
		if err != nil {
			return
		}
		rewritten, _, ok := inUnicode15(source)
		text = strings.Map(func(r rune) rune { return r & 0x7f }, text)
		if ok && regexp.MustCompile(rewritten).MatchString(text) != plain.MatchString(text) {
			t.Errorf("%s and %s differ for %q", source, rewritten, text)
		}
	})
}
