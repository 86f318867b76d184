package jsonpath

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/base/unicode15"
)

// The parts of a valid regular expression. Of several alternatives, the first one wins.
const (
	namedClass = `\\[pP](?:\{[^}]*\}|.)`
	asciiClass = `\[:\^?[a-z]+:\]|\\[dDsSwW]`
	escape     = `\\x\{[^}]*\}|\\x..|\\[0-7]{1,3}|\\.`
)

var (
	// mayReadTables finds a named class, or flags before a character beyond ASCII.
	mayReadTables = regexp.MustCompile(`(?s)\\[pP]|\(\?.*(?:[^[:ascii:]]|\\[x0-7])`)

	nextToken  = regexp.MustCompile(`(?s)^(?:\\Q.*?(?:\\E|$)|\(\?[imsU-]*[:)]|\[\^?|` + namedClass + `|` + escape + `|.)`)
	nextMember = regexp.MustCompile(`(?s)^(?:(` + asciiClass + `)|(` + namedClass + `)|(` + escape + `|.)(?:-(` + escape + `|[^\]]))?)`)
)

// inUnicode15 rewrites a valid expression, so that its matches do not depend on Go's tables of Unicode. Each class becomes a list of
// ranges from Unicode 15. It fails if Unicode 15 lacks a named class.
//
// Under (?i), a letter that has gained a case since Unicode 15 becomes a class too. That splits its word, and adds states. So the cost is
// counted on a second text, in which a character without cases replaces the letter.
func inUnicode15(source string) (matching, counting string, ok bool) {
	if !mayReadTables.MatchString(source) {
		return source, source, true
	}
	r := rewriter{rest: source}
	matching = r.all()
	if counting = matching; r.splitWord {
		counting = (&rewriter{rest: source, counts: true}).all()
	}
	return matching, counting, !r.unknownClass
}

// unassignedPlanes moves a letter to where Unicode has no characters.
const unassignedPlanes = 0x40000

type rewriter struct {
	counts       bool // it writes the second text
	splitWord    bool
	rest         string
	out          strings.Builder
	ignoreCase   bool
	outside      []bool // ignoreCase before each open group
	unknownClass bool
}

func (r *rewriter) all() string {
	for r.rest != "" {
		r.token()
	}
	return r.out.String()
}

func (r *rewriter) token() {
	token := nextToken.FindString(r.rest)
	r.rest = r.rest[len(token):]
	switch {
	case token[0] == '[':
		r.brackets(token, r.members)
	case strings.HasPrefix(token, `\p`), strings.HasPrefix(token, `\P`):
		r.brackets("[", func() { r.named(token) })
	case strings.HasPrefix(token, `\Q`):
		r.out.WriteString(`\Q`)
		for _, c := range strings.TrimSuffix(token[2:], `\E`) {
			if r.needsItsCases(c) {
				r.out.WriteString(`\E`)
				r.letter(c)
				r.out.WriteString(`\Q`)
			} else {
				r.out.WriteRune(c)
			}
		}
		r.out.WriteString(`\E`)
	case token[0] == '(':
		r.open(token)
	case token == ")":
		r.ignoreCase, r.outside = r.outside[len(r.outside)-1], r.outside[:len(r.outside)-1]
		r.out.WriteString(token)
	default:
		if c := character(token); r.needsItsCases(c) {
			r.letter(c)
		} else {
			r.out.WriteString(token)
		}
	}
}

// open copies "(", "(?flags:" or "(?flags)". The last one opens no group.
func (r *rewriter) open(token string) {
	if !strings.HasSuffix(token, ")") {
		r.outside = append(r.outside, r.ignoreCase)
	}
	on, off, _ := strings.Cut(token, "-")
	r.ignoreCase = (r.ignoreCase || strings.Contains(on, "i")) && !strings.Contains(off, "i")
	r.out.WriteString(token)
}

// needsItsCases reports whether package regexp would match other cases of a letter than Unicode 15 has.
func (r *rewriter) needsItsCases(c rune) bool {
	if !r.ignoreCase {
		return false
	}
	others := unicode15.OtherCases(unicode15.Range{First: c, Last: c})
	for other := unicode.SimpleFold(c); other != c; other = unicode.SimpleFold(other) {
		if !slices.Contains(others, other) {
			return true
		}
	}
	return false
}

// letter writes a letter that needs its cases.
func (r *rewriter) letter(c rune) {
	if r.splitWord = true; r.counts {
		r.out.WriteRune(c + unassignedPlanes)
	} else {
		r.brackets("[", func() { r.span(c, c) })
	}
}

// brackets writes a class to which package regexp adds no cases. A repetition after the closing (?i) still applies to the class.
func (r *rewriter) brackets(opening string, members func()) {
	if r.ignoreCase {
		r.out.WriteString("(?-i)")
		defer r.out.WriteString("(?i)")
	}
	r.out.WriteString(opening)
	empty := r.out.Len()
	if members(); r.out.Len() == empty {
		r.out.WriteString(`\P{Any}`) // brackets must have a member
	}
	r.out.WriteByte(']')
}

// members rewrites the members of a class in brackets, and skips the closing bracket. The first member may be "]".
func (r *rewriter) members() {
	for closed := false; !closed; r.rest, closed = strings.CutPrefix(r.rest, "]") {
		m := nextMember.FindStringSubmatch(r.rest)
		r.rest = r.rest[len(m[0]):]
		switch ascii, named, first, last := m[1], m[2], m[3], m[4]; {
		case ascii != "":
			r.ascii(ascii)
		case named != "":
			r.named(named)
		case last != "":
			r.span(character(first), character(last))
		default:
			r.span(character(first), character(first))
		}
	}
}

// ascii writes the members of a class such as \w or [:alpha:].
func (r *rewriter) ascii(class string) {
	flags := syntax.Perl
	if r.ignoreCase {
		flags |= syntax.FoldCase
	}
	tree, _ := syntax.Parse("["+class+"]", flags) // it was a part of a valid expression
	for bounds := range slices.Chunk(tree.Rune, 2) {
		r.write(bounds[0], bounds[1])
	}
}

// named writes the members of a class such as \pL, \P{Greek} or \p{^Lu}.
func (r *rewriter) named(class string) {
	name, negated := strings.CutPrefix(strings.Trim(class[2:], "{}"), "^")
	members, exists := unicode15.Class(name, r.ignoreCase)
	r.unknownClass = r.unknownClass || !exists
	if negated != (class[1] == 'P') {
		members = members.Others()
	}
	for _, in := range members {
		r.write(in.First, in.Last)
	}
}

// span writes a range, with the other cases of its letters if case is ignored.
func (r *rewriter) span(first, last rune) {
	r.write(first, last)
	if r.ignoreCase {
		for _, c := range unicode15.OtherCases(unicode15.Range{First: first, Last: last}) {
			r.write(c, c)
		}
	}
}

func (r *rewriter) write(first, last rune) {
	if r.bound(first); last != first {
		r.out.WriteByte('-')
		r.bound(last)
	}
}

func (r *rewriter) bound(c rune) {
	if c < utf8.RuneSelf || utf16.IsSurrogate(c) {
		r.out.WriteString(`\x{` + strconv.FormatInt(int64(c), 16) + `}`)
	} else {
		r.out.WriteRune(c)
	}
}

// character returns the character that a token stands for, or 0 for an escape such as \b or \d.
func character(token string) rune {
	if c, _ := utf8.DecodeRuneInString(token); c != '\\' {
		return c
	}
	if tree, _ := syntax.Parse(token, syntax.Perl); tree.Op == syntax.OpLiteral { // it was a part of a valid expression
		return tree.Rune[0]
	}
	return 0
}
