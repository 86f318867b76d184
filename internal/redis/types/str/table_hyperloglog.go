package str

import "github.com/quorddb/quord/internal/redis/eval"

const perElementAdded = "O(N) where N is the number of elements."

var hyperLogLogCommands = []eval.Spec{
	{
		Name: "pfadd", Summary: "Adds elements to a HyperLogLog, which estimates their number.", Since: "2.8.9", Complexity: perElementAdded,
		Arity: -2, Flags: eval.Write | eval.DenyOOM | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.KeyArg, eval.Optional(eval.ElementsArg)}, Scope: eval.OneRecord, Eval: evalPFAdd,
	},
	{
		Name: "pfcount", Summary: "Estimates the number of distinct elements in the union of HyperLogLogs.", Since: "2.8.9", Complexity: eval.PerKey,
		Arity: -2, Flags: eval.ReadOnly, First: 1, Last: -1, Step: 1, KeyFlags: "RW access",
		Arguments: []eval.Argument{eval.KeysArg}, Scope: eval.SeveralRecords, Eval: evalPFCount,
	},
	{
		Name: "pfmerge", Summary: "Stores the union of HyperLogLogs.", Since: "2.8.9", Complexity: eval.PerKey,
		Arity: -2, Flags: eval.Write | eval.DenyOOM, First: 1, Last: -1, Step: 1, KeyFlags: "RW access insert", OtherKeyFlags: "RO access",
		Arguments: []eval.Argument{
			{Name: "destkey", Type: "key"}, {Name: "sourcekey", Type: "key", KeySpec: 1, Optional: true, Multiple: true},
		},
		Scope: eval.SeveralRecords, Eval: evalPFMerge,
	},
}
