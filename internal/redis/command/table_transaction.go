package command

import "github.com/quorddb/quord/internal/redis/eval"

const inTransaction = eval.NoScript | eval.Loading | eval.Stale

// transactionCommands holds the commands for transactions. The front end keeps the state of a transaction until EXEC and
// then sends it to the tablet: see Transaction.
var transactionCommands = []eval.Spec{
	{
		Name: "multi", Summary: "Begins a transaction: the following commands are queued until EXEC.", Since: "1.2.0",
		Complexity: eval.Constant, Arity: 1, Flags: inTransaction | eval.Fast | eval.AllowBusy,
	},
	{
		Name: "exec", Summary: "Executes the queued commands as one step, unless a watched key has changed.", Since: "1.2.0",
		Complexity: "Depends on the queued commands.", Arity: 1, Flags: inTransaction | eval.SkipSlowlog,
	},
	{
		Name: "discard", Summary: "Forgets the queued commands and the watched keys.", Since: "2.0.0",
		Complexity: "O(N) where N is the number of queued commands.", Arity: 1, Flags: inTransaction | eval.Fast | eval.AllowBusy,
	},
	{
		Name: "watch", Summary: "Lets the next EXEC do nothing if one of the keys changes before it.", Since: "2.2.0",
		Complexity: eval.PerKey, Arity: -2, Flags: inTransaction | eval.Fast | eval.AllowBusy,
		First: 1, Last: -1, Step: 1, KeyFlags: "RO", Arguments: []eval.Argument{eval.KeysArg},
	},
	{
		Name: "unwatch", Summary: "Forgets the watched keys.", Since: "2.2.0", Complexity: "O(N) where N is the number of watched keys.",
		Arity: 1, Flags: inTransaction | eval.Fast | eval.AllowBusy,
	},
}
