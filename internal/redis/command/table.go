package command

// table lists all commands.
var table = append(sectionsOf(types), []Section{
	{Group: "generic", Categories: KeyspaceCategory, Specs: genericCommands},
	{Group: "connection", Categories: ConnectionCategory, Specs: connectionCommands},
	{Group: "pubsub", Specs: pubsubCommands},
	{Group: "server", Specs: serverCommands},
	{Group: "server", Specs: saveCommands},
	{Group: "server", Specs: aclCommands},
	{Group: "server", Specs: moduleCommands},
	{Group: "generic", Specs: replicationCommands},
	{Group: "generic", Categories: ListCategory | SetCategory | SortedSetCategory | DangerousCategory, Specs: sortCommands},
	{Group: "scripting", Specs: scriptingCommands},
	{Group: "transactions", Categories: TransactionCategory, Specs: transactionCommands},
	{Group: "cluster", Specs: clusterCommands},
	{Group: "module", Specs: ownCommands},
	{Group: "module", Specs: backupCommands},
	{Group: "module", Specs: ledgerCommands},
	{Group: "module", Specs: rejectedCommands},
	{Group: "module", Specs: userCommands},
	{Group: "internal", Specs: internalCommands},
	{Group: "internal", Specs: stepCommands},
	{Group: "internal", Specs: hintCommands},
	{Group: "internal", Specs: internalLedgerCommands},
	{Group: "internal", Specs: internalBackupCommands},
	{Group: "internal", Specs: valueCommands},
	{Group: "internal", Specs: restrictedScripts(scriptingCommands)},
}...)

// Arguments shared by several commands.
var (
	keyArg      = Argument{Name: "key", Type: "key"}
	keysArg     = Argument{Name: "key", Type: "key", Multiple: true}
	keyCountArg = Argument{Name: "numkeys", Type: "integer"}
	valueArg    = Argument{Name: "value", Type: "string"}
	patternArg  = Argument{Name: "pattern", Type: "pattern"}
	pairsArg    = Argument{Name: "key_value", Type: "block", Multiple: true, Arguments: []Argument{keyArg, valueArg}}

	secondsArg    = Argument{Name: "seconds", Type: "integer"}
	millisArg     = Argument{Name: "milliseconds", Type: "integer"}
	unixArg       = Argument{Name: "unix-time-seconds", Type: "unix-time"}
	unixMillisArg = Argument{Name: "unix-time-milliseconds", Type: "unix-time"}

	// conditionArg includes IFEQ, an option of Valkey.
	conditionArg = choice("condition", word("NX"), word("XX"),
		after("IFEQ", Argument{Name: "comparison-value", Type: "string"}))
	ttlChangeArg  = choice("condition", word("NX"), word("XX"), word("GT"), word("LT"))
	flushArg      = choice("flush-type", word("ASYNC"), word("SYNC"))
	onOffArg      = Argument{Name: "enabled", Type: "oneof", Arguments: []Argument{word("ON"), word("OFF")}}
	nodeArg       = Argument{Name: "node-id", Type: "string"}
	dryRunArg     = optional(word("DRYRUN"))
	forceArg      = optional(word("FORCE"))
	commandsArg   = Argument{Name: "command-name", Type: "string", Optional: true, Multiple: true}
	clientIDsArg  = Argument{Name: "client-id", Type: "integer", Multiple: true}
	clientTypeArg = Argument{
		Name: "client-type", Type: "oneof", Token: "TYPE", Optional: true,
		Arguments: []Argument{word("NORMAL"), word("MASTER"), word("REPLICA"), word("PUBSUB")},
	}
)

// lifetime returns the argument for an expiry, with other as an additional alternative.
func lifetime(other string) Argument {
	return choice("expiration", after("EX", secondsArg), after("PX", millisArg), after("EXAT", unixArg),
		after("PXAT", unixMillisArg), word(other))
}

// word returns an argument that consists only of the given token.
func word(token string) Argument {
	return Argument{Name: string(appendLower(nil, token)), Type: "pure-token", Token: token}
}

// after returns the argument with a preceding token.
func after(token string, a Argument) Argument {
	a.Token = token
	return a
}

func optional(a Argument) Argument {
	a.Optional = true
	return a
}

// choice returns an optional argument with several alternatives.
func choice(name string, of ...Argument) Argument {
	return Argument{Name: name, Type: "oneof", Optional: true, Arguments: of}
}

func appendLower(out []byte, s string) []byte {
	for _, c := range []byte(s) {
		out = append(out, lower(c))
	}
	return out
}
