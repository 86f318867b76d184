package command

// group is a section of the command table; all its commands share the name and the categories.
type group struct {
	name       string
	categories Categories
	specs      []Spec
}

// table lists all commands.
var table = []group{
	{name: "string", categories: StringCategory, specs: stringCommands},
	{name: "hash", categories: HashCategory, specs: hashCommands},
	{name: "hash", categories: HashCategory, specs: hashExpiryCommands},
	{name: "list", categories: ListCategory, specs: listCommands},
	{name: "list", categories: ListCategory, specs: blockingListCommands},
	{name: "set", categories: SetCategory, specs: setCommands},
	{name: "sorted-set", categories: SortedSetCategory, specs: sortedSetCommands},
	{name: "sorted-set", categories: SortedSetCategory, specs: sortedCombinations},
	{name: "sorted-set", categories: SortedSetCategory, specs: blockingSortedSetCommands},
	{name: "stream", categories: StreamCategory, specs: streamCommands},
	{name: "geo", categories: GeoCategory, specs: geoCommands},
	{name: "hyperloglog", categories: HyperLogLogCategory, specs: hyperLogLogCommands},
	{name: "bitmap", categories: BitmapCategory, specs: bitmapCommands},
	{name: "generic", categories: KeyspaceCategory, specs: genericCommands},
	{name: "connection", categories: ConnectionCategory, specs: connectionCommands},
	{name: "pubsub", specs: pubsubCommands},
	{name: "server", specs: serverCommands},
	{name: "server", specs: saveCommands},
	{name: "server", specs: aclCommands},
	{name: "server", specs: moduleCommands},
	{name: "generic", specs: replicationCommands},
	{name: "generic", categories: ListCategory | SetCategory | SortedSetCategory | DangerousCategory, specs: sortCommands},
	{name: "scripting", specs: scriptingCommands},
	{name: "transactions", categories: TransactionCategory, specs: transactionCommands},
	{name: "cluster", specs: clusterCommands},
	{name: "module", specs: ownCommands},
	{name: "module", specs: backupCommands},
	{name: "module", specs: ledgerCommands},
	{name: "module", specs: rejectedCommands},
	{name: "module", specs: userCommands},
	{name: "internal", specs: internalCommands},
	{name: "internal", specs: stepCommands},
	{name: "internal", specs: hintCommands},
	{name: "internal", specs: internalLedgerCommands},
	{name: "internal", specs: internalBackupCommands},
	{name: "internal", specs: valueCommands},
	{name: "internal", specs: restrictedScripts(scriptingCommands)},
}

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
