package command

var (
	tipUnordered = []string{"nondeterministic_output"}
	tipAnyOrder  = []string{"nondeterministic_output_order"}
)

var genericCommands = []Spec{
	{
		Name: "del", Summary: "Removes keys.", Since: "1.0.0", Complexity: perKey,
		Arity: -2, Flags: Write | Serial, Hint: DeleteHint, First: 1, Last: -1, Step: 1, KeyFlags: "RM delete",
		Arguments: []Argument{keysArg}, Tips: tipSum, Split: Sum, Scope: SeveralRecords, Eval: evalDel,
	},
	{
		Name: "unlink", Summary: "Removes keys; the same as DEL.", Since: "4.0.0", Complexity: perKey,
		Arity: -2, Flags: Write | Fast | Serial, Hint: DeleteHint, First: 1, Last: -1, Step: 1, KeyFlags: "RM delete",
		Arguments: []Argument{keysArg}, Tips: tipSum, Split: Sum, Scope: SeveralRecords, Eval: evalDel,
	},
	{
		Name: "exists", Summary: "Counts how many of the named keys exist.", Since: "1.0.0", Complexity: perKey,
		Arity: -2, Flags: ReadOnly | Fast, First: 1, Last: -1, Step: 1, KeyFlags: "RO",
		Arguments: []Argument{keysArg}, Tips: tipSum, Split: Sum, Scope: SeveralRecords, Eval: untouched(evalExists),
	},
	{
		Name: "touch", Summary: "Counts how many of the named keys exist, as an access of each.",
		Since: "3.2.1", Complexity: perKey,
		Arity: -2, Flags: ReadOnly | Fast | NeedsReplica, First: 1, Last: -1, Step: 1, KeyFlags: "RO",
		Arguments: []Argument{keysArg}, Tips: tipSum, Split: Sum, Scope: SeveralRecords, Eval: evalExists,
	},
	{
		Name: "type", Summary: "Returns what kind of value a key holds.", Since: "1.0.0", Complexity: constant,
		Arity: 2, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []Argument{keyArg}, Scope: OneRecord, Eval: untouched(evalType),
	},
	{
		Name: "expire", Summary: "Lets a key expire after some seconds.", Since: "1.0.0", Complexity: constant,
		Arity: -3, Flags: Write | Fast | PlainStore, Hint: ExpireHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{keyArg, secondsArg, ttlChangeArg}, Scope: OneRecord, Eval: evalExpire,
	},
	{
		Name: "pexpire", Summary: "Lets a key expire after some milliseconds.", Since: "2.6.0", Complexity: constant,
		Arity: -3, Flags: Write | Fast | PlainStore, Hint: ExpireHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{keyArg, millisArg, ttlChangeArg}, Scope: OneRecord, Eval: evalPExpire,
	},
	{
		Name: "expireat", Summary: "Lets a key expire at a Unix time.", Since: "1.2.0", Complexity: constant,
		Arity: -3, Flags: Write | Fast | PlainStore, Hint: ExpireHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{keyArg, unixArg, ttlChangeArg}, Scope: OneRecord, Eval: evalExpireAt,
	},
	{
		Name: "pexpireat", Summary: "Lets a key expire at a Unix time in milliseconds.", Since: "2.6.0", Complexity: constant,
		Arity: -3, Flags: Write | Fast | PlainStore, Hint: ExpireHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{keyArg, unixMillisArg, ttlChangeArg}, Scope: OneRecord, Eval: evalPExpireAt,
	},
	{
		Name: "ttl", Summary: "Returns the seconds until a key expires.", Since: "1.0.0", Complexity: constant,
		Arity: 2, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg}, Tips: tipUnordered, Scope: OneRecord, Eval: untouched(evalTTL),
	},
	{
		Name: "pttl", Summary: "Returns the milliseconds until a key expires.", Since: "2.6.0", Complexity: constant,
		Arity: 2, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg}, Tips: tipUnordered, Scope: OneRecord, Eval: untouched(evalPTTL),
	},
	{
		Name: "expiretime", Summary: "Returns the Unix time at which a key expires.", Since: "7.0.0", Complexity: constant,
		Arity: 2, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg}, Scope: OneRecord, Eval: untouched(evalExpireTime),
	},
	{
		Name: "pexpiretime", Summary: "Returns the Unix time in milliseconds at which a key expires.",
		Since: "7.0.0", Complexity: constant,
		Arity: 2, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg}, Scope: OneRecord, Eval: untouched(evalPExpireTime),
	},
	{
		Name: "move", Summary: "Moves a key to another database.", Since: "1.0.0", Complexity: constant,
		Arity: 3, Flags: Write | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []Argument{keyArg, {Name: "db", Type: "integer"}}, Scope: SeveralRecords, Eval: evalMove, Destination: moveDestination,
	},
	{
		Name: "persist", Summary: "Lets a key stay for good.", Since: "2.2.0", Complexity: constant,
		Arity: 2, Flags: Write | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{keyArg}, Scope: OneRecord, Eval: evalPersist,
	},
	{
		Name: "rename", Summary: "Gives a key another name, and replaces the key that has it.", Since: "1.0.0",
		Complexity: constant,
		Arity:      3, Flags: Write, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "OW update",
		Arguments: []Argument{keyArg, newKeyArg}, Scope: SeveralRecords, Eval: evalRename,
	},
	{
		Name: "renamenx", Summary: "Gives a key another name, if no key has it.", Since: "1.0.0", Complexity: constant,
		Arity: 3, Flags: Write | Fast, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "OW insert",
		Arguments: []Argument{keyArg, newKeyArg}, Scope: SeveralRecords, Eval: evalRenameNX,
	},
	{
		Name: "copy", Summary: "Copies the value and the expiry of a key to another key.", Since: "6.2.0",
		Complexity: "O(N) where N is the size of the value.",
		Arity:      -3, Flags: Write | DenyOOM, First: 1, Last: 2, Step: 1, KeyFlags: "RO access", OtherKeyFlags: "OW update",
		Arguments: []Argument{
			{Name: "source", Type: "key"},
			{Name: "destination", Type: "key", KeySpec: 1},
			optional(after("DB", Argument{Name: "destination-db", Type: "integer"})), optional(word("REPLACE")),
		},
		Scope: SeveralRecords, WholeStrings: true, Eval: evalCopy, Destination: copyDestination,
	},
	{
		Name: "dump", Summary: "Returns a value in the format of Redis.", Since: "2.6.0",
		Complexity: "O(N) where N is the size of the value.",
		Arity:      2, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg}, Tips: tipUnordered, Scope: OneRecord, Copies: true, Eval: evalDump,
	},
	{
		Name: "restore", Summary: "Stores a value that DUMP of this cluster or of a Redis has returned.", Since: "2.6.0",
		Complexity: "O(N) where N is the size of the value.",
		Arity:      -4, Flags: Write | DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "OW update",
		Categories: DangerousCategory,
		Arguments: []Argument{
			keyArg,
			{Name: "ttl", Type: "integer"},
			{Name: "serialized-value", Type: "string"},
			optional(word("REPLACE")), optional(word("ABSTTL")),
			optional(after("IDLETIME", Argument{Name: "seconds", Type: "integer"})),
			optional(after("FREQ", Argument{Name: "frequency", Type: "integer"})),
		},
		Scope: OneRecord, Eval: evalRestore, Reach: reachOfRestore,
	},
	{
		Name: "object", Summary: "Commands about the representation of a value.", Since: "2.2.3",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*Spec{
			objectCommand("encoding", "Returns the encoding that Redis gives to such a value.", "2.2.3", 0, evalObjectEncoding),
			objectCommand("freq", "Returns the logarithmic count of a key's accesses, under an LFU policy.", "4.0.0", NeedsReplica, evalObjectFreq),
			objectCommand("idletime", "Returns the seconds since a key's latest access, under an LRU policy.", "2.2.3", NeedsReplica, evalObjectIdleTime),
			objectCommand("refcount", "Returns the number of references that Redis has to such a value.", "2.2.3", 0, evalObjectRefCount),
			helpFor("6.2.0"),
		},
	},
	{
		Name: "randomkey", Summary: "Returns a random key.", Since: "1.0.0",
		Complexity: "O(N) where N is the number of tablets.",
		Arity:      1, Flags: ReadOnly, Where: Cluster, Inside: evalRandomKey,
		Tips: []string{"request_policy:all_shards", "nondeterministic_output"},
	},
	{
		Name: "scan", Summary: "Goes through all keys, some at a time.", Since: "2.8.0",
		Complexity: "O(COUNT) for each call.",
		Arity:      -2, Flags: ReadOnly, Where: Cluster, Inside: evalScan,
		Tips: []string{"nondeterministic_output", "request_policy:special"},
		Arguments: []Argument{
			{Name: "cursor", Type: "integer"},
			optional(after("MATCH", patternArg)),
			optional(after("COUNT", Argument{Name: "count", Type: "integer"})),
			optional(after("TYPE", Argument{Name: "type", Type: "string"})),
		},
	},
	{
		Name: "keys", Summary: "Returns all keys that match a pattern.", Since: "1.0.0",
		Complexity: "O(N) where N is the number of all keys.",
		Arity:      2, Flags: ReadOnly, Where: Cluster, Inside: evalKeys, Categories: DangerousCategory,
		Tips:      []string{"request_policy:all_shards", "nondeterministic_output_order"},
		Arguments: []Argument{patternArg},
	},
}

var newKeyArg = Argument{Name: "newkey", Type: "key", KeySpec: 1}

// objectCommand returns a subcommand of OBJECT.
func objectCommand(name, summary, since string, flags Flags, eval Eval) *Spec {
	return &Spec{
		Name: name, Summary: summary, Since: since, Complexity: constant,
		Arity: 3, Flags: ReadOnly | flags, First: 2, Last: 2, Step: 1, KeyFlags: "RO",
		Arguments: []Argument{keyArg}, Tips: tipUnordered, Scope: OneRecord, Eval: untouched(eval),
	}
}
