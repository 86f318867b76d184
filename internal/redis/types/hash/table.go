package hash

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

const perField = "O(N) where N is the number of fields."

var (
	fieldsArg    = eval.Argument{Name: "field", Type: "string", Multiple: true}
	fieldPairArg = eval.Argument{Name: "data", Type: "block", Multiple: true, Arguments: []eval.Argument{eval.FieldArg, eval.ValueArg}}
)

var hashCommands = []eval.Spec{
	{
		Name: "hset", Summary: "Sets fields of a hash.", Since: "2.0.0", Complexity: perField,
		Arity: -4, Flags: eval.Write | eval.DenyOOM | eval.Fast | eval.PlainStore, Hint: eval.SetFieldsHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{eval.KeyArg, fieldPairArg}, Scope: eval.OneRecord, Eval: evalHSet,
	},
	{
		Name: "hmset", Summary: "Sets fields of a hash.", Since: "2.0.0", Complexity: perField,
		ReplacedBy: "`HSET` with multiple field-value pairs", DeprecatedSince: "4.0.0",
		Arity: -4, Flags: eval.Write | eval.DenyOOM | eval.Fast | eval.PlainStore, Hint: eval.SetFieldsHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{eval.KeyArg, fieldPairArg}, Scope: eval.OneRecord, Eval: evalHMSet,
	},
	{
		Name: "hsetnx", Summary: "Sets a field of a hash that does not exist yet.", Since: "2.0.0", Complexity: eval.Constant,
		Arity: 4, Flags: eval.Write | eval.DenyOOM | eval.Fast | eval.PlainStore, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.KeyArg, eval.FieldArg, eval.ValueArg}, Scope: eval.OneRecord, Eval: onHash(evalHSetNX),
	},
	{
		Name: "hget", Summary: "Returns the value of a field of a hash.", Since: "2.0.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, eval.FieldArg}, Scope: eval.OneRecord, Lends: true, Eval: onHash(evalHGet),
	},
	{
		Name: "hmget", Summary: "Returns the values of fields of a hash.", Since: "2.0.0", Complexity: perField,
		Arity: -3, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, fieldsArg}, Scope: eval.OneRecord, Copies: true, Eval: onHash(evalHMGet),
	},
	{
		Name: "hgetall", Summary: "Returns all fields and values of a hash.", Since: "2.0.0", Complexity: perField,
		Arity: 2, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg}, Tips: eval.TipAnyOrder, Scope: eval.OneRecord, Copies: true, Eval: evalHGetAll,
	},
	{
		Name: "hkeys", Summary: "Returns all fields of a hash.", Since: "2.0.0", Complexity: perField,
		Arity: 2, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg}, Tips: eval.TipAnyOrder, Scope: eval.OneRecord, Eval: evalHKeys,
	},
	{
		Name: "hvals", Summary: "Returns all values of a hash.", Since: "2.0.0", Complexity: perField,
		Arity: 2, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg}, Tips: eval.TipAnyOrder, Scope: eval.OneRecord, Copies: true, Eval: evalHVals,
	},
	{
		Name: "hdel", Summary: "Deletes fields of a hash.", Since: "2.0.0", Complexity: perField,
		Arity: -3, Flags: eval.Write | eval.Fast, Hint: eval.EditMembersHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW delete",
		Arguments: []eval.Argument{eval.KeyArg, fieldsArg}, Scope: eval.OneRecord, Eval: onHash(evalHDel),
	},
	{
		Name: "hlen", Summary: "Returns the number of fields of a hash.", Since: "2.0.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, Eval: onHash(evalHLen),
	},
	{
		Name: "hstrlen", Summary: "Returns the length of the value of a field.", Since: "3.2.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []eval.Argument{eval.KeyArg, eval.FieldArg}, Scope: eval.OneRecord, Eval: onHash(evalHStrlen),
	},
	{
		Name: "hexists", Summary: "Tells whether a field of a hash exists.", Since: "2.0.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []eval.Argument{eval.KeyArg, eval.FieldArg}, Scope: eval.OneRecord, Eval: onHash(evalHExists),
	},
	{
		Name: "hincrby", Summary: "Adds to the integer in a field of a hash.", Since: "2.0.0", Complexity: eval.Constant,
		Arity: 4, Flags: eval.Write | eval.DenyOOM | eval.Fast | eval.PlainStore, Hint: eval.IncrementFieldHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{eval.KeyArg, eval.FieldArg, {Name: "increment", Type: "integer"}}, Scope: eval.OneRecord, Eval: evalHIncrBy,
	},
	{
		Name: "hincrbyfloat", Summary: "Adds to the number in a field of a hash.", Since: "2.6.0", Complexity: eval.Constant,
		Arity: 4, Flags: eval.Write | eval.DenyOOM | eval.Fast | eval.PlainStore, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{eval.KeyArg, eval.FieldArg, {Name: "increment", Type: "double"}}, Scope: eval.OneRecord, Eval: evalHIncrByFloat,
	},
	{
		Name: "hrandfield", Summary: "Returns random fields of a hash.", Since: "6.2.0", Complexity: perField,
		Arity: -2, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "options", Type: "block", Optional: true, Arguments: []eval.Argument{eval.CountArg, eval.Optional(eval.Word("WITHVALUES"))}}},
		Tips:      eval.TipUnordered, Scope: eval.OneRecord, Copies: true, Eval: evalHRandField,
	},
	{
		Name: "hscan", Summary: "Goes through the fields of a hash, some at a time.", Since: "2.8.0", Complexity: "O(COUNT)",
		Arity: -3, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: slices.Concat(eval.ScanArgs, []eval.Argument{eval.Optional(eval.Word("NOVALUES"))}), OptionFormat: eval.OptionOf(format.Commands2, eval.ScansNamesOnly),
		Tips: eval.TipUnordered, Scope: eval.OneRecord, Copies: true, Eval: evalHScan,
	},
}
