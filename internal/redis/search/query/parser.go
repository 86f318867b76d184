package query

import (
	"cmp"
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/text"
)

// The bounds of a query.
const (
	// MaxLength is its length in bytes. Each use of a parameter adds the length of the value, and a vector 8 bytes for each dimension.
	// A number that is slow to convert adds slowNumberLength.
	MaxLength = 1 << 20
	// MaxNodes is the number of its words, tags, other clauses, and groups of them. A node takes about 200 bytes.
	MaxNodes = 1 << 15
	// MaxDepth is the number of parentheses, fields and signs - and ~ that may enclose each other. Libraries add a pair of parentheses
	// for each condition that they join. A tree is at most about three times as deep.
	MaxDepth = 512
	// MaxWeight is the highest product of the weights that apply to one node. It keeps scores finite.
	MaxWeight = 1e30
	// MaxDistances is the number of the distances that it may name.
	MaxDistances = 64
	// MaxDialect is the highest dialect.
	MaxDialect = 4

	// maxSlop is more than the words of any document.
	maxSlop = math.MaxInt32
)

// Options are the options of a command that change the meaning of its query.
type Options struct {
	// Dialect is from 1 to MaxDialect. 0 stands for 1.
	Dialect int
	// Params holds the values of PARAMS by their names.
	Params map[string]string
	// Verbatim gives no word a stem.
	Verbatim bool
	// Language is that of the stems, in any case. "" stands for that of the index.
	Language string
	// Slop and InOrder apply to every And that is no phrase. Any number of words may stand between its own if Slop is nil or negative.
	Slop    *int
	InOrder bool
}

// refusal is the whole text of an error reply. Where Redis has the same error, it begins with Redis's text, which has no code such as ERR.
type refusal string

func (r refusal) Error() string { return string(r) }

func refuse(format string, args ...any) error { return refusal(fmt.Sprintf(format, args...)) }

// Parse parses a query for an index. The text of an error is the whole error reply. Unless an option is wrong, it names an offset in the
// query, in bytes from 0.
func Parse(query string, x *schema.Index, o Options) (*Query, error) {
	dialect := cmp.Or(o.Dialect, 1)
	language, ok := schema.Language(cmp.Or(o.Language, x.Language))
	switch {
	case dialect < 1 || dialect > MaxDialect:
		return nil, refuse("DIALECT requires a non negative integer >=1 and <= %d", MaxDialect)
	case !ok:
		return nil, refuse("No such language: `%.64s` is not supported", o.Language)
	case len(query) > MaxLength:
		return nil, refuse("Query too large at offset %d: a query may have at most %[1]d bytes", MaxLength)
	}
	p := parser{
		Query:    &Query{index: x, dialect: dialect},
		options:  o,
		lexer:    lexer{query: query, index: x, dialect: dialect},
		length:   len(query),
		language: language,
	}
	p.parse()
	if p.err != nil {
		return nil, p.err
	}
	return p.Query, nil
}

// parser is a recursive-descent parser. Its first error drops the remaining tokens, which ends all its loops.
//
// A method that returns a nil node has read something without a meaning, such as a stop word.
type parser struct {
	*Query
	options Options
	lexer   lexer
	// token is the next one to be read. previous and following are its neighbours.
	previous, token, following token
	err                        error

	length, depth int
	lastWeight    token // is blamed if the weights are too high

	language string
	splitter *text.Splitter // is made for the first word, as is stemmer
	stemmer  *text.Stemmer
}

func (p *parser) parse() {
	p.token, p.following = p.lexer.next(), p.lexer.next()
	if p.token.kind != noToken {
		p.Filter = p.expression(p.wholeIndex(), inParentheses)
	}
	if p.token.kind == arrowToken {
		p.Nearest = p.nearest()
		p.Filter = cmp.Or(p.Filter, newNode(All))
	}
	if p.token.kind != noToken {
		p.expected("the end of the query")
	}
	if p.err == nil {
		p.Filter = cmp.Or(p.Filter, newNode(None))
		p.normalize(p.Filter, 1)
	}
}

// advance reads the next token.
func (p *parser) advance() token {
	t := p.token
	if t.kind != noToken {
		p.previous, p.token, p.following = t, p.following, p.lexer.next()
	}
	return t
}

// accept reads the next token if it has a kind, and reports whether it had.
func (p *parser) accept(kind tokenKind) bool {
	found := p.token.kind == kind
	if found {
		p.advance()
	}
	return found
}

// expect reads a token that must have a kind. what describes it for the error.
func (p *parser) expect(kind tokenKind, what string) token {
	if p.token.kind != kind {
		p.expected(what)
	}
	return p.advance()
}

// fail notes an error at a token, in the form of Redis's errors, which the details follow.
func (p *parser) fail(problem string, at token, details string, args ...any) {
	if p.err == nil {
		near := cmp.Or(at.source, p.previous.source)
		if at.kind == fieldToken {
			near = at.text
		}
		p.err = refuse("%s at offset %d near %.64s: %s", problem, at.offset, near, fmt.Sprintf(details, args...))
	}
	p.token, p.following = token{}, token{}
}

// The problems that several places report.
const (
	syntaxError = "Syntax error"
	tooLarge    = "Query too large"
	unsupported = "Unsupported syntax"
)

// expected fails at the next token.
func (p *parser) expected(what string) {
	switch p.token.kind {
	case patternToken:
		p.fail(unsupported, p.token, "wildcard patterns w'...' are not supported; use word*, *word or *word*")
	case '"':
		p.fail(syntaxError, p.token, "the quotation mark is not closed")
	default:
		p.fail(syntaxError, p.token, "expected %s", what)
	}
}

// needDialect2 fails in dialect 1.
func (p *parser) needDialect2(at token, what string) {
	if p.dialect == 1 {
		p.fail(syntaxError, at, "%s needs DIALECT 2", what)
	}
}

// node returns a new node, and counts it.
func (p *parser) node(kind Kind, children ...*Node) *Node {
	if p.nodes++; p.nodes > MaxNodes {
		p.fail(tooLarge, p.previous, "a query may have at most %d words, tags and other clauses", MaxNodes)
	}
	return newNode(kind, children...)
}

// lengthen counts bytes towards MaxLength, and reports whether the parser may go on.
func (p *parser) lengthen(at token, bytes int) bool {
	if p.length += bytes; p.length > MaxLength {
		p.fail(tooLarge, at, "a query may have at most %d bytes with the values of its parameters", MaxLength)
	}
	return p.err == nil
}

// param returns the value of the parameter that a token names.
func (p *parser) param(t token) string {
	p.needDialect2(t, "a parameter")
	value, ok := p.options.Params[t.text]
	if !ok {
		p.fail(fmt.Sprintf("No such parameter `%.64s`", t.text), t, "PARAMS lacks it")
	}
	return value
}

// literal returns the text of a token or the value of its parameter, with any backslashes.
func (p *parser) literal(t token) string {
	if !t.isParam {
		return t.text
	}
	value := p.param(t)
	if !p.lengthen(t, len(value)) {
		return ""
	}
	return value
}

// value reads a word, a number, a quoted text or a parameter, and returns it without escapes. what describes it for the error.
func (p *parser) value(what string) string {
	if !p.token.isValue() {
		p.expected(what)
	}
	return unescape(p.literal(p.advance()))
}
