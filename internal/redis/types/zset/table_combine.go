package zset

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

const perOperand = "O(N*M+N*log(N)) where N is the number of members of all sets, and M the number of sets."

var (
	weightsArg   = eval.Argument{Name: "weight", Type: "integer", Token: "WEIGHTS", Optional: true, Multiple: true}
	aggregateArg = eval.Argument{
		Name: "aggregate", Type: "oneof", Token: "AGGREGATE", Optional: true,
		Arguments: []eval.Argument{eval.Word("SUM"), eval.Word("MIN"), eval.Word("MAX"), eval.Word("COUNT")},
	}
)

// scoredCombination returns the entry of a command that replies with a combination of sorted sets.
func scoredCombination(name, summary string, operation operationOf, arguments ...eval.Argument) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: "6.2.0", Complexity: perOperand,
		Arity: -3, Flags: eval.ReadOnly | eval.MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RO access",
		Arguments: append(append([]eval.Argument{eval.KeyCountArg, eval.KeysArg}, arguments...), withScore),
		Scope:     eval.SeveralRecords, Eval: combineScored(name, operation, len(arguments) > 0), OptionFormat: laterOptions(1, arguments),
	}
}

// scoredStore returns the entry of a command that stores a combination of sorted sets.
func scoredStore(name, summary, since string, operation operationOf, arguments ...eval.Argument) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: since, Complexity: perOperand,
		Arity: -4, Flags: eval.Write | eval.DenyOOM | eval.MovableKeys, First: 3, Step: 1, Count: 2, KeyFlags: "RO access",
		Target: &eval.Target{Position: 1}, OtherKeyFlags: "OW update",
		Arguments: append([]eval.Argument{{Name: "destination", Type: "key"}, eval.KeyCountArg, eval.OtherKeys}, arguments...),
		Scope:     eval.SeveralRecords, Eval: combineScoredInto(name, operation, len(arguments) > 0), OptionFormat: laterOptions(2, arguments),
	}
}

// laterOptions returns the OptionFormat of a combination that has the number of its keys at a position, and some options.
func laterOptions(at int, options []eval.Argument) func(args [][]byte) format.Number {
	if len(options) == 0 {
		return nil
	}
	return aggregatesCount(at)
}

// sortedCombinations holds the commands on several sorted sets.
var sortedCombinations = []eval.Spec{
	scoredCombination("zunion", "Returns the members of several sorted sets.", unionOf, weightsArg, aggregateArg),
	scoredCombination("zinter", "Returns the members that several sorted sets have in common.", intersectionOf, weightsArg, aggregateArg),
	scoredCombination("zdiff", "Returns the members of the first sorted set that the others lack.", differenceOf),
	scoredStore("zunionstore", "Stores the members of several sorted sets.", "2.0.0", unionOf, weightsArg, aggregateArg),
	scoredStore("zinterstore", "Stores the members that several sorted sets have in common.", "2.0.0", intersectionOf, weightsArg, aggregateArg),
	scoredStore("zdiffstore", "Stores the members of the first sorted set that the others lack.", "6.2.0", differenceOf),
	{
		Name: "zintercard", Summary: "Returns the number of members that several sorted sets have in common.", Since: "7.0.0", Complexity: perOperand,
		Arity: -3, Flags: eval.ReadOnly | eval.MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyCountArg, eval.KeysArg, eval.Optional(eval.After("LIMIT", eval.Argument{Name: "limit", Type: "integer"}))}, Scope: eval.SeveralRecords, Eval: evalZInterCard,
	},
	{
		Name: "zmpop", Summary: "Removes and returns members of the first sorted set that has any.", Since: "7.0.0", Complexity: perRank,
		Arity: -4, Flags: eval.Write | eval.MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RW access delete",
		Arguments: []eval.Argument{
			eval.KeyCountArg, eval.KeysArg,
			{Name: "where", Type: "oneof", Arguments: []eval.Argument{eval.Word("MIN"), eval.Word("MAX")}},
			eval.Optional(eval.After("COUNT", eval.CountArg)),
		},
		Scope: eval.SeveralRecords, Eval: evalZMPop,
	},
}
