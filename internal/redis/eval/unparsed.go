package eval

import "github.com/quorddb/quord/internal/base/format"

// These methods are those of Command, for callers that have only the arguments. They decode a transaction anew.

// EachKey is Command.EachKey.
func (s *Spec) EachKey(database uint8, args [][]byte, fn func(database uint8, key []byte) bool) bool {
	return (&Command{Args: args, Spec: s, Database: database}).EachKey(fn)
}

// Needs is Command.Needs.
func (s *Spec) Needs(args [][]byte) format.Number { return (&Command{Args: args, Spec: s}).Needs() }
