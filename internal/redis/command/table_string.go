package command

import (
	"github.com/quorddb/quord/internal/base/format"
)

const (
	constant = "O(1)"
	perKey   = "O(N) where N is the number of keys."
	perByte  = "O(N) where N is the length of the string that results."
)

// Tips for commands that a cluster client may split by key.
var (
	tipShards = []string{"request_policy:multi_shard"}
	tipSum    = []string{"request_policy:multi_shard", "response_policy:agg_sum"}
	tipAll    = []string{"request_policy:multi_shard", "response_policy:all_succeeded"}
	tipMin    = []string{"request_policy:multi_shard", "response_policy:agg_min"}
)

var stringCommands = []Spec{
	{
		Name: "get", Summary: "Returns the string at a key.", Since: "1.0.0", Complexity: constant,
		Arity: 2, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg}, Scope: OneRecord, WholeStrings: true, Eval: evalGet,
	},
	{
		Name: "set", Summary: "Stores a string at a key, with conditions and an expiry if wanted.",
		Since: "1.0.0", Complexity: constant,
		Arity: -3, Flags: Write | DenyOOM | PlainStore, Hint: SetHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update variable_flags",
		Arguments: []Argument{keyArg, valueArg, conditionArg, optional(word("GET")), lifetime("KEEPTTL")},
		Scope:     OneRecord, Eval: evalSet,
	},
	{
		Name: "setnx", Summary: "Stores a string at a key that does not exist yet.", Since: "1.0.0", Complexity: constant,
		ReplacedBy: "`SET` with the `NX` argument", DeprecatedSince: "2.6.12",
		Arity: 3, Flags: Write | DenyOOM | Fast | PlainStore, First: 1, Last: 1, Step: 1, KeyFlags: "OW insert",
		Arguments: []Argument{keyArg, valueArg}, Scope: OneRecord, Eval: evalSetNX,
	},
	{
		Name: "setex", Summary: "Stores a string at a key for some seconds.", Since: "2.0.0", Complexity: constant,
		ReplacedBy: "`SET` with the `EX` argument", DeprecatedSince: "2.6.12",
		Arity: 4, Flags: Write | DenyOOM | PlainStore, Hint: SetHint, First: 1, Last: 1, Step: 1, KeyFlags: "OW update",
		Arguments: []Argument{keyArg, secondsArg, valueArg}, Scope: OneRecord, Eval: evalSetEX,
	},
	{
		Name: "psetex", Summary: "Stores a string at a key for some milliseconds.", Since: "2.6.0", Complexity: constant,
		ReplacedBy: "`SET` with the `PX` argument", DeprecatedSince: "2.6.12",
		Arity: 4, Flags: Write | DenyOOM | PlainStore, Hint: SetHint, First: 1, Last: 1, Step: 1, KeyFlags: "OW update",
		Arguments: []Argument{keyArg, millisArg, valueArg}, Scope: OneRecord, Eval: evalPSetEX,
	},
	{
		Name: "getset", Summary: "Stores a string at a key and returns what was there.", Since: "1.0.0", Complexity: constant,
		ReplacedBy: "`SET` with the `GET` argument", DeprecatedSince: "6.2.0",
		Arity: 3, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []Argument{keyArg, valueArg}, Scope: OneRecord, WholeStrings: true, Eval: evalGetSet,
	},
	{
		Name: "getdel", Summary: "Returns the string at a key and removes the key.", Since: "6.2.0", Complexity: constant,
		Arity: 2, Flags: Write | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access delete",
		Arguments: []Argument{keyArg}, Scope: OneRecord, WholeStrings: true, Eval: evalGetDel,
	},
	{
		Name: "delifeq", Summary: "Removes a string that has the given value; a command of Valkey.", Since: "9.0.0",
		Complexity: constant,
		Arity:      3, Flags: Write | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RM delete",
		Arguments: []Argument{keyArg, valueArg}, Scope: OneRecord, Eval: evalDelIfEq,
	},
	{
		Name: "getex", Summary: "Returns the string at a key and changes its expiry.", Since: "6.2.0", Complexity: constant,
		Arity: -2, Flags: Write | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []Argument{keyArg, lifetime("PERSIST")}, Scope: OneRecord, WholeStrings: true, Eval: evalGetEX,
	},
	{
		Name: "mget", Summary: "Returns the strings at several keys.", Since: "1.0.0", Complexity: perKey,
		Arity: -2, Flags: ReadOnly | Fast, First: 1, Last: -1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keysArg}, Tips: tipShards, Split: Gather, Scope: SeveralRecords, Copies: true, WholeStrings: true, Eval: evalMGet,
	},
	{
		Name: "mset", Summary: "Stores strings at several keys.", Since: "1.0.1", Complexity: perKey,
		Arity: -3, Flags: Write | DenyOOM | PlainStore, First: 1, Last: -1, Step: 2, KeyFlags: "OW update",
		Arguments: []Argument{pairsArg}, Tips: tipAll, Split: All, Scope: SeveralRecords, Eval: evalMSet,
	},
	{
		Name: "msetnx", Summary: "Stores strings at several keys, if none of them exists yet.",
		Since: "1.0.1", Complexity: perKey,
		Arity: -3, Flags: Write | DenyOOM, First: 1, Last: -1, Step: 2, KeyFlags: "OW insert",
		Arguments: []Argument{pairsArg}, Tips: tipMin, Scope: SeveralRecords, Eval: evalMSetNX,
	},
	{
		Name: "msetex", Summary: "Stores strings at several keys, with one expiry and one condition.", Since: "9.1.0",
		Complexity: perKey, Format: format.Commands2.Since,
		Arity: -4, Flags: Write | DenyOOM | MovableKeys, First: 2, Step: 2, Count: 1, KeyFlags: "OW update",
		Arguments: []Argument{keyCountArg, pairsArg, choice("condition", word("NX"), word("XX")), lifetime("KEEPTTL")},
		Tips:      []string{"request_policy:multi_shard", "response_policy:all_succeeded"}, Scope: SeveralRecords, Eval: evalMSetEX,
	},
	{
		Name: "append", Summary: "Adds to the end of the string at a key.", Since: "2.0.0", Complexity: perByte,
		Arity: 3, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []Argument{keyArg, valueArg}, Scope: OneRecord, Eval: evalAppend,
	},
	{
		Name: "strlen", Summary: "Returns the length of the string at a key.", Since: "2.2.0", Complexity: constant,
		Arity: 2, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []Argument{keyArg}, Scope: OneRecord, Eval: evalStrlen,
	},
	{
		Name: "getrange", Summary: "Returns a part of the string at a key.", Since: "2.4.0", Complexity: perByte,
		Arity: 4, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, {Name: "start", Type: "integer"}, {Name: "end", Type: "integer"}},
		Scope:     OneRecord, Eval: evalGetRange,
	},
	{
		Name: "substr", Summary: "Returns a part of the string at a key.", Since: "1.0.0", Complexity: perByte,
		ReplacedBy: "`GETRANGE`", DeprecatedSince: "2.0.0",
		Arity: 4, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, {Name: "start", Type: "integer"}, {Name: "end", Type: "integer"}},
		Scope:     OneRecord, Eval: evalGetRange,
	},
	{
		Name: "setrange", Summary: "Overwrites a part of the string at a key.", Since: "2.2.0", Complexity: perByte,
		Arity: 4, Flags: Write | DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{keyArg, {Name: "offset", Type: "integer"}, valueArg}, Scope: OneRecord, Eval: evalSetRange,
		Reach: reachOfSetRange,
	},
	{
		Name: "incr", Summary: "Adds one to the integer at a key.", Since: "1.0.0", Complexity: constant,
		Arity: 2, Flags: Write | DenyOOM | Fast | PlainStore, Hint: IncrementHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []Argument{keyArg}, Scope: OneRecord, Eval: evalIncr,
	},
	{
		Name: "decr", Summary: "Subtracts one from the integer at a key.", Since: "1.0.0", Complexity: constant,
		Arity: 2, Flags: Write | DenyOOM | Fast | PlainStore, Hint: IncrementHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []Argument{keyArg}, Scope: OneRecord, Eval: evalDecr,
	},
	{
		Name: "incrby", Summary: "Adds to the integer at a key.", Since: "1.0.0", Complexity: constant,
		Arity: 3, Flags: Write | DenyOOM | Fast | PlainStore, Hint: IncrementHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []Argument{keyArg, {Name: "increment", Type: "integer"}}, Scope: OneRecord, Eval: evalIncrBy,
	},
	{
		Name: "decrby", Summary: "Subtracts from the integer at a key.", Since: "1.0.0", Complexity: constant,
		Arity: 3, Flags: Write | DenyOOM | Fast | PlainStore, Hint: IncrementHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []Argument{keyArg, {Name: "decrement", Type: "integer"}}, Scope: OneRecord, Eval: evalDecrBy,
	},
	{
		Name: "incrbyfloat", Summary: "Adds to the number at a key.", Since: "2.6.0", Complexity: constant,
		Arity: 3, Flags: Write | DenyOOM | Fast | PlainStore, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []Argument{keyArg, {Name: "increment", Type: "double"}}, Scope: OneRecord, Eval: evalIncrByFloat,
	},
	{
		Name: "lcs", Summary: "Returns the longest common subsequence of two strings.", Since: "7.0.0",
		Complexity: "O(N*M) where N and M are the lengths of the strings.",
		Arity:      -3, Flags: ReadOnly, First: 1, Last: 2, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{
			{Name: "key1", Type: "key"},
			{Name: "key2", Type: "key"},
			optional(word("LEN")), optional(word("IDX")),
			optional(after("MINMATCHLEN", Argument{Name: "min-match-len", Type: "integer"})), optional(word("WITHMATCHLEN")),
		},
		Scope: SeveralRecords, Eval: evalLCS,
	},
}
