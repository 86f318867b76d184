package command

import "github.com/quorddb/quord/internal/redis/eval"

var (
	sortArgs = []eval.Argument{
		eval.KeyArg,
		{Name: "pattern", Type: "pattern", Token: "BY", Optional: true, KeySpec: 1},
		eval.Optional(eval.After("LIMIT", eval.Argument{Name: "offset_count", Type: "block", Arguments: []eval.Argument{
			{Name: "offset", Type: "integer"}, {Name: "count", Type: "integer"},
		}})),
		{Name: "pattern", Type: "pattern", Token: "GET", Optional: true, Multiple: true, RepeatToken: true, KeySpec: 1},
		eval.Choice("order", eval.Word("ASC"), eval.Word("DESC")),
		{Name: "sorting", Type: "pure-token", Token: "ALPHA", Optional: true},
	}
	perSort = "O(N+M*log(M)) where N is the number of elements, and M the number of returned ones."
)

var sortCommands = []eval.Spec{
	{
		Name: "sort", Summary: "Returns or stores the elements of a list, set or sorted set in order.", Since: "1.0.0", Complexity: perSort,
		Arity: -2, Flags: eval.Write | eval.DenyOOM | eval.MovableKeys, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Derived: true, Target: &eval.Target{Keywords: []string{"store"}, From: 2}, OtherKeyFlags: "OW update",
		Arguments: append(sortArgs[:len(sortArgs):len(sortArgs)], eval.Argument{Name: "destination", Type: "key", Token: "STORE", Optional: true, KeySpec: 2}),
		Scope:     eval.SeveralRecords, Copies: true, Eval: eval.With(sortElements, true),
	},
	{
		Name: "sort_ro", Summary: "Returns the elements of a list, set or sorted set in order.", Since: "7.0.0", Complexity: perSort,
		Arity: -2, Flags: eval.ReadOnly | eval.MovableKeys, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Derived: true, Arguments: sortArgs, Scope: eval.SeveralRecords, Copies: true, Eval: eval.With(sortElements, false),
	},
}
