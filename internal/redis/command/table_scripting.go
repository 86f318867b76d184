package command

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

// scriptFlags are the flags of the commands that execute scripts.
const scriptFlags = eval.NoScript | eval.Stale | eval.SkipMonitor | eval.NoMandatoryKeys | eval.MovableKeys

var (
	numberOfKeysArg = eval.Argument{Name: "numkeys", Type: "integer"}
	scriptKeysArg   = eval.Argument{Name: "key", Type: "key", Optional: true, Multiple: true}
	scriptArgsArg   = eval.Argument{Name: "arg", Type: "string", Optional: true, Multiple: true}
	digestArg       = eval.Argument{Name: "sha1", Type: "string"}
	scriptArg       = eval.Argument{Name: "script", Type: "string"}
	functionArg     = eval.Argument{Name: "function", Type: "string"}
)

// scriptCommand returns the entry of a command that executes a script.
func scriptCommand(name, summary, since string, what eval.Argument, readOnly bool, evaluate eval.Func) eval.Spec {
	s := eval.Spec{
		Name: name, Summary: summary, Since: since, Complexity: "Depends on the script that is executed.",
		Arity: -3, Flags: scriptFlags | eval.MayWrite, First: 3, Step: 1, Count: 2, KeyFlags: "RW access update",
		Categories: eval.ScriptingCategory, Arguments: []eval.Argument{what, numberOfKeysArg, scriptKeysArg, scriptArgsArg},
		Scope: eval.SeveralRecords, Eval: evaluate,
	}
	if readOnly {
		s.Flags, s.KeyFlags = scriptFlags|eval.ReadOnly, "RO access"
	}
	return s
}

// scriptingCommands holds the commands for scripts and function libraries.
var scriptingCommands = []eval.Spec{
	scriptCommand("eval", "Executes a script.", "2.6.0", scriptArg, false, eval.With(evalText, false)),
	scriptCommand("evalsha", "Executes a script that the server knows, by its SHA1.", "2.6.0", digestArg, false, eval.With(evalDigest, false)),
	scriptCommand("eval_ro", "Executes a script that only reads.", "7.0.0", scriptArg, true, eval.With(evalText, true)),
	scriptCommand("evalsha_ro", "Executes a script that only reads, by its SHA1.", "7.0.0", digestArg, true, eval.With(evalDigest, true)),
	scriptCommand("fcall", "Executes a function.", "7.0.0", functionArg, false, eval.With(callFunction, false)),
	scriptCommand("fcall_ro", "Executes a function that only reads.", "7.0.0", functionArg, true, eval.With(callFunction, true)),
	{
		Name: "script", Summary: "Commands about the scripts that the cluster knows.", Since: "2.6.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*eval.Spec{
			{
				Name: "load", Summary: "Stores a script for EVALSHA, and returns its SHA1.", Since: "2.6.0", Complexity: eval.Constant,
				Arity: 3, Flags: eval.NoScript | eval.Stale, Where: eval.Cluster, Categories: eval.ScriptingCategory,
				Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"}, Arguments: []eval.Argument{scriptArg},
			},
			{
				Name: "exists", Summary: "Tells which scripts the cluster knows.", Since: "2.6.0",
				Complexity: "O(N) where N is the number of scripts to check.",
				Arity:      -3, Flags: eval.NoScript, Where: eval.Cluster, Categories: eval.ScriptingCategory,
				Tips:      []string{"request_policy:all_shards", "response_policy:agg_logical_and"},
				Arguments: []eval.Argument{{Name: "sha1", Type: "string", Multiple: true}},
			},
			{
				Name: "show", Summary: "Returns the text of a script.", Since: "8.0.0", Complexity: eval.Constant, Format: format.Commands2.Since,
				Arity: 3, Flags: eval.NoScript | eval.Stale, Where: eval.Cluster, Categories: eval.ScriptingCategory, Arguments: []eval.Argument{digestArg},
			},
			{
				Name: "flush", Summary: "Forgets all scripts.", Since: "2.6.0", Complexity: "O(N) where N is the number of tablets.",
				Arity: -2, Flags: eval.NoScript, Where: eval.Cluster, Categories: eval.ScriptingCategory,
				Tips:      []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
				Arguments: []eval.Argument{flushArg},
			},
			{
				Name: "kill", Summary: "Ends the scripts that only read, on this node.", Since: "2.6.0", Complexity: eval.Constant,
				Arity: 2, Flags: eval.NoScript | eval.AllowBusy, Categories: eval.ScriptingCategory,
				Tips: []string{"request_policy:all_shards", "response_policy:one_succeeded"},
			},
			{
				Name: "debug", Summary: "Accepts only NO: there is no debugger.", Since: "3.2.0", Complexity: eval.Constant,
				Arity: 3, Flags: eval.NoScript, Categories: eval.ScriptingCategory,
				Arguments: []eval.Argument{{Name: "mode", Type: "oneof", Arguments: []eval.Argument{eval.Word("YES"), eval.Word("SYNC"), eval.Word("NO")}}},
			},
			{
				Name: "help", Summary: "Lists the subcommands.", Since: "5.0.0", Complexity: eval.Constant,
				Arity: 2, Flags: always, Categories: eval.ScriptingCategory,
			},
		},
	},
	{
		Name: "function", Summary: "Commands about functions and their libraries.", Since: "7.0.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*eval.Spec{
			{
				Name: "load", Summary: "Stores a library, which registers its functions.", Since: "7.0.0", Complexity: perTablet,
				Arity: -3, Flags: eval.Write | eval.DenyOOM | eval.NoScript, Where: eval.Cluster, Inside: evalFunctionLoad, Categories: eval.ScriptingCategory,
				Tips:      tipAllShards,
				Arguments: []eval.Argument{eval.Optional(eval.Word("REPLACE")), {Name: "function-code", Type: "string"}},
			},
			{
				Name: "delete", Summary: "Removes a library with its functions.", Since: "7.0.0", Complexity: perTablet,
				Arity: 3, Flags: eval.Write | eval.NoScript, Where: eval.Cluster, Inside: evalFunctionDelete, Categories: eval.ScriptingCategory,
				Tips: tipAllShards, Arguments: []eval.Argument{{Name: "library-name", Type: "string"}},
			},
			{
				Name: "list", Summary: "Lists the libraries.", Since: "7.0.0", Complexity: "O(N) where N is the number of functions.",
				Arity: -2, Flags: eval.NoScript, Where: eval.Cluster, Inside: evalFunctionList, Categories: eval.ScriptingCategory,
				Tips: []string{"nondeterministic_output_order"},
				Arguments: []eval.Argument{
					{Name: "library-name-pattern", Type: "string", Token: "LIBRARYNAME", Optional: true}, eval.Optional(eval.Word("WITHCODE")),
				},
			},
			{
				Name: "flush", Summary: "Removes all libraries.", Since: "7.0.0", Complexity: perTablet,
				Arity: -2, Flags: eval.Write | eval.NoScript, Where: eval.Cluster, Inside: evalFunctionFlush, Categories: eval.ScriptingCategory,
				Tips: tipAllShards, Arguments: []eval.Argument{flushArg},
			},
			{
				Name: "dump", Summary: "Returns all libraries in the format of Redis.", Since: "7.0.0",
				Complexity: "O(N) where N is the number of functions.",
				Arity:      2, Flags: eval.NoScript, Where: eval.Cluster, Inside: evalFunctionDump, Categories: eval.ScriptingCategory,
			},
			{
				Name: "restore", Summary: "Stores the libraries that FUNCTION DUMP has returned.", Since: "7.0.0", Complexity: perTablet,
				Arity: -3, Flags: eval.Write | eval.DenyOOM | eval.NoScript, Where: eval.Cluster, Inside: evalFunctionRestore, Categories: eval.ScriptingCategory,
				Tips: tipAllShards,
				Arguments: []eval.Argument{
					{Name: "serialized-value", Type: "string"}, eval.Choice("policy", eval.Word("FLUSH"), eval.Word("APPEND"), eval.Word("REPLACE")),
				},
			},
			{
				Name: "stats", Summary: "Returns the numbers of libraries and functions.", Since: "7.0.0",
				Complexity: "O(N) where N is the number of functions.",
				Arity:      2, Flags: eval.NoScript | eval.AllowBusy, Where: eval.Cluster, Inside: evalFunctionStats, Categories: eval.ScriptingCategory,
				Tips: []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
			},
			{
				Name: "kill", Summary: "Ends the functions that only read, on this node.", Since: "7.0.0", Complexity: eval.Constant,
				Arity: 2, Flags: eval.NoScript | eval.AllowBusy, Categories: eval.ScriptingCategory,
				Tips: []string{"request_policy:all_shards", "response_policy:one_succeeded"},
			},
			{
				Name: "help", Summary: "Lists the subcommands.", Since: "7.0.0", Complexity: eval.Constant,
				Arity: 2, Flags: always, Categories: eval.ScriptingCategory,
			},
		},
	},
}

const perTablet = "O(N) where N is the number of tablets."

var tipAllShards = []string{"request_policy:all_shards", "response_policy:all_succeeded"}
