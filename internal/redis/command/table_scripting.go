package command

import (
	"github.com/quorddb/quord/internal/base/format"
)

// scriptFlags are the flags of the commands that execute scripts.
const scriptFlags = NoScript | Stale | SkipMonitor | NoMandatoryKeys | MovableKeys

var (
	numberOfKeysArg = Argument{Name: "numkeys", Type: "integer"}
	scriptKeysArg   = Argument{Name: "key", Type: "key", Optional: true, Multiple: true}
	scriptArgsArg   = Argument{Name: "arg", Type: "string", Optional: true, Multiple: true}
	digestArg       = Argument{Name: "sha1", Type: "string"}
	scriptArg       = Argument{Name: "script", Type: "string"}
	functionArg     = Argument{Name: "function", Type: "string"}
)

// scriptCommand returns the entry of a command that executes a script.
func scriptCommand(name, summary, since string, what Argument, readOnly bool, eval Eval) Spec {
	s := Spec{
		Name: name, Summary: summary, Since: since, Complexity: "Depends on the script that is executed.",
		Arity: -3, Flags: scriptFlags | MayWrite, First: 3, Step: 1, Count: 2, KeyFlags: "RW access update",
		Categories: ScriptingCategory, Arguments: []Argument{what, numberOfKeysArg, scriptKeysArg, scriptArgsArg},
		Scope: SeveralRecords, Eval: eval,
	}
	if readOnly {
		s.Flags, s.KeyFlags = scriptFlags|ReadOnly, "RO access"
	}
	return s
}

// scriptingCommands holds the commands for scripts and function libraries.
var scriptingCommands = []Spec{
	scriptCommand("eval", "Executes a script.", "2.6.0", scriptArg, false, evalEval),
	scriptCommand("evalsha", "Executes a script that the server knows, by its SHA1.", "2.6.0", digestArg, false, evalEvalSHA),
	scriptCommand("eval_ro", "Executes a script that only reads.", "7.0.0", scriptArg, true, evalEvalRO),
	scriptCommand("evalsha_ro", "Executes a script that only reads, by its SHA1.", "7.0.0", digestArg, true, evalEvalSHARO),
	scriptCommand("fcall", "Executes a function.", "7.0.0", functionArg, false, evalFCall),
	scriptCommand("fcall_ro", "Executes a function that only reads.", "7.0.0", functionArg, true, evalFCallRO),
	{
		Name: "script", Summary: "Commands about the scripts that the cluster knows.", Since: "2.6.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*Spec{
			{
				Name: "load", Summary: "Stores a script for EVALSHA, and returns its SHA1.", Since: "2.6.0", Complexity: constant,
				Arity: 3, Flags: NoScript | Stale, Where: Cluster, Categories: ScriptingCategory,
				Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"}, Arguments: []Argument{scriptArg},
			},
			{
				Name: "exists", Summary: "Tells which scripts the cluster knows.", Since: "2.6.0",
				Complexity: "O(N) where N is the number of scripts to check.",
				Arity:      -3, Flags: NoScript, Where: Cluster, Categories: ScriptingCategory,
				Tips:      []string{"request_policy:all_shards", "response_policy:agg_logical_and"},
				Arguments: []Argument{{Name: "sha1", Type: "string", Multiple: true}},
			},
			{
				Name: "show", Summary: "Returns the text of a script.", Since: "8.0.0", Complexity: constant, Format: format.Commands2.Since,
				Arity: 3, Flags: NoScript | Stale, Where: Cluster, Categories: ScriptingCategory, Arguments: []Argument{digestArg},
			},
			{
				Name: "flush", Summary: "Forgets all scripts.", Since: "2.6.0", Complexity: "O(N) where N is the number of tablets.",
				Arity: -2, Flags: NoScript, Where: Cluster, Categories: ScriptingCategory,
				Tips:      []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
				Arguments: []Argument{flushArg},
			},
			{
				Name: "kill", Summary: "Ends the scripts that only read, on this node.", Since: "2.6.0", Complexity: constant,
				Arity: 2, Flags: NoScript | AllowBusy, Categories: ScriptingCategory,
				Tips: []string{"request_policy:all_shards", "response_policy:one_succeeded"},
			},
			{
				Name: "debug", Summary: "Accepts only NO: there is no debugger.", Since: "3.2.0", Complexity: constant,
				Arity: 3, Flags: NoScript, Categories: ScriptingCategory,
				Arguments: []Argument{{Name: "mode", Type: "oneof", Arguments: []Argument{word("YES"), word("SYNC"), word("NO")}}},
			},
			{
				Name: "help", Summary: "Lists the subcommands.", Since: "5.0.0", Complexity: constant,
				Arity: 2, Flags: always, Categories: ScriptingCategory,
			},
		},
	},
	{
		Name: "function", Summary: "Commands about functions and their libraries.", Since: "7.0.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*Spec{
			{
				Name: "load", Summary: "Stores a library, which registers its functions.", Since: "7.0.0", Complexity: perTablet,
				Arity: -3, Flags: Write | DenyOOM | NoScript, Where: Cluster, Inside: evalFunctionLoad, Categories: ScriptingCategory,
				Tips:      tipAllShards,
				Arguments: []Argument{optional(word("REPLACE")), {Name: "function-code", Type: "string"}},
			},
			{
				Name: "delete", Summary: "Removes a library with its functions.", Since: "7.0.0", Complexity: perTablet,
				Arity: 3, Flags: Write | NoScript, Where: Cluster, Inside: evalFunctionDelete, Categories: ScriptingCategory,
				Tips: tipAllShards, Arguments: []Argument{{Name: "library-name", Type: "string"}},
			},
			{
				Name: "list", Summary: "Lists the libraries.", Since: "7.0.0", Complexity: "O(N) where N is the number of functions.",
				Arity: -2, Flags: NoScript, Where: Cluster, Inside: evalFunctionList, Categories: ScriptingCategory,
				Tips: []string{"nondeterministic_output_order"},
				Arguments: []Argument{
					{Name: "library-name-pattern", Type: "string", Token: "LIBRARYNAME", Optional: true}, optional(word("WITHCODE")),
				},
			},
			{
				Name: "flush", Summary: "Removes all libraries.", Since: "7.0.0", Complexity: perTablet,
				Arity: -2, Flags: Write | NoScript, Where: Cluster, Inside: evalFunctionFlush, Categories: ScriptingCategory,
				Tips: tipAllShards, Arguments: []Argument{flushArg},
			},
			{
				Name: "dump", Summary: "Returns all libraries in the format of Redis.", Since: "7.0.0",
				Complexity: "O(N) where N is the number of functions.",
				Arity:      2, Flags: NoScript, Where: Cluster, Inside: evalFunctionDump, Categories: ScriptingCategory,
			},
			{
				Name: "restore", Summary: "Stores the libraries that FUNCTION DUMP has returned.", Since: "7.0.0", Complexity: perTablet,
				Arity: -3, Flags: Write | DenyOOM | NoScript, Where: Cluster, Inside: evalFunctionRestore, Categories: ScriptingCategory,
				Tips: tipAllShards,
				Arguments: []Argument{
					{Name: "serialized-value", Type: "string"}, choice("policy", word("FLUSH"), word("APPEND"), word("REPLACE")),
				},
			},
			{
				Name: "stats", Summary: "Returns the numbers of libraries and functions.", Since: "7.0.0",
				Complexity: "O(N) where N is the number of functions.",
				Arity:      2, Flags: NoScript | AllowBusy, Where: Cluster, Inside: evalFunctionStats, Categories: ScriptingCategory,
				Tips: []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
			},
			{
				Name: "kill", Summary: "Ends the functions that only read, on this node.", Since: "7.0.0", Complexity: constant,
				Arity: 2, Flags: NoScript | AllowBusy, Categories: ScriptingCategory,
				Tips: []string{"request_policy:all_shards", "response_policy:one_succeeded"},
			},
			{
				Name: "help", Summary: "Lists the subcommands.", Since: "7.0.0", Complexity: constant,
				Arity: 2, Flags: always, Categories: ScriptingCategory,
			},
		},
	},
}

const perTablet = "O(N) where N is the number of tablets."

var tipAllShards = []string{"request_policy:all_shards", "response_policy:all_succeeded"}
