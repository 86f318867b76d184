package eval

import "github.com/quorddb/quord/internal/base/format"

// These methods are those of Command, for callers that have only the arguments. They decode a transaction anew.

// EachKey is Command.EachKey.
func (s *Spec) EachKey(database uint8, args [][]byte, fn func(database uint8, key []byte) bool) bool {
	return (&Command{Args: args, Spec: s, Database: database}).EachKey(fn)
}

// EachNested is Command.Each.
func (s *Spec) EachNested(args [][]byte, fn func(s *Spec, database uint8, args [][]byte)) {
	(&Command{Args: args, Spec: s}).Each(fn)
}

// Needs is Command.Needs.
func (s *Spec) Needs(args [][]byte) format.Number { return (&Command{Args: args, Spec: s}).Needs() }

// CheckNested is Command.CheckNested.
func (s *Spec) CheckNested(args [][]byte) error { return (&Command{Args: args, Spec: s}).CheckNested() }

// EachScript is Command.EachScript.
func (s *Spec) EachScript(args [][]byte, fn func(name []byte)) {
	(&Command{Args: args, Spec: s}).EachScript(fn)
}

// ConcernsAllKeys is Command.ConcernsAllKeys.
func (s *Spec) ConcernsAllKeys(args [][]byte) bool {
	return (&Command{Args: args, Spec: s}).ConcernsAllKeys()
}

// UsesOtherKeys is Command.UsesOtherKeys.
func (s *Spec) UsesOtherKeys(args [][]byte) bool {
	return (&Command{Args: args, Spec: s}).UsesOtherKeys()
}

// Growth is Command.Growth.
func (s *Spec) Growth(args [][]byte) Growth { return (&Command{Args: args, Spec: s}).Growth() }

// TransactionCommand is one command of a transaction.
type TransactionCommand = Command
