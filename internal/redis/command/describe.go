package command

import (
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// maxNames is the maximum number of commands that one COMMAND INFO or COMMAND DOCS describes; it is much higher than
// the number of commands. A description takes about a hundred times the space of its name.
const maxNames = 1024

// AppendCommand appends the reply to COMMAND or one of its subcommands. Check must have accepted the number of
// arguments.
func AppendCommand(out []byte, args [][]byte) []byte {
	if len(args) == 1 {
		out = resp.AppendArray(out, len(public))
		for _, s := range public {
			out = AppendInfo(out, s)
		}
		return out
	}
	switch {
	case eval.EqualFold(args[1], "count"):
		return resp.AppendInt(out, int64(len(public)))
	case len(args)-2 > maxNames && (eval.EqualFold(args[1], "docs") || eval.EqualFold(args[1], "info")):
		return resp.AppendError(out, "ERR at most "+strconv.Itoa(maxNames)+" commands are described at a time")
	case eval.EqualFold(args[1], "docs"):
		return appendCommandDocs(out, args[2:])
	case eval.EqualFold(args[1], "info"):
		return appendCommandInfo(out, args[2:])
	case eval.EqualFold(args[1], "list"):
		return appendCommandList(out, args[2:])
	case eval.EqualFold(args[1], "getkeys"):
		return appendCommandGetKeys(out, args[2:], false)
	case eval.EqualFold(args[1], "getkeysandflags"):
		return appendCommandGetKeys(out, args[2:], true)
	case eval.EqualFold(args[1], "help"):
		return AppendHelp(out, Lookup(args[0]))
	}
	return appendUnknownSubcommand(out, Lookup(args[0]), args[1])
}

// named returns the command or subcommand with this full name ("get", "client|list"), or nil.
func named(full []byte) *eval.Spec {
	name, sub, hasSub := strings.Cut(string(full), "|")
	s := Lookup([]byte(name))
	if s != nil && hasSub {
		s = s.Subcommand([]byte(sub))
	}
	return s
}

func appendCommandInfo(out []byte, names [][]byte) []byte {
	if len(names) == 0 {
		return AppendCommand(out, [][]byte{[]byte("command")})
	}
	out = resp.AppendArray(out, len(names))
	for _, name := range names {
		if s := named(name); s != nil {
			out = AppendInfo(out, s)
		} else {
			out = resp.AppendNull(out)
		}
	}
	return out
}

func appendCommandDocs(out []byte, names [][]byte) []byte {
	specs := public
	if len(names) > 0 {
		specs = make([]*eval.Spec, 0, min(len(names), len(public)))
		for _, name := range names {
			if s := named(name); s != nil {
				specs = append(specs, s)
			}
		}
	}
	out = resp.AppendMap(out, len(specs))
	for _, s := range specs {
		out = resp.AppendBulk(out, s.FullName())
		out = AppendDocs(out, s)
	}
	return out
}

// appendCommandList appends the reply to COMMAND LIST: the names of all commands and subcommands that match the filter.
func appendCommandList(out []byte, filter [][]byte) []byte {
	accept := func(*eval.Spec) bool { return true }
	if len(filter) > 0 {
		if len(filter) != 3 || !eval.EqualFold(filter[0], "filterby") {
			return resp.AppendError(out, eval.ErrSyntax)
		}
		switch what := filter[2]; {
		case eval.EqualFold(filter[1], "module"):
			accept = func(s *eval.Spec) bool {
				return eval.EqualFold(what, "quord") && s.Group == "module" || inModule(s, what)
			}
		case eval.EqualFold(filter[1], "aclcat"):
			c := eval.CategoryOf(what)
			accept = func(s *eval.Spec) bool { return s.ACL()&c != 0 }
		case eval.EqualFold(filter[1], "pattern"):
			accept = func(s *eval.Spec) bool { return eval.MatchFold(what, []byte(s.FullName())) }
		default:
			return resp.AppendError(out, eval.ErrSyntax)
		}
	}
	var names []string
	for _, s := range public {
		if accept(s) {
			names = append(names, s.Name)
		}
		for _, sub := range s.Subcommands {
			if accept(sub) {
				names = append(names, sub.FullName())
			}
		}
	}
	out = resp.AppendArray(out, len(names))
	for _, name := range names {
		out = resp.AppendBulk(out, name)
	}
	return out
}

// appendCommandGetKeys appends the keys in args, each one with its flags if withFlags is true.
func appendCommandGetKeys(out []byte, args [][]byte, withFlags bool) []byte {
	s := Lookup(args[0])
	if s != nil {
		s = Resolve(args)
	}
	switch {
	case s == nil:
		return resp.AppendError(out, "ERR Invalid command specified")
	case s.First == 0 || s.KeyFlags == "not_key":
		return resp.AppendError(out, "ERR The command has no key arguments")
	case !s.CheckArity(len(args)):
		return resp.AppendError(out, "ERR Invalid number of arguments specified for command")
	}
	positions := s.KeyPositions(args)
	out = resp.AppendArray(out, len(positions))
	for _, at := range positions {
		if !withFlags {
			out = resp.AppendBulk(out, args[at])
			continue
		}
		out = resp.AppendBulk(resp.AppendArray(out, 2), args[at])
		out = appendSimpleSet(out, strings.Fields(s.FlagsOfKey(args, at)), "")
	}
	return out
}

// AppendInfo appends the ten elements of COMMAND INFO for a command: name, arity, flags, first key, last key, step, ACL
// categories, tips, key specifications, subcommands.
func AppendInfo(out []byte, s *eval.Spec) []byte {
	out = resp.AppendArray(out, 10)
	out = resp.AppendBulk(out, s.FullName())
	out = resp.AppendInt(out, int64(s.Arity))
	out = appendSimpleSet(out, s.Flags.Names(), "")
	first, last, step := s.First, s.Last, s.Step
	switch {
	case s.Target != nil, s.Derived:
		first, last, step = 1, 1, 1
	case s.Flags&eval.MovableKeys != 0:
		first, last, step = 0, 0, 0
	}
	for _, n := range [...]int{first, last, step} {
		out = resp.AppendInt(out, int64(n))
	}
	out = appendSimpleSet(out, s.ACL().Names(), "@")
	out = resp.AppendSet(out, len(s.Tips))
	for _, tip := range s.Tips {
		out = resp.AppendBulk(out, tip)
	}
	out = appendKeySpecs(out, s)
	out = resp.AppendSet(out, len(s.Subcommands))
	for _, sub := range s.Subcommands {
		out = AppendInfo(out, sub)
	}
	return out
}

// AppendDocs appends the map of COMMAND DOCS for a command.
func AppendDocs(out []byte, s *eval.Spec) []byte {
	n := 4
	deprecated := s.ReplacedBy != ""
	if deprecated {
		n += 3
	}
	if len(s.Arguments) > 0 {
		n++
	}
	if len(s.Subcommands) > 0 {
		n++
	}
	out = resp.AppendMap(out, n)
	out = appendField(out, "summary", s.Summary)
	out = appendField(out, "since", s.Since)
	out = appendField(out, "group", s.Group)
	out = appendField(out, "complexity", s.Complexity)
	if deprecated {
		out = resp.AppendBulk(out, "doc_flags")
		out = appendSimpleSet(out, []string{"deprecated"}, "")
		out = appendField(out, "deprecated_since", s.DeprecatedSince)
		out = appendField(out, "replaced_by", s.ReplacedBy)
	}
	if len(s.Arguments) > 0 {
		out = resp.AppendBulk(out, "arguments")
		out = appendArguments(out, s.Arguments)
	}
	if len(s.Subcommands) > 0 {
		out = resp.AppendBulk(out, "subcommands")
		out = resp.AppendMap(out, len(s.Subcommands))
		for _, sub := range s.Subcommands {
			out = resp.AppendBulk(out, sub.FullName())
			out = AppendDocs(out, sub)
		}
	}
	return out
}

func appendArguments(out []byte, list []eval.Argument) []byte {
	out = resp.AppendArray(out, len(list))
	for i := range list {
		out = appendArgument(out, &list[i])
	}
	return out
}

func appendArgument(out []byte, a *eval.Argument) []byte {
	// Only leaf arguments have a display text.
	leaf := len(a.Arguments) == 0 && a.Type != "pure-token"
	n := 2
	for _, present := range []bool{
		leaf, a.Type == "key" || a.KeySpec > 0, a.Token != "", a.Optional || a.Multiple, len(a.Arguments) > 0,
	} {
		if present {
			n++
		}
	}
	out = resp.AppendMap(out, n)
	out = appendField(out, "name", a.Name)
	out = appendField(out, "type", a.Type)
	if leaf {
		out = appendField(out, "display_text", a.Name)
	}
	if a.Type == "key" || a.KeySpec > 0 {
		out = eval.AppendIntField(out, "key_spec_index", a.KeySpec)
	}
	if a.Token != "" {
		out = appendField(out, "token", a.Token)
	}
	var flags []string
	if a.Optional {
		flags = append(flags, "optional")
	}
	if a.Multiple {
		flags = append(flags, "multiple")
	}
	if a.RepeatToken {
		flags = append(flags, "multiple_token")
	}
	if flags != nil {
		out = resp.AppendBulk(out, "flags")
		out = appendSimpleSet(out, flags, "")
	}
	if len(a.Arguments) > 0 {
		out = resp.AppendBulk(out, "arguments")
		out = appendArguments(out, a.Arguments)
	}
	return out
}

// AppendHelp appends the reply to a command's HELP: its subcommands with their arguments and summaries.
func AppendHelp(out []byte, s *eval.Spec) []byte {
	out = resp.AppendArray(out, 1+2*len(s.Subcommands))
	out = append(out, '+')
	out = eval.AppendUpper(out, s.Name)
	out = append(out, " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:\r\n"...)
	for _, sub := range s.Subcommands {
		out = append(out, '+')
		out = eval.AppendUpper(out, sub.Name)
		for i := range sub.Arguments {
			out = append(out, ' ')
			out = appendUsage(out, &sub.Arguments[i])
		}
		out = append(out, "\r\n+    "...)
		out = append(out, sub.Summary...)
		out = append(out, "\r\n"...)
	}
	return out
}

// appendUsage appends the usual notation of an argument: TOKEN <name>, <a|b>, [optional], several ...
func appendUsage(out []byte, a *eval.Argument) []byte {
	if a.Optional {
		out = append(out, '[')
	}
	out = append(out, a.Token...)
	if a.Token != "" && a.Type != "pure-token" {
		out = append(out, ' ')
	}
	switch {
	case a.Type == "pure-token":
	case len(a.Arguments) == 0:
		out = append(append(append(out, '<'), a.Name...), '>')
	default:
		separator := byte(' ')
		if a.Type == "oneof" {
			separator = '|'
		}
		for i := range a.Arguments {
			if i > 0 {
				out = append(out, separator)
			}
			out = appendUsage(out, &a.Arguments[i])
		}
	}
	if a.Multiple {
		out = append(out, " ..."...)
	}
	if a.Optional {
		out = append(out, ']')
	}
	return out
}

// appendSimpleSet appends a set of simple strings, each with the prefix.
func appendSimpleSet(out []byte, words []string, prefix string) []byte {
	out = resp.AppendSet(out, len(words))
	for _, w := range words {
		out = append(out, '+')
		out = append(out, prefix...)
		out = append(out, w...)
		out = append(out, "\r\n"...)
	}
	return out
}

func appendField(out []byte, name, value string) []byte {
	return resp.AppendBulk(resp.AppendBulk(out, name), value)
}
