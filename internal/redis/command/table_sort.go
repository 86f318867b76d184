package command

var (
	sortArgs = []Argument{
		keyArg,
		{Name: "pattern", Type: "pattern", Token: "BY", Optional: true, KeySpec: 1},
		optional(after("LIMIT", Argument{Name: "offset_count", Type: "block", Arguments: []Argument{
			{Name: "offset", Type: "integer"}, {Name: "count", Type: "integer"},
		}})),
		{Name: "pattern", Type: "pattern", Token: "GET", Optional: true, Multiple: true, RepeatToken: true, KeySpec: 1},
		choice("order", word("ASC"), word("DESC")),
		{Name: "sorting", Type: "pure-token", Token: "ALPHA", Optional: true},
	}
	perSort = "O(N+M*log(M)) where N is the number of elements, and M the number of returned ones."
)

var sortCommands = []Spec{
	{
		Name: "sort", Summary: "Returns or stores the elements of a list, set or sorted set in order.", Since: "1.0.0", Complexity: perSort,
		Arity: -2, Flags: Write | DenyOOM | MovableKeys, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Derived: true, Target: &Target{Keywords: []string{"store"}, From: 2}, OtherKeyFlags: "OW update",
		Arguments: append(sortArgs[:len(sortArgs):len(sortArgs)], Argument{Name: "destination", Type: "key", Token: "STORE", Optional: true, KeySpec: 2}),
		Scope:     SeveralRecords, Copies: true, Eval: evalSort,
	},
	{
		Name: "sort_ro", Summary: "Returns the elements of a list, set or sorted set in order.", Since: "7.0.0", Complexity: perSort,
		Arity: -2, Flags: ReadOnly | MovableKeys, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Derived: true, Arguments: sortArgs, Scope: SeveralRecords, Copies: true, Eval: evalSortRO,
	},
}
