package command

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

// ownCommands holds Quord's own commands, with the prefix "quord.". Their Since is a version of Quord.
var ownCommands = []eval.Spec{
	{
		Name: "quord.get", Summary: "Returns the value of a key, from the answers of R replicas if that is given.",
		Since: "0.1.0", Complexity: eval.Constant,
		Arity: -2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access", AnswersOption: 2,
		Arguments: []eval.Argument{eval.KeyArg, eval.Optional(eval.After("R", eval.Argument{Name: "replicas", Type: "integer"}))},
		Scope:     eval.OneRecord, WholeStrings: true, Lends: true, Eval: evalQuordGet,
	},
	{
		Name: "quord.put", Summary: "Stores a value at a key, on W replicas if that is given.",
		Since: "0.1.0", Complexity: eval.Constant,
		Arity: -3, Flags: eval.Write | eval.DenyOOM | eval.NoScript, Hint: eval.SetHint, First: 1, Last: 1, Step: 1, KeyFlags: "OW update", CopiesOption: 3,
		Arguments: []eval.Argument{eval.KeyArg, eval.ValueArg, eval.Optional(eval.After("W", eval.Argument{Name: "replicas", Type: "integer"}))},
		Scope:     eval.OneRecord, Eval: evalQuordPut,
	},
	{
		Name: "quord.del", Summary: "Removes a key, on W replicas if that is given.",
		Since: "0.1.0", Complexity: eval.Constant,
		Arity: -2, Flags: eval.Write | eval.NoScript, Hint: eval.DeleteHint, First: 1, Last: 1, Step: 1, KeyFlags: "RM delete", CopiesOption: 2,
		Arguments: []eval.Argument{eval.KeyArg, eval.Optional(eval.After("W", eval.Argument{Name: "replicas", Type: "integer"}))},
		Scope:     eval.OneRecord, Eval: evalQuordDel,
	},
	{
		// The key of QUORD.LOOKUP does not select a tablet: any node can answer.
		Name: "quord.lookup", Summary: "Says where a key lies, and how the ring found it.",
		Since: "0.1.0", Complexity: "O(log N) hops, where N is the number of nodes.",
		Arity: -2, Flags: eval.Loading | eval.Stale, Where: eval.Cluster, Categories: eval.ReadCategory,
		Arguments: []eval.Argument{
			{Name: "key", Type: "string"}, eval.Choice("mode", eval.Word("ITERATIVE"), eval.Word("RECURSIVE")),
		},
	},
	{
		Name: "quord.level", Summary: "Sets or returns the level of this connection's reads.",
		Since: "0.1.0", Complexity: eval.Constant,
		Arity: -1, Flags: eval.Loading | eval.Stale | eval.Fast, Categories: eval.ConnectionCategory,
		Arguments: []eval.Argument{{Name: "level", Type: "string", Optional: true}},
	},
	{
		Name: "quord.session", Summary: "Returns a token for the state that this node's clients may have seen, or makes the session reads of this node as recent as one.",
		Since: "0.1.0", Complexity: "O(N) where N is the number of tablets.",
		Arity: -1, Flags: eval.Loading | eval.Stale | eval.Fast, Categories: eval.ConnectionCategory,
		Arguments: []eval.Argument{{Name: "token", Type: "string", Optional: true}},
	},
	{
		Name: "quord.ring", Summary: "Describes the nodes in ring order, and the tablets.",
		Since: "0.1.0", Complexity: "O(N) where N is the number of nodes, and of tablets if they are described.",
		Arity: -1, Flags: eval.Loading | eval.Stale, Where: eval.Cluster,
		Arguments: []eval.Argument{eval.Optional(eval.Word("TABLETS"))},
	},
	{
		Name: "quord.status", Summary: "Says whether the cluster is healthy, and why not.",
		Since: "0.1.0", Complexity: "O(N) where N is the number of tablets.",
		Arity: 1, Flags: eval.Loading | eval.Stale | eval.SkipSlowlog, Where: eval.Cluster, // it waits for other nodes, and programs repeat it
	},
	{
		Name: "quord.slowlog", Summary: "Returns the latest or the slowest entries of the slow logs of all nodes.",
		Since: "0.1.0", Complexity: "O(N) where N is the number of entries on all nodes.", Format: format.Reports.Since,
		Arity: -1, Flags: operator | eval.NoMulti, Where: eval.Cluster,
		Arguments: []eval.Argument{optionalNumber("COUNT", "count"), eval.Optional(eval.Word("SLOWEST"))},
	},
	{
		Name: "quord.clients", Summary: "Returns the largest groups of connections and the busiest connections of all nodes.",
		Since: "0.1.0", Complexity: "O(N) where N is the number of connections on all nodes.", Format: format.Reports.Since,
		Arity: -1, Flags: operator | eval.NoMulti, Where: eval.Cluster, Arguments: []eval.Argument{optionalNumber("COUNT", "count")},
	},
	{
		Name: "quord.usage", Summary: "Returns the keys and bytes by prefix, as a tree; from a sample if there are many keys.",
		Since: "0.1.0", Complexity: "O(N) where N is the size of the sample, and the number of slots.", Format: format.Reports.Since,
		Arity: -1, Flags: eval.NoScript | eval.NoMulti | eval.SkipSlowlog, Where: eval.Cluster,
		Categories: eval.KeyspaceCategory | eval.ReadCategory | eval.DangerousCategory,
		Arguments: []eval.Argument{
			eval.Optional(eval.After("PREFIX", eval.Argument{Name: "prefix", Type: "string"})),
			optionalNumber("DB", "database"), optionalNumber("DEPTH", "levels"), optionalNumber("SAMPLE", "keys"),
		},
	},
	{
		Name: "quord.leave", Summary: "Makes this node hand everything over and stop.",
		Since: "0.1.0", Complexity: "O(N) where N is the amount of data that the node holds.",
		Arity: -1, Flags: operator | eval.NoMulti, Where: eval.Cluster, Arguments: []eval.Argument{dryRunArg},
	},
	{
		Name: "quord.remove", Summary: "Declares that a dead node is gone for good.",
		Since: "0.1.0", Complexity: "O(N) where N is the amount of data that the node held.",
		Arity: -2, Flags: operator | eval.NoMulti, Where: eval.Cluster, Arguments: []eval.Argument{nodeArg, dryRunArg, forceArg},
	},
	{
		Name: "quord.replace", Summary: "Gives the place of a dead node to this one.",
		Since: "0.1.0", Complexity: "O(N) where N is the amount of data that the node held.",
		Arity: -2, Flags: operator | eval.NoMulti, Where: eval.Cluster, Arguments: []eval.Argument{nodeArg, dryRunArg, forceArg},
	},
	{
		Name: "quord.setting", Summary: "Changes a setting of the running cluster.",
		Since: "0.1.0", Complexity: "O(N) where N is the number of tablets.",
		Arity: -3, Flags: operator | eval.NoMulti, Where: eval.Cluster,
		Arguments: []eval.Argument{{Name: "name", Type: "string"}, {Name: "value", Type: "string"}, dryRunArg},
	},
	{
		Name: "quord.token", Summary: "Lists the tokens with which new nodes join, adds one or revokes one.",
		Since: "0.1.0", Complexity: eval.Constant,
		Arity: -2, Flags: operator | eval.NoMulti, Where: eval.Cluster,
		Arguments: []eval.Argument{
			{Name: "operation", Type: "oneof", Arguments: []eval.Argument{eval.Word("LIST"), eval.Word("ADD"), eval.Word("REVOKE")}},
			{Name: "argument", Type: "string", Optional: true, Multiple: true},
		},
	},
	{
		Name: "quord.ca", Summary: "Returns the certificate authorities for TLS, or takes a step in their replacement.",
		Since: "0.1.0", Complexity: eval.Constant, Format: format.Authority.Since,
		Arity: -1, Flags: operator | eval.NoMulti, Where: eval.Cluster,
		Arguments: []eval.Argument{{Name: "step", Type: "oneof", Optional: true, Arguments: []eval.Argument{eval.Word("ROTATE"), eval.Word("FINISH"), eval.Word("CANCEL")}}},
	},
	{
		Name: "quord.keyspace", Summary: "Lists the keyspaces with policies of their own, sets policies of one, or ends them.",
		Since: "0.1.0", Complexity: "O(1); to keep keys together or apart, O(N) where N is the number of keys.",
		Arity: -2, Flags: operator | eval.NoMulti, Where: eval.Cluster,
		Arguments: []eval.Argument{
			{Name: "operation", Type: "oneof", Arguments: []eval.Argument{eval.Word("LIST"), eval.Word("SET"), eval.Word("DELETE")}},
			{Name: "argument", Type: "string", Optional: true, Multiple: true},
		},
	},
	{
		Name: "quord.split", Summary: "Splits a tablet in two.",
		Since: "0.1.0", Complexity: "O(N) where N is the number of keys in the tablet.",
		Arity: -2, Flags: operator | eval.NoMulti, Where: eval.Cluster, Arguments: []eval.Argument{{Name: "tablet", Type: "integer"}, dryRunArg},
	},
	{
		Name: "quord.recover", Summary: "Makes this node's replica the only one of a tablet that lost its majority.",
		Since: "0.1.0", Complexity: "O(N) where N is the length of the log that is not applied yet.",
		Arity: -2, Flags: operator | eval.NoMulti, Where: eval.Cluster, Arguments: []eval.Argument{{Name: "tablet", Type: "integer"}, dryRunArg},
	},
}

// optionalNumber returns an option with an integer after its word.
func optionalNumber(word, name string) eval.Argument {
	return eval.Optional(eval.After(word, eval.Argument{Name: name, Type: "integer"}))
}

// internalCommands are requests from the front end and the node to a tablet.
var internalCommands = []eval.Spec{
	{
		Name: "_len", Summary: "Returns the number of the tablet's keys in each database.", Since: "0.1.0", Complexity: eval.Constant,
		Arity: 1, Flags: eval.ReadOnly | eval.Internal, Scope: eval.SeveralRecords, Eval: evalLen,
	},
	{
		Name: "_scan", Summary: "Returns a cursor and the next keys of the tablet.", Since: "0.1.0",
		Complexity: "O(COUNT)", Arity: -2, Flags: eval.ReadOnly | eval.Internal, Scope: eval.SeveralRecords, Eval: evalScan,
	},
	{
		Name: "_misplaced", Summary: "Counts the keys whose slot would be wrong in another layout.", Since: "0.1.0",
		Complexity: "O(N) where N is the number of keys, some at a time.",
		Arity:      3, Flags: eval.ReadOnly | eval.Internal, Scope: eval.SeveralRecords, Eval: evalMisplaced,
	},
	{
		Name: "_unmoved", Summary: "Lists keys that a move has yet to bring to their new slots.", Since: "0.1.0", Format: format.MovedKeys.Since,
		Complexity: "O(N) where N is the number of keys, some at a time.",
		Arity:      6, Flags: eval.ReadOnly | eval.Internal, Scope: eval.SeveralRecords, Eval: evalUnmoved,
	},
	{
		Name: "_move", Summary: "Brings keys to their new slots, at the coordinator.", Since: "0.1.0", Format: format.MovedKeys.Since,
		Complexity: "O(N) where N is the size of the values.", Arity: -2,
		Flags: eval.Write | eval.Internal, First: 1, Last: -1, Step: 1, KeyFlags: "RW", Scope: eval.SeveralRecords, Eval: evalMoveKeys,
	},
	{
		Name: "_rescue", Summary: "Brings keys back that a recovery has left in other slots, at the coordinator.", Since: "0.1.0", Format: format.MovedKeys.Since,
		Complexity: "O(N) where N is the size of the values.", Arity: -3,
		Flags: eval.Write | eval.Internal, First: 1, Last: -1, Step: 2, KeyFlags: "RW", Scope: eval.SeveralRecords, Eval: evalRescue,
	},
	{
		Name: "_random", Summary: "Returns a key near a cursor.", Since: "0.1.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.ReadOnly | eval.Internal, Scope: eval.SeveralRecords, Eval: evalRandom,
	},
	{
		Name: "_clear", Summary: "Removes the tablet's keys in the selected database.", Since: "0.1.0", Complexity: eval.Constant,
		Arity: 1, Flags: eval.Write | eval.Internal, Scope: eval.SeveralRecords, Eval: evalClear,
	},
	{
		Name: "_clearall", Summary: "Removes the tablet's keys in all databases.", Since: "0.1.0", Complexity: eval.Constant,
		Arity: 1, Flags: eval.Write | eval.Internal, Scope: eval.SeveralRecords, Eval: evalClearAll,
	},
	{
		Name: "_swap", Summary: "Exchanges two databases in the tablet.", Since: "0.1.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.Write | eval.Internal, Scope: eval.SeveralRecords, Eval: evalSwap,
	},
	{
		Name: "_exec", Summary: "Executes a transaction.", Since: "0.1.0", Complexity: "Depends on its commands.",
		Arity: -2, Flags: eval.Write | eval.Internal | eval.Nested | eval.Serial, Where: eval.Tablet, Scope: eval.SeveralRecords, Copies: true,
	},
	{
		Name: "_execread", Summary: "Executes a transaction that only reads.", Since: "0.1.0", Complexity: "Depends on its commands.",
		Arity: -2, Flags: eval.ReadOnly | eval.Internal | eval.Nested, Where: eval.Tablet, Scope: eval.SeveralRecords, Copies: true,
	},
	{
		Name: "_versions", Summary: "Returns the versions of keys.", Since: "0.1.0", Complexity: eval.PerKey, Arity: -2,
		Flags: eval.ReadOnly | eval.Internal, First: 1, Last: -1, Step: 1, KeyFlags: "RO", Scope: eval.SeveralRecords, Eval: evalVersions,
	},
	{
		Name: "_watch", Summary: "Returns the states of keys that EXEC compares.", Since: "0.1.0", Complexity: eval.PerKey, Arity: -2, Format: format.RememberedDeletions.Since,
		Flags: eval.ReadOnly | eval.Internal, First: 1, Last: -1, Step: 1, KeyFlags: "RO", Scope: eval.SeveralRecords, Eval: evalWatch,
	},
	{
		Name: "_look", Summary: "Returns the applied index and the versions of keys.", Since: "0.1.0", Complexity: eval.PerKey, Arity: -2, Format: format.OneLook.Since,
		Flags: eval.ReadOnly | eval.Internal, First: 1, Last: -1, Step: 1, KeyFlags: "RO", Scope: eval.SeveralRecords, Eval: evalLook,
	},
	{
		Name: "_loadscript", Summary: "Stores the text of a script.", Since: "0.1.0", Complexity: eval.Constant,
		Arity: -2, Flags: eval.Write | eval.Internal | eval.StaysAtTablet, Scope: eval.OneRecord, Eval: evalLoadScript,
	},
	{
		Name: "_script", Summary: "Returns the text of a script by its SHA1, or null.", Since: "0.1.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.ReadOnly | eval.Internal, Scope: eval.OneRecord, Eval: evalScript,
	},
	{
		Name: "_knownscripts", Summary: "Tells which scripts the tablet knows, by their SHA1.", Since: "0.1.0",
		Complexity: "O(N) where N is the number of scripts.",
		Arity:      -2, Flags: eval.ReadOnly | eval.Internal, Scope: eval.OneRecord, Eval: evalKnownScripts,
	},
	{
		Name: "_function", Summary: "Changes the libraries of functions in the tablet that decides.", Since: "0.1.0",
		Complexity: "Depends on the subcommand.", Arity: -2, Flags: eval.Write | eval.Internal, Where: eval.Tablet, Scope: eval.OneRecord,
	},
	{
		Name: "_functionread", Summary: "Answers a question about the libraries of functions.", Since: "0.1.0",
		Complexity: "Depends on the subcommand.", Arity: -2, Flags: eval.ReadOnly | eval.Internal, Where: eval.Tablet, Scope: eval.OneRecord,
	},
	{
		Name: "_libraries", Summary: "Returns all libraries and the number of their changes.", Since: "0.1.0", Complexity: eval.Constant,
		Arity: 1, Flags: eval.ReadOnly | eval.Internal, Scope: eval.OneRecord, Eval: evalLibraries,
	},
	{
		Name: "_setlibraries", Summary: "Adopts the libraries of another tablet.", Since: "0.1.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.Write | eval.Internal, Scope: eval.OneRecord, Eval: evalSetLibraries,
	},
	{
		Name: "_flushscripts", Summary: "Removes all scripts of the tablet.", Since: "0.1.0", Complexity: eval.Constant,
		Arity: 1, Flags: eval.Write | eval.Internal, Scope: eval.OneRecord, Eval: evalFlushScripts,
	},
	{
		Name: "_elements", Summary: "Returns how many elements lists or sorted sets have.", Since: "0.1.0", Complexity: eval.PerKey, Arity: -5,
		Flags: eval.ReadOnly | eval.Internal, Route: eval.ToWait, First: 4, Last: -1, Step: 1, KeyFlags: "RO", Scope: eval.SeveralRecords, Eval: evalElements,
	},
	{
		// The leader sets the time and adds the number of milliseconds by which it was ahead (package tablet).
		Name: "_settime", Summary: "Sets the tablet's time to that of its replicas' clocks.", Since: "0.1.0",
		Complexity: eval.Constant, Arity: -1, Flags: eval.Write | eval.Internal, Scope: eval.OneRecord, Route: eval.ToTime, Eval: evalSetTime,
	},
	{
		// The leader replaces the reply (package core).
		Name: "_stored", Summary: "Returns how many replicas have the log on disk up to a position.", Since: "0.1.0",
		Complexity: eval.Constant, Arity: 2, Flags: eval.ReadOnly | eval.Internal, Scope: eval.OneRecord, Route: eval.ToStored, Eval: evalStored,
	},
	{
		Name: "_split", Summary: "Begins to split the tablet, and returns the number of its keys.", Since: "0.1.0",
		Complexity: "O(N) where N is the number of keys.", Arity: -1, Flags: eval.ReadOnly | eval.Internal, Scope: eval.SeveralRecords, Route: eval.ToSplit, Eval: evalSplit,
	},
}
