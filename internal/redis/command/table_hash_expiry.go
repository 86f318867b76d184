package command

var (
	fieldListArg = Argument{
		Name: "fields", Type: "block", Token: "FIELDS", Arguments: []Argument{{Name: "numfields", Type: "integer"}, fieldsArg},
	}
	fieldPairsArg = Argument{
		Name: "fields", Type: "block", Token: "FIELDS", Arguments: []Argument{{Name: "numfields", Type: "integer"}, fieldPairArg},
	}
	keyConditionArg   = choice("key-condition", word("NX"), word("XX"))
	fieldConditionArg = choice("fields-condition", word("FNX"), word("FXX"))
)

// fieldExpiry returns the entry of a variant of HEXPIRE.
func fieldExpiry(name, summary string, when Argument, eval Eval) Spec {
	return Spec{
		Name: name, Summary: summary, Since: "7.4.0", Complexity: perField,
		Arity: -6, Flags: Write | Fast | PlainStore, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{keyArg, when, ttlChangeArg, fieldListArg}, Scope: OneRecord, Eval: eval,
	}
}

// fieldTimeRead returns the entry of a variant of HTTL.
func fieldTimeRead(name, summary string, tips []string, eval Eval) Spec {
	return Spec{
		Name: name, Summary: summary, Since: "7.4.0", Complexity: perField,
		Arity: -5, Flags: ReadOnly | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{keyArg, fieldListArg}, Tips: tips, Scope: OneRecord, Eval: eval,
	}
}

// hashExpiryCommands holds the commands for the expiry of single fields.
var hashExpiryCommands = []Spec{
	fieldExpiry("hexpire", "Makes fields of a hash expire after some seconds.", secondsArg, evalHExpire),
	fieldExpiry("hpexpire", "Makes fields of a hash expire after some milliseconds.", millisArg, evalHPExpire),
	fieldExpiry("hexpireat", "Makes fields of a hash expire at a time in seconds since 1970.", unixArg, evalHExpireAt),
	fieldExpiry("hpexpireat", "Makes fields of a hash expire at a time in milliseconds since 1970.", unixMillisArg, evalHPExpireAt),
	fieldTimeRead("httl", "Returns after how many seconds fields of a hash expire.", tipUnordered, evalHTTL),
	fieldTimeRead("hpttl", "Returns after how many milliseconds fields of a hash expire.", tipUnordered, evalHPTTL),
	fieldTimeRead("hexpiretime", "Returns when fields of a hash expire, in seconds since 1970.", nil, evalHExpireTime),
	fieldTimeRead("hpexpiretime", "Returns when fields of a hash expire, in milliseconds since 1970.", nil, evalHPExpireTime),
	{
		Name: "hpersist", Summary: "Removes the expiry of fields of a hash.", Since: "7.4.0", Complexity: perField,
		Arity: -5, Flags: Write | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{keyArg, fieldListArg}, Scope: OneRecord, Eval: evalHPersist,
	},
	{
		Name: "hgetex", Summary: "Returns the values of fields of a hash, and changes their expiry.", Since: "8.0.0", Complexity: perField,
		Arity: -5, Flags: Write | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []Argument{keyArg, lifetime("PERSIST"), fieldListArg}, Scope: OneRecord, Eval: evalHGetEX,
	},
	{
		Name: "hgetdel", Summary: "Returns the values of fields of a hash, and deletes the fields.", Since: "8.0.0", Complexity: perField,
		Arity: -5, Flags: Write | Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access delete",
		Arguments: []Argument{keyArg, fieldListArg}, Scope: OneRecord, Eval: evalHGetDel,
	},
	{
		Name: "hsetex", Summary: "Sets fields of a hash with an expiry.", Since: "8.0.0", Complexity: perField,
		Arity: -6, Flags: Write | DenyOOM | Fast | PlainStore, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{keyArg, keyConditionArg, fieldConditionArg, lifetime("KEEPTTL"), fieldPairsArg}, Scope: OneRecord, Eval: evalHSetEX,
	},
}
