package zset

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

const perRank = "O(log(N)+M) where N is the number of members of the set, and M the number of members in the range."

var (
	minArg    = eval.Argument{Name: "min", Type: "string"}
	maxArg    = eval.Argument{Name: "max", Type: "string"}
	minScore  = eval.Argument{Name: "min", Type: "double"}
	maxScore  = eval.Argument{Name: "max", Type: "double"}
	withScore = eval.Argument{Name: "withscores", Token: "WITHSCORES", Type: "pure-token", Optional: true}
	limitArg  = eval.Argument{
		Name: "offset_count", Type: "block", Token: "LIMIT", Optional: true,
		Arguments: []eval.Argument{{Name: "offset", Type: "integer"}, eval.CountArg},
	}
	sortByArg = eval.Choice("sortby", eval.Word("BYSCORE"), eval.Word("BYLEX"))
)

// sortedRead returns the entry of a command that reads a range of a sorted set.
func sortedRead(name, summary, since, replacedBy string, evaluate eval.Func, arguments ...eval.Argument) eval.Spec {
	s := eval.Spec{
		Name: name, Summary: summary, Since: since, Complexity: perRank, ReplacedBy: replacedBy,
		Arity: -4, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: append([]eval.Argument{eval.KeyArg}, arguments...), Scope: eval.OneRecord, Eval: evaluate,
	}
	if replacedBy != "" {
		s.DeprecatedSince = "6.2.0"
	}
	return s
}

// sortedCount returns the entry of a command that counts the members in a range.
func sortedCount(name, summary, since string, evaluate eval.Func, low, high eval.Argument) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: since, Complexity: "O(log(N)) where N is the number of members.",
		Arity: 4, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, low, high}, Scope: eval.OneRecord, Eval: evaluate,
	}
}

// sortedRemoval returns the entry of a command that removes the members in a range.
func sortedRemoval(name, summary, since string, evaluate eval.Func, low, high eval.Argument) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: since, Complexity: perRank,
		Arity: 4, Flags: eval.Write, First: 1, Last: 1, Step: 1, KeyFlags: "RW delete",
		Arguments: []eval.Argument{eval.KeyArg, low, high}, Scope: eval.OneRecord, Eval: evaluate,
	}
}

// sortedRank returns the entry of a command that returns the rank of a member.
func sortedRank(name, summary string, evaluate eval.Func) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: "2.0.0", Complexity: "O(log(N)) where N is the number of members.",
		Arity: -3, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, eval.MemberArg, eval.Optional(eval.Word("WITHSCORE"))}, Scope: eval.OneRecord, Eval: evaluate,
	}
}

// sortedPop returns the entry of a command that removes members at one end.
func sortedPop(name, summary string, evaluate eval.Func) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: "5.0.0", Complexity: perRank,
		Arity: -2, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access delete",
		Arguments: []eval.Argument{eval.KeyArg, eval.Optional(eval.CountArg)}, Scope: eval.OneRecord, Eval: evaluate,
	}
}

var sortedSetCommands = []eval.Spec{
	{
		Name: "zadd", Summary: "Adds members with scores to a sorted set.", Since: "1.2.0", Complexity: perRank,
		Arity: -4, Flags: eval.Write | eval.DenyOOM | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{
			eval.KeyArg, eval.Choice("condition", eval.Word("NX"), eval.Word("XX")), eval.Choice("comparison", eval.Word("GT"), eval.Word("LT")),
			{Name: "change", Type: "pure-token", Token: "CH", Optional: true},
			{Name: "increment", Type: "pure-token", Token: "INCR", Optional: true},
			{Name: "score_member", Type: "block", Multiple: true, Arguments: []eval.Argument{{Name: "score", Type: "double"}, eval.MemberArg}},
		},
		Scope: eval.OneRecord, Eval: evalZAdd,
	},
	{
		Name: "zincrby", Summary: "Adds to the score of a member.", Since: "1.2.0", Complexity: perRank,
		Arity: 4, Flags: eval.Write | eval.DenyOOM | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "increment", Type: "integer"}, eval.MemberArg}, Scope: eval.OneRecord, Eval: evalZIncrBy,
	},
	{
		Name: "zcard", Summary: "Returns the number of members of a sorted set.", Since: "1.2.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, Eval: onSortedSet(evalZCard),
	},
	{
		Name: "zscore", Summary: "Returns the score of a member.", Since: "1.2.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, eval.MemberArg}, Scope: eval.OneRecord, Eval: onSortedSet(evalZScore),
	},
	{
		Name: "zmscore", Summary: "Returns the scores of members.", Since: "6.2.0", Complexity: eval.PerMember,
		Arity: -3, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, eval.MembersArg}, Scope: eval.OneRecord, Eval: onSortedSet(evalZMScore),
	},
	{
		Name: "zrem", Summary: "Removes members from a sorted set.", Since: "1.2.0", Complexity: perRank,
		Arity: -3, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW delete",
		Arguments: []eval.Argument{eval.KeyArg, eval.MembersArg}, Scope: eval.OneRecord, Eval: onSortedSet(evalZRem),
	},
	{
		Name: "zrandmember", Summary: "Returns random members of a sorted set.", Since: "6.2.0", Complexity: eval.PerMember,
		Arity: -2, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, {Name: "options", Type: "block", Optional: true, Arguments: []eval.Argument{eval.CountArg, withScore}}},
		Tips:      eval.TipUnordered, Scope: eval.OneRecord, Eval: evalZRandMember,
	},
	{
		Name: "zscan", Summary: "Goes through the members of a sorted set, some at a time.", Since: "2.8.0", Complexity: "O(COUNT)",
		Arity: -3, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: slices.Concat(eval.ScanArgs, []eval.Argument{eval.Optional(eval.Word("NOSCORES"))}), OptionFormat: eval.OptionOf(format.Commands2, eval.ScansNamesOnly),
		Tips: eval.TipUnordered, Scope: eval.OneRecord, Eval: evalZScan,
	},
	{
		Name: "zrangestore", Summary: "Stores a range of a sorted set at another key.", Since: "6.2.0", Complexity: perRank,
		Arity: -5, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 2, Step: 1, KeyFlags: "OW update", OtherKeyFlags: "RO access",
		Arguments: []eval.Argument{
			{Name: "dst", Type: "key"}, {Name: "src", Type: "key", KeySpec: 1}, minArg, maxArg, sortByArg, eval.Optional(eval.Word("REV")), limitArg,
		},
		Scope: eval.SeveralRecords, Eval: evalZRangeStore,
	},
	sortedPop("zpopmin", "Removes and returns the members with the lowest scores.", eval.With(popScored, false)),
	sortedPop("zpopmax", "Removes and returns the members with the highest scores.", eval.With(popScored, true)),
	sortedRank("zrank", "Returns the number of members with lower scores than a member.", eval.With(rank, false)),
	sortedRank("zrevrank", "Returns the number of members with higher scores than a member.", eval.With(rank, true)),
	sortedCount("zcount", "Counts the members whose scores are in a range.", "2.0.0", eval.With(count, sortedRange{kind: byScore}), minScore, maxScore),
	sortedCount("zlexcount", "Counts the members in a lexicographical range.", "2.8.9", eval.With(count, sortedRange{kind: byMember}), minArg, maxArg),
	sortedRemoval("zremrangebyrank", "Removes the members in a range of ranks.", "2.0.0", eval.With(removeRange, sortedRange{kind: byRank}), eval.StartArg, eval.StopArg),
	sortedRemoval("zremrangebyscore", "Removes the members whose scores are in a range.", "1.2.0", eval.With(removeRange, sortedRange{kind: byScore}), minScore, maxScore),
	sortedRemoval("zremrangebylex", "Removes the members in a lexicographical range.", "2.8.9", eval.With(removeRange, sortedRange{kind: byMember}), minArg, maxArg),
	sortedRead("zrange", "Returns the members in a range of ranks, scores or names.", "1.2.0", "", eval.With(evalRange, sortedRange{anyKind: true}),
		eval.Argument{Name: "start", Type: "string"}, eval.Argument{Name: "stop", Type: "string"}, sortByArg, eval.Optional(eval.Word("REV")), limitArg, withScore),
	sortedRead("zrevrange", "Returns the members in a range of ranks, the highest score first.", "1.2.0",
		"`ZRANGE` with the `REV` argument", eval.With(evalRange, sortedRange{reverse: true}), eval.StartArg, eval.StopArg, withScore),
	sortedRead("zrangebyscore", "Returns the members whose scores are in a range.", "1.0.5",
		"`ZRANGE` with the `BYSCORE` argument", eval.With(evalRange, sortedRange{kind: byScore}), minScore, maxScore, withScore, limitArg),
	sortedRead("zrevrangebyscore", "Returns the members whose scores are in a range, the highest first.", "2.2.0",
		"`ZRANGE` with the `REV` and `BYSCORE` arguments", eval.With(evalRange, sortedRange{kind: byScore, reverse: true}), maxScore, minScore, withScore, limitArg),
	sortedRead("zrangebylex", "Returns the members in a lexicographical range.", "2.8.9",
		"`ZRANGE` with the `BYLEX` argument", eval.With(evalRange, sortedRange{kind: byMember}), minArg, maxArg, limitArg),
	sortedRead("zrevrangebylex", "Returns the members in a lexicographical range, the last first.", "2.8.9",
		"`ZRANGE` with the `REV` and `BYLEX` arguments", eval.With(evalRange, sortedRange{kind: byMember, reverse: true}), maxArg, minArg, limitArg),
}

var blockingSortedSetCommands = []eval.Spec{
	eval.BlockingPop("bzpopmin", "Removes the member with the lowest score, and waits for one if there is none.", "5.0.0", "zset", eval.Fast, eval.With(popFirstScored, false)),
	eval.BlockingPop("bzpopmax", "Removes the member with the highest score, and waits for one if there is none.", "5.0.0", "zset", eval.Fast, eval.With(popFirstScored, true)),
	{
		Name: "bzmpop", Summary: "Removes members of the first sorted set that has any, and waits for one if there is none.", Since: "7.0.0", Complexity: perRank,
		Arity: -5, Flags: eval.Write | eval.MovableKeys | eval.WaitsForData, First: 3, Step: 1, Count: 2, KeyFlags: "RW access delete",
		Arguments: []eval.Argument{
			eval.TimeoutArg, eval.KeyCountArg, eval.KeysArg,
			{Name: "where", Type: "oneof", Arguments: []eval.Argument{eval.Word("MIN"), eval.Word("MAX")}},
			eval.Optional(eval.After("COUNT", eval.CountArg)),
		},
		Scope: eval.SeveralRecords, Eval: eval.Waits(1, eval.CheckPop("min", "max"), evalZMPop, eval.WithoutFirst),
		Blocking: &eval.Blocking{Timeout: eval.UnlessWrong(eval.CheckPop("min", "max"), eval.SecondsAt(1)), Question: eval.ElementsOf("zset", eval.KeysAfterCount)},
	},
}
