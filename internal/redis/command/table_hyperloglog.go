package command

const perElementAdded = "O(N) where N is the number of elements."

var hyperLogLogCommands = []Spec{
	{
		Name: "pfadd", Summary: "Adds elements to a HyperLogLog, which estimates their number.", Since: "2.8.9", Complexity: perElementAdded,
		Arity: -2, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []Argument{keyArg, optional(elementsArg)}, Scope: OneRecord, Eval: evalPFAdd,
	},
	{
		Name: "pfcount", Summary: "Estimates the number of distinct elements in the union of HyperLogLogs.", Since: "2.8.9", Complexity: perKey,
		Arity: -2, Flags: ReadOnly, First: 1, Last: -1, Step: 1, KeyFlags: "RW access",
		Arguments: []Argument{keysArg}, Scope: SeveralRecords, Eval: evalPFCount,
	},
	{
		Name: "pfmerge", Summary: "Stores the union of HyperLogLogs.", Since: "2.8.9", Complexity: perKey,
		Arity: -2, Flags: Write | DenyOOM, First: 1, Last: -1, Step: 1, KeyFlags: "RW access insert", OtherKeyFlags: "RO access",
		Arguments: []Argument{
			{Name: "destkey", Type: "key"}, {Name: "sourcekey", Type: "key", KeySpec: 1, Optional: true, Multiple: true},
		},
		Scope: SeveralRecords, Eval: evalPFMerge,
	},
}
