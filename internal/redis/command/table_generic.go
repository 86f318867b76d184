package command

import "github.com/quorddb/quord/internal/redis/eval"

var genericCommands = []eval.Spec{
	{
		Name: "del", Summary: "Removes keys.", Since: "1.0.0", Complexity: eval.PerKey,
		Arity: -2, Flags: eval.Write | eval.Serial, Hint: eval.DeleteHint, First: 1, Last: -1, Step: 1, KeyFlags: "RM delete",
		Arguments: []eval.Argument{eval.KeysArg}, Tips: eval.TipSum, Split: eval.Sum, Scope: eval.SeveralRecords, Eval: evalDel,
	},
	{
		Name: "unlink", Summary: "Removes keys; the same as DEL.", Since: "4.0.0", Complexity: eval.PerKey,
		Arity: -2, Flags: eval.Write | eval.Fast | eval.Serial, Hint: eval.DeleteHint, First: 1, Last: -1, Step: 1, KeyFlags: "RM delete",
		Arguments: []eval.Argument{eval.KeysArg}, Tips: eval.TipSum, Split: eval.Sum, Scope: eval.SeveralRecords, Eval: evalDel,
	},
	{
		Name: "exists", Summary: "Counts how many of the named keys exist.", Since: "1.0.0", Complexity: eval.PerKey,
		Arity: -2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: -1, Step: 1, KeyFlags: "RO",
		Arguments: []eval.Argument{eval.KeysArg}, Tips: eval.TipSum, Split: eval.Sum, Scope: eval.SeveralRecords, Eval: untouched(evalExists),
	},
	{
		Name: "touch", Summary: "Counts how many of the named keys exist, as an access of each.",
		Since: "3.2.1", Complexity: eval.PerKey,
		Arity: -2, Flags: eval.ReadOnly | eval.Fast | eval.NeedsReplica, First: 1, Last: -1, Step: 1, KeyFlags: "RO",
		Arguments: []eval.Argument{eval.KeysArg}, Tips: eval.TipSum, Split: eval.Sum, Scope: eval.SeveralRecords, Eval: evalExists,
	},
	{
		Name: "type", Summary: "Returns what kind of value a key holds.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, Eval: untouched(evalType),
	},
	{
		Name: "expire", Summary: "Lets a key expire after some seconds.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: -3, Flags: eval.Write | eval.Fast | eval.PlainStore, Hint: eval.ExpireHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{eval.KeyArg, eval.SecondsArg, eval.TTLChangeArg}, Scope: eval.OneRecord, Eval: eval.With(expire, eval.EX),
	},
	{
		Name: "pexpire", Summary: "Lets a key expire after some milliseconds.", Since: "2.6.0", Complexity: eval.Constant,
		Arity: -3, Flags: eval.Write | eval.Fast | eval.PlainStore, Hint: eval.ExpireHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{eval.KeyArg, eval.MillisArg, eval.TTLChangeArg}, Scope: eval.OneRecord, Eval: eval.With(expire, eval.PX),
	},
	{
		Name: "expireat", Summary: "Lets a key expire at a Unix time.", Since: "1.2.0", Complexity: eval.Constant,
		Arity: -3, Flags: eval.Write | eval.Fast | eval.PlainStore, Hint: eval.ExpireHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{eval.KeyArg, eval.UnixArg, eval.TTLChangeArg}, Scope: eval.OneRecord, Eval: eval.With(expire, eval.EXAT),
	},
	{
		Name: "pexpireat", Summary: "Lets a key expire at a Unix time in milliseconds.", Since: "2.6.0", Complexity: eval.Constant,
		Arity: -3, Flags: eval.Write | eval.Fast | eval.PlainStore, Hint: eval.ExpireHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{eval.KeyArg, eval.UnixMillisArg, eval.TTLChangeArg}, Scope: eval.OneRecord, Eval: eval.With(expire, eval.PXAT),
	},
	{
		Name: "ttl", Summary: "Returns the seconds until a key expires.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.ReadOnly | eval.Fast | eval.UsesTime, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg}, Tips: eval.TipUnordered, Scope: eval.OneRecord, Eval: untouched(eval.With(timeLeft, eval.EX)),
	},
	{
		Name: "pttl", Summary: "Returns the milliseconds until a key expires.", Since: "2.6.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.ReadOnly | eval.Fast | eval.UsesTime, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg}, Tips: eval.TipUnordered, Scope: eval.OneRecord, Eval: untouched(eval.With(timeLeft, eval.PX)),
	},
	{
		Name: "expiretime", Summary: "Returns the Unix time at which a key expires.", Since: "7.0.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, Eval: untouched(eval.With(timeLeft, eval.EXAT)),
	},
	{
		Name: "pexpiretime", Summary: "Returns the Unix time in milliseconds at which a key expires.",
		Since: "7.0.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, Eval: untouched(eval.With(timeLeft, eval.PXAT)),
	},
	{
		Name: "move", Summary: "Moves a key to another database.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "db", Type: "integer"}}, Scope: eval.SeveralRecords, Eval: evalMove, Destination: moveDestination,
	},
	{
		Name: "persist", Summary: "Lets a key stay for good.", Since: "2.2.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, Eval: evalPersist,
	},
	{
		Name: "rename", Summary: "Gives a key another name, and replaces the key that has it.", Since: "1.0.0",
		Complexity: eval.Constant,
		Arity:      3, Flags: eval.Write, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "OW update",
		Arguments: []eval.Argument{eval.KeyArg, newKeyArg}, Scope: eval.SeveralRecords, Eval: evalRename,
	},
	{
		Name: "renamenx", Summary: "Gives a key another name, if no key has it.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.Write | eval.Fast, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "OW insert",
		Arguments: []eval.Argument{eval.KeyArg, newKeyArg}, Scope: eval.SeveralRecords, Eval: evalRenameNX,
	},
	{
		Name: "copy", Summary: "Copies the value and the expiry of a key to another key.", Since: "6.2.0",
		Complexity: "O(N) where N is the size of the value.",
		Arity:      -3, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 2, Step: 1, KeyFlags: "RO access", OtherKeyFlags: "OW update",
		Arguments: []eval.Argument{
			{Name: "source", Type: "key"},
			{Name: "destination", Type: "key", KeySpec: 1},
			eval.Optional(eval.After("DB", eval.Argument{Name: "destination-db", Type: "integer"})), eval.Optional(eval.Word("REPLACE")),
		},
		Scope: eval.SeveralRecords, WholeStrings: true, Eval: evalCopy, Destination: copyDestination,
	},
	{
		Name: "dump", Summary: "Returns a value in the format of Redis.", Since: "2.6.0",
		Complexity: "O(N) where N is the size of the value.",
		Arity:      2, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg}, Tips: eval.TipUnordered, Scope: eval.OneRecord, Copies: true, Eval: evalDump,
	},
	{
		Name: "restore", Summary: "Stores a value that DUMP of this cluster or of a Redis has returned.", Since: "2.6.0",
		Complexity: "O(N) where N is the size of the value.",
		Arity:      -4, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "OW update",
		Categories: eval.DangerousCategory,
		Arguments: []eval.Argument{
			eval.KeyArg,
			{Name: "ttl", Type: "integer"},
			{Name: "serialized-value", Type: "string"},
			eval.Optional(eval.Word("REPLACE")), eval.Optional(eval.Word("ABSTTL")),
			eval.Optional(eval.After("IDLETIME", eval.Argument{Name: "seconds", Type: "integer"})),
			eval.Optional(eval.After("FREQ", eval.Argument{Name: "frequency", Type: "integer"})),
		},
		Scope: eval.OneRecord, Eval: evalRestore, OptionFormat: formatOfRestore, Reach: reachOfRestore,
	},
	{
		Name: "object", Summary: "Commands about the representation of a value.", Since: "2.2.3",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*eval.Spec{
			objectCommand("encoding", "Returns the encoding that Redis gives to such a value.", "2.2.3", 0, evalObjectEncoding),
			objectCommand("freq", "Returns the logarithmic count of a key's accesses, under an LFU policy.", "4.0.0", eval.NeedsReplica|eval.UsesTime, evalObjectFreq),
			objectCommand("idletime", "Returns the seconds since a key's latest access, under an LRU policy.", "2.2.3", eval.NeedsReplica|eval.UsesTime, evalObjectIdleTime),
			objectCommand("refcount", "Returns the number of references that Redis has to such a value.", "2.2.3", 0, evalObjectRefCount),
			eval.HelpFor("6.2.0"),
		},
	},
	{
		Name: "randomkey", Summary: "Returns a random key.", Since: "1.0.0",
		Complexity: "O(N) where N is the number of tablets.",
		Arity:      1, Flags: eval.ReadOnly, Where: eval.Cluster, Inside: evalRandomKey,
		Tips: []string{"request_policy:all_shards", "nondeterministic_output"},
	},
	{
		Name: "scan", Summary: "Goes through all keys, some at a time.", Since: "2.8.0",
		Complexity: "O(COUNT) for each call.",
		Arity:      -2, Flags: eval.ReadOnly, Where: eval.Cluster, Inside: evalScanInside,
		Tips: []string{"nondeterministic_output", "request_policy:special"},
		Arguments: []eval.Argument{
			{Name: "cursor", Type: "integer"},
			eval.Optional(eval.After("MATCH", eval.PatternArg)),
			eval.Optional(eval.After("COUNT", eval.Argument{Name: "count", Type: "integer"})),
			eval.Optional(eval.After("TYPE", eval.Argument{Name: "type", Type: "string"})),
		},
	},
	{
		Name: "keys", Summary: "Returns all keys that match a pattern.", Since: "1.0.0",
		Complexity: "O(N) where N is the number of all keys.",
		Arity:      2, Flags: eval.ReadOnly, Where: eval.Cluster, Inside: evalKeys, Categories: eval.DangerousCategory,
		Tips:      []string{"request_policy:all_shards", "nondeterministic_output_order"},
		Arguments: []eval.Argument{eval.PatternArg},
	},
}

var newKeyArg = eval.Argument{Name: "newkey", Type: "key", KeySpec: 1}

// objectCommand returns a subcommand of OBJECT.
func objectCommand(name, summary, since string, flags eval.Flags, evaluate eval.Func) *eval.Spec {
	return &eval.Spec{
		Name: name, Summary: summary, Since: since, Complexity: eval.Constant,
		Arity: 3, Flags: eval.ReadOnly | flags, First: 2, Last: 2, Step: 1, KeyFlags: "RO",
		Arguments: []eval.Argument{eval.KeyArg}, Tips: eval.TipUnordered, Scope: eval.OneRecord, Eval: untouched(evaluate),
	}
}
