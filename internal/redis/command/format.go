package command

import "github.com/quorddb/quord/internal/base/format"

// Needs returns the oldest format that has the command with these arguments, and all commands of a transaction. A tablet with
// an older format must not get it in its log. The commands that a script calls are not known beforehand: in an older format
// they get the error of that format.
func (s *Spec) Needs(args [][]byte) format.Number {
	needs := max(s.Format, format.Oldest)
	switch {
	case s.Flags&Nested != 0:
		s.EachNested(args, func(inner *Spec, _ uint8, args [][]byte) { needs = max(needs, inner.Needs(args)) })
	case s.OptionFormat != nil && s.takes(len(args)):
		needs = max(needs, s.OptionFormat(args))
	}
	return needs
}

// In returns s if a format has the command, and otherwise nil. s may be nil.
func (s *Spec) In(f format.Number) *Spec {
	if s == nil || s.Format > f {
		return nil
	}
	return s
}

// optionOf returns the OptionFormat of a command that has gained an option with a rule. uses reports whether args have it.
func optionOf(r *format.Rule, uses func(args [][]byte) bool) func(args [][]byte) format.Number {
	return func(args [][]byte) format.Number {
		if uses(args) {
			return r.Since
		}
		return format.Oldest
	}
}

// gained sets the OptionFormat of an entry of the table, and returns the entry.
func (s *Spec) gained(options func(args [][]byte) format.Number) *Spec {
	s.OptionFormat = options
	return s
}
