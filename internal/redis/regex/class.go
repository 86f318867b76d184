package regex

import (
	"cmp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/unicode15"
)

// The classes of ASCII. Each pair of characters is a range.
var (
	perlClasses  = map[string]string{`\d`: "09", `\s`: "\t\n\f\r  ", `\w`: "09AZ__az"}
	posixClasses = map[string]string{
		"alnum": "09AZaz", "alpha": "AZaz", "ascii": "\x00\x7f", "blank": "\t\t  ", "cntrl": "\x00\x1f\x7f\x7f", "digit": "09", "graph": "!~",
		"lower": "az", "print": " ~", "punct": "!/:@[`{~", "space": "\t\r  ", "upper": "AZ", "word": "09AZ__az", "xdigit": "09AFaf",
	}
)

// brackets reads a class after its "[". Its first member may be "]".
func (p *parser) brackets() (set unicode15.Set) {
	negated := p.skip("^")
	for closed := false; !closed && !p.invalid; closed = p.skip("]") {
		set = append(set, p.member()...)
	}
	return negatedIf(negated, tidy(set))
}

// member reads a character, a range or a class within brackets.
func (p *parser) member() unicode15.Set {
	if set, found := p.escapedClass(); found {
		return set
	}
	if inner, found := strings.CutPrefix(p.rest, "[:"); found && strings.Contains(inner, ":]") {
		inner, p.rest, _ = strings.Cut(inner, ":]")
		name, negated := strings.CutPrefix(inner, "^")
		p.invalid = posixClasses[name] == ""
		return negatedIf(negated, p.ascii(posixClasses[name]))
	}
	first := p.character()
	last := first
	if !strings.HasPrefix(p.rest, "-]") && p.skip("-") {
		last = p.character()
	}
	p.invalid = p.invalid || last < first
	return appendRange(nil, first, max(first, last), p.flags)
}

// escapedClass reads a class such as \d, \W, \pL or \P{^Greek}, if one comes next.
func (p *parser) escapedClass() (set unicode15.Set, found bool) {
	if len(p.rest) < 2 || p.rest[0] != '\\' || !strings.ContainsRune("dDsSwWpP", rune(p.rest[1])) {
		return nil, false
	}
	escape := strings.ToLower(p.rest[:2])
	negated := !strings.HasPrefix(p.rest, escape)
	if p.rest = p.rest[2:]; escape != `\p` {
		return negatedIf(negated, p.ascii(perlClasses[escape])), true
	}
	name, closed := string(p.next()), true
	if name == "{" {
		name, p.rest, closed = strings.Cut(p.rest, "}")
	}
	name, again := strings.CutPrefix(name, "^")
	set, exists := unicode15.Class(name, p.flags&syntax.FoldCase != 0)
	p.invalid = p.invalid || !closed || !exists
	return negatedIf(negated != again, tidy(slices.Clone(set))), true
}

func (p *parser) ascii(ranges string) (set unicode15.Set) {
	for i := 0; i < len(ranges); i += 2 {
		set = appendRange(set, rune(ranges[i]), rune(ranges[i+1]), p.flags)
	}
	return tidy(set)
}

// appendRange appends a range, and its other cases if the flags ignore case. The result needs tidy.
func appendRange(set unicode15.Set, first, last rune, flags syntax.Flags) unicode15.Set {
	in := unicode15.Range{First: first, Last: last}
	if set = append(set, in); flags&syntax.FoldCase != 0 {
		for _, c := range unicode15.OtherCases(in) {
			set = append(set, unicode15.Range{First: c, Last: c})
		}
	}
	return set
}

// tidy sorts ranges in place, and joins them if they overlap or touch.
func tidy(set unicode15.Set) unicode15.Set {
	slices.SortFunc(set, func(a, b unicode15.Range) int { return cmp.Compare(a.First, b.First) })
	joined := set[:0]
	for _, in := range set {
		if last := len(joined) - 1; last >= 0 && in.First <= joined[last].Last+1 {
			joined[last].Last = max(joined[last].Last, in.Last)
		} else {
			joined = append(joined, in)
		}
	}
	return joined
}

func negatedIf(negated bool, set unicode15.Set) unicode15.Set {
	if negated {
		return set.Others()
	}
	return set
}
