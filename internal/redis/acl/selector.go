package acl

import (
	"maps"
	"slices"
	"strings"
)

// Selector is a set of commands, keys, channels and databases. A user may execute a command if one selector allows all that it needs.
type Selector struct {
	table    *Table
	commands commandSet
	// firstArgs has the first arguments with which commands outside of the set are allowed, as in +select|0.
	firstArgs map[int][]string
	// commandRules begin with +@all or -@all. A rule that a later one has replaced is left out.
	commandRules []string

	allKeys, allChannels bool
	keys, channels       []pattern
	joined               bool // allKeys stems from %R~* and %W~*, after which Redis accepts further patterns

	databases databases
}

func (t *Table) newSelector() Selector {
	return Selector{table: t, commands: t.newSet(), firstArgs: map[int][]string{}, commandRules: []string{"-" + allCommands}}
}

func (s Selector) clone() Selector {
	s.commands, s.firstArgs, s.commandRules = slices.Clone(s.commands), maps.Clone(s.firstArgs), slices.Clone(s.commandRules)
	s.keys, s.channels = slices.Clone(s.keys), slices.Clone(s.channels)
	return s
}

// apply applies a rule about keys, channels, databases or commands.
func (s *Selector) apply(rule string) (err error) {
	if hasSpace(rule) {
		return errSyntax
	}
	switch name := lower(rule); {
	case name == "allkeys", rule == "~*", name == "resetkeys":
		s.allKeys, s.joined, s.keys = name != "resetkeys", false, nil
	case name == "allchannels", rule == "&*", name == "resetchannels":
		s.allChannels, s.channels = name != "resetchannels", nil
	case name == "allcommands":
		return s.applyToCommands("+" + allCommands)
	case name == "nocommands":
		return s.applyToCommands("-" + allCommands)
	case name == "alldbs", name == "resetdbs":
		s.databases = databases{restricted: name == "resetdbs"}
	case strings.HasPrefix(name, databasesRule):
		s.databases, err = parseDatabases(name[len(databasesRule):])
	case rule[0] == '~', rule[0] == '%':
		return s.addKeys(rule)
	case rule[0] == '&':
		return s.addChannels(rule[1:])
	case rule[0] == '+', rule[0] == '-':
		return s.applyToCommands(name)
	default:
		return errSyntax
	}
	return err
}

// addKeys applies ~pattern, %R~pattern, %W~pattern or %RW~pattern.
func (s *Selector) addKeys(rule string) error {
	if s.allKeys && !s.joined {
		return errAfterAllKeys
	}
	letters, text, _ := strings.Cut(rule, "~")
	access := Read | Write
	if letters != "" {
		letters = lower(letters[1:])
		if letters == "" || strings.Trim(letters, "rw") != "" {
			return errSyntax
		}
		if !strings.Contains(letters, "r") {
			access = Write
		} else if !strings.Contains(letters, "w") {
			access = Read
		}
	}
	if s.allKeys {
		return nil
	}
	i := indexOf(s.keys, text)
	if i < 0 {
		i, s.keys = len(s.keys), append(s.keys, pattern{})
	}
	s.keys[i] = newPattern(text, access|s.keys[i].access)
	if text == "*" && s.keys[i].access&Read != 0 && s.keys[i].access&Write != 0 { // its rule is now ~*
		s.allKeys, s.joined, s.keys = true, true, nil
	}
	return nil
}

func (s *Selector) addChannels(text string) error {
	if s.allChannels {
		return errAfterAllChannels
	}
	if indexOf(s.channels, text) < 0 {
		s.channels = append(s.channels, newPattern(text, 0))
	}
	return nil
}

func indexOf(patterns []pattern, text string) int {
	return slices.IndexFunc(patterns, func(p pattern) bool { return string(p.text) == text })
}

// applyToCommands applies a rule in lower case that begins with + or -. It records the rule even if it returns errUnknownName.
func (s *Selector) applyToCommands(rule string) error {
	allow, name := rule[0] == '+', rule[1:]
	s.commandRules = slices.DeleteFunc(s.commandRules, func(earlier string) bool {
		return name == allCommands || earlier[1:] == name || strings.HasPrefix(earlier[1:], name+"|")
	})
	s.commandRules = append(s.commandRules, rule)
	if members, known := s.table.members[name]; known {
		for _, n := range members {
			s.commands.put(n, allow)
			delete(s.firstArgs, n)
		}
		return nil
	}
	if s.table.isForeign(name) {
		return nil
	}
	bar := strings.LastIndexByte(name, '|')
	if !allow || bar < 0 {
		return errUnknownName
	}
	command, first := name[:bar], name[bar+1:]
	n, known := s.table.numbers[command]
	switch {
	case !known:
		return errUnknownName
	case strings.Contains(command, "|"):
		return errFirstOfSubcommand
	case first == "":
		return errSyntax
	case s.table.hasSubcommands(command):
		return errUnknownName
	}
	s.firstArgs[n] = append(slices.Clip(s.firstArgs[n]), first)
	return nil
}

// allowsAll reports whether the selector allows every command, key, channel and database.
func (s *Selector) allowsAll() bool {
	return s.allKeys && s.allChannels && !s.databases.restricted && len(s.commandRules) == 1 && s.commandRules[0][0] == '+'
}

// check returns the first need that the selector does not meet. at is the position of its database, key or channel.
func (s *Selector) check(n *Needs) (reason Reason, at int) {
	for i, d := range n.Databases {
		if !s.databases.allows(int(d.Number)) {
			return NoDatabase, i
		}
	}
	if !s.commands.has(n.Command) && !s.allowsFirst(n.Command, n.First) {
		return NoCommand, 0
	}
	for i := 0; i < len(n.Keys) && !s.allKeys; i++ {
		if k := n.Keys[i]; n.Prefixes && !grantsPrefix(s.keys, k.Name, k.Access) || !n.Prefixes && !s.table.grants(s.keys, k.Name, k.Access) {
			return NoKey, i
		}
	}
	for i, name := range n.Channels {
		if !s.allowsChannel(name, n.Patterns) {
			return NoChannel, i
		}
	}
	return Allowed, 0
}

func (s *Selector) allowsFirst(command int, first []byte) bool {
	return slices.ContainsFunc(s.firstArgs[command], func(allowed string) bool {
		return len(allowed) == len(first) && allowed == lower(string(first))
	})
}

// allowsChannel reports whether the selector allows a channel. A pattern of PSUBSCRIBE must be one of the selector's own.
func (s *Selector) allowsChannel(name []byte, isPattern bool) bool {
	switch {
	case s.allChannels:
		return true
	case isPattern:
		return indexOf(s.channels, string(name)) >= 0
	}
	return s.table.grants(s.channels, name, 0)
}

// ReadsAllKeys reports whether the selector lets its commands read every key of every database.
func (s *Selector) ReadsAllKeys() bool {
	return !s.databases.restricted && (s.allKeys || s.table.grants(s.keys, nil, ReadAll))
}

// AllowsSome reports whether the selector allows a command of the table, at least with some first argument.
func (s *Selector) AllowsSome(command string) bool {
	n, known := s.table.numbers[command]
	return known && (s.commands.has(n) || len(s.firstArgs[n]) > 0)
}

// Allows reports whether the selector allows a command of the table, whatever its first argument is.
func (s *Selector) Allows(command string) bool {
	n, known := s.table.numbers[command]
	return known && s.commands.has(n)
}

// Commands returns the rules about commands, as in ACL GETUSER.
func (s *Selector) Commands() string { return strings.Join(s.commandRules, " ") }

// Keys returns the rules about keys, as in ACL GETUSER.
func (s *Selector) Keys() string {
	if s.allKeys {
		return "~*"
	}
	var rules []string
	for i := range s.keys {
		rules = append(rules, s.keys[i].keyRule())
	}
	return strings.Join(rules, " ")
}

// Channels returns the rules about channels, as in ACL GETUSER.
func (s *Selector) Channels() string {
	if s.allChannels {
		return "&*"
	}
	var rules []string
	for _, p := range s.channels {
		rules = append(rules, "&"+string(p.text))
	}
	return strings.Join(rules, " ")
}

// String returns the rules that make the selector, as in ACL LIST.
func (s *Selector) String() string {
	reset := "resetchannels"
	if s.allChannels {
		reset = ""
	}
	return strings.Join(split(s.Keys()+" "+reset+" "+s.Channels()+" "+s.Databases()+" "+s.Commands()), " ")
}
