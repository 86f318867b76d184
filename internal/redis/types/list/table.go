package list

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

const perDistance = "O(N) where N is the number of elements up to the match."

var (
	elementArg = eval.Argument{Name: "element", Type: "string"}
	indexArg   = eval.Argument{Name: "index", Type: "integer"}
	howManyArg = eval.Argument{Name: "how-many", Type: "block", Optional: true, Arguments: []eval.Argument{
		{Name: "selector", Type: "oneof", Arguments: []eval.Argument{eval.After("COUNT", eval.CountArg), eval.After("EXACTLY", eval.Argument{Name: "exactly", Type: "integer"})}},
		{Name: "ordering", Type: "oneof", Arguments: []eval.Argument{eval.Word("OBO"), eval.Word("BULK")}},
	}}
)

// endOf returns an argument that names an end of a list.
func endOf(name string) eval.Argument {
	return eval.Argument{Name: name, Type: "oneof", Arguments: []eval.Argument{eval.Word("LEFT"), eval.Word("RIGHT")}}
}

var listCommands = []eval.Spec{
	{
		Name: "lmpop", Summary: "Removes and returns elements of the first list that has any.", Since: "7.0.0", Complexity: eval.PerElement,
		Arity: -4, Flags: eval.Write | eval.MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RW access delete",
		Arguments: []eval.Argument{eval.KeyCountArg, eval.KeysArg, endOf("where"), eval.Optional(eval.After("COUNT", eval.CountArg))}, Scope: eval.SeveralRecords, Eval: evalLMPop,
	},
	{
		Name: "lpush", Summary: "Adds elements at the left end of a list.", Since: "1.0.0", Complexity: eval.PerElement,
		Arity: -3, Flags: eval.Write | eval.DenyOOM | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.KeyArg, eval.ElementsArg}, Scope: eval.OneRecord, Eval: evalLPush,
	},
	{
		Name: "rpush", Summary: "Adds elements at the right end of a list.", Since: "1.0.0", Complexity: eval.PerElement,
		Arity: -3, Flags: eval.Write | eval.DenyOOM | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.KeyArg, eval.ElementsArg}, Scope: eval.OneRecord, Eval: evalRPush,
	},
	{
		Name: "lpushx", Summary: "Adds elements at the left end of a list that exists.", Since: "2.2.0", Complexity: eval.PerElement,
		Arity: -3, Flags: eval.Write | eval.DenyOOM | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.KeyArg, eval.ElementsArg}, Scope: eval.OneRecord, Eval: evalLPushX,
	},
	{
		Name: "rpushx", Summary: "Adds elements at the right end of a list that exists.", Since: "2.2.0", Complexity: eval.PerElement,
		Arity: -3, Flags: eval.Write | eval.DenyOOM | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.KeyArg, eval.ElementsArg}, Scope: eval.OneRecord, Eval: evalRPushX,
	},
	{
		Name: "lpop", Summary: "Removes and returns elements at the left end of a list.", Since: "1.0.0", Complexity: eval.PerElement,
		Arity: -2, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access delete",
		Arguments: []eval.Argument{eval.KeyArg, eval.Optional(eval.CountArg)}, Scope: eval.OneRecord, Eval: eval.With(pop, true),
	},
	{
		Name: "rpop", Summary: "Removes and returns elements at the right end of a list.", Since: "1.0.0", Complexity: eval.PerElement,
		Arity: -2, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access delete",
		Arguments: []eval.Argument{eval.KeyArg, eval.Optional(eval.CountArg)}, Scope: eval.OneRecord, Eval: eval.With(pop, false),
	},
	{
		Name: "llen", Summary: "Returns the length of a list.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 2, Flags: eval.ReadOnly | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []eval.Argument{eval.KeyArg}, Scope: eval.OneRecord, Eval: onList(evalLLen),
	},
	{
		Name: "lindex", Summary: "Returns the element of a list at an index.", Since: "1.0.0", Complexity: "O(log(N)) where N is the length of the list.",
		Arity: 3, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, indexArg}, Scope: eval.OneRecord, Lends: true, Eval: onList(evalLIndex),
	},
	{
		Name: "lset", Summary: "Replaces the element of a list at an index.", Since: "1.0.0", Complexity: "O(log(N)) where N is the length of the list.",
		Arity: 4, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{eval.KeyArg, indexArg, elementArg}, Scope: eval.OneRecord, Eval: onList(evalLSet),
	},
	{
		Name: "lrange", Summary: "Returns elements of a list.", Since: "1.0.0", Complexity: eval.PerElement,
		Arity: 4, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, eval.StartArg, eval.StopArg}, Scope: eval.OneRecord, Copies: true, Eval: evalLRange,
	},
	{
		Name: "ltrim", Summary: "Removes the elements of a list outside of a range.", Since: "1.0.0", Complexity: eval.PerElement,
		Arity: 4, Flags: eval.Write, First: 1, Last: 1, Step: 1, KeyFlags: "RW delete",
		Arguments: []eval.Argument{eval.KeyArg, eval.StartArg, eval.StopArg}, Scope: eval.OneRecord, Eval: evalLTrim,
	},
	{
		Name: "linsert", Summary: "Inserts an element before or after another one.", Since: "2.2.0", Complexity: perDistance,
		Arity: 5, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []eval.Argument{
			eval.KeyArg, {Name: "where", Type: "oneof", Arguments: []eval.Argument{eval.Word("BEFORE"), eval.Word("AFTER")}}, {Name: "pivot", Type: "string"}, elementArg,
		},
		Scope: eval.OneRecord, Eval: evalLInsert,
	},
	{
		Name: "lrem", Summary: "Removes elements with a value from a list.", Since: "1.0.0", Complexity: eval.PerElement,
		Arity: 4, Flags: eval.Write, First: 1, Last: 1, Step: 1, KeyFlags: "RW delete",
		Arguments: []eval.Argument{eval.KeyArg, eval.CountArg, elementArg}, Scope: eval.OneRecord, Eval: evalLRem,
	},
	{
		Name: "lpos", Summary: "Returns the indexes of elements with a value.", Since: "6.0.6", Complexity: perDistance,
		Arity: -3, Flags: eval.ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{
			eval.KeyArg, elementArg, eval.Optional(eval.After("RANK", eval.Argument{Name: "rank", Type: "integer"})),
			eval.Optional(eval.After("COUNT", eval.Argument{Name: "num-matches", Type: "integer"})), eval.Optional(eval.After("MAXLEN", eval.Argument{Name: "len", Type: "integer"})),
		},
		Scope: eval.OneRecord, Eval: evalLPos,
	},
	{
		Name: "lmove", Summary: "Moves an element from one list to another.", Since: "6.2.0", Complexity: eval.Constant,
		Arity: 5, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.SourceArg, eval.TargetArg, endOf("wherefrom"), endOf("whereto")}, Scope: eval.SeveralRecords, Eval: evalLMove,
	},
	{
		Name: "lmovem", Summary: "Moves several elements from one list to another.", Since: "8.10.0", Complexity: eval.PerElement, Format: format.Commands6.Since,
		Arity: -5, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.SourceArg, eval.TargetArg, endOf("wherefrom"), endOf("whereto"), howManyArg}, Scope: eval.SeveralRecords, Eval: evalLMoveM,
	},
	{
		Name: "rpoplpush", Summary: "Moves an element from the right end of a list to the left end of another.", Since: "1.2.0",
		Complexity: eval.Constant, ReplacedBy: "`LMOVE` with the `RIGHT` and `LEFT` arguments", DeprecatedSince: "6.2.0",
		Arity: 3, Flags: eval.Write | eval.DenyOOM, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.SourceArg, eval.TargetArg}, Scope: eval.SeveralRecords, Eval: evalRPopLPush,
	},
}

var blockingListCommands = []eval.Spec{
	eval.BlockingPop("blpop", "Removes the first element of a list, and waits for one if there is none.", "2.0.0", "list", 0, eval.With(popFirstList, true)),
	eval.BlockingPop("brpop", "Removes the last element of a list, and waits for one if there is none.", "2.0.0", "list", 0, eval.With(popFirstList, false)),
	{
		Name: "blmove", Summary: "Moves an element from one list to another, and waits for one if there is none.", Since: "6.2.0", Complexity: eval.Constant,
		Arity: 6, Flags: eval.Write | eval.DenyOOM | eval.WaitsForData, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.SourceArg, eval.TargetArg, endOf("wherefrom"), endOf("whereto"), eval.TimeoutArg},
		Scope:     eval.SeveralRecords, Eval: eval.Waits(-1, checkEnds, evalLMove, eval.WithoutLast),
		Blocking: &eval.Blocking{Timeout: eval.UnlessWrong(checkEnds, eval.SecondsAt(-1)), Question: eval.ElementsOf("list", firstKey)},
	},
	{
		Name: "blmovem", Summary: "Moves several elements from one list to another, and waits until there are enough.", Since: "8.10.0",
		Complexity: eval.PerElement, Format: format.Commands6.Since,
		Arity: -6, Flags: eval.Write | eval.DenyOOM | eval.WaitsForData, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.SourceArg, eval.TargetArg, endOf("wherefrom"), endOf("whereto"), eval.TimeoutArg, howManyArg},
		Scope:     eval.SeveralRecords, Eval: eval.Waits(moveTimeout, checkMove, evalLMoveM, withoutMoveTimeout),
		Blocking: &eval.Blocking{Timeout: eval.UnlessWrong(checkMove, eval.SecondsAt(moveTimeout)), Question: portionsOf},
	},
	{
		Name: "_portions", Summary: "Returns how often a number of elements can be taken from a list.", Since: "0.6.0", Complexity: eval.Constant, Format: format.Commands6.Since,
		Arity: 6, Flags: eval.ReadOnly | eval.Internal, Route: eval.ToWait, First: 4, Last: 4, Step: 1, KeyFlags: "RO", Scope: eval.SeveralRecords, Eval: evalPortions,
	},
	{
		Name: "brpoplpush", Summary: "Moves an element from one list to another, and waits for one if there is none.", Since: "2.2.0", Complexity: eval.Constant,
		ReplacedBy: "`BLMOVE` with the `RIGHT` and `LEFT` arguments", DeprecatedSince: "6.2.0",
		Arity: 4, Flags: eval.Write | eval.DenyOOM | eval.WaitsForData, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.SourceArg, eval.TargetArg, eval.TimeoutArg}, Scope: eval.SeveralRecords, Eval: eval.Waits(-1, nil, evalRPopLPush, eval.WithoutLast),
		Blocking: &eval.Blocking{Timeout: eval.SecondsAt(-1), Question: eval.ElementsOf("list", firstKey)},
	},
	{
		Name: "blmpop", Summary: "Removes elements of the first list that has any, and waits for one if there is none.", Since: "7.0.0", Complexity: eval.PerElement,
		Arity: -5, Flags: eval.Write | eval.MovableKeys | eval.WaitsForData, First: 3, Step: 1, Count: 2, KeyFlags: "RW access delete",
		Arguments: []eval.Argument{eval.TimeoutArg, eval.KeyCountArg, eval.KeysArg, endOf("where"), eval.Optional(eval.After("COUNT", eval.CountArg))},
		Scope:     eval.SeveralRecords, Eval: eval.Waits(1, eval.CheckPop("left", "right"), evalLMPop, eval.WithoutFirst),
		Blocking: &eval.Blocking{Timeout: eval.UnlessWrong(eval.CheckPop("left", "right"), eval.SecondsAt(1)), Question: eval.ElementsOf("list", eval.KeysAfterCount)},
	},
}
