package acl

import (
	"slices"
	"strings"
)

// Command is a command that rules can name.
type Command struct {
	// Name is in lower case, such as "get" or "client|list".
	Name       string
	Categories []string
}

// Match reports whether a name matches a glob pattern.
type Match func(pattern, name []byte) bool

// Table holds the commands that rules can name. The number of a command is its position in the argument of NewTable.
type Table struct {
	numbers map[string]int
	// members has the commands that a name in a rule stands for: a command with its subcommands, or "@" and a category.
	members map[string][]int
	foreign []string // see NewTable
	match   Match
}

// NewTable returns the table of some commands. A command must stand before its subcommands. foreign holds the
// patterns of further commands and categories that rules may name, without any effect.
func NewTable(commands []Command, match Match, foreign ...string) *Table {
	t := &Table{numbers: map[string]int{}, members: map[string][]int{}, foreign: foreign, match: match}
	for n, c := range commands {
		t.numbers[c.Name], t.members[c.Name] = n, []int{n}
		if container, _, isSubcommand := strings.Cut(c.Name, "|"); isSubcommand {
			t.members[container] = append(t.members[container], n)
		}
	}
	for n, c := range commands {
		t.members[allCommands] = append(t.members[allCommands], n)
		for _, category := range c.Categories {
			t.members["@"+category] = append(t.members["@"+category], t.members[c.Name]...)
		}
	}
	return t
}

const allCommands = "@all"

func (t *Table) isForeign(name string) bool {
	return slices.ContainsFunc(t.foreign, func(pattern string) bool { return t.match([]byte(pattern), []byte(name)) })
}

// hasSubcommands reports whether the table has subcommands of a command.
func (t *Table) hasSubcommands(name string) bool { return len(t.members[name]) > 1 }

// commandSet is a set of commands, with a bit for each number.
type commandSet []uint64

func (t *Table) newSet() commandSet { return make(commandSet, len(t.numbers)/64+1) }

func (s commandSet) has(n int) bool { return s[n/64]&(1<<(n%64)) != 0 }

func (s commandSet) put(n int, member bool) {
	if member {
		s[n/64] |= 1 << (n % 64)
	} else {
		s[n/64] &^= 1 << (n % 64)
	}
}
