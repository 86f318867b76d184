package command

const perOperand = "O(N*M+N*log(N)) where N is the number of members of all sets, and M the number of sets."

var (
	weightsArg   = Argument{Name: "weight", Type: "integer", Token: "WEIGHTS", Optional: true, Multiple: true}
	aggregateArg = Argument{
		Name: "aggregate", Type: "oneof", Token: "AGGREGATE", Optional: true,
		Arguments: []Argument{word("SUM"), word("MIN"), word("MAX")},
	}
)

// scoredCombination returns the entry of a command that replies with a combination of sorted sets.
func scoredCombination(name, summary string, operation operationOf, arguments ...Argument) Spec {
	return Spec{
		Name: name, Summary: summary, Since: "6.2.0", Complexity: perOperand,
		Arity: -3, Flags: ReadOnly | MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RO access",
		Arguments: append(append([]Argument{keyCountArg, keysArg}, arguments...), withScore),
		Scope:     SeveralRecords, Eval: combineScored(name, operation, len(arguments) > 0),
	}
}

// scoredStore returns the entry of a command that stores a combination of sorted sets.
func scoredStore(name, summary, since string, operation operationOf, arguments ...Argument) Spec {
	return Spec{
		Name: name, Summary: summary, Since: since, Complexity: perOperand,
		Arity: -4, Flags: Write | DenyOOM | MovableKeys, First: 3, Step: 1, Count: 2, KeyFlags: "RO access",
		Target: &Target{Position: 1}, OtherKeyFlags: "OW update",
		Arguments: append([]Argument{{Name: "destination", Type: "key"}, keyCountArg, otherKeys}, arguments...),
		Scope:     SeveralRecords, Eval: combineScoredInto(name, operation, len(arguments) > 0),
	}
}

// sortedCombinations holds the commands on several sorted sets.
var sortedCombinations = []Spec{
	scoredCombination("zunion", "Returns the members of several sorted sets.", unionOf, weightsArg, aggregateArg),
	scoredCombination("zinter", "Returns the members that several sorted sets have in common.", intersectionOf, weightsArg, aggregateArg),
	scoredCombination("zdiff", "Returns the members of the first sorted set that the others lack.", differenceOf),
	scoredStore("zunionstore", "Stores the members of several sorted sets.", "2.0.0", unionOf, weightsArg, aggregateArg),
	scoredStore("zinterstore", "Stores the members that several sorted sets have in common.", "2.0.0", intersectionOf, weightsArg, aggregateArg),
	scoredStore("zdiffstore", "Stores the members of the first sorted set that the others lack.", "6.2.0", differenceOf),
	{
		Name: "zintercard", Summary: "Returns the number of members that several sorted sets have in common.", Since: "7.0.0", Complexity: perOperand,
		Arity: -3, Flags: ReadOnly | MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyCountArg, keysArg, optional(after("LIMIT", Argument{Name: "limit", Type: "integer"}))}, Scope: SeveralRecords, Eval: evalZInterCard,
	},
	{
		Name: "zmpop", Summary: "Removes and returns members of the first sorted set that has any.", Since: "7.0.0", Complexity: perRank,
		Arity: -4, Flags: Write | MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RW access delete",
		Arguments: []Argument{
			keyCountArg, keysArg,
			{Name: "where", Type: "oneof", Arguments: []Argument{word("MIN"), word("MAX")}},
			optional(after("COUNT", countArg)),
		},
		Scope: SeveralRecords, Eval: evalZMPop,
	},
}
