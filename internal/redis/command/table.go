package command

import "github.com/quorddb/quord/internal/redis/eval"

// table lists all commands.
var table = append(sectionsOf(types), []eval.Section{
	{Group: "generic", Categories: eval.KeyspaceCategory, Specs: genericCommands},
	{Group: "connection", Categories: eval.ConnectionCategory, Specs: connectionCommands},
	{Group: "pubsub", Specs: pubsubCommands},
	{Group: "server", Specs: serverCommands},
	{Group: "server", Specs: saveCommands},
	{Group: "server", Specs: aclCommands},
	{Group: "server", Specs: moduleCommands},
	{Group: "generic", Specs: replicationCommands},
	{Group: "generic", Categories: eval.ListCategory | eval.SetCategory | eval.SortedSetCategory | eval.DangerousCategory, Specs: sortCommands},
	{Group: "scripting", Specs: scriptingCommands},
	{Group: "transactions", Categories: eval.TransactionCategory, Specs: transactionCommands},
	{Group: "cluster", Specs: clusterCommands},
	{Group: searchGroup, Categories: eval.SearchCategory, Specs: searchCommands},
	{Group: "module", Specs: ownCommands},
	{Group: "module", Categories: eval.SearchCategory, Specs: ownSearchCommands},
	{Group: "module", Specs: backupCommands},
	{Group: "module", Specs: historyCommands},
	{Group: "module", Specs: ledgerCommands},
	{Group: "module", Specs: rejectedCommands},
	{Group: "module", Specs: userCommands},
	{Group: "internal", Specs: internalCommands},
	{Group: "internal", Specs: stepCommands},
	{Group: "internal", Specs: hintCommands},
	{Group: "internal", Specs: internalLedgerCommands},
	{Group: "internal", Specs: internalBackupCommands},
	{Group: "internal", Specs: internalHistoryCommands},
	{Group: "internal", Specs: internalSearchCommands},
	{Group: "internal", Specs: valueCommands},
	{Group: "internal", Specs: restrictedScripts(scriptingCommands)},
}...)

// Arguments shared by several commands.
var (
	flushArg      = eval.Choice("flush-type", eval.Word("ASYNC"), eval.Word("SYNC"))
	onOffArg      = eval.Argument{Name: "enabled", Type: "oneof", Arguments: []eval.Argument{eval.Word("ON"), eval.Word("OFF")}}
	nodeArg       = eval.Argument{Name: "node-id", Type: "string"}
	dryRunArg     = eval.Optional(eval.Word("DRYRUN"))
	forceArg      = eval.Optional(eval.Word("FORCE"))
	commandsArg   = eval.Argument{Name: "command-name", Type: "string", Optional: true, Multiple: true}
	clientIDsArg  = eval.Argument{Name: "client-id", Type: "integer", Multiple: true}
	clientTypeArg = eval.Argument{
		Name: "client-type", Type: "oneof", Token: "TYPE", Optional: true,
		Arguments: []eval.Argument{eval.Word("NORMAL"), eval.Word("MASTER"), eval.Word("REPLICA"), eval.Word("PUBSUB")},
	}
)
