package lua

import "sync"

// Literals calls fn with each string literal of a text, up to the first malformed token.
func Literals(text string, fn func(literal string)) {
	defer func() {
		switch e := recover().(type) {
		case nil, *Error:
		default:
			panic(e)
		}
	}()
	s := scanner{text: text, line: 1, lastLine: 1}
	for s.next(); s.kind != tokenEnds; s.next() {
		if s.kind == tokenString {
			fn(s.str)
		}
	}
}

// HasLiteral knows the first MaxLiterals different literals of at most MaxLiteral bytes.
const MaxLiterals, MaxLiteral = 512, 1024

// HasLiteral reports whether a string is a literal in the text of the program.
func (p *Program) HasLiteral(s []byte) bool { return p.literals()[string(s)] }

// lazyLiterals returns a function that scans a text at its first call. Few programs need that.
func lazyLiterals(text string) func() map[string]bool {
	return sync.OnceValue(func() map[string]bool {
		set := map[string]bool{}
		Literals(text, func(literal string) {
			if len(literal) <= MaxLiteral && len(set) < MaxLiterals {
				set[literal] = true
			}
		})
		return set
	})
}
