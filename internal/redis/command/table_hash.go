package command

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
)

const perField = "O(N) where N is the number of fields."

var (
	fieldArg     = Argument{Name: "field", Type: "string"}
	fieldsArg    = Argument{Name: "field", Type: "string", Multiple: true}
	fieldPairArg = Argument{Name: "data", Type: "block", Multiple: true, Arguments: []Argument{fieldArg, valueArg}}
	countArg     = Argument{Name: "count", Type: "integer"}
	scanArgs     = []Argument{
		keyArg, {Name: "cursor", Type: "integer"}, optional(after("MATCH", patternArg)), optional(after("COUNT", countArg)),
	}
)

var hashCommands = []Spec{
	{
		Name: "hset", Summary: "Sets fields of a hash.", Since: "2.0.0", Complexity: perField,
		Arity: -4, Flags: Write | DenyOOM | Fast | PlainStore, Hint: SetFieldsHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{keyArg, fieldPairArg}, Scope: OneRecord, Eval: evalHSet,
	},
	{
		Name: "hmset", Summary: "Sets fields of a hash.", Since: "2.0.0", Complexity: perField,
		ReplacedBy: "`HSET` with multiple field-value pairs", DeprecatedSince: "4.0.0",
		Arity: -4, Flags: Write | DenyOOM | Fast | PlainStore, Hint: SetFieldsHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{keyArg, fieldPairArg}, Scope: OneRecord, Eval: evalHMSet,
	},
	{
		Name: "hsetnx", Summary: "Sets a field of a hash that does not exist yet.", Since: "2.0.0", Complexity: constant,
		Arity: 4, Flags: Write | DenyOOM | Fast | PlainStore, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []Argument{keyArg, fieldArg, valueArg}, Scope: OneRecord, Eval: evalHSetNX,
	},
	{
		Name: "hget", Summary: "Returns the value of a field of a hash.", Since: "2.0.0", Complexity: constant,
		Arity: 3, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, fieldArg}, Scope: OneRecord, Eval: evalHGet,
	},
	{
		Name: "hmget", Summary: "Returns the values of fields of a hash.", Since: "2.0.0", Complexity: perField,
		Arity: -3, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, fieldsArg}, Scope: OneRecord, Copies: true, Eval: evalHMGet,
	},
	{
		Name: "hgetall", Summary: "Returns all fields and values of a hash.", Since: "2.0.0", Complexity: perField,
		Arity: 2, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg}, Tips: tipAnyOrder, Scope: OneRecord, Copies: true, Eval: evalHGetAll,
	},
	{
		Name: "hkeys", Summary: "Returns all fields of a hash.", Since: "2.0.0", Complexity: perField,
		Arity: 2, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg}, Tips: tipAnyOrder, Scope: OneRecord, Eval: evalHKeys,
	},
	{
		Name: "hvals", Summary: "Returns all values of a hash.", Since: "2.0.0", Complexity: perField,
		Arity: 2, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg}, Tips: tipAnyOrder, Scope: OneRecord, Copies: true, Eval: evalHVals,
	},
	{
		Name: "hdel", Summary: "Deletes fields of a hash.", Since: "2.0.0", Complexity: perField,
		Arity: -3, Flags: Write | Fast, Hint: EditMembersHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW delete",
		Arguments: []Argument{keyArg, fieldsArg}, Scope: OneRecord, Eval: evalHDel,
	},
	{
		Name: "hlen", Summary: "Returns the number of fields of a hash.", Since: "2.0.0", Complexity: constant,
		Arity: 2, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []Argument{keyArg}, Scope: OneRecord, Eval: evalHLen,
	},
	{
		Name: "hstrlen", Summary: "Returns the length of the value of a field.", Since: "3.2.0", Complexity: constant,
		Arity: 3, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []Argument{keyArg, fieldArg}, Scope: OneRecord, Eval: evalHStrlen,
	},
	{
		Name: "hexists", Summary: "Tells whether a field of a hash exists.", Since: "2.0.0", Complexity: constant,
		Arity: 3, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []Argument{keyArg, fieldArg}, Scope: OneRecord, Eval: evalHExists,
	},
	{
		Name: "hincrby", Summary: "Adds to the integer in a field of a hash.", Since: "2.0.0", Complexity: constant,
		Arity: 4, Flags: Write | DenyOOM | Fast | PlainStore, Hint: IncrementFieldHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []Argument{keyArg, fieldArg, {Name: "increment", Type: "integer"}}, Scope: OneRecord, Eval: evalHIncrBy,
	},
	{
		Name: "hincrbyfloat", Summary: "Adds to the number in a field of a hash.", Since: "2.6.0", Complexity: constant,
		Arity: 4, Flags: Write | DenyOOM | Fast | PlainStore, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []Argument{keyArg, fieldArg, {Name: "increment", Type: "double"}}, Scope: OneRecord, Eval: evalHIncrByFloat,
	},
	{
		Name: "hrandfield", Summary: "Returns random fields of a hash.", Since: "6.2.0", Complexity: perField,
		Arity: -2, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, {Name: "options", Type: "block", Optional: true, Arguments: []Argument{countArg, optional(word("WITHVALUES"))}}},
		Tips:      tipUnordered, Scope: OneRecord, Copies: true, Eval: evalHRandField,
	},
	{
		Name: "hscan", Summary: "Goes through the fields of a hash, some at a time.", Since: "2.8.0", Complexity: "O(COUNT)",
		Arity: -3, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: slices.Concat(scanArgs, []Argument{optional(word("NOVALUES"))}), OptionFormat: optionOf(format.Commands2, scansNamesOnly),
		Tips: tipUnordered, Scope: OneRecord, Copies: true, Eval: evalHScan,
	},
}
