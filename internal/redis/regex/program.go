package regex

import (
	"bytes"
	"regexp/syntax"
	"slices"
	"unicode/utf16"
	"unicode/utf8"
)

// Program is a compiled expression. Only one goroutine may use it at a time.
type Program struct {
	states   []syntax.Inst
	start    uint32
	anchored bool   // a match begins at the beginning of the text
	prefix   []byte // each match begins with it. If the program is anchored, start is the state after it

	visited      []int // for each state, the last step that has reached it
	step         int
	active, next []uint32
}

// Compile returns the program of an expression.
func (t Tree) Compile() *Program {
	code, _ := syntax.Compile(t.root.withAllCases().Simplify()) // it has no errors
	p := &Program{states: code.Inst, start: uint32(code.Start), visited: make([]int, len(code.Inst))}
	if p.anchored = code.StartCond()&syntax.EmptyBeginText != 0; !p.anchored {
		prefix, _ := code.Prefix()
		p.prefix = []byte(prefix)
	} else if letters, after := p.firstLetters(); !slices.ContainsFunc(letters, utf16.IsSurrogate) || isOnePass(code) {
		p.prefix, p.start = []byte(string(letters)), after
	}
	return p
}

// withAllCases returns a node for package syntax. If case is ignored, its letters become classes, so no table of Go is read.
func (n *node) withAllCases() *syntax.Regexp {
	out := &syntax.Regexp{Op: n.op, Flags: n.flags & syntax.NonGreedy, Min: n.min, Max: n.max, Rune: n.letters}
	switch {
	case n.op == syntax.OpCharClass:
		out.Rune = make([]rune, 0, n.bounds())
		for _, in := range n.set {
			out.Rune = append(out.Rune, in.First, in.Last)
		}
	case n.op == syntax.OpLiteral && n.ignoresCase():
		out.Op, out.Rune = syntax.OpConcat, nil
		for i, c := range n.letters {
			letter := node{op: syntax.OpLiteral, letters: n.letters[i : i+1]}
			if cases := appendRange(nil, c, c, n.flags); len(cases) > 1 {
				letter = node{op: syntax.OpCharClass, set: tidy(cases)}
			}
			out.Sub = append(out.Sub, letter.withAllCases())
		}
	}
	for _, part := range n.parts {
		out.Sub = append(out.Sub, part.withAllCases())
	}
	return out
}

// firstLetters returns the letters that follow a ^ at the start, and the state after them. U+FFFD ends them: it also matches invalid bytes.
func (p *Program) firstLetters() (letters []rune, after uint32) {
	first := &p.states[p.start]
	if first.Op != syntax.InstEmptyWidth || syntax.EmptyOp(first.Arg) != syntax.EmptyBeginText {
		return nil, p.start
	}
	for after = first.Out; p.states[after].Op == syntax.InstNop; {
		after = p.states[after].Out
	}
	for s := &p.states[after]; len(s.Rune) == 1 && s.Rune[0] != utf8.RuneError; s = &p.states[after] {
		letters, after = append(letters, s.Rune[0]), s.Out
	}
	return letters, after
}

// Match reports whether a text contains a match. It follows all possible states at once, one character at a time.
func (p *Program) Match(text []byte) bool {
	before := rune(-1)
	p.active = p.active[:0]
	if p.anchored {
		if !bytes.HasPrefix(text, p.prefix) {
			return false
		}
		if len(p.prefix) > 0 {
			before, _ = utf8.DecodeLastRune(p.prefix)
		}
		text, p.active = text[len(p.prefix):], append(p.active, p.start)
	}
	for {
		if len(p.active) == 0 && len(p.prefix) > 0 && !p.anchored {
			skipped := bytes.Index(text, p.prefix)
			if skipped < 0 {
				return false
			}
			text = text[skipped:]
		}
		if !p.anchored {
			p.active = append(p.active, p.start)
		}
		c, size := utf8.DecodeRune(text)
		if size == 0 {
			c = -1
		}
		if p.advance(before, c) {
			return true
		}
		if size == 0 || p.anchored && len(p.active) == 0 {
			return false
		}
		before, text = c, text[size:]
	}
}

// advance moves the active states over the character c, unless a match ends before it. -1 stands for either end of the text.
func (p *Program) advance(before, c rune) (matched bool) {
	p.step++
	todo, next := p.active, p.next[:0]
	for len(todo) > 0 {
		at := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		for p.visited[at] != p.step {
			p.visited[at] = p.step
			switch s := &p.states[at]; s.Op {
			case syntax.InstMatch:
				return true
			case syntax.InstAlt:
				todo, at = append(todo, s.Arg), s.Out
			case syntax.InstNop, syntax.InstCapture:
				at = s.Out
			case syntax.InstEmptyWidth:
				if s.MatchEmptyWidth(before, c) {
					at = s.Out
				}
			case syntax.InstRune1:
				if s.Rune[0] == c {
					next = append(next, s.Out)
				}
			default:
				if s.MatchRune(c) {
					next = append(next, s.Out)
				}
			}
		}
	}
	p.active, p.next = next, todo
	return false
}
