package command

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
)

const perRank = "O(log(N)+M) where N is the number of members of the set, and M the number of members in the range."

var (
	minArg    = Argument{Name: "min", Type: "string"}
	maxArg    = Argument{Name: "max", Type: "string"}
	minScore  = Argument{Name: "min", Type: "double"}
	maxScore  = Argument{Name: "max", Type: "double"}
	withScore = Argument{Name: "withscores", Token: "WITHSCORES", Type: "pure-token", Optional: true}
	limitArg  = Argument{
		Name: "offset_count", Type: "block", Token: "LIMIT", Optional: true,
		Arguments: []Argument{{Name: "offset", Type: "integer"}, countArg},
	}
	sortByArg = choice("sortby", word("BYSCORE"), word("BYLEX"))
)

// sortedRead returns the entry of a command that reads a range of a sorted set.
func sortedRead(name, summary, since, replacedBy string, eval Eval, arguments ...Argument) Spec {
	s := Spec{
		Name: name, Summary: summary, Since: since, Complexity: perRank, ReplacedBy: replacedBy,
		Arity: -4, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: append([]Argument{keyArg}, arguments...), Scope: OneRecord, Eval: eval,
	}
	if replacedBy != "" {
		s.DeprecatedSince = "6.2.0"
	}
	return s
}

// sortedCount returns the entry of a command that counts the members in a range.
func sortedCount(name, summary, since string, eval Eval, low, high Argument) Spec {
	return Spec{
		Name: name, Summary: summary, Since: since, Complexity: "O(log(N)) where N is the number of members.",
		Arity: 4, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, low, high}, Scope: OneRecord, Eval: eval,
	}
}

// sortedRemoval returns the entry of a command that removes the members in a range.
func sortedRemoval(name, summary, since string, eval Eval, low, high Argument) Spec {
	return Spec{
		Name: name, Summary: summary, Since: since, Complexity: perRank,
		Arity: 4, Flags: Write, First: 1, Last: 1, Step: 1, KeyFlags: "RW delete",
		Arguments: []Argument{keyArg, low, high}, Scope: OneRecord, Eval: eval,
	}
}

// sortedRank returns the entry of a command that returns the rank of a member.
func sortedRank(name, summary string, eval Eval) Spec {
	return Spec{
		Name: name, Summary: summary, Since: "2.0.0", Complexity: "O(log(N)) where N is the number of members.",
		Arity: -3, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, memberArg, optional(word("WITHSCORE"))}, Scope: OneRecord, Eval: eval,
	}
}

// sortedPop returns the entry of a command that removes members at one end.
func sortedPop(name, summary string, eval Eval) Spec {
	return Spec{
		Name: name, Summary: summary, Since: "5.0.0", Complexity: perRank,
		Arity: -2, Flags: Write | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access delete",
		Arguments: []Argument{keyArg, optional(countArg)}, Scope: OneRecord, Eval: eval,
	}
}

var sortedSetCommands = []Spec{
	{
		Name: "zadd", Summary: "Adds members with scores to a sorted set.", Since: "1.2.0", Complexity: perRank,
		Arity: -4, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{
			keyArg, choice("condition", word("NX"), word("XX")), choice("comparison", word("GT"), word("LT")),
			{Name: "change", Type: "pure-token", Token: "CH", Optional: true},
			{Name: "increment", Type: "pure-token", Token: "INCR", Optional: true},
			{Name: "score_member", Type: "block", Multiple: true, Arguments: []Argument{{Name: "score", Type: "double"}, memberArg}},
		},
		Scope: OneRecord, Eval: evalZAdd,
	},
	{
		Name: "zincrby", Summary: "Adds to the score of a member.", Since: "1.2.0", Complexity: perRank,
		Arity: 4, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []Argument{keyArg, {Name: "increment", Type: "integer"}, memberArg}, Scope: OneRecord, Eval: evalZIncrBy,
	},
	{
		Name: "zcard", Summary: "Returns the number of members of a sorted set.", Since: "1.2.0", Complexity: constant,
		Arity: 2, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []Argument{keyArg}, Scope: OneRecord, Eval: evalZCard,
	},
	{
		Name: "zscore", Summary: "Returns the score of a member.", Since: "1.2.0", Complexity: constant,
		Arity: 3, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, memberArg}, Scope: OneRecord, Eval: evalZScore,
	},
	{
		Name: "zmscore", Summary: "Returns the scores of members.", Since: "6.2.0", Complexity: perMember,
		Arity: -3, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, membersArg}, Scope: OneRecord, Eval: evalZMScore,
	},
	{
		Name: "zrem", Summary: "Removes members from a sorted set.", Since: "1.2.0", Complexity: perRank,
		Arity: -3, Flags: Write | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW delete",
		Arguments: []Argument{keyArg, membersArg}, Scope: OneRecord, Eval: evalZRem,
	},
	{
		Name: "zrandmember", Summary: "Returns random members of a sorted set.", Since: "6.2.0", Complexity: perMember,
		Arity: -2, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, {Name: "options", Type: "block", Optional: true, Arguments: []Argument{countArg, withScore}}},
		Tips:      tipUnordered, Scope: OneRecord, Eval: evalZRandMember,
	},
	{
		Name: "zscan", Summary: "Goes through the members of a sorted set, some at a time.", Since: "2.8.0", Complexity: "O(COUNT)",
		Arity: -3, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: slices.Concat(scanArgs, []Argument{optional(word("NOSCORES"))}), OptionFormat: optionOf(format.Commands2, scansNamesOnly),
		Tips: tipUnordered, Scope: OneRecord, Eval: evalZScan,
	},
	{
		Name: "zrangestore", Summary: "Stores a range of a sorted set at another key.", Since: "6.2.0", Complexity: perRank,
		Arity: -5, Flags: Write | DenyOOM, First: 1, Last: 2, Step: 1, KeyFlags: "OW update", OtherKeyFlags: "RO access",
		Arguments: []Argument{
			{Name: "dst", Type: "key"}, {Name: "src", Type: "key", KeySpec: 1}, minArg, maxArg, sortByArg, optional(word("REV")), limitArg,
		},
		Scope: SeveralRecords, Eval: evalZRangeStore,
	},
	sortedPop("zpopmin", "Removes and returns the members with the lowest scores.", evalZPopMin),
	sortedPop("zpopmax", "Removes and returns the members with the highest scores.", evalZPopMax),
	sortedRank("zrank", "Returns the number of members with lower scores than a member.", evalZRank),
	sortedRank("zrevrank", "Returns the number of members with higher scores than a member.", evalZRevRank),
	sortedCount("zcount", "Counts the members whose scores are in a range.", "2.0.0", evalZCount, minScore, maxScore),
	sortedCount("zlexcount", "Counts the members in a lexicographical range.", "2.8.9", evalZLexCount, minArg, maxArg),
	sortedRemoval("zremrangebyrank", "Removes the members in a range of ranks.", "2.0.0", evalZRemRangeByRank, startArg, stopArg),
	sortedRemoval("zremrangebyscore", "Removes the members whose scores are in a range.", "1.2.0", evalZRemRangeByScore, minScore, maxScore),
	sortedRemoval("zremrangebylex", "Removes the members in a lexicographical range.", "2.8.9", evalZRemRangeByLex, minArg, maxArg),
	sortedRead("zrange", "Returns the members in a range of ranks, scores or names.", "1.2.0", "", evalZRange,
		Argument{Name: "start", Type: "string"}, Argument{Name: "stop", Type: "string"}, sortByArg, optional(word("REV")), limitArg, withScore),
	sortedRead("zrevrange", "Returns the members in a range of ranks, the highest score first.", "1.2.0",
		"`ZRANGE` with the `REV` argument", evalZRevRange, startArg, stopArg, withScore),
	sortedRead("zrangebyscore", "Returns the members whose scores are in a range.", "1.0.5",
		"`ZRANGE` with the `BYSCORE` argument", evalZRangeByScore, minScore, maxScore, withScore, limitArg),
	sortedRead("zrevrangebyscore", "Returns the members whose scores are in a range, the highest first.", "2.2.0",
		"`ZRANGE` with the `REV` and `BYSCORE` arguments", evalZRevRangeByScore, maxScore, minScore, withScore, limitArg),
	sortedRead("zrangebylex", "Returns the members in a lexicographical range.", "2.8.9",
		"`ZRANGE` with the `BYLEX` argument", evalZRangeByLex, minArg, maxArg, limitArg),
	sortedRead("zrevrangebylex", "Returns the members in a lexicographical range, the last first.", "2.8.9",
		"`ZRANGE` with the `REV` and `BYLEX` arguments", evalZRevRangeByLex, maxArg, minArg, limitArg),
}
