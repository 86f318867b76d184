package regex

import (
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf8"
)

var (
	namedGroup = regexp.MustCompile(`^\(\?P?<\w+>`)
	flagGroup  = regexp.MustCompile(`^\(\?([imsU]*)(?:-([imsU]+))?([:)])`)
	counts     = regexp.MustCompile(`^\{(0|[1-9]\d*)(,(0|[1-9]\d*)?)?\}`)
	numeric    = regexp.MustCompile(`^\\(?:(0[0-7]{0,2}|[1-7][0-7]{1,2})|x([[:xdigit:]]{2})|x\{([[:xdigit:]]+)\})`)

	repetitions = map[byte]syntax.Op{'*': syntax.OpStar, '+': syntax.OpPlus, '?': syntax.OpQuest}
	assertions  = map[byte]syntax.Op{'A': syntax.OpBeginText, 'z': syntax.OpEndText, 'b': syntax.OpWordBoundary, 'B': syntax.OpNoWordBoundary}
	flagLetters = map[rune]syntax.Flags{'i': syntax.FoldCase, 'm': multiLine, 's': syntax.DotNL, 'U': syntax.NonGreedy}
)

// multiLine is the flag (?m). Package syntax has only its opposite.
const multiLine syntax.Flags = 1 << 15

// parser reads the tokens of an expression, and passes them to its builder.
type parser struct {
	builder
	rest    string
	invalid bool
}

// Parse returns the tree of an expression. ok is false if the expression is invalid.
func Parse(source string) (t Tree, ok bool) {
	p := parser{rest: source, invalid: !utf8.ValidString(source)}
	p.open = []*group{{}}
	for repeated := false; p.rest != "" && !p.invalid && !p.exceeded; {
		if p.repetition() {
			p.invalid, repeated = p.invalid || repeated, true // a++ has another meaning in Perl
		} else {
			p.token()
			repeated = false
		}
	}
	if p.invalid || p.exceeded || len(p.open) > 1 {
		return Tree{}, false
	}
	root := p.alternatives()
	return Tree{root, p.groups}, !p.exceeded && root.height() <= maxHeight
}

// skip reads a token if it comes next.
func (p *parser) skip(token string) (found bool) {
	p.rest, found = strings.CutPrefix(p.rest, token)
	return found
}

// read is like skip, and returns the groups of the token, or nil.
func (p *parser) read(token *regexp.Regexp) []string {
	m := token.FindStringSubmatch(p.rest)
	if m != nil {
		p.rest = p.rest[len(m[0]):]
	}
	return m
}

// repetition reads a token such as * or {2,5}?, if one comes next.
func (p *parser) repetition() (found bool) {
	var least, most int
	op, found := repetitions[p.rest[0]]
	if found {
		p.rest = p.rest[1:]
	} else if m := p.read(counts); m == nil {
		return false
	} else {
		op = syntax.OpRepeat
		least, _ = strconv.Atoi(m[1]) // too many digits give the largest number
		switch most, _ = strconv.Atoi(m[3]); m[2] {
		case "":
			most = least
		case ",":
			most = -1
		}
	}
	lazy := p.skip("?")
	p.invalid = max(least, most) > maxRepeats || most >= 0 && least > most || !p.repeat(op, least, most, lazy)
	return true
}

func (p *parser) token() {
	switch {
	case p.rest[0] == '(':
		p.opening()
	case p.skip(")"):
		p.invalid = !p.end()
	case p.skip("|"):
		p.bar()
	case p.skip("^"):
		p.leafByFlag(multiLine, syntax.OpBeginLine, syntax.OpBeginText)
	case p.skip("$"):
		p.leafByFlag(multiLine, syntax.OpEndLine, syntax.OpEndText)
	case p.skip("."):
		p.leafByFlag(syntax.DotNL, syntax.OpAnyChar, syntax.OpAnyCharNotNL)
	case p.skip("["):
		p.class(p.brackets())
	case p.skip(`\Q`):
		var quoted string
		quoted, p.rest, _ = strings.Cut(p.rest, `\E`)
		for _, c := range quoted {
			p.letter(c)
		}
	case len(p.rest) > 1 && p.rest[0] == '\\' && assertions[p.rest[1]] != 0:
		p.leaf(assertions[p.rest[1]])
		p.rest = p.rest[2:]
	default:
		if set, found := p.escapedClass(); found {
			p.class(set)
		} else {
			p.letter(p.character())
		}
	}
}

func (p *parser) leafByFlag(flag syntax.Flags, with, without syntax.Op) {
	if p.flags&flag != 0 {
		p.leaf(with)
	} else {
		p.leaf(without)
	}
}

// opening reads "(", "(?P<name>", "(?flags:" or "(?flags)". The last one opens no group.
func (p *parser) opening() {
	m := p.read(flagGroup)
	if m == nil {
		if p.read(namedGroup) == nil {
			p.skip("(") // a ? after it has nothing to repeat, and is invalid
		}
		p.begin(true)
		return
	}
	if m[3] == ":" {
		p.begin(false)
	}
	for _, on := range m[1] {
		p.flags |= flagLetters[on]
	}
	for _, off := range m[2] {
		p.flags &^= flagLetters[off]
	}
}

// character reads a character, or an escape that stands for one.
func (p *parser) character() rune {
	if !strings.HasPrefix(p.rest, `\`) {
		return p.next()
	}
	if m := p.read(numeric); m != nil {
		code, err := strconv.ParseInt(m[1], 8, 32)
		if m[1] == "" {
			code, err = strconv.ParseInt(m[2]+m[3], 16, 32)
		}
		p.invalid = p.invalid || err != nil || code > utf8.MaxRune
		return rune(min(code, utf8.MaxRune))
	}
	p.skip(`\`)
	c := p.next()
	if i := strings.IndexRune("afnrtv", c); i >= 0 {
		return rune("\a\f\n\r\t\v"[i])
	}
	p.invalid = p.invalid || c >= utf8.RuneSelf || c != '_' && syntax.IsWordChar(c)
	return c
}

// next reads one character as it stands. The expression must have one.
func (p *parser) next() rune {
	c, size := utf8.DecodeRuneInString(p.rest)
	p.rest, p.invalid = p.rest[size:], p.invalid || size == 0
	return c
}
