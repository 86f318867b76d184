package command

import (
	"github.com/quorddb/quord/internal/base/format"
)

const aboutUsers = NoScript | Loading | Stale

var userArg = Argument{Name: "username", Type: "string"}

// aclSubcommand returns the entry of a subcommand of ACL for administrators.
func aclSubcommand(name, summary, since, complexity string, arity int, arguments ...Argument) *Spec {
	return &Spec{
		Name: name, Summary: summary, Since: since, Complexity: complexity, Format: format.Users.Since,
		Arity: arity, Flags: aboutUsers | Admin, Arguments: arguments,
	}
}

const (
	perRule = "O(N) where N is the number of rules."
	perUser = "O(N) where N is the number of users."
)

var userCommands = []Spec{{
	Name: "quord.users", Summary: "Returns the users as a file, or stores the users of a file.", Since: "0.1.0", Complexity: perUser,
	Format: format.Users.Since, Arity: -2, Flags: operator | NoMulti, Where: Cluster,
	Arguments: []Argument{
		{Name: "operation", Type: "oneof", Arguments: []Argument{word("DUMP"), after("LOAD", Argument{Name: "text", Type: "string"})}},
		optional(word("REPLACE")), dryRunArg,
	},
}}

var aclCommands = []Spec{{
	Name: "acl", Summary: "Commands about users and their permissions.", Since: "6.0.0", Complexity: "Depends on the subcommand.", Arity: -2,
	Subcommands: []*Spec{
		{Name: "whoami", Summary: "Returns the user of this connection.", Since: "6.0.0", Complexity: constant, Arity: 2, Flags: aboutUsers},
		{Name: "users", Summary: "Lists the users.", Since: "6.0.0", Complexity: constant, Arity: 2, Flags: aboutUsers | Admin},
		{
			Name: "cat", Summary: "Lists the categories of commands, or the commands of a category.", Since: "6.0.0", Complexity: constant,
			Arity: -2, Flags: aboutUsers, Arguments: []Argument{{Name: "categoryname", Type: "string", Optional: true}},
		},
		{
			Name: "genpass", Summary: "Returns a random password.", Since: "6.0.0", Complexity: constant,
			Arity: -2, Flags: aboutUsers, Arguments: []Argument{{Name: "bits", Type: "integer", Optional: true}},
		},
		aclSubcommand("setuser", "Creates or changes a user.", "6.0.0", perRule, -3,
			userArg, Argument{Name: "rule", Type: "string", Optional: true, Multiple: true}),
		aclSubcommand("deluser", "Deletes users, and closes their connections.", "6.0.0", perUser, -3,
			Argument{Name: "username", Type: "string", Multiple: true}),
		aclSubcommand("getuser", "Returns the rules of a user.", "6.0.0", perRule, 3, userArg),
		aclSubcommand("list", "Returns the rules of all users.", "6.0.0", perUser, 2),
		aclSubcommand("dryrun", "Tells whether a user may execute a command.", "7.0.0", perRule, -4,
			userArg, Argument{Name: "command", Type: "string"}, Argument{Name: "arg", Type: "string", Optional: true, Multiple: true}),
		aclSubcommand("log", "Returns the latest refused commands and logins.", "6.0.0", "O(N) where N is the number of entries.", -2,
			choice("operation", Argument{Name: "count", Type: "integer"}, word("RESET"))),
		aclSubcommand("save", "Has nothing to do: the cluster stores each change of a user.", "6.0.0", constant, 2),
		aclSubcommand("load", "Answers an error: the nodes have no file of users.", "6.0.0", constant, 2),
		helpFor("6.0.0"),
	},
}}

// moduleCommands answer the questions of tools that connect. There are no modules.
var moduleCommands = []Spec{{
	Name: "module", Summary: "Commands about modules.", Since: "4.0.0", Complexity: "Depends on the subcommand.", Arity: -2,
	Subcommands: []*Spec{
		{
			Name: "list", Summary: "Lists the modules: there are none.", Since: "4.0.0", Complexity: constant, Arity: 2,
			Flags: Admin | NoScript, Tips: []string{"nondeterministic_output_order"},
		},
		helpFor("5.0.0"),
	},
}}

// saveCommands answer programs that make sure that the data is on disk. It always is.
var saveCommands = []Spec{
	{Name: "save", Summary: "Has nothing to do: every acknowledged write is on disk.", Since: "1.0.0", Complexity: constant, Arity: 1, Flags: Admin | NoScript | NoAsyncLoading | NoMulti},
	{
		Name: "bgsave", Summary: "Has nothing to do: every acknowledged write is on disk.", Since: "1.0.0", Complexity: constant, Arity: -1,
		Flags: Admin | NoScript | NoAsyncLoading, Arguments: []Argument{choice("operation", word("SCHEDULE"), word("CANCEL"))},
	},
	{Name: "bgrewriteaof", Summary: "Has nothing to do: the log is compacted all the time.", Since: "1.0.0", Complexity: constant, Arity: 1, Flags: Admin | NoScript | NoAsyncLoading},
	{
		Name: "lastsave", Summary: "Returns the Unix time of the latest backup.", Since: "1.0.0", Complexity: constant, Arity: 1,
		Flags: Loading | Stale | Fast, Categories: AdminCategory | DangerousCategory, Tips: tipUnordered,
	},
	{
		Name: "role", Summary: "Returns master: every node serves reads and writes.", Since: "2.8.12", Complexity: constant, Arity: 1,
		Flags: NoScript | Loading | Stale | Fast, Categories: AdminCategory | DangerousCategory,
	},
	{
		Name: "lolwut", Summary: "Draws the ring, and shows the version.", Since: "5.0.0", Complexity: constant, Arity: -1, Flags: ReadOnly | Fast,
		Arguments: []Argument{optional(after("VERSION", Argument{Name: "version", Type: "integer"}))},
	},
}

// CategoryNames returns the names of all ACL categories.
func CategoryNames() []string { return categoryNames[:] }

// Members returns the full names of the commands of an ACL category, without those for which subcommands stand.
func (c Categories) Members() (names []string) {
	for _, s := range public {
		if len(s.Subcommands) == 0 && s.ACL()&c != 0 {
			names = append(names, s.Name)
		}
		for _, sub := range s.Subcommands {
			if sub.ACL()&c != 0 {
				names = append(names, sub.FullName())
			}
		}
	}
	return names
}
