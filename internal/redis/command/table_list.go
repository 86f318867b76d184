package command

const (
	perElement  = "O(N) where N is the number of elements."
	perDistance = "O(N) where N is the number of elements up to the match."
)

var (
	elementArg  = Argument{Name: "element", Type: "string"}
	elementsArg = Argument{Name: "element", Type: "string", Multiple: true}
	startArg    = Argument{Name: "start", Type: "integer"}
	stopArg     = Argument{Name: "stop", Type: "integer"}
	indexArg    = Argument{Name: "index", Type: "integer"}
	sourceArg   = Argument{Name: "source", Type: "key"}
	targetArg   = Argument{Name: "destination", Type: "key", KeySpec: 1}
)

// endOf returns an argument that names an end of a list.
func endOf(name string) Argument {
	return Argument{Name: name, Type: "oneof", Arguments: []Argument{word("LEFT"), word("RIGHT")}}
}

var listCommands = []Spec{
	{
		Name: "lmpop", Summary: "Removes and returns elements of the first list that has any.", Since: "7.0.0", Complexity: perElement,
		Arity: -4, Flags: Write | MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RW access delete",
		Arguments: []Argument{keyCountArg, keysArg, endOf("where"), optional(after("COUNT", countArg))}, Scope: SeveralRecords, Eval: evalLMPop,
	},
	{
		Name: "lpush", Summary: "Adds elements at the left end of a list.", Since: "1.0.0", Complexity: perElement,
		Arity: -3, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []Argument{keyArg, elementsArg}, Scope: OneRecord, Eval: evalLPush,
	},
	{
		Name: "rpush", Summary: "Adds elements at the right end of a list.", Since: "1.0.0", Complexity: perElement,
		Arity: -3, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []Argument{keyArg, elementsArg}, Scope: OneRecord, Eval: evalRPush,
	},
	{
		Name: "lpushx", Summary: "Adds elements at the left end of a list that exists.", Since: "2.2.0", Complexity: perElement,
		Arity: -3, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []Argument{keyArg, elementsArg}, Scope: OneRecord, Eval: evalLPushX,
	},
	{
		Name: "rpushx", Summary: "Adds elements at the right end of a list that exists.", Since: "2.2.0", Complexity: perElement,
		Arity: -3, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []Argument{keyArg, elementsArg}, Scope: OneRecord, Eval: evalRPushX,
	},
	{
		Name: "lpop", Summary: "Removes and returns elements at the left end of a list.", Since: "1.0.0", Complexity: perElement,
		Arity: -2, Flags: Write | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access delete",
		Arguments: []Argument{keyArg, optional(countArg)}, Scope: OneRecord, Eval: evalLPop,
	},
	{
		Name: "rpop", Summary: "Removes and returns elements at the right end of a list.", Since: "1.0.0", Complexity: perElement,
		Arity: -2, Flags: Write | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access delete",
		Arguments: []Argument{keyArg, optional(countArg)}, Scope: OneRecord, Eval: evalRPop,
	},
	{
		Name: "llen", Summary: "Returns the length of a list.", Since: "1.0.0", Complexity: constant,
		Arity: 2, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []Argument{keyArg}, Scope: OneRecord, Eval: evalLLen,
	},
	{
		Name: "lindex", Summary: "Returns the element of a list at an index.", Since: "1.0.0", Complexity: "O(log(N)) where N is the length of the list.",
		Arity: 3, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, indexArg}, Scope: OneRecord, Eval: evalLIndex,
	},
	{
		Name: "lset", Summary: "Replaces the element of a list at an index.", Since: "1.0.0", Complexity: "O(log(N)) where N is the length of the list.",
		Arity: 4, Flags: Write | DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{keyArg, indexArg, elementArg}, Scope: OneRecord, Eval: evalLSet,
	},
	{
		Name: "lrange", Summary: "Returns elements of a list.", Since: "1.0.0", Complexity: perElement,
		Arity: 4, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, startArg, stopArg}, Scope: OneRecord, Copies: true, Eval: evalLRange,
	},
	{
		Name: "ltrim", Summary: "Removes the elements of a list outside of a range.", Since: "1.0.0", Complexity: perElement,
		Arity: 4, Flags: Write, First: 1, Last: 1, Step: 1, KeyFlags: "RW delete",
		Arguments: []Argument{keyArg, startArg, stopArg}, Scope: OneRecord, Eval: evalLTrim,
	},
	{
		Name: "linsert", Summary: "Inserts an element before or after another one.", Since: "2.2.0", Complexity: perDistance,
		Arity: 5, Flags: Write | DenyOOM, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []Argument{
			keyArg, {Name: "where", Type: "oneof", Arguments: []Argument{word("BEFORE"), word("AFTER")}}, {Name: "pivot", Type: "string"}, elementArg,
		},
		Scope: OneRecord, Eval: evalLInsert,
	},
	{
		Name: "lrem", Summary: "Removes elements with a value from a list.", Since: "1.0.0", Complexity: perElement,
		Arity: 4, Flags: Write, First: 1, Last: 1, Step: 1, KeyFlags: "RW delete",
		Arguments: []Argument{keyArg, countArg, elementArg}, Scope: OneRecord, Eval: evalLRem,
	},
	{
		Name: "lpos", Summary: "Returns the indexes of elements with a value.", Since: "6.0.6", Complexity: perDistance,
		Arity: -3, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{
			keyArg, elementArg, optional(after("RANK", Argument{Name: "rank", Type: "integer"})),
			optional(after("COUNT", Argument{Name: "num-matches", Type: "integer"})), optional(after("MAXLEN", Argument{Name: "len", Type: "integer"})),
		},
		Scope: OneRecord, Eval: evalLPos,
	},
	{
		Name: "lmove", Summary: "Moves an element from one list to another.", Since: "6.2.0", Complexity: constant,
		Arity: 5, Flags: Write | DenyOOM, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "RW insert",
		Arguments: []Argument{sourceArg, targetArg, endOf("wherefrom"), endOf("whereto")}, Scope: SeveralRecords, Eval: evalLMove,
	},
	{
		Name: "rpoplpush", Summary: "Moves an element from the right end of a list to the left end of another.", Since: "1.2.0",
		Complexity: constant, ReplacedBy: "`LMOVE` with the `RIGHT` and `LEFT` arguments", DeprecatedSince: "6.2.0",
		Arity: 3, Flags: Write | DenyOOM, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "RW insert",
		Arguments: []Argument{sourceArg, targetArg}, Scope: SeveralRecords, Eval: evalRPopLPush,
	},
}
