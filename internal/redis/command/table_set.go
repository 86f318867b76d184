package command

const (
	perMember = "O(N) where N is the number of members."
	perSets   = "O(N) where N is the number of members of all sets."
)

var (
	memberArg  = Argument{Name: "member", Type: "string"}
	membersArg = Argument{Name: "member", Type: "string", Multiple: true}
	otherKeys  = Argument{Name: "key", Type: "key", Multiple: true, KeySpec: 1}
	storeArg   = Argument{Name: "destination", Type: "key"}
)

// combination returns the entry of a command that replies with a combination of sets.
func combination(name, summary string, eval Eval) Spec {
	return Spec{
		Name: name, Summary: summary, Since: "1.0.0", Complexity: perSets,
		Arity: -2, Flags: ReadOnly, First: 1, Last: -1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keysArg}, Tips: tipAnyOrder, Scope: SeveralRecords, Eval: eval,
	}
}

// storedCombination returns the entry of a command that stores a combination of sets.
func storedCombination(name, keyFlags, summary string, eval Eval) Spec {
	return Spec{
		Name: name, Summary: summary, Since: "1.0.0", Complexity: perSets,
		Arity: -3, Flags: Write | DenyOOM, First: 1, Last: -1, Step: 1, KeyFlags: keyFlags, OtherKeyFlags: "RO access",
		Arguments: []Argument{storeArg, otherKeys}, Scope: SeveralRecords, Eval: eval,
	}
}

var setCommands = []Spec{
	{
		Name: "sintercard", Summary: "Returns the number of members that several sets have in common.", Since: "7.0.0",
		Complexity: "O(N*M) where N is the number of members of the smallest set, and M the number of sets.",
		Arity:      -3, Flags: ReadOnly | MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyCountArg, keysArg, optional(after("LIMIT", Argument{Name: "limit", Type: "integer"}))}, Scope: SeveralRecords, Eval: evalSInterCard,
	},
	{
		Name: "sadd", Summary: "Adds members to a set.", Since: "1.0.0", Complexity: perMember,
		Arity: -3, Flags: Write | DenyOOM | Fast, Hint: EditMembersHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []Argument{keyArg, membersArg}, Scope: OneRecord, Eval: evalSAdd,
	},
	{
		Name: "srem", Summary: "Removes members from a set.", Since: "1.0.0", Complexity: perMember,
		Arity: -3, Flags: Write | Fast, Hint: EditMembersHint, First: 1, Last: 1, Step: 1, KeyFlags: "RW delete",
		Arguments: []Argument{keyArg, membersArg}, Scope: OneRecord, Eval: evalSRem,
	},
	{
		Name: "scard", Summary: "Returns the number of members of a set.", Since: "1.0.0", Complexity: constant,
		Arity: 2, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []Argument{keyArg}, Scope: OneRecord, Eval: evalSCard,
	},
	{
		Name: "sismember", Summary: "Tells whether a set has a member.", Since: "1.0.0", Complexity: constant,
		Arity: 3, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO",
		Arguments: []Argument{keyArg, memberArg}, Scope: OneRecord, Eval: evalSIsMember,
	},
	{
		Name: "smismember", Summary: "Tells which members a set has.", Since: "6.2.0", Complexity: perMember,
		Arity: -3, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, membersArg}, Scope: OneRecord, Eval: evalSMIsMember,
	},
	{
		Name: "smembers", Summary: "Returns all members of a set.", Since: "1.0.0", Complexity: perMember,
		Arity: 2, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg}, Tips: tipAnyOrder, Scope: OneRecord, Eval: evalSMembers,
	},
	{
		Name: "smove", Summary: "Moves a member from one set to another.", Since: "1.0.0", Complexity: constant,
		Arity: 4, Flags: Write | Fast, First: 1, Last: 2, Step: 1, KeyFlags: "RW access delete", OtherKeyFlags: "RW insert",
		Arguments: []Argument{sourceArg, targetArg, memberArg}, Scope: SeveralRecords, Eval: evalSMove,
	},
	{
		Name: "spop", Summary: "Removes and returns random members of a set.", Since: "1.0.0", Complexity: perMember,
		Arity: -2, Flags: Write | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access delete",
		Arguments: []Argument{keyArg, optional(countArg)}, Tips: tipUnordered, Scope: OneRecord, Eval: evalSPop,
	},
	{
		Name: "srandmember", Summary: "Returns random members of a set.", Since: "1.0.0", Complexity: perMember,
		Arity: -2, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, optional(countArg)}, Tips: tipUnordered, Scope: OneRecord, Eval: evalSRandMember,
	},
	{
		Name: "sscan", Summary: "Goes through the members of a set, some at a time.", Since: "2.8.0", Complexity: "O(COUNT)",
		Arity: -3, Flags: ReadOnly, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: scanArgs, Tips: tipUnordered, Scope: OneRecord, Eval: evalSScan,
	},
	combination("sunion", "Returns the members that any of several sets has.", evalSUnion),
	combination("sinter", "Returns the members that all of several sets have.", evalSInter),
	combination("sdiff", "Returns the members of a set that others do not have.", evalSDiff),
	storedCombination("sunionstore", "OW update", "Stores the members that any of several sets has.", evalSUnionStore),
	storedCombination("sinterstore", "RW update", "Stores the members that all of several sets have.", evalSInterStore),
	storedCombination("sdiffstore", "OW update", "Stores the members of a set that others do not have.", evalSDiffStore),
}
