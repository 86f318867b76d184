package eval

import "github.com/quorddb/quord/internal/base/format"

// NewestSyntax is the format in which the front end parses the arguments of a command. It refuses the options that the cluster's
// format lacks afterwards (see Command.Needs).
const NewestSyntax = format.Newest

// In returns s if a format has the command, and otherwise nil. s may be nil.
func (s *Spec) In(f format.Number) *Spec {
	if s == nil || s.Format > f {
		return nil
	}
	return s
}

// OptionOf returns the OptionFormat of a command that has gained an option with a rule. uses reports whether args have it.
func OptionOf(r *format.Rule, uses func(args [][]byte) bool) func(args [][]byte) format.Number {
	return func(args [][]byte) format.Number {
		if uses(args) {
			return r.Since
		}
		return format.Oldest
	}
}

// Gained sets the OptionFormat of an entry of the table, and returns the entry.
func (s *Spec) Gained(options func(args [][]byte) format.Number) *Spec {
	s.OptionFormat = options
	return s
}
