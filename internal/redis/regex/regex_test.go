package regex

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

// drawExpression returns an expression of a few kinds of atoms, so that its alternatives often begin alike.
func drawExpression(chance *rand.Rand) string {
	atoms := strings.Fields(`a a b b ab abb A k 0 ɤ Ɤ [aA] [a] [ab] [Āā] [ɐ-ɯ] \d \W . (?s:.) [^\n] [\s\S] \pN \P{Any} [[:^upper:]]
		(?i) (?-i) (?s) (?m) (?U) ^ $ \b \B () (?:) \x{D800} [\x{D800}] \x{FFFD} \n a{2} .{2}?`)
	few := make([]string, 1+chance.IntN(4))
	for i := range few {
		few[i] = atoms[chance.IntN(len(atoms))]
	}
	after := strings.Split(",,,,,|,|,|,*,+,?,*?,{0},{1},{2},*|", ",")
	var draw func(depth int) string
	draw = func(depth int) (s string) {
		for range chance.IntN(6) {
			if depth > 0 && chance.IntN(4) == 0 {
				s += [...]string{"(", "(?:", "(?i:"}[chance.IntN(3)] + draw(depth-1) + ")"
			} else {
				s += few[chance.IntN(len(few))]
			}
			s += after[chance.IntN(len(after))]
		}
		return s
	}
	return fmt.Sprintf([...]string{"%s", "(?i)%s", "^%s", "^(?:%s)$", `^\x{D800}(?:%s)$`}[chance.IntN(5)], draw(chance.IntN(3)))
}

// The expected sum comes from package regexp of Go 1.26. If this test fails with a new release of Go, do not update the sum:
// replicas built with that release would diverge from the others.
func TestMatchesAreThoseOfGo126(t *testing.T) {
	letters := []string{"a", "a", "b", "b", "A", "\u212a", "0", "\n", "ɤ", "\uA7CB", "\ufffd", "\xff"}
	chance := rand.New(rand.NewPCG(7, 8))
	sum, matches := sha256.New(), 0
	for range 10_000 {
		source := drawExpression(chance)
		tree, valid := Parse(source)
		if fmt.Fprint(sum, source, valid); !valid {
			continue
		}
		p := tree.Compile()
		for i := range 20 {
			text := strings.Repeat("\ufffd", i%2)
			for range chance.IntN(4) {
				text += letters[chance.IntN(len(letters))]
			}
			matched := p.Match([]byte(text))
			if fmt.Fprint(sum, matched); matched {
				matches++
			}
		}
	}
	if got := fmt.Sprintf("%.8x", sum.Sum(nil)); got != "2c54950f44c0a55e" {
		t.Errorf("the sum is %s, with %d matches", got, matches)
	}
}

// Each number is the largest one with which Go 1.26 accepts the expression.
func TestTheLimitsAreThoseOfGo126(t *testing.T) {
	many := strings.Repeat
	for _, c := range []struct {
		name   string
		most   int
		source func(n int) string
	}{
		{"count", 1000, func(n int) string { return fmt.Sprintf("a{2,%d}", n) }},
		{"nested counts", 333, func(n int) string { return fmt.Sprintf("(a{%d}b){3,}", n) }},
		{"height", 996, func(n int) string { return many("(", n) + `(?i)ɤa+|Ɤb+` + many(")", n) }},
		{"bounds of classes", 3651, func(n int) string { return many("(?:", n) + `[\p{Lu}\p{Mn}\p{Cn}\p{Po}\p{Nd}\p{Ps}]` + many(")", n) }},
		{"letters", 2795, func(n int) string { return many("(?:", n) + many("a", 4000) + many(")", n) }},
		{"size", 3355, func(n int) string { return "(?:" + many("a", n) + "){1000}" }},
		{"nodes before a size counts", 3344, func(n int) string { return many(`\d`, n) + `(?i:\pL|ab)(?:` + many("a", 3400) + "){1000}b" }},
		{"letters that grow after their size", 3354, func(n int) string { return "(?:x{1000}){1}(?:" + many("a", 5000) + many(`\d`, n-1) + "){1000}" }},
	} {
		for n, want := range map[int]bool{c.most: true, c.most + 1: false} {
			if _, valid := Parse(c.source(n)); valid != want {
				t.Errorf("%s with %d: want it to be valid: %t", c.name, n, want)
			}
		}
	}
}

func TestASurrogateMatchesOnlyInAShortProgram(t *testing.T) {
	for n, want := range map[int]bool{994: true, 995: false} {
		letters := strings.Repeat("a", n)
		if tree, _ := Parse(`^\x{D800}` + letters + "$"); tree.Compile().Match([]byte("\ufffd"+letters)) != want {
			t.Errorf("with %d letters: want %t", n, want)
		}
	}
}

// Unicode has not changed the characters of ASCII, so package regexp has the same matches among them.
func FuzzParse(f *testing.F) {
	for _, source := range []string{
		`(?i)[^]a-c\pL[:digit:]-]+é`, `(a(?i)\Qɤ\\E*)|\P{^Lu}{2}`, `(?i:\x41[\101-\x{17f}])\pN`, `é[[:a]b:]`, `é)`, `[é`, `\p{L`, `é\`, `[\bé]`, `\ɤ`,
		`(?P<n>^A|\Ab){1,2}?\b1\z`, `(?ms-U:^.b|.\d$)`,
	} {
		f.Add(source, "Ab1")
	}
	f.Fuzz(func(t *testing.T, source, text string) {
		tree, valid := Parse(source)
		plain, err := regexp.Compile(source)
		if !valid && err == nil && strings.Contains(strings.ToLower(source), `\p{`) { // Unicode 15 lacks some names
			return
		}
		if valid != (err == nil) {
			t.Fatalf("%s is valid: %t, but package regexp says %v", source, valid, err)
		}
		text = strings.Map(func(r rune) rune { return r & 0x7f }, text)
		if valid && tree.Compile().Match([]byte(text)) != plain.MatchString(text) {
			t.Errorf("%s for %q: want %t", source, text, plain.MatchString(text))
		}
	})
}

func BenchmarkBesideRegexp(b *testing.B) {
	for name, source := range map[string]string{
		"word": "harbour", "any case": "(?i)harbour", "address": `^[\w.]+@\w+\.\w+$`, "choice": `(north|south|east)ern \d+`, "letters": `^[\pL ]+$`,
	} {
		tree, _ := Parse(source)
		ours, plain := tree.Compile(), regexp.MustCompile(source)
		run := func(what string, ours, plain func()) {
			for engine, f := range map[string]func(){"regex": ours, "regexp": plain} {
				b.Run(name+"/"+what+"/"+engine, func(b *testing.B) {
					for b.Loop() {
						f()
					}
				})
			}
		}
		run("compile", func() { tree, _ := Parse(source); tree.Compile() }, func() { regexp.MustCompile(source) })
		for _, text := range [][]byte{[]byte("ada.king@example.org"), []byte(strings.Repeat("the ships lie in a quiet bay ", 2000))} {
			run(fmt.Sprint(len(text), " bytes"), func() { ours.Match(text) }, func() { plain.Match(text) })
		}
	}
}
