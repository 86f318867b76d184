package command

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

const aboutUsers = eval.NoScript | eval.Loading | eval.Stale

var userArg = eval.Argument{Name: "username", Type: "string"}

// aclSubcommand returns the entry of a subcommand of ACL for administrators.
func aclSubcommand(name, summary, since, complexity string, arity int, arguments ...eval.Argument) *eval.Spec {
	return &eval.Spec{
		Name: name, Summary: summary, Since: since, Complexity: complexity, Format: format.Users.Since,
		Arity: arity, Flags: aboutUsers | eval.Admin, Arguments: arguments,
	}
}

const (
	perRule = "O(N) where N is the number of rules."
	perUser = "O(N) where N is the number of users."
)

var userCommands = []eval.Spec{{
	Name: "quord.users", Summary: "Returns the users as a file, stores the users of a file, or limits a user.", Since: "0.1.0", Complexity: perUser,
	Format: format.Users.Since, Arity: -2, Flags: operator | eval.NoMulti, Where: eval.Cluster,
	Arguments: []eval.Argument{
		{Name: "operation", Type: "oneof", Arguments: []eval.Argument{
			eval.Word("DUMP"), eval.After("LOAD", eval.Argument{Name: "text", Type: "string"}), eval.After("LIMIT", userArg),
		}},
		eval.Optional(eval.After("MAXCLIENTS", eval.Argument{Name: "count", Type: "integer"})),
		eval.Optional(eval.After("MAXWORK", eval.Argument{Name: "share", Type: "string"})),
		eval.Optional(eval.Word("REPLACE")), dryRunArg,
	},
}}

var aclCommands = []eval.Spec{{
	Name: "acl", Summary: "Commands about users and their permissions.", Since: "6.0.0", Complexity: "Depends on the subcommand.", Arity: -2,
	Subcommands: []*eval.Spec{
		{Name: "whoami", Summary: "Returns the user of this connection.", Since: "6.0.0", Complexity: eval.Constant, Arity: 2, Flags: aboutUsers},
		{Name: "users", Summary: "Lists the users.", Since: "6.0.0", Complexity: eval.Constant, Arity: 2, Flags: aboutUsers | eval.Admin},
		{
			Name: "cat", Summary: "Lists the categories of commands, or the commands of a category.", Since: "6.0.0", Complexity: eval.Constant,
			Arity: -2, Flags: aboutUsers, Arguments: []eval.Argument{{Name: "categoryname", Type: "string", Optional: true}},
		},
		{
			Name: "genpass", Summary: "Returns a random password.", Since: "6.0.0", Complexity: eval.Constant,
			Arity: -2, Flags: aboutUsers, Arguments: []eval.Argument{{Name: "bits", Type: "integer", Optional: true}},
		},
		aclSubcommand("setuser", "Creates or changes a user.", "6.0.0", perRule, -3,
			userArg, eval.Argument{Name: "rule", Type: "string", Optional: true, Multiple: true}),
		aclSubcommand("deluser", "Deletes users, and closes their connections.", "6.0.0", perUser, -3,
			eval.Argument{Name: "username", Type: "string", Multiple: true}),
		aclSubcommand("getuser", "Returns the rules of a user.", "6.0.0", perRule, 3, userArg),
		aclSubcommand("list", "Returns the rules of all users.", "6.0.0", perUser, 2),
		aclSubcommand("dryrun", "Tells whether a user may execute a command.", "7.0.0", perRule, -4,
			userArg, eval.Argument{Name: "command", Type: "string"}, eval.Argument{Name: "arg", Type: "string", Optional: true, Multiple: true}),
		aclSubcommand("log", "Returns the latest refused commands and logins.", "6.0.0", "O(N) where N is the number of entries.", -2,
			eval.Choice("operation", eval.Argument{Name: "count", Type: "integer"}, eval.Word("RESET"))),
		aclSubcommand("save", "Has nothing to do: the cluster stores each change of a user.", "6.0.0", eval.Constant, 2),
		aclSubcommand("load", "Answers an error: the nodes have no file of users.", "6.0.0", eval.Constant, 2),
		eval.HelpFor("6.0.0"),
	},
}}

// moduleCommands answer the questions of tools that connect. See AppendModules.
var moduleCommands = []eval.Spec{{
	Name: "module", Summary: "Commands about modules.", Since: "4.0.0", Complexity: "Depends on the subcommand.", Arity: -2,
	Subcommands: []*eval.Spec{
		{
			Name: "list", Summary: "Lists the modules of Redis whose commands are built in.", Since: "4.0.0", Complexity: eval.Constant, Arity: 2,
			Flags: eval.Admin | eval.NoScript, Tips: []string{"nondeterministic_output_order"},
		},
		eval.HelpFor("5.0.0"),
	},
}}

// saveCommands answer programs that make sure that the data is on disk. It always is.
var saveCommands = []eval.Spec{
	{Name: "save", Summary: "Makes a backup, and waits for it.", Since: "1.0.0", Complexity: eval.Constant, Arity: 1, Flags: eval.Admin | eval.NoScript | eval.NoAsyncLoading | eval.NoMulti},
	{
		Name: "bgsave", Summary: "Begins a backup.", Since: "1.0.0", Complexity: eval.Constant, Arity: -1,
		Flags: eval.Admin | eval.NoScript | eval.NoAsyncLoading, Arguments: []eval.Argument{eval.Choice("operation", eval.Word("SCHEDULE"), eval.Word("CANCEL"))},
	},
	{
		Name: "sync", Summary: "Sends one moment of the cluster as an RDB file.", Since: "1.0.0", Complexity: "O(N) where N is the size of all keys.",
		Arity: 1, Flags: eval.Admin | eval.NoScript | eval.NoAsyncLoading | eval.NoMulti, Databases: eval.AllDatabases,
		Format: format.ScriptInfo.Since, // for scripts; a session takes it in every format
	},
	{
		Name: "replconf", Summary: "Sets the options of SYNC.", Since: "3.0.0", Complexity: eval.Constant,
		Arity: -1, Flags: eval.Admin | eval.NoScript | eval.Loading | eval.Stale | eval.AllowBusy,
		Format: format.ScriptInfo.Since, // like SYNC
	},
	{Name: "bgrewriteaof", Summary: "Has nothing to do: the log is compacted all the time.", Since: "1.0.0", Complexity: eval.Constant, Arity: 1, Flags: eval.Admin | eval.NoScript | eval.NoAsyncLoading},
	{
		Name: "lastsave", Summary: "Returns the Unix time of the latest backup.", Since: "1.0.0", Complexity: eval.Constant, Arity: 1,
		Flags: eval.Loading | eval.Stale | eval.Fast, Categories: eval.AdminCategory | eval.DangerousCategory, Tips: eval.TipUnordered,
	},
	{
		Name: "role", Summary: "Returns master: every node serves reads and writes.", Since: "2.8.12", Complexity: eval.Constant, Arity: 1,
		Flags: eval.NoScript | eval.Loading | eval.Stale | eval.Fast, Categories: eval.AdminCategory | eval.DangerousCategory,
	},
	{
		Name: "lolwut", Summary: "Draws the ring, and shows the version.", Since: "5.0.0", Complexity: eval.Constant, Arity: -1, Flags: eval.ReadOnly | eval.Fast,
		Arguments: []eval.Argument{eval.Optional(eval.After("VERSION", eval.Argument{Name: "version", Type: "integer"}))},
	},
}

// CategoryNames returns the names of all ACL categories.
func CategoryNames() []string { return eval.CategoryNames[:] }

// CommandsIn returns the full names of the commands of an ACL category, without those for which subcommands stand.
func CommandsIn(c eval.Categories) (names []string) {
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
