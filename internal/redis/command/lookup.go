package command

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// longestName is the maximum length of a command name; index checks it.
const longestName = 32

var (
	// commands contains all commands, including internal ones.
	commands = index(table)
	// public lists the commands for clients, sorted by name.
	public = listPublic(table)
)

// hashTable is a hash table of commands by name, ignoring case. A command stands at its hash or in the next free place.
type hashTable [1024]*eval.Spec

func (t *hashTable) find(name []byte) (place **eval.Spec) {
	h := uint32(len(name))
	for _, c := range name {
		h = h*31 + uint32(c|0x20) // the same for upper and lower case
	}
	for ; ; h++ {
		place = &t[h%uint32(len(t))]
		if *place == nil || eval.EqualFold(name, (*place).Name) {
			return place
		}
	}
}

func index(groups []eval.Section) *hashTable {
	t := &hashTable{}
	for _, g := range groups {
		for i := range g.Specs {
			s := &g.Specs[i]
			place := t.find([]byte(s.Name))
			if len(s.Name) > longestName || *place != nil {
				panic("command: the name " + s.Name + " is too long or appears twice")
			}
			*place = s
			s.Group = g.Group
			if s.Eval != nil {
				s.Where = eval.Tablet
			}
			if s.Subcommands == nil { // the categories of a container apply to its subcommands only
				s.Categories |= g.Categories
			}
			for _, sub := range s.Subcommands {
				sub.Group, sub.Container = g.Group, s
				sub.Categories |= g.Categories
				sub.Format = max(sub.Format, s.Format)
				if sub.Eval != nil {
					sub.Where = eval.Tablet
				}
			}
		}
	}
	return t
}

func listPublic(groups []eval.Section) []*eval.Spec {
	var list []*eval.Spec
	for _, g := range groups {
		for i := range g.Specs {
			if g.Specs[i].Flags&eval.Internal == 0 {
				list = append(list, &g.Specs[i])
			}
		}
	}
	slices.SortFunc(list, func(a, b *eval.Spec) int {
		if a.Name < b.Name {
			return -1
		}
		return 1
	})
	return list
}

// Lookup returns the command with this name, ignoring case, or nil if clients have no such command. It does not resolve
// subcommands and does not allocate.
func Lookup(name []byte) *eval.Spec {
	s := Find(name)
	if s == nil || s.Flags&eval.Internal != 0 {
		return nil
	}
	return s
}

// Find is like Lookup but includes internal commands, which are only for requests to a tablet. Names from clients must
// go through Lookup or Check.
func Find(name []byte) *eval.Spec {
	if len(name) > longestName {
		return nil
	}
	return *commands.find(name)
}

// Resolve returns the command for these arguments, including internal commands: that of the first argument, or its
// subcommand that the second argument names. It returns nil if there is none.
func Resolve(args [][]byte) *eval.Spec {
	s := Find(args[0])
	if s != nil && len(s.Subcommands) > 0 && len(args) > 1 {
		return s.Subcommand(args[1])
	}
	return s
}

// List returns the commands for clients, sorted by name. The slice must not be modified.
func List() []*eval.Spec { return public }

// All returns all commands and subcommands, also the internal ones.
func All() (all []*eval.Spec) {
	for _, s := range commands {
		if s != nil {
			all = append(append(all, s), s.Subcommands...)
		}
	}
	return all
}

// Check returns the command or subcommand for args, which must hold at least the name, and checks the number of
// arguments. If the command is invalid, it returns nil and appends the error to out.
func Check(args [][]byte, out []byte) (*eval.Spec, []byte) {
	s, out := CheckQueued(args, out)
	if s != nil && !s.CheckArity(len(args)) {
		return nil, AppendWrongArity(out, s)
	}
	return s, out
}

// CheckQueued is like Check for a command after MULTI. A key without a value is an error only when EXEC executes the
// command, as in Redis.
func CheckQueued(args [][]byte, out []byte) (*eval.Spec, []byte) {
	s := Lookup(args[0])
	if s == nil {
		return nil, appendUnknown(out, args)
	}
	if len(s.Subcommands) > 0 && len(args) > 1 {
		sub := s.Subcommand(args[1])
		if sub == nil {
			return nil, appendUnknownSubcommand(out, s, args[1])
		}
		s = sub
	}
	if !s.Takes(len(args)) {
		return nil, AppendWrongArity(out, s)
	}
	return s, out
}

// Evaluate executes a Tablet command, internal or not, and appends the reply to out. s is the result of Resolve for
// args. Any other command, or a wrong number of arguments, gives an error reply and changes nothing.
func Evaluate(v eval.View, s *eval.Spec, args [][]byte, out []byte) []byte {
	if s.In(v.Format()) == nil || s.Eval == nil {
		return appendUnknown(out, args)
	}
	if !s.CheckArity(len(args)) {
		return AppendWrongArity(out, s)
	}
	return evaluate(v, s, args, out)
}

// Execute is like Evaluate for a Command, whose transaction it does not decode again.
func Execute(v eval.View, c *eval.Command, out []byte) []byte {
	if c.Spec != nil && c.Spec.Flags&eval.Nested != 0 && c.Spec.CheckArity(len(c.Args)) {
		return execute(v, c, out)
	}
	return Evaluate(v, c.Spec, c.Args, out)
}

// The table refers to the evaluation of transactions, which refers to the table.
func init() {
	for _, name := range []string{"_exec", "_execread"} {
		s := Find([]byte(name))
		s.Resolve = Resolve
		s.Eval = func(v eval.View, args [][]byte, out []byte) []byte {
			return execute(v, &eval.Command{Args: args, Spec: s}, out)
		}
	}
}

// Maximum lengths of client input that is repeated in an error.
const (
	shownName = 128
	shownArgs = 128
)

func appendUnknown(out []byte, args [][]byte) []byte {
	text := append([]byte("ERR unknown command '"), cut(args[0], shownName)...)
	text = append(text, "', with args beginning with: "...)
	start := len(text)
	for _, a := range args[1:] {
		shown := len(text) - start
		if shown >= shownArgs {
			break
		}
		text = append(text, '\'')
		text = append(text, cut(a, shownArgs-shown)...)
		text = append(text, "' "...)
	}
	return resp.AppendError(out, string(text))
}

func appendUnknownSubcommand(out []byte, s *eval.Spec, name []byte) []byte {
	text := append([]byte("ERR unknown subcommand '"), cut(name, shownName)...)
	text = append(text, "'. Try "...)
	text = eval.AppendUpper(text, s.Name)
	return resp.AppendError(out, string(append(text, " HELP."...)))
}

// AppendWrongArity appends the error for a wrong number of arguments.
func AppendWrongArity(out []byte, s *eval.Spec) []byte {
	return resp.AppendError(out, eval.WrongArity(s.FullName()))
}

// cut returns the beginning of b that an error shows: at most n bytes and, as in Redis, nothing after a NUL byte.
func cut(b []byte, n int) []byte {
	b, _, _ = bytes.Cut(b[:min(len(b), n)], []byte{0})
	return b
}
