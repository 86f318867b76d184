package regex

import (
	"regexp/syntax"
	"slices"

	"github.com/quorddb/quord/internal/base/unicode15"
)

// maxOnePass is the number of states from which no program counts as one-pass.
const maxOnePass = 1000

// isOnePass reports whether Go 1.26 takes an anchored program for one in which the next character decides every choice.
//
// Only such a program compares its first letters as bytes. No text has a surrogate such as \x{D800}, but its bytes are those of U+FFFD.
// So ^\x{D800} matches that character if the program is one-pass, and otherwise nothing.
func isOnePass(code *syntax.Prog) bool {
	if len(code.Inst) >= maxOnePass || !endsWithText(code.Inst) {
		return false
	}
	c := choices{states: slices.Clone(code.Inst), ahead: make([]lookahead, len(code.Inst)), starts: []uint32{uint32(code.Start)}}
	for at := range c.states {
		c.shorten(uint32(at))
	}
	for ; c.round < len(c.starts); c.round++ {
		if !c.decided(c.starts[c.round]) {
			return false
		}
	}
	return true
}

func isChoice(s syntax.Inst) bool { return s.Op == syntax.InstAlt }

// endsWithText reports whether each match ends with a $. A program without choices may also end with anything but another assertion.
func endsWithText(states []syntax.Inst) bool {
	chooses := slices.ContainsFunc(states, isChoice)
	return !slices.ContainsFunc(states, func(s syntax.Inst) bool {
		if states[s.Out].Op != syntax.InstMatch && (!isChoice(s) || states[s.Arg].Op != syntax.InstMatch) {
			return false
		}
		if s.Op == syntax.InstEmptyWidth {
			return syntax.EmptyOp(s.Arg) != syntax.EmptyEndText
		}
		return chooses
	})
}

// choices examines a program in rounds. Each begins at the start or after a character, and goes on to the next characters.
type choices struct {
	states []syntax.Inst
	ahead  []lookahead
	starts []uint32
	round  int
}

// lookahead tells which characters may come next at a state, and whether a match may end there.
type lookahead struct {
	characters unicode15.Set // it only grows
	count      int           // of the characters
	match      bool
	rounds     int // the number of rounds that had begun at the last visit
}

// shorten rewrites a choice between a state and a second choice, if that one leads back to it or to the same state.
func (c *choices) shorten(at uint32) {
	outer := &c.states[at]
	if !isChoice(*outer) || isChoice(c.states[outer.Out]) == isChoice(c.states[outer.Arg]) {
		return
	}
	toInner, plain := &outer.Arg, outer.Out
	if isChoice(c.states[plain]) {
		toInner, plain = &outer.Out, outer.Arg
	}
	switch inner := &c.states[*toInner]; {
	case inner.Out == at, inner.Out == plain && inner.Arg != at:
		inner.Out = plain
		*toInner = inner.Arg
	case inner.Arg == at:
		inner.Arg = plain
		*toInner = inner.Out
	}
}

// decided sets the lookahead of a state, and reports whether the next character decides all choices from there on.
func (c *choices) decided(at uint32) bool {
	s, ahead := &c.states[at], &c.ahead[at]
	if ahead.rounds > c.round {
		return true
	}
	firstVisit := ahead.rounds == 0
	switch ahead.rounds = c.round + 1; s.Op {
	case syntax.InstMatch:
		ahead.match = true
	case syntax.InstNop, syntax.InstCapture, syntax.InstEmptyWidth:
		ok := c.decided(s.Out)
		*ahead = c.ahead[s.Out]
		return ok
	case syntax.InstAlt:
		if !c.decided(s.Out) || !c.decided(s.Arg) {
			return false
		}
		one, other := c.ahead[s.Out], c.ahead[s.Arg]
		if other.match {
			s.Out, s.Arg = s.Arg, s.Out
		}
		if ahead.count != one.count+other.count {
			ahead.characters = tidy(slices.Concat(one.characters, other.characters))
			ahead.count = characters(ahead.characters)
		}
		ahead.match = ahead.match || one.match || other.match
		return !(one.match && other.match) && ahead.count == one.count+other.count
	default:
		if !firstVisit {
			break
		}
		for bounds := range slices.Chunk(s.Rune, 2) {
			ahead.characters = append(ahead.characters, unicode15.Range{First: bounds[0], Last: bounds[len(bounds)-1]})
		}
		if ahead.count = characters(ahead.characters); !slices.Contains(c.starts, s.Out) {
			c.starts = append(c.starts, s.Out)
		}
	}
	return true
}
