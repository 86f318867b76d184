package command

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
)

// Flags of commands that concern a connection, not data.
const (
	always    = Loading | Stale
	handshake = NoScript | Loading | Stale | Fast | NoAuth | AllowBusy
	onClient  = NoScript | Loading | Stale
	operator  = Admin | NoScript | Loading | Stale
)

const perCommand = "O(N) where N is the number of commands asked for."

// helpFor returns the HELP subcommand of a command.
func helpFor(since string) *Spec {
	return &Spec{
		Name: "help", Summary: "Lists the subcommands.", Since: since, Complexity: constant,
		Arity: 2, Flags: Loading | Stale,
	}
}

var connectionCommands = []Spec{
	{
		Name: "ping", Summary: "Answers PONG, or the message.", Since: "1.0.0", Complexity: constant,
		Arity: -1, Flags: Fast, Inside: evalPing, Tips: []string{"request_policy:all_shards", "response_policy:all_succeeded"},
		Arguments: []Argument{{Name: "message", Type: "string", Optional: true}},
	},
	{
		Name: "echo", Summary: "Answers the message.", Since: "1.0.0", Complexity: constant,
		Arity: 2, Flags: always | Fast, Inside: evalEcho, Arguments: []Argument{{Name: "message", Type: "string"}},
	},
	{
		Name: "hello", Summary: "Agrees on the version of the protocol.", Since: "6.0.0", Complexity: constant,
		Arity: -1, Flags: handshake,
		Arguments: []Argument{{
			Name: "arguments", Type: "block", Optional: true, Arguments: []Argument{
				{Name: "protover", Type: "integer"},
				{Name: "auth", Type: "block", Token: "AUTH", Optional: true, Arguments: []Argument{
					{Name: "username", Type: "string"}, {Name: "password", Type: "string"},
				}},
				{Name: "clientname", Type: "string", Token: "SETNAME", Optional: true},
			},
		}},
	},
	{
		Name: "auth", Summary: "Authenticates the connection.", Since: "1.0.0", Complexity: constant,
		Arity: -2, Flags: handshake,
		Arguments: []Argument{
			{Name: "username", Type: "string", Optional: true}, {Name: "password", Type: "string"},
		},
	},
	{
		Name: "select", Summary: "Selects a database.", Since: "1.0.0", Complexity: constant,
		Arity: 2, Flags: always | Fast, Inside: evalSelect, Arguments: []Argument{{Name: "index", Type: "integer"}},
	},
	{
		Name: "quit", Summary: "Closes the connection.", Since: "1.0.0", Complexity: constant,
		ReplacedBy: "just closing the connection", DeprecatedSince: "7.2.0",
		Arity: -1, Flags: handshake,
	},
	{
		Name: "reset", Summary: "Puts the connection back into its first state.", Since: "6.2.0", Complexity: constant,
		Arity: 1, Flags: handshake,
	},
	{
		Name: "client", Summary: "Commands about connections of clients.", Since: "2.4.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: clientSubcommands,
	},
}

var clientSubcommands = []*Spec{
	{
		Name: "id", Summary: "Returns the number of this connection.", Since: "5.0.0", Complexity: constant,
		Arity: 2, Flags: onClient, Categories: ConnectionCategory,
	},
	{
		Name: "setname", Summary: "Names this connection.", Since: "2.6.9", Complexity: constant,
		Arity: 3, Flags: onClient, Categories: ConnectionCategory,
		Arguments: []Argument{{Name: "connection-name", Type: "string"}},
	},
	{
		Name: "getname", Summary: "Returns the name of this connection.", Since: "2.6.9", Complexity: constant,
		Arity: 2, Flags: onClient, Categories: ConnectionCategory,
	},
	{
		Name: "setinfo", Summary: "Tells name and version of the client library.", Since: "7.2.0", Complexity: constant,
		Arity: 4, Flags: onClient, Categories: ConnectionCategory,
		Arguments: []Argument{{Name: "attr", Type: "oneof", Arguments: []Argument{
			after("LIB-NAME", Argument{Name: "libname", Type: "string"}),
			after("LIB-VER", Argument{Name: "libver", Type: "string"}),
		}}},
	},
	{
		Name: "info", Summary: "Describes this connection.", Since: "6.2.0", Complexity: constant,
		Arity: 2, Flags: onClient, Categories: ConnectionCategory, Tips: tipUnordered,
	},
	{
		Name: "list", Summary: "Describes the connections of this node.", Since: "2.4.0",
		Complexity: "O(N) where N is the number of connections.",
		Arity:      -2, Flags: operator, Categories: ConnectionCategory, Tips: tipUnordered,
		Arguments: clientFilters(clientTypeArg),
	},
	{
		Name: "kill", Summary: "Closes connections of this node.", Since: "2.4.0",
		Complexity: "O(N) where N is the number of connections.",
		Arity:      -3, Flags: operator, Categories: ConnectionCategory,
		Arguments: []Argument{{Name: "filter", Type: "oneof", Arguments: []Argument{
			{Name: "old-format", Type: "string"},
			{Name: "new-format", Type: "oneof", Multiple: true, Arguments: clientFilters(clientTypeArg, word("PRIMARY"), word("SLAVE"))},
		}}},
	},
	{
		Name: "capa", Summary: "Tells what the client library can do.", Since: "8.0.0", Complexity: constant, Format: format.Commands2.Since,
		Arity: -3, Flags: onClient | AllowBusy, Categories: ConnectionCategory,
		Arguments: []Argument{{Name: "capability", Type: "string", Multiple: true}},
	},
	{
		Name: "reply", Summary: "Switches the replies of this connection on or off.", Since: "3.2.0", Complexity: constant,
		Arity: 3, Flags: onClient, Categories: ConnectionCategory,
		Arguments: []Argument{{
			Name: "action", Type: "oneof", Arguments: []Argument{word("ON"), word("OFF"), word("SKIP")},
		}},
	},
	{
		Name: "pause", Summary: "Makes the commands of all clients of the cluster wait.", Since: "2.9.50", Complexity: constant,
		Arity: -3, Flags: operator, Categories: ConnectionCategory,
		Arguments: []Argument{{Name: "timeout", Type: "integer"}, choice("mode", word("WRITE"), word("ALL"))},
	},
	{
		Name: "unpause", Summary: "Ends the effect of CLIENT PAUSE.", Since: "6.2.0",
		Complexity: "O(N) where N is the number of waiting clients.",
		Arity:      2, Flags: operator, Categories: ConnectionCategory,
	},
	{
		Name: "unblock", Summary: "Ends the wait of a client of this node for data or replicas.", Since: "5.0.0", Complexity: constant,
		Arity: -3, Flags: operator, Categories: ConnectionCategory,
		Arguments: []Argument{{Name: "client-id", Type: "integer"}, choice("unblock-type", word("TIMEOUT"), word("ERROR"))},
	},
	{
		Name: "tracking", Summary: "Tells this client when keys change that it has read, so that it can keep values in a cache.", Since: "6.0.0",
		Complexity: "O(1).", Arity: -3, Flags: onClient,
		Arguments: []Argument{
			{Name: "status", Type: "oneof", Arguments: []Argument{word("ON"), word("OFF")}},
			optional(after("REDIRECT", Argument{Name: "client-id", Type: "integer"})),
			{Name: "prefix", Type: "string", Token: "PREFIX", Optional: true, Multiple: true, RepeatToken: true},
			optional(word("BCAST")), optional(word("OPTIN")), optional(word("OPTOUT")), optional(word("NOLOOP")),
		},
	},
	{
		Name: "caching", Summary: "Says whether the client caches what the next command reads.", Since: "6.0.0", Complexity: constant,
		Arity: 3, Flags: onClient, Arguments: []Argument{{Name: "mode", Type: "oneof", Arguments: []Argument{word("YES"), word("NO")}}},
	},
	{
		Name: "getredir", Summary: "Returns the client that is told of changed keys instead of this one.", Since: "6.0.0", Complexity: constant,
		Arity: 2, Flags: onClient,
	},
	{
		Name: "trackinginfo", Summary: "Describes the tracking of this client's cache.", Since: "6.2.0", Complexity: constant,
		Arity: 2, Flags: onClient,
	},
	{
		Name: "no-evict", Summary: "Accepted for compatibility: connections are not evicted.",
		Since: "7.0.0", Complexity: constant,
		Arity: 3, Flags: operator, Categories: ConnectionCategory, Arguments: []Argument{onOffArg},
	},
	{
		Name: "no-touch", Summary: "Accepted for compatibility: the client's commands count as accesses all the same.",
		Since: "7.2.0", Complexity: constant,
		Arity: 3, Flags: onClient, Categories: ConnectionCategory, Arguments: []Argument{onOffArg},
	},
	withConnection(helpFor("5.0.0")),
}

// clientFilters returns the arguments of CLIENT LIST and CLIENT KILL. ofType may have further types.
func clientFilters(ofType Argument, further ...Argument) []Argument {
	ofType.Arguments = slices.Concat(ofType.Arguments, further)
	filters := []Argument{ofType, optional(after("ID", clientIDsArg)), optional(after("DB", Argument{Name: "db", Type: "integer"}))}
	for _, name := range []string{"user", "addr", "laddr", "ip", "name", "flags", "lib-name", "lib-ver", "capa"} {
		filters = append(filters, optional(after(strings.ToUpper(name), Argument{Name: name, Type: "string"})))
	}
	for _, f := range filters {
		f.Name, f.Token = "not-"+f.Name, "NOT-"+f.Token
		filters = append(filters, f)
	}
	return append(filters, after("SKIPME", choice("skipme", word("YES"), word("NO"))),
		optional(after("MAXAGE", Argument{Name: "maxage", Type: "integer"})), optional(after("IDLE", Argument{Name: "idle", Type: "integer"})))
}

func withConnection(s *Spec) *Spec {
	s.Categories |= ConnectionCategory
	return s
}

var serverCommands = []Spec{
	{
		Name: "command", Summary: "Describes all commands.", Since: "2.8.13", Complexity: perCommand,
		Arity: -1, Flags: always, Categories: ConnectionCategory, Tips: []string{"nondeterministic_output_order"},
		Subcommands: commandSubcommands,
	},
	{
		Name: "info", Summary: "Describes this node and its cluster.", Since: "1.0.0", Complexity: constant,
		Arity: -1, Flags: always, Categories: DangerousCategory,
		Tips:      []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
		Arguments: []Argument{{Name: "section", Type: "string", Optional: true, Multiple: true}},
	},
	{
		Name: "config", Summary: "Commands about the settings of this node.", Since: "2.0.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*Spec{
			{
				Name: "get", Summary: "Returns settings whose names match patterns.", Since: "2.0.0",
				Complexity: "O(N) where N is the number of settings asked for.",
				Arity:      -3, Flags: operator,
				Arguments: []Argument{{Name: "parameter", Type: "string", Multiple: true}},
			},
			{
				Name: "set", Summary: "Changes settings, where they can be changed in a running node.", Since: "2.0.0",
				Complexity: "O(N) where N is the number of settings given.",
				Arity:      -4, Flags: operator,
				Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
				Arguments: []Argument{{Name: "data", Type: "block", Multiple: true, Arguments: []Argument{
					{Name: "parameter", Type: "string"}, {Name: "value", Type: "string"},
				}}},
			},
			{
				Name: "rewrite", Summary: "Refused: settings are not written back to their file.",
				Since: "2.8.0", Complexity: constant, Arity: 2, Flags: operator,
			},
			{
				Name: "resetstat", Summary: "Sets the counters of INFO back to zero.",
				Since: "2.0.0", Complexity: constant, Arity: 2, Flags: operator,
			},
			helpFor("5.0.0"),
		},
	},
	{
		Name: "dbsize", Summary: "Returns the number of keys in the selected database.", Since: "1.0.0", Complexity: constant,
		Arity: 1, Flags: ReadOnly | Fast, Where: Cluster, Inside: evalDBSize, Categories: KeyspaceCategory,
		Tips: []string{"request_policy:all_shards", "response_policy:agg_sum"},
	},
	{
		Name: "flushall", Summary: "Removes all keys of all databases.", Since: "1.0.0",
		Complexity: "O(N) where N is the number of tablets.",
		Arity:      -1, Flags: Write, Where: Cluster, Inside: evalFlushAll, Categories: KeyspaceCategory | DangerousCategory,
		Tips:      []string{"request_policy:all_shards", "response_policy:all_succeeded"},
		Arguments: []Argument{flushArg},
	},
	{
		Name: "flushdb", Summary: "Removes all keys of the selected database.", Since: "1.0.0",
		Complexity: "O(N) where N is the number of tablets.",
		Arity:      -1, Flags: Write, Where: Cluster, Inside: evalFlushDB, Categories: KeyspaceCategory | DangerousCategory,
		Tips:      []string{"request_policy:all_shards", "response_policy:all_succeeded"},
		Arguments: []Argument{flushArg},
	},
	{
		Name: "memory", Summary: "Commands about memory.", Since: "4.0.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: memorySubcommands,
	},
	{
		Name: "swapdb", Summary: "Exchanges two databases.", Since: "4.0.0", Complexity: "O(N) where N is the number of tablets.",
		Arity: 3, Flags: Write | Fast, Categories: KeyspaceCategory | DangerousCategory, Where: Cluster, Inside: evalSwapDB,
		Arguments: []Argument{{Name: "index1", Type: "integer"}, {Name: "index2", Type: "integer"}},
	},
	{
		Name: "monitor", Summary: "Shows the commands of this node's clients as they arrive.", Since: "1.0.0",
		Complexity: "O(N) for each command, where N is the number of clients that watch.",
		Arity:      1, Flags: operator,
	},
	{
		Name: "slowlog", Summary: "Commands about slow commands of this node's clients.", Since: "2.2.12",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*Spec{
			{
				Name: "get", Summary: "Returns the latest slow commands.", Since: "2.2.12",
				Complexity: "O(N) where N is the number of commands returned.",
				Arity:      -2, Flags: always | Admin, Tips: []string{"request_policy:all_nodes", "nondeterministic_output"},
				Arguments: []Argument{{Name: "count", Type: "integer", Optional: true}},
			},
			{
				Name: "len", Summary: "Returns the number of recorded slow commands.", Since: "2.2.12", Complexity: constant,
				Arity: 2, Flags: always | Admin,
				Tips: []string{"request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"},
			},
			{
				Name: "reset", Summary: "Forgets the recorded slow commands.", Since: "2.2.12",
				Complexity: "O(N) where N is the number of recorded commands.",
				Arity:      2, Flags: always | Admin, Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
			helpFor("6.2.0"),
		},
	},
	{
		Name: "latency", Summary: "Commands about the times for which this node's clients waited.", Since: "2.8.13",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: latencySubcommands,
	},
	{
		Name: "time", Summary: "Returns the time of this node's clock.", Since: "2.6.0", Complexity: constant,
		Arity: 1, Flags: always | Fast, Inside: evalTime, Tips: tipUnordered,
	},
}

// replicationCommands belong to the generic group, but not to its ACL category.
var replicationCommands = []Spec{
	{
		Name: "wait", Summary: "Returns how many other replicas certainly hold the writes of this connection.",
		Since: "3.0.0", Complexity: constant,
		Arity: 3, Flags: NoScript, Categories: ConnectionCategory,
		Tips: []string{"request_policy:all_shards", "response_policy:agg_min"},
		Arguments: []Argument{
			{Name: "numreplicas", Type: "integer"}, {Name: "timeout", Type: "integer"},
		},
	},
	{
		Name: "waitaof", Summary: "Returns 1, and how many other replicas have the writes of this connection on disk.",
		Since: "7.2.0", Complexity: constant, Format: format.Commands2.Since,
		Arity: 4, Flags: NoScript, Categories: ConnectionCategory,
		Tips: []string{"request_policy:all_shards", "response_policy:agg_min"},
		Arguments: []Argument{
			{Name: "numlocal", Type: "integer"}, {Name: "numreplicas", Type: "integer"}, {Name: "timeout", Type: "integer"},
		},
	},
}

var latencySubcommands = []*Spec{
	latencyReport("latest", "Returns the latest and the worst sample of each event.", 2),
	latencyReport("history", "Returns the samples of an event.", 3, eventArg),
	latencyReport("graph", "Shows the samples of an event as bars.", 3, eventArg),
	latencyReport("doctor", "Describes the samples of all events.", 2),
	{
		Name: "histogram", Summary: "Returns how many calls of each command took how long.", Since: "7.0.0",
		Complexity: "O(N) where N is the number of commands.",
		Arity:      -2, Flags: operator, Tips: latencyTips,
		Arguments: []Argument{{Name: "command", Type: "string", Optional: true, Multiple: true}},
	},
	{
		Name: "reset", Summary: "Forgets the samples of some events, or of all.", Since: "2.8.13", Complexity: constant,
		Arity: -2, Flags: operator, Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
		Arguments: []Argument{{Name: "event", Type: "string", Optional: true, Multiple: true}},
	},
	helpFor("2.8.13"),
}

var (
	eventArg    = Argument{Name: "event", Type: "string"}
	latencyTips = []string{"nondeterministic_output", "request_policy:all_nodes", "response_policy:special"}
)

// latencyReport returns a subcommand of LATENCY that returns samples.
func latencyReport(name, summary string, arity int, arguments ...Argument) *Spec {
	return &Spec{
		Name: name, Summary: summary, Since: "2.8.13", Complexity: constant, Arity: arity, Flags: operator,
		Tips: latencyTips, Arguments: arguments,
	}
}

var memorySubcommands = []*Spec{
	memoryReport("doctor", "Says whether this node has enough memory."),
	memoryReport("malloc-stats", "Describes the memory of this node's process."),
	memoryReport("stats", "Returns how this node's process uses its memory."),
	{
		Name: "purge", Summary: "Returns unused memory of this node's process to the operating system.",
		Since: "4.0.0", Complexity: "O(N) where N is the memory in use.", Arity: 2,
		Tips: []string{"request_policy:all_shards", "response_policy:all_succeeded"},
	},
	{
		Name: "usage", Summary: "Returns the bytes that each replica stores for a key.", Since: "4.0.0", Complexity: constant,
		Arity: -3, Flags: ReadOnly, First: 2, Last: 2, Step: 1, KeyFlags: "RO",
		Arguments: []Argument{keyArg, optional(after("SAMPLES", Argument{Name: "count", Type: "integer"}))},
		Scope:     OneRecord, Eval: untouched(evalMemoryUsage),
	},
	helpFor("4.0.0"),
}

// memoryReport returns a subcommand of MEMORY that describes this node and takes no arguments.
func memoryReport(name, summary string) *Spec {
	return &Spec{
		Name: name, Summary: summary, Since: "4.0.0", Complexity: constant, Arity: 2,
		Tips: []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
	}
}

var commandSubcommands = []*Spec{
	{
		Name: "count", Summary: "Returns the number of commands.", Since: "2.8.13", Complexity: constant,
		Arity: 2, Flags: always, Categories: ConnectionCategory,
	},
	{
		Name: "docs", Summary: "Documents commands.", Since: "7.0.0", Complexity: perCommand,
		Arity: -2, Flags: always, Categories: ConnectionCategory, Tips: []string{"nondeterministic_output_order"},
		Arguments: []Argument{commandsArg},
	},
	{
		Name: "getkeys", Summary: "Returns the keys among the words of a command.", Since: "2.8.13",
		Complexity: "O(N) where N is the number of words.",
		Arity:      -4, Flags: always, Categories: ConnectionCategory,
		Arguments: []Argument{
			{Name: "command", Type: "string"}, {Name: "arg", Type: "string", Multiple: true},
		},
	},
	{
		Name: "getkeysandflags", Summary: "Returns the keys among the words of a command, and how it uses them.", Since: "7.0.0",
		Complexity: "O(N) where N is the number of words.",
		Arity:      -4, Flags: always, Categories: ConnectionCategory,
	},
	{
		Name: "info", Summary: "Describes commands in the form of COMMAND.", Since: "2.8.13", Complexity: perCommand,
		Arity: -2, Flags: always, Categories: ConnectionCategory, Tips: []string{"nondeterministic_output_order"},
		Arguments: []Argument{commandsArg},
	},
	{
		Name: "list", Summary: "Returns the names of commands.", Since: "7.0.0", Complexity: perCommand,
		Arity: -2, Flags: always, Categories: ConnectionCategory, Tips: []string{"nondeterministic_output_order"},
		Arguments: []Argument{{
			Name: "filterby", Type: "oneof", Token: "FILTERBY", Optional: true, Arguments: []Argument{
				after("MODULE", Argument{Name: "module-name", Type: "string"}),
				after("ACLCAT", Argument{Name: "category", Type: "string"}),
				after("PATTERN", patternArg),
			},
		}},
	},
	withConnection(helpFor("5.0.0")),
}

var clusterCommands = []Spec{
	{
		Name: "cluster", Summary: "Commands about the cluster.", Since: "3.0.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*Spec{
			{
				Name: "keyslot", Summary: "Returns the hash slot of a key.", Since: "3.0.0",
				Complexity: "O(N) where N is the length of the key.",
				Arity:      3, Flags: Stale, Arguments: []Argument{{Name: "key", Type: "string"}},
			},
			clusterView("info", "Describes the state of the cluster."),
			clusterView("nodes", "Lists the nodes."),
			clusterView("slots", "Lists slots and the nodes that serve them."),
			clusterView("shards", "Lists the groups of nodes and their slots."),
			clusterView("myid", "Returns the identifier of this node."),
			{
				Name: "myshardid", Summary: "Returns the identifier of this node's master, which may be this node.", Since: "7.2.0",
				Complexity: constant, Format: format.Commands2.Since, Arity: 2, Flags: always, Tips: tipUnordered,
			},
			clusterReplicas("replicas", "5.0.0"),
			clusterReplicas("slaves", "3.0.0"),
			helpFor("5.0.0"),
		},
	},
	clusterMode("readonly", "Allows reads from replicas.", Loading|Stale),
	clusterMode("readwrite", "Ends the effect of READONLY.", Loading|Stale),
	clusterMode("asking", "Announces a command on a slot that is being moved, for cluster-aware clients.", 0),
}

// clusterMode returns the entry of a command by which cluster-aware clients change what a node serves to them. Here every node
// always serves every key.
func clusterMode(name, summary string, flags Flags) Spec {
	return Spec{
		Name: name, Summary: summary, Since: "3.0.0", Complexity: constant, Arity: 1, Flags: flags | Fast, Categories: ConnectionCategory,
	}
}

// clusterReplicas returns CLUSTER REPLICAS under one of its names.
func clusterReplicas(name, since string) *Spec {
	return &Spec{
		Name: name, Summary: "Lists the replicas of a master.", Since: since, Complexity: "O(N) where N is the number of nodes.", Format: format.Commands2.Since,
		Arity: 3, Flags: Admin | Stale, Tips: tipUnordered, Arguments: []Argument{{Name: "node-id", Type: "string"}},
	}
}

// clusterView returns a CLUSTER subcommand that describes the cluster and takes no arguments.
func clusterView(name, summary string) *Spec {
	s := &Spec{
		Name: name, Summary: summary, Since: "3.0.0", Complexity: "O(N) where N is the number of nodes.",
		Arity: 2, Flags: Stale, Tips: tipUnordered,
	}
	switch name {
	case "myid":
		s.Complexity, s.Tips = constant, nil
	case "shards":
		s.Since = "7.0.0"
	}
	return s
}
