package set

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

const perSets = "O(N) where N is the number of members of all sets."

var (
	storeArg = eval.Argument{Name: "destination", Type: "key"}
	limitArg = eval.Optional(eval.After("LIMIT", eval.Argument{Name: "limit", Type: "integer"}))
)

// combination returns the entry of a command that replies with a combination of sets.
func combination(name, summary string, evaluate eval.Func) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: "1.0.0", Complexity: perSets,
		Arity: -2, Flags: eval.ReadOnly, First: 1, Last: -1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeysArg}, Tips: eval.TipAnyOrder, Scope: eval.SeveralRecords, Eval: evaluate,
	}
}

// storedCombination returns the entry of a command that stores a combination of sets.
func storedCombination(name, keyFlags, summary string, evaluate eval.Func) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: "1.0.0", Complexity: perSets,
		Arity: -3, Flags: eval.Write | eval.DenyOOM, First: 1, Last: -1, Step: 1, KeyFlags: keyFlags, OtherKeyFlags: "RO access",
		Arguments: []eval.Argument{storeArg, eval.OtherKeys}, Scope: eval.SeveralRecords, Eval: evaluate,
	}
}

var setCommands = []eval.Spec{
	{
		Name: "sintercard", Summary: "Returns the number of members that several sets have in common.", Since: "7.0.0",
		Complexity: "O(N*M) where N is the number of members of the smallest set, and M the number of sets.",
		Arity:      -3, Flags: eval.ReadOnly | eval.MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyCountArg, eval.KeysArg, limitArg}, Scope: eval.SeveralRecords, Eval: eval.With(count, counted{each: intersect}),
	},
	{
		Name: "sunioncard", Summary: "Returns the number of members that any of several sets has.", Since: "8.10.0", Complexity: perSets, Format: format.Commands6.Since,
		Arity: -3, Flags: eval.ReadOnly | eval.MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyCountArg, eval.KeysArg, eval.Optional(eval.Word("APPROX")), limitArg}, Scope: eval.SeveralRecords, Eval: eval.With(count, counted{each: union, approx: true}),
	},
	{
		Name: "sdiffcard", Summary: "Returns the number of members of a set that others do not have.", Since: "8.10.0", Complexity: perSets, Format: format.Commands6.Since,
		Arity: -3, Flags: eval.ReadOnly | eval.MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyCountArg, eval.KeysArg, limitArg}, Scope: eval.SeveralRecords, Eval: eval.With(count, counted{each: subtract}),
	},
	{
		Name: "sadd", Summary: "Adds members to a set.", Since: "1.0.0", Complexity: eval.PerMember,
		Arity: -3, Flags: eval.Write | eval.DenyOOM | eval.Fast, Hint: eval.EditMembersHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.KeyArg, eval.MembersArg}, Scope: eval.OneRecord, Eval: onSet(evalSAdd),
	},
	{
		Name: "srem", Summary: "Removes members from a set.", Since: "1.0.0", Complexity: eval.PerMember,
		Arity: -3, Flags: eval.Write | eval.Fast, Hint: eval.EditMembersHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW delete",
		Arguments: []eval.Argument{eval.KeyArg, eval.MembersArg}, Scope: eval.OneRecord, Eval: onSet(evalSRem),
	},
	{
		Name: "scard", Summary: "Returns the number of members of a set.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, Eval: onSet(evalSCard),
	},
	{
		Name: "sismember", Summary: "Tells whether a set has a member.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []eval.Argument{eval.KeyArg, eval.MemberArg}, Scope: eval.OneRecord, Eval: onSet(evalSIsMember),
	},
	{
		Name: "smismember", Summary: "Tells which members a set has.", Since: "6.2.0", Complexity: eval.PerMember,
		Arity: -3, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, eval.MembersArg}, Scope: eval.OneRecord, Eval: onSet(evalSMIsMember),
	},
	{
		Name: "smembers", Summary: "Returns all members of a set.", Since: "1.0.0", Complexity: eval.PerMember,
		Arity: 2, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg}, Tips: eval.TipAnyOrder, Scope: eval.OneRecord, Eval: onSet(evalSMembers),
	},
	{
		Name: "smove", Summary: "Moves a member from one set to another.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 4, Flags: eval.Write | eval.Fast, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.SourceArg, eval.TargetArg, eval.MemberArg}, Scope: eval.SeveralRecords, Eval: onSet(evalSMove),
	},
	{
		Name: "spop", Summary: "Removes and returns random members of a set.", Since: "1.0.0", Complexity: eval.PerMember,
		Arity: -2, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access delete",
		Arguments: []eval.Argument{eval.KeyArg, eval.Optional(eval.CountArg)}, Tips: eval.TipUnordered, Scope: eval.OneRecord, Eval: evalSPop,
	},
	{
		Name: "srandmember", Summary: "Returns random members of a set.", Since: "1.0.0", Complexity: eval.PerMember,
		Arity: -2, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, eval.Optional(eval.CountArg)}, Tips: eval.TipUnordered, Scope: eval.OneRecord, Eval: evalSRandMember,
	},
	{
		Name: "sscan", Summary: "Goes through the members of a set, some at a time.", Since: "2.8.0", Complexity: "O(COUNT)",
		Arity: -3, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: eval.ScanArgs, Tips: eval.TipUnordered, Scope: eval.OneRecord, Eval: evalSScan,
	},
	combination("sunion", "Returns the members that any of several sets has.", eval.With(combine, union)),
	combination("sinter", "Returns the members that all of several sets have.", eval.With(combine, intersect)),
	combination("sdiff", "Returns the members of a set that others do not have.", eval.With(combine, subtract)),
	storedCombination("sunionstore", "OW update", "Stores the members that any of several sets has.", eval.With(combineInto, stored{union, "sunionstore"})),
	storedCombination("sinterstore", "RW update", "Stores the members that all of several sets have.", eval.With(combineInto, stored{intersect, "sinterstore"})),
	storedCombination("sdiffstore", "OW update", "Stores the members of a set that others do not have.", eval.With(combineInto, stored{subtract, "sdiffstore"})),
}
