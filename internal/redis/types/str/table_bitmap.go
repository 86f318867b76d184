package str

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

const perLength = "O(N) where N is the length of the string."

var (
	offsetArg = eval.Argument{Name: "offset", Type: "integer"}
	// unitArg is the unit of the range in BITCOUNT and BITPOS.
	unitArg = eval.Choice("unit", eval.Word("BYTE"), eval.Word("BIT"))
	// fieldArgs are the type and the offset of an integer within a string.
	fieldArgs = []eval.Argument{{Name: "encoding", Type: "string"}, offsetArg}
)

var bitmapCommands = []eval.Spec{
	{
		Name: "setbit", Summary: "Sets or clears a bit of the string at a key, and returns the old bit.",
		Since: "2.2.0", Complexity: "O(1)",
		Arity: 4, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{eval.KeyArg, offsetArg, {Name: "value", Type: "integer"}},
		Scope:     eval.OneRecord, Eval: evalSetBit, Reach: reachOfSetBit,
	},
	{
		Name: "getbit", Summary: "Returns a bit of the string at a key.", Since: "2.2.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, offsetArg}, Scope: eval.OneRecord, Eval: evalGetBit,
	},
	{
		Name: "bitcount", Summary: "Counts the bits that are set in the string at a key.",
		Since: "2.6.0", Complexity: perLength,
		Arity: -2, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, {
			Name: "range", Type: "block", Optional: true, Arguments: []eval.Argument{
				{Name: "start", Type: "integer"}, {Name: "end", Type: "integer"}, unitArg,
			},
		}},
		Scope: eval.OneRecord, Eval: evalBitCount,
	},
	{
		Name: "bitpos", Summary: "Finds the first bit that is set, or clear, in the string at a key.",
		Since: "2.8.7", Complexity: perLength,
		Arity: -3, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "bit", Type: "integer"}, {
			Name: "range", Type: "block", Optional: true, Arguments: []eval.Argument{
				{Name: "start", Type: "integer"},
				{Name: "end-unit-block", Type: "block", Optional: true, Arguments: []eval.Argument{
					{Name: "end", Type: "integer"}, unitArg,
				}},
			},
		}},
		Scope: eval.OneRecord, Eval: evalBitPos,
	},
	{
		Name: "bitop", Summary: "Combines the bits of several strings and stores the result at a key.",
		Since: "2.6.0", Complexity: "O(N) where N is the total length of the strings.",
		Arity: -4, Flags: eval.Write | eval.DenyOOM, First: 2, Last: -1, Step: 1, KeyFlags: "OW update", OtherKeyFlags: "RO access",
		Arguments: []eval.Argument{
			{Name: "operation", Type: "oneof", Arguments: []eval.Argument{
				eval.Word("AND"), eval.Word("OR"), eval.Word("XOR"), eval.Word("NOT"), eval.Word("DIFF"), eval.Word("DIFF1"), eval.Word("ANDOR"), eval.Word("ONE"),
			}},
			{Name: "destkey", Type: "key"},
			{Name: "key", Type: "key", KeySpec: 1, Multiple: true},
		},
		Scope: eval.SeveralRecords, WholeStrings: true, Eval: evalBitOp, OptionFormat: eval.OptionOf(format.Strings3, usesLaterBitOp),
	},
	{
		Name: "bitfield", Summary: "Reads, sets and increments integers of any width within the string at a key.",
		Since: "3.2.0", Complexity: "O(N) where N is the number of operations.",
		Arity: -2, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update variable_flags",
		Arguments: []eval.Argument{eval.KeyArg, {
			Name: "operation", Type: "oneof", Optional: true, Multiple: true, Arguments: []eval.Argument{
				eval.After("GET", eval.Argument{Name: "get-block", Type: "block", Arguments: fieldArgs}),
				{Name: "write", Type: "block", Arguments: []eval.Argument{
					eval.After("OVERFLOW", eval.Choice("overflow-block", eval.Word("WRAP"), eval.Word("SAT"), eval.Word("FAIL"))),
					{Name: "write-operation", Type: "oneof", Arguments: []eval.Argument{
						eval.After("SET", fieldChange("set-block", "value")), eval.After("INCRBY", fieldChange("incrby-block", "increment")),
					}},
				}},
			},
		}},
		Scope: eval.OneRecord, Eval: eval.With(bitField, false), Reach: reachOfBitField,
	},
	{
		Name: "bitfield_ro", Summary: "Reads integers of any width within the string at a key.",
		Since: "6.0.0", Complexity: "O(1) for each integer.",
		Arity: -2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, {
			Name: "get-block", Type: "block", Token: "GET", Optional: true, Multiple: true, RepeatToken: true,
			Arguments: fieldArgs,
		}},
		Scope: eval.OneRecord, Eval: eval.With(bitField, true),
	},
}

// fieldChange returns the arguments of a change of an integer; number is the name of the last one.
func fieldChange(name, number string) eval.Argument {
	return eval.Argument{Name: name, Type: "block", Arguments: append(fieldArgs[:2:2], eval.Argument{Name: number, Type: "integer"})}
}
