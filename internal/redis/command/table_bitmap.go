package command

const perLength = "O(N) where N is the length of the string."

var (
	offsetArg = Argument{Name: "offset", Type: "integer"}
	// unitArg is the unit of the range in BITCOUNT and BITPOS.
	unitArg = choice("unit", word("BYTE"), word("BIT"))
	// fieldArgs are the type and the offset of an integer within a string.
	fieldArgs = []Argument{{Name: "encoding", Type: "string"}, offsetArg}
)

var bitmapCommands = []Spec{
	{
		Name: "setbit", Summary: "Sets or clears a bit of the string at a key, and returns the old bit.",
		Since: "2.2.0", Complexity: "O(1)",
		Arity: 4, Flags: Write | DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []Argument{keyArg, offsetArg, {Name: "value", Type: "integer"}},
		Scope:     OneRecord, Eval: evalSetBit, Reach: reachOfSetBit,
	},
	{
		Name: "getbit", Summary: "Returns a bit of the string at a key.", Since: "2.2.0", Complexity: constant,
		Arity: 3, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, offsetArg}, Scope: OneRecord, Eval: evalGetBit,
	},
	{
		Name: "bitcount", Summary: "Counts the bits that are set in the string at a key.",
		Since: "2.6.0", Complexity: perLength,
		Arity: -2, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, {
			Name: "range", Type: "block", Optional: true, Arguments: []Argument{
				{Name: "start", Type: "integer"}, {Name: "end", Type: "integer"}, unitArg,
			},
		}},
		Scope: OneRecord, Eval: evalBitCount,
	},
	{
		Name: "bitpos", Summary: "Finds the first bit that is set, or clear, in the string at a key.",
		Since: "2.8.7", Complexity: perLength,
		Arity: -3, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, {Name: "bit", Type: "integer"}, {
			Name: "range", Type: "block", Optional: true, Arguments: []Argument{
				{Name: "start", Type: "integer"},
				{Name: "end-unit-block", Type: "block", Optional: true, Arguments: []Argument{
					{Name: "end", Type: "integer"}, unitArg,
				}},
			},
		}},
		Scope: OneRecord, Eval: evalBitPos,
	},
	{
		Name: "bitop", Summary: "Combines the bits of several strings and stores the result at a key.",
		Since: "2.6.0", Complexity: "O(N) where N is the total length of the strings.",
		Arity: -4, Flags: Write | DenyOOM, First: 2, Last: -1, Step: 1, KeyFlags: "OW update", OtherKeyFlags: "RO access",
		Arguments: []Argument{
			{Name: "operation", Type: "oneof", Arguments: []Argument{word("AND"), word("OR"), word("XOR"), word("NOT")}},
			{Name: "destkey", Type: "key"},
			{Name: "key", Type: "key", KeySpec: 1, Multiple: true},
		},
		Scope: SeveralRecords, WholeStrings: true, Eval: evalBitOp,
	},
	{
		Name: "bitfield", Summary: "Reads, sets and increments integers of any width within the string at a key.",
		Since: "3.2.0", Complexity: "O(N) where N is the number of operations.",
		Arity: -2, Flags: Write | DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update variable_flags",
		Arguments: []Argument{keyArg, {
			Name: "operation", Type: "oneof", Optional: true, Multiple: true, Arguments: []Argument{
				after("GET", Argument{Name: "get-block", Type: "block", Arguments: fieldArgs}),
				{Name: "write", Type: "block", Arguments: []Argument{
					after("OVERFLOW", choice("overflow-block", word("WRAP"), word("SAT"), word("FAIL"))),
					{Name: "write-operation", Type: "oneof", Arguments: []Argument{
						after("SET", fieldChange("set-block", "value")), after("INCRBY", fieldChange("incrby-block", "increment")),
					}},
				}},
			},
		}},
		Scope: OneRecord, Eval: evalBitField, Reach: reachOfBitField,
	},
	{
		Name: "bitfield_ro", Summary: "Reads integers of any width within the string at a key.",
		Since: "6.0.0", Complexity: "O(1) for each integer.",
		Arity: -2, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, {
			Name: "get-block", Type: "block", Token: "GET", Optional: true, Multiple: true, RepeatToken: true,
			Arguments: fieldArgs,
		}},
		Scope: OneRecord, Eval: evalBitFieldRO,
	},
}

// fieldChange returns the arguments of a change of an integer; number is the name of the last one.
func fieldChange(name, number string) Argument {
	return Argument{Name: name, Type: "block", Arguments: append(fieldArgs[:2:2], Argument{Name: number, Type: "integer"})}
}
