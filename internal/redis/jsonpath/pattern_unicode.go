package jsonpath

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/base/unicode15"
)

// The parts of a regular expression. Of several alternatives, the first one wins.
const (
	namedClass = `\\[pP](?:\{[^}]*\}?|.)`
	asciiClass = `\[:\^?[a-z]+:\]|\\[dDsSwW]`
	escape     = `\\x\{[^}]*\}?|\\x..|\\[0-7]{1,3}|\\.`
)

var (
	// mayReadTables finds a named class, a numeric escape or a character beyond ASCII.
	mayReadTables = regexp.MustCompile(`\\[pPx0-7]|[^[:ascii:]]`)

	nextToken  = regexp.MustCompile(`(?s)^(?:\\Q.*?(?:\\E|$)|\(\?[imsU-]*[:)]|\[\^?|` + namedClass + `|` + escape + `|.)`)
	nextMember = regexp.MustCompile(`(?s)^(?:(` + asciiClass + `)|(` + namedClass + `)|(` + escape + `|.)(?:-(` + escape + `|[^\]]))?)`)
)

// inUnicode15 rewrites an expression, so that it does not depend on Go's tables of Unicode. Each named class becomes a list of
// ranges from Unicode 15, and a swap hides the cases that have been added since. The result tests strings with the same swap.
//
// An invalid expression fails here, or stays invalid. A valid one has the matches of Go 1.26, and nearly always its states. They can differ
// where the parser counts its own nodes and ranges: at its limits of size, and when it merges classes with and without (?i).
func inUnicode15(source string) (rewritten string, s swap, ok bool) {
	if !mayReadTables.MatchString(source) {
		return source, 0, true
	}
	r := rewriter{rest: source, swap: swapFor(source), invalid: !utf8.ValidString(source), alternatives: strings.Contains(source, "|")}
	for r.rest != "" && !r.invalid {
		r.token()
	}
	return string(r.out), r.swap, !r.invalid
}

type rewriter struct {
	swap       swap
	rest       string
	out        []byte
	ignoreCase bool
	outside    []bool // ignoreCase before each open group
	invalid    bool

	alternatives bool              // the expression may have some
	ranges       []unicode15.Range // a buffer
}

// classMember is a part of a class: a class such as \w or [:alpha:], a class such as \pL, or a range.
type classMember struct {
	ascii, named string
	span         unicode15.Range
}

func (r *rewriter) token() {
	begin := r.rest
	token := nextToken.FindString(r.rest)
	r.rest = r.rest[len(token):]
	switch {
	case token[0] == '[':
		members := r.members()
		r.class(begin[:len(begin)-len(r.rest)], token, members)
	case isNamed(token):
		r.class(token, "[", []classMember{{named: token}})
	case strings.HasPrefix(token, `\Q`):
		r.write(strings.Map(r.swap.of, token))
	case token[0] == '(':
		r.open(token)
	case token == ")" && len(r.outside) > 0:
		r.ignoreCase, r.outside = r.outside[len(r.outside)-1], r.outside[:len(r.outside)-1]
		r.write(token)
	default:
		if c := character(token); r.swap.of(c) != c {
			token = string(r.swap.of(c))
		}
		r.write(token)
	}
}

func isNamed(token string) bool {
	return strings.HasPrefix(token, `\p`) || strings.HasPrefix(token, `\P`)
}

// open copies "(", "(?flags:" or "(?flags)". The last one opens no group.
func (r *rewriter) open(token string) {
	if !strings.HasSuffix(token, ")") {
		r.outside = append(r.outside, r.ignoreCase)
	}
	on, off, _ := strings.Cut(token, "-")
	r.ignoreCase = (r.ignoreCase || strings.Contains(on, "i")) && !strings.Contains(off, "i")
	r.write(token)
}

// members reads the members of a class in brackets, and the closing bracket. The first member may be "]".
func (r *rewriter) members() (members []classMember) {
	for closed := false; !closed && r.rest != ""; r.rest, closed = strings.CutPrefix(r.rest, "]") {
		m := nextMember.FindStringSubmatch(r.rest)
		ascii, named, first, last := m[1], m[2], m[3], m[4]
		if ascii == "" && strings.HasPrefix(r.rest, "[:") && strings.Contains(r.rest[2:], ":]") {
			r.invalid = true // the parser takes all up to ":]" for a name, also beyond the class
		}
		if last == "" {
			last = first
		}
		r.rest = r.rest[len(m[0]):]
		members = append(members, classMember{ascii, named, unicode15.Range{First: character(first), Last: character(last)}})
	}
	return members
}

// class rewrites a class with the given text. opening is "[" or "[^".
func (r *rewriter) class(text, opening string, members []classMember) {
	if _, err := syntax.Parse(text, syntax.Perl); err != nil {
		r.invalid = true
		return
	}
	if !r.ignoreCase || !slices.ContainsFunc(members, func(m classMember) bool { return m.named != "" }) {
		r.brackets(opening, members, false)
		return
	}
	// The parser must not add cases to a named class: it would add too many, and need milliseconds for that.
	begin := len(r.out)
	r.write("(?-i)")
	r.brackets(opening, members, true)
	if !r.alternatives {
		r.write("(?i)") // a repetition after this still applies to the class
		return
	}
	// To find equal beginnings of alternatives, the parser also compares the flag (?i) of classes. A class gets that flag back when it is
	// merged into an empty one.
	class := string(r.out[begin:])
	r.out = r.out[:begin]
	switch tree, _ := syntax.Parse(class, syntax.Perl); tree.Op { // the original was valid
	case syntax.OpAnyChar: // a merge would turn these two into a dot
		r.write(`\p{Any}`)
	case syntax.OpAnyCharNotNL:
		r.write(`[^\n]`)
	default:
		r.write(`(?:[^\x00-\x{10FFFF}]|` + class + `)`)
	}
}

// brackets writes a class. With addCases, it adds the other cases of its letters.
func (r *rewriter) brackets(opening string, members []classMember, addCases bool) {
	r.write(opening)
	empty := len(r.out)
	for _, m := range members {
		switch {
		case m.named != "":
			r.named(m.named)
		case m.ascii != "" && addCases:
			tree, _ := syntax.Parse("["+m.ascii+"]", syntax.Perl|syntax.FoldCase) // it was a part of a valid class
			for bounds := range slices.Chunk(tree.Rune, 2) {
				r.span(unicode15.Range{First: bounds[0], Last: bounds[1]})
			}
		case m.ascii != "":
			r.write(m.ascii)
		case addCases:
			for _, c := range unicode15.OtherCases(m.span) {
				r.bound(c)
			}
			fallthrough
		default:
			r.span(m.span)
		}
	}
	if len(r.out) == empty {
		r.write(`\P{Any}`) // brackets must have a member
	}
	r.write("]")
}

// named writes the members of a class such as \pL, \P{Greek} or \p{^Lu}.
func (r *rewriter) named(class string) {
	name, negated := strings.CutPrefix(strings.Trim(class[2:], "{}"), "^")
	members, exists := unicode15.Class(name, r.ignoreCase)
	r.invalid = r.invalid || !exists
	if negated != (class[1] == 'P') {
		members = members.Others()
	}
	for _, in := range members {
		r.span(in)
	}
}

// span writes a range, after the swap.
func (r *rewriter) span(all unicode15.Range) {
	r.ranges = r.swap.appendRanges(r.ranges[:0], all)
	for _, in := range r.ranges {
		if r.bound(in.First); in.Last != in.First {
			r.write("-")
			r.bound(in.Last)
		}
	}
}

func (r *rewriter) bound(c rune) {
	if c < utf8.RuneSelf || utf16.IsSurrogate(c) {
		r.write(`\x{` + strconv.FormatInt(int64(c), 16) + `}`)
	} else {
		r.out = utf8.AppendRune(r.out, c)
	}
}

func (r *rewriter) write(s string) { r.out = append(r.out, s...) }

// character returns the character that a token stands for, or 0 for an invalid escape, or one such as \b or \d.
func character(token string) rune {
	if c, _ := utf8.DecodeRuneInString(token); c != '\\' {
		return c
	}
	if tree, err := syntax.Parse(token, syntax.Perl); err == nil && tree.Op == syntax.OpLiteral {
		return tree.Rune[0]
	}
	return 0
}
