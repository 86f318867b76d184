package str

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

var (
	pairsArg = eval.Argument{Name: "key_value", Type: "block", Multiple: true, Arguments: []eval.Argument{eval.KeyArg, eval.ValueArg}}

	comparisonArgs = []eval.Argument{
		{Name: "comparison-value", Type: "string", Token: "IFEQ"},
		{Name: "ifne-value", Type: "string", Token: "IFNE"},
		{Name: "ifdeq-digest", Type: "string", Token: "IFDEQ"},
		{Name: "ifdne-digest", Type: "string", Token: "IFDNE"},
	}
	conditionArg = eval.Choice("condition", append([]eval.Argument{eval.Word("NX"), eval.Word("XX")}, comparisonArgs...)...)
)

const perByte = "O(N) where N is the length of the string that results."

var (
	tipShards = []string{"request_policy:multi_shard"}
	tipAll    = []string{"request_policy:multi_shard", "response_policy:all_succeeded"}
	tipMin    = []string{"request_policy:multi_shard", "response_policy:agg_min"}
)

var stringCommands = []eval.Spec{
	{
		Name: "get", Summary: "Returns the string at a key.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, WholeStrings: true, Lends: true, Eval: Get,
	},
	{
		Name: "set", Summary: "Stores a string at a key, with conditions and an expiry if wanted.",
		Since: "1.0.0", Complexity: eval.Constant,
		Arity: -3, Flags: eval.Write | eval.DenyOOM | eval.PlainStore, Hint: eval.SetHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update variable_flags",
		Arguments: []eval.Argument{eval.KeyArg, eval.ValueArg, conditionArg, eval.Optional(eval.Word("GET")), eval.Lifetime("KEEPTTL")},
		Scope:     eval.OneRecord, Replaces: setReplaces, Eval: evalSet, OptionFormat: eval.OptionOf(format.Strings3, setsWithLaterCondition),
	},
	{
		Name: "setnx", Summary: "Stores a string at a key that does not exist yet.", Since: "1.0.0", Complexity: eval.Constant,
		ReplacedBy: "`SET` with the `NX` argument", DeprecatedSince: "2.6.12",
		Arity: 3, Flags: eval.Write | eval.DenyOOM | eval.Fast | eval.PlainStore, First: 1, Last: 1, Step: 1, KeyFlags: "OW insert",
		Arguments: []eval.Argument{eval.KeyArg, eval.ValueArg}, Scope: eval.OneRecord, Eval: evalSetNX,
	},
	{
		Name: "setex", Summary: "Stores a string at a key for some seconds.", Since: "2.0.0", Complexity: eval.Constant,
		ReplacedBy: "`SET` with the `EX` argument", DeprecatedSince: "2.6.12",
		Arity: 4, Flags: eval.Write | eval.DenyOOM | eval.PlainStore, Hint: eval.SetHint, First: 1, Last: 1, Step: 1, KeyFlags: "OW update",
		Arguments: []eval.Argument{eval.KeyArg, eval.SecondsArg, eval.ValueArg}, Scope: eval.OneRecord, Replaces: allShort, Eval: evalSetEX,
	},
	{
		Name: "psetex", Summary: "Stores a string at a key for some milliseconds.", Since: "2.6.0", Complexity: eval.Constant,
		ReplacedBy: "`SET` with the `PX` argument", DeprecatedSince: "2.6.12",
		Arity: 4, Flags: eval.Write | eval.DenyOOM | eval.PlainStore, Hint: eval.SetHint, First: 1, Last: 1, Step: 1, KeyFlags: "OW update",
		Arguments: []eval.Argument{eval.KeyArg, eval.MillisArg, eval.ValueArg}, Scope: eval.OneRecord, Replaces: allShort, Eval: evalPSetEX,
	},
	{
		Name: "getset", Summary: "Stores a string at a key and returns what was there.", Since: "1.0.0", Complexity: eval.Constant,
		ReplacedBy: "`SET` with the `GET` argument", DeprecatedSince: "6.2.0",
		Arity: 3, Flags: eval.Write | eval.DenyOOM | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{eval.KeyArg, eval.ValueArg}, Scope: eval.OneRecord, WholeStrings: true, Eval: evalGetSet,
	},
	{
		Name: "getdel", Summary: "Returns the string at a key and removes the key.", Since: "6.2.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access delete",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, WholeStrings: true, Eval: evalGetDel,
	},
	{
		Name: "delifeq", Summary: "Removes a string that has the given value; a command of Valkey.", Since: "9.0.0",
		Complexity: eval.Constant,
		Arity:      3, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RM delete",
		Arguments: []eval.Argument{eval.KeyArg, eval.ValueArg}, Scope: eval.OneRecord, Eval: evalDelIfEq,
	},
	{
		Name: "delex", Summary: "Removes a key, if wanted only if its string has or lacks a value or a digest.", Since: "8.4.0",
		Complexity: "O(N) where N is the length of the string that is compared.", Format: format.Strings3.Since,
		Arity: -2, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW delete variable_flags",
		Arguments: []eval.Argument{eval.KeyArg, eval.Choice("condition", comparisonArgs...)}, Scope: eval.OneRecord, Eval: evalDelEx,
	},
	{
		Name: "digest", Summary: "Returns the XXH3 hash of the string at a key.", Since: "8.4.0", Complexity: perLength, Format: format.Strings3.Since,
		Arity: 2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, WholeStrings: true, Eval: evalDigest,
	},
	{
		Name: "getex", Summary: "Returns the string at a key and changes its expiry.", Since: "6.2.0", Complexity: eval.Constant,
		Arity: -2, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{eval.KeyArg, eval.Lifetime("PERSIST")}, Scope: eval.OneRecord, WholeStrings: true, Eval: evalGetEX,
	},
	{
		Name: "mget", Summary: "Returns the strings at several keys.", Since: "1.0.0", Complexity: eval.PerKey,
		Arity: -2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: -1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeysArg}, Tips: tipShards, Split: eval.Gather, Scope: eval.SeveralRecords, Copies: true, WholeStrings: true, Eval: evalMGet,
	},
	{
		Name: "mset", Summary: "Stores strings at several keys.", Since: "1.0.1", Complexity: eval.PerKey,
		Arity: -3, Flags: eval.Write | eval.DenyOOM | eval.PlainStore, First: 1, Last: -1, Step: 2, KeyFlags: "OW update",
		Arguments: []eval.Argument{pairsArg}, Tips: tipAll, Split: eval.All, Scope: eval.SeveralRecords, Replaces: allShort, Eval: evalMSet,
	},
	{
		Name: "msetnx", Summary: "Stores strings at several keys, if none of them exists yet.",
		Since: "1.0.1", Complexity: eval.PerKey,
		Arity: -3, Flags: eval.Write | eval.DenyOOM, First: 1, Last: -1, Step: 2, KeyFlags: "OW insert",
		Arguments: []eval.Argument{pairsArg}, Tips: tipMin, Scope: eval.SeveralRecords, Eval: evalMSetNX,
	},
	{
		Name: "msetex", Summary: "Stores strings at several keys, with one expiry and one condition.", Since: "9.1.0",
		Complexity: eval.PerKey, Format: format.Commands2.Since,
		Arity: -4, Flags: eval.Write | eval.DenyOOM | eval.MovableKeys, First: 2, Step: 2, Count: 1, KeyFlags: "OW update",
		Arguments: []eval.Argument{eval.KeyCountArg, pairsArg, eval.Choice("condition", eval.Word("NX"), eval.Word("XX")), eval.Lifetime("KEEPTTL")},
		Tips:      []string{"request_policy:multi_shard", "response_policy:all_succeeded"}, Scope: eval.SeveralRecords, Eval: evalMSetEX,
	},
	{
		Name: "append", Summary: "Adds to the end of the string at a key.", Since: "2.0.0", Complexity: perByte,
		Arity: 3, Flags: eval.Write | eval.DenyOOM | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.KeyArg, eval.ValueArg}, Scope: eval.OneRecord, Eval: evalAppend,
	},
	{
		Name: "strlen", Summary: "Returns the length of the string at a key.", Since: "2.2.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, Eval: evalStrlen,
	},
	{
		Name: "getrange", Summary: "Returns a part of the string at a key.", Since: "2.4.0", Complexity: perByte,
		Arity: 4, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "start", Type: "integer"}, {Name: "end", Type: "integer"}},
		Scope:     eval.OneRecord, Lends: true, Eval: evalGetRange,
	},
	{
		Name: "substr", Summary: "Returns a part of the string at a key.", Since: "1.0.0", Complexity: perByte,
		ReplacedBy: "`GETRANGE`", DeprecatedSince: "2.0.0",
		Arity: 4, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "start", Type: "integer"}, {Name: "end", Type: "integer"}},
		Scope:     eval.OneRecord, Lends: true, Eval: evalGetRange,
	},
	{
		Name: "setrange", Summary: "Overwrites a part of the string at a key.", Since: "2.2.0", Complexity: perByte,
		Arity: 4, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "offset", Type: "integer"}, eval.ValueArg}, Scope: eval.OneRecord, Eval: evalSetRange,
		Reach: reachOfSetRange,
	},
	{
		Name: "incr", Summary: "Adds one to the integer at a key.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.Write | eval.DenyOOM | eval.Fast | eval.PlainStore, Hint: eval.IncrementHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, Eval: evalIncr,
	},
	{
		Name: "decr", Summary: "Subtracts one from the integer at a key.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.Write | eval.DenyOOM | eval.Fast | eval.PlainStore, Hint: eval.IncrementHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, Eval: evalDecr,
	},
	{
		Name: "incrby", Summary: "Adds to the integer at a key.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.Write | eval.DenyOOM | eval.Fast | eval.PlainStore, Hint: eval.IncrementHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "increment", Type: "integer"}}, Scope: eval.OneRecord, Eval: evalIncrBy,
	},
	{
		Name: "decrby", Summary: "Subtracts from the integer at a key.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.Write | eval.DenyOOM | eval.Fast | eval.PlainStore, Hint: eval.IncrementHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "decrement", Type: "integer"}}, Scope: eval.OneRecord, Eval: evalDecrBy,
	},
	{
		Name: "incrbyfloat", Summary: "Adds to the number at a key.", Since: "2.6.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.Write | eval.DenyOOM | eval.Fast | eval.PlainStore, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "increment", Type: "double"}}, Scope: eval.OneRecord, Eval: evalIncrByFloat,
	},
	{
		Name: "increx", Summary: "Adds to the number at a key within bounds, and changes its expiry.", Since: "8.8.0",
		Complexity: eval.Constant, Format: format.Strings3.Since,
		Arity: -2, Flags: eval.Write | eval.DenyOOM | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{
			eval.KeyArg,
			eval.Choice("increment", eval.Argument{Name: "float", Type: "double", Token: "BYFLOAT"}, eval.Argument{Name: "integer", Type: "integer", Token: "BYINT"}),
			eval.Optional(eval.Word("SATURATE")),
			{Name: "lowerbound", Type: "string", Token: "LBOUND", Optional: true},
			{Name: "upperbound", Type: "string", Token: "UBOUND", Optional: true},
			eval.Lifetime("PERSIST"), eval.Optional(eval.Word("ENX")),
		},
		Scope: eval.OneRecord, Eval: evalIncrex,
	},
	{
		Name: "lcs", Summary: "Returns the longest common subsequence of two strings.", Since: "7.0.0",
		Complexity: "O(N*M) where N and M are the lengths of the strings.",
		Arity:      -3, Flags: eval.ReadOnly, First: 1, Last: 2, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{
			{Name: "key1", Type: "key"},
			{Name: "key2", Type: "key"},
			eval.Optional(eval.Word("LEN")), eval.Optional(eval.Word("IDX")),
			eval.Optional(eval.After("MINMATCHLEN", eval.Argument{Name: "min-match-len", Type: "integer"})), eval.Optional(eval.Word("WITHMATCHLEN")),
		},
		Scope: eval.SeveralRecords, Eval: evalLCS,
	},
}
