package command

var timeoutArg = Argument{Name: "timeout", Type: "double"}

// blockingPop returns the entry of a command that removes an element of the first of its keys that has one, and waits for one
// otherwise.
func blockingPop(name, summary, since, kind string, flags Flags, eval Eval) Spec {
	return Spec{
		Name: name, Summary: summary, Since: since, Complexity: "O(N) where N is the number of keys.",
		Arity: -3, Flags: Write | WaitsForData | flags, First: 1, Last: -2, Step: 1, KeyFlags: "RW access delete",
		Arguments: []Argument{keysArg, timeoutArg}, Scope: SeveralRecords, Eval: waits(-1, nil, eval, withoutLast),
		Blocking: &Blocking{Timeout: secondsAt(-1), condition: elementsOf(kind, keysBeforeLast)},
	}
}

var blockingListCommands = []Spec{
	blockingPop("blpop", "Removes the first element of a list, and waits for one if there is none.", "2.0.0", "list", 0, evalBLPop),
	blockingPop("brpop", "Removes the last element of a list, and waits for one if there is none.", "2.0.0", "list", 0, evalBRPop),
	{
		Name: "blmove", Summary: "Moves an element from one list to another, and waits for one if there is none.", Since: "6.2.0", Complexity: constant,
		Arity: 6, Flags: Write | DenyOOM | WaitsForData, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "RW insert",
		Arguments: []Argument{sourceArg, targetArg, endOf("wherefrom"), endOf("whereto"), timeoutArg},
		Scope:     SeveralRecords, Eval: waits(-1, checkEnds, evalLMove, withoutLast),
		Blocking: &Blocking{Timeout: secondsAt(-1), condition: elementsOf("list", firstKey)},
	},
	{
		Name: "brpoplpush", Summary: "Moves an element from one list to another, and waits for one if there is none.", Since: "2.2.0", Complexity: constant,
		ReplacedBy: "`BLMOVE` with the `RIGHT` and `LEFT` arguments", DeprecatedSince: "6.2.0",
		Arity: 4, Flags: Write | DenyOOM | WaitsForData, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "RW insert",
		Arguments: []Argument{sourceArg, targetArg, timeoutArg}, Scope: SeveralRecords, Eval: waits(-1, nil, evalRPopLPush, withoutLast),
		Blocking: &Blocking{Timeout: secondsAt(-1), condition: elementsOf("list", firstKey)},
	},
	{
		Name: "blmpop", Summary: "Removes elements of the first list that has any, and waits for one if there is none.", Since: "7.0.0", Complexity: perElement,
		Arity: -5, Flags: Write | MovableKeys | WaitsForData, First: 3, Step: 1, Count: 2, KeyFlags: "RW access delete",
		Arguments: []Argument{timeoutArg, keyCountArg, keysArg, endOf("where"), optional(after("COUNT", countArg))},
		Scope:     SeveralRecords, Eval: waits(1, checkPop("left", "right"), evalLMPop, withoutFirst),
		Blocking: &Blocking{Timeout: secondsAt(1), condition: elementsOf("list", keysAfterCount)},
	},
}

var blockingSortedSetCommands = []Spec{
	blockingPop("bzpopmin", "Removes the member with the lowest score, and waits for one if there is none.", "5.0.0", "zset", Fast, evalBZPopMin),
	blockingPop("bzpopmax", "Removes the member with the highest score, and waits for one if there is none.", "5.0.0", "zset", Fast, evalBZPopMax),
	{
		Name: "bzmpop", Summary: "Removes members of the first sorted set that has any, and waits for one if there is none.", Since: "7.0.0", Complexity: perRank,
		Arity: -5, Flags: Write | MovableKeys | WaitsForData, First: 3, Step: 1, Count: 2, KeyFlags: "RW access delete",
		Arguments: []Argument{
			timeoutArg, keyCountArg, keysArg,
			{Name: "where", Type: "oneof", Arguments: []Argument{word("MIN"), word("MAX")}},
			optional(after("COUNT", countArg)),
		},
		Scope: SeveralRecords, Eval: waits(1, checkPop("min", "max"), evalZMPop, withoutFirst),
		Blocking: &Blocking{Timeout: secondsAt(1), condition: elementsOf("zset", keysAfterCount)},
	},
}
