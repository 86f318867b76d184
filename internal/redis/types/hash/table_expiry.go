package hash

import "github.com/quorddb/quord/internal/redis/eval"

var (
	fieldListArg = eval.Argument{
		Name: "fields", Type: "block", Token: "FIELDS", Arguments: []eval.Argument{{Name: "numfields", Type: "integer"}, fieldsArg},
	}
	fieldPairsArg = eval.Argument{
		Name: "fields", Type: "block", Token: "FIELDS", Arguments: []eval.Argument{{Name: "numfields", Type: "integer"}, fieldPairArg},
	}
	keyConditionArg   = eval.Choice("key-condition", eval.Word("NX"), eval.Word("XX"))
	fieldConditionArg = eval.Choice("fields-condition", eval.Word("FNX"), eval.Word("FXX"))
)

// fieldExpiry returns the entry of a variant of HEXPIRE.
func fieldExpiry(name, summary string, when eval.Argument, evaluate eval.Func) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: "7.4.0", Complexity: perField,
		Arity: -6, Flags: eval.Write | eval.Fast | eval.PlainStore, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{eval.KeyArg, when, eval.TTLChangeArg, fieldListArg}, Scope: eval.OneRecord, Eval: evaluate,
	}
}

// fieldTimeRead returns the entry of a variant of HTTL.
func fieldTimeRead(name, summary string, tips []string, evaluate eval.Func) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: "7.4.0", Complexity: perField,
		Arity: -5, Flags: eval.ReadOnly | eval.Fast | eval.UsesTime, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeyArg, fieldListArg}, Tips: tips, Scope: eval.OneRecord, Eval: evaluate,
	}
}

// hashExpiryCommands holds the commands for the expiry of single fields.
var hashExpiryCommands = []eval.Spec{
	fieldExpiry("hexpire", "Makes fields of a hash expire after some seconds.", eval.SecondsArg, eval.With(expireFields, eval.EX)),
	fieldExpiry("hpexpire", "Makes fields of a hash expire after some milliseconds.", eval.MillisArg, eval.With(expireFields, eval.PX)),
	fieldExpiry("hexpireat", "Makes fields of a hash expire at a time in seconds since 1970.", eval.UnixArg, eval.With(expireFields, eval.EXAT)),
	fieldExpiry("hpexpireat", "Makes fields of a hash expire at a time in milliseconds since 1970.", eval.UnixMillisArg, eval.With(expireFields, eval.PXAT)),
	fieldTimeRead("httl", "Returns after how many seconds fields of a hash expire.", eval.TipUnordered, eval.With(fieldTime, eval.EX)),
	fieldTimeRead("hpttl", "Returns after how many milliseconds fields of a hash expire.", eval.TipUnordered, eval.With(fieldTime, eval.PX)),
	fieldTimeRead("hexpiretime", "Returns when fields of a hash expire, in seconds since 1970.", nil, eval.With(fieldTime, eval.EXAT)),
	fieldTimeRead("hpexpiretime", "Returns when fields of a hash expire, in milliseconds since 1970.", nil, eval.With(fieldTime, eval.PXAT)),
	{
		Name: "hpersist", Summary: "Removes the expiry of fields of a hash.", Since: "7.4.0", Complexity: perField,
		Arity: -5, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{eval.KeyArg, fieldListArg}, Scope: eval.OneRecord, Eval: evalHPersist,
	},
	{
		Name: "hgetex", Summary: "Returns the values of fields of a hash, and changes their expiry.", Since: "8.0.0", Complexity: perField,
		Arity: -5, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access update",
		Arguments: []eval.Argument{eval.KeyArg, eval.Lifetime("PERSIST"), fieldListArg}, Scope: eval.OneRecord, Eval: evalHGetEX,
	},
	{
		Name: "hgetdel", Summary: "Returns the values of fields of a hash, and deletes the fields.", Since: "8.0.0", Complexity: perField,
		Arity: -5, Flags: eval.Write | eval.Fast, First: 1, Last: 1, Step: 1, KeyFlags: "RW access delete",
		Arguments: []eval.Argument{eval.KeyArg, fieldListArg}, Scope: eval.OneRecord, Eval: evalHGetDel,
	},
	{
		Name: "hsetex", Summary: "Sets fields of a hash with an expiry.", Since: "8.0.0", Complexity: perField,
		Arity: -6, Flags: eval.Write | eval.DenyOOM | eval.Fast | eval.PlainStore, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{eval.KeyArg, keyConditionArg, fieldConditionArg, eval.Lifetime("KEEPTTL"), fieldPairsArg}, Scope: eval.OneRecord, Eval: evalHSetEX,
	},
}
