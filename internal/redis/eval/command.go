package eval

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
)

// Command is one command for a tablet. Its methods answer for a transaction as for all its commands together.
type Command struct {
	// Args are the name and the arguments.
	Args [][]byte
	// Spec is the command's entry in the command table, or nil if the table has no such name. A node looks it up once,
	// when it receives the command or decodes a log entry.
	Spec *Spec
	// Database is the number of the database, as in SELECT.
	Database uint8
	// RESP3 is set if the client uses version 3 of the protocol. Few replies depend on it; see View.
	RESP3 bool
	// Enclosed is not 0 for a read among the writes of a request. It is the number of commands from this one to the end of its client's
	// request. If the read is not short, the tablet skips them all (request.Skipped).
	Enclosed uint8
	// Attempt is set for the write of a connection with QUORD.ATTEMPT. A tablet refuses it if another attempt has superseded this one.
	Attempt uint32

	decoded *Transaction
}

// Decode decodes a transaction, so that the other methods need not. It does nothing for any other command.
func (c *Command) Decode() {
	c.decoded = nil
	if c.Spec != nil && c.Spec.Flags&Nested != 0 {
		c.decoded, _ = c.Transaction() // the next call reports the error again
	}
}

// Transaction returns the content of a command with the flag Nested. After Decode it is shared, and must not be modified. A damaged
// one is empty: it has no effect, whatever its keys.
func (c *Command) Transaction() (*Transaction, error) {
	if t := c.decoded; t != nil && len(t.encoded) == len(c.Args) && &t.encoded[0] == &c.Args[0] {
		return t, nil
	}
	return decodeTransaction(c.Args, c.Spec.Resolve)
}

// inner returns the commands of a transaction.
func (c *Command) inner() []Command {
	t, _ := c.Transaction()
	return t.Commands
}

// CheckNested returns an error if a transaction must not enter the log of a tablet: if it is damaged, or holds a command
// that cannot be evaluated there. It returns nil for any other command.
func (c *Command) CheckNested() error {
	if c.Spec.Flags&Nested == 0 {
		return nil
	}
	t, err := c.Transaction()
	for _, inner := range t.Commands {
		switch {
		case inner.Spec == nil:
			return fmt.Errorf("the transaction holds the unknown command '%.64s'", inner.Args[0])
		case !inner.Spec.Takes(len(inner.Args)):
			return fmt.Errorf("wrong number of arguments for '%.64s' in a transaction", inner.Args[0])
		case inner.Spec.IsWrite() && !c.Spec.IsWrite():
			return fmt.Errorf("the transaction should only read, and holds '%.64s'", inner.Args[0])
		}
	}
	return err
}

// EachKey calls fn for each key until fn returns false, and reports whether it never did. The keys of a transaction are the
// watched ones and those of its commands.
func (c *Command) EachKey(fn func(database uint8, key []byte) bool) bool {
	s := c.Spec
	switch {
	case s == nil:
	case s.Flags&Nested != 0:
		t, _ := c.Transaction()
		for _, w := range t.Watched {
			if !fn(w.Database, w.Key) {
				return false
			}
		}
		for i := range t.Commands {
			if !t.Commands[i].Spec.Publishes() && !t.Commands[i].EachKey(fn) { // a shard channel is no key
				return false
			}
		}
	default:
		for i, last, step := s.KeyRange(c.Args); i <= last; i += step {
			if !fn(c.Database, c.Args[i]) {
				return false
			}
		}
		if target := s.TargetOf(c.Args); target > 0 && !fn(c.Database, c.Args[target]) {
			return false
		}
		if s.Destination != nil {
			if other, key, ok := s.Destination(c.Args); ok {
				return fn(other, key)
			}
		}
	}
	return true
}

// Each calls fn for each known command of a transaction, or for the command itself.
func (c *Command) Each(fn func(s *Spec, database uint8, args [][]byte)) {
	switch {
	case c.Spec == nil:
	case c.Spec.Flags&Nested == 0:
		fn(c.Spec, c.Database, c.Args)
	default:
		for _, inner := range c.inner() {
			if inner.Spec != nil {
				fn(inner.Spec, inner.Database, inner.Args)
			}
		}
	}
}

// EachScript calls fn for the SHA1 of each script, and the name of each function, that the command executes. It does not for a
// script whose text is in the arguments.
func (c *Command) EachScript(fn func(name []byte)) {
	c.Each(func(s *Spec, _ uint8, args [][]byte) {
		if s.IsScript() && s.Public().Name != "eval" && s.Public().Name != "eval_ro" && len(args) > 1 {
			fn(args[1])
		}
	})
}

// ConcernsAllKeys reports whether the reply or the effect of the command depends on all keys of its tablet.
func (c *Command) ConcernsAllKeys() (all bool) {
	c.Each(func(s *Spec, _ uint8, _ [][]byte) { all = all || s.First == 0 && !s.Publishes() })
	return all
}

// UsesOtherKeys reports whether the command may use keys that its arguments do not name. A transaction that publishes counts as
// one that does, because it keeps its place among other commands as a script does.
func (c *Command) UsesOtherKeys() (uses bool) {
	c.Each(func(s *Spec, _ uint8, _ [][]byte) {
		uses = uses || s.First == 0 || s.Derived || s.IsScript() || s.Publishes()
	})
	return uses
}

// HasPublish reports whether the command is a transaction with a PUBLISH or SPUBLISH.
func (c *Command) HasPublish() bool {
	return c.Spec != nil && c.Spec.Flags&Nested != 0 && slices.ContainsFunc(c.inner(), func(inner Command) bool { return inner.Spec.Publishes() })
}

// MayPublish reports whether the evaluation of the command may publish a message.
func (c *Command) MayPublish() (may bool) {
	c.Each(func(s *Spec, _ uint8, _ [][]byte) { may = may || s.IsScript() || s.Publishes() })
	return may
}

// Reach returns the sum of Spec.Reach.
func (c *Command) Reach(f format.Number) (n int) {
	c.Each(func(s *Spec, _ uint8, args [][]byte) {
		if s.Reach != nil {
			n += s.Reach(args, f)
		}
	})
	return n
}

// Needs returns the oldest format that has the command with these arguments. A tablet with an older format must not get it in
// its log. The commands that a script calls are not known beforehand: in an older format they get the error of that format.
func (c *Command) Needs() format.Number {
	needs := format.Oldest
	if c.Enclosed > 0 {
		needs = format.ReadsAmongWrites.Since
	}
	c.Each(func(s *Spec, _ uint8, args [][]byte) {
		needs = max(needs, s.Format)
		if s.OptionFormat != nil && s.Takes(len(args)) {
			needs = max(needs, s.OptionFormat(args))
		}
	})
	if c.Spec != nil && c.Spec.Flags&Nested != 0 {
		t, _ := c.Transaction()
		needs = max(needs, t.WatchFormat())
	}
	if c.HasPublish() {
		needs = max(needs, format.OrderedMessages.Since)
	}
	return needs
}

// Growth tells whether a command may increase the stored data.
type Growth uint8

// The values of Growth, in ascending order.
const (
	// NoGrowth: it does not.
	NoGrowth Growth = iota
	// ScriptGrowth: it executes a script or hints that may; see View.Full.
	ScriptGrowth
	// DataGrowth: it may.
	DataGrowth
)

// Growth tells whether the command may increase the stored data.
func (c *Command) Growth() (g Growth) {
	if c.Spec == nil || !c.Spec.IsWrite() {
		return NoGrowth
	}
	c.Each(func(s *Spec, _ uint8, _ [][]byte) {
		switch {
		case s.Flags&DenyOOM != 0:
			g = DataGrowth
		case s.IsScript() && s.IsWrite(), s.Flags&Merges != 0:
			g = max(g, ScriptGrowth)
		}
	})
	return g
}

// RepliesWithValue reports whether the reply to a write may be the value that its key has afterwards. A tablet keeps only a reference to
// such a reply, and forgets the result of the whole entry when the key changes.
func (c *Command) RepliesWithValue() bool {
	switch c.Spec.Name {
	case "getex", "getset":
		return true
	case "set":
		return len(c.Args) > 3 && slices.ContainsFunc(c.Args[3:], func(option []byte) bool { return bytes.EqualFold(option, []byte("get")) })
	}
	return false
}
