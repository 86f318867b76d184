package command

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

// Flags of commands that concern a connection, not data.
const (
	always    = eval.Loading | eval.Stale
	handshake = eval.NoScript | eval.Loading | eval.Stale | eval.Fast | eval.NoAuth | eval.AllowBusy
	onClient  = eval.NoScript | eval.Loading | eval.Stale
	operator  = eval.Admin | eval.NoScript | eval.Loading | eval.Stale
)

const perCommand = "O(N) where N is the number of commands asked for."

var connectionCommands = []eval.Spec{
	{
		Name: "ping", Summary: "Answers PONG, or the message.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: -1, Flags: eval.Fast, Inside: evalPing, Tips: []string{"request_policy:all_shards", "response_policy:all_succeeded"},
		Arguments: []eval.Argument{{Name: "message", Type: "string", Optional: true}},
	},
	{
		Name: "echo", Summary: "Answers the message.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 2, Flags: always | eval.Fast, Inside: evalEcho, Arguments: []eval.Argument{{Name: "message", Type: "string"}},
	},
	{
		Name: "hello", Summary: "Agrees on the version of the protocol.", Since: "6.0.0", Complexity: eval.Constant,
		Arity: -1, Flags: handshake,
		Arguments: []eval.Argument{{
			Name: "arguments", Type: "block", Optional: true, Arguments: []eval.Argument{
				{Name: "protover", Type: "integer"},
				{Name: "auth", Type: "block", Token: "AUTH", Optional: true, Arguments: []eval.Argument{
					{Name: "username", Type: "string"}, {Name: "password", Type: "string"},
				}},
				{Name: "clientname", Type: "string", Token: "SETNAME", Optional: true},
			},
		}},
	},
	{
		Name: "auth", Summary: "Authenticates the connection.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: -2, Flags: handshake,
		Arguments: []eval.Argument{
			{Name: "username", Type: "string", Optional: true}, {Name: "password", Type: "string"},
		},
	},
	{
		Name: "select", Summary: "Selects a database.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 2, Databases: namedDatabases, Flags: always | eval.Fast, Inside: evalSelect, Arguments: []eval.Argument{{Name: "index", Type: "integer"}},
	},
	{
		Name: "quit", Summary: "Closes the connection.", Since: "1.0.0", Complexity: eval.Constant,
		ReplacedBy: "just closing the connection", DeprecatedSince: "7.2.0",
		Arity: -1, Flags: handshake,
	},
	{
		Name: "reset", Summary: "Puts the connection back into its first state.", Since: "6.2.0", Complexity: eval.Constant,
		Arity: 1, Flags: handshake,
	},
	{
		Name: "client", Summary: "Commands about connections of clients.", Since: "2.4.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: clientSubcommands,
	},
}

var clientSubcommands = []*eval.Spec{
	{
		Name: "id", Summary: "Returns the number of this connection.", Since: "5.0.0", Complexity: eval.Constant,
		Arity: 2, Flags: onClient, Categories: eval.ConnectionCategory,
	},
	{
		Name: "setname", Summary: "Names this connection.", Since: "2.6.9", Complexity: eval.Constant,
		Arity: 3, Flags: onClient, Categories: eval.ConnectionCategory,
		Arguments: []eval.Argument{{Name: "connection-name", Type: "string"}},
	},
	{
		Name: "getname", Summary: "Returns the name of this connection.", Since: "2.6.9", Complexity: eval.Constant,
		Arity: 2, Flags: onClient, Categories: eval.ConnectionCategory,
	},
	{
		Name: "setinfo", Summary: "Tells name and version of the client library.", Since: "7.2.0", Complexity: eval.Constant,
		Arity: 4, Flags: onClient, Categories: eval.ConnectionCategory,
		Arguments: []eval.Argument{{Name: "attr", Type: "oneof", Arguments: []eval.Argument{
			eval.After("LIB-NAME", eval.Argument{Name: "libname", Type: "string"}),
			eval.After("LIB-VER", eval.Argument{Name: "libver", Type: "string"}),
		}}},
	},
	{
		Name: "info", Summary: "Describes this connection.", Since: "6.2.0", Complexity: eval.Constant,
		Arity: 2, Flags: onClient, Categories: eval.ConnectionCategory, Tips: eval.TipUnordered,
	},
	{
		Name: "list", Summary: "Describes the connections.", Since: "2.4.0",
		Complexity: "O(N) where N is the number of connections.",
		Arity:      -2, Flags: operator, Categories: eval.ConnectionCategory, Tips: eval.TipUnordered,
		Arguments: clientFilters(clientTypeArg),
	},
	{
		Name: "kill", Summary: "Closes connections of this node, or of any node by their ids or their user.", Since: "2.4.0",
		Complexity: "O(N) where N is the number of connections.",
		Arity:      -3, Flags: operator, Categories: eval.ConnectionCategory,
		Arguments: []eval.Argument{{Name: "filter", Type: "oneof", Arguments: []eval.Argument{
			{Name: "old-format", Type: "string"},
			{Name: "new-format", Type: "oneof", Multiple: true, Arguments: clientFilters(clientTypeArg, eval.Word("PRIMARY"), eval.Word("SLAVE"))},
		}}},
	},
	{
		Name: "capa", Summary: "Tells what the client library can do.", Since: "8.0.0", Complexity: eval.Constant, Format: format.Commands2.Since,
		Arity: -3, Flags: onClient | eval.AllowBusy, Categories: eval.ConnectionCategory,
		Arguments: []eval.Argument{{Name: "capability", Type: "string", Multiple: true}},
	},
	{
		Name: "reply", Summary: "Switches the replies of this connection on or off.", Since: "3.2.0", Complexity: eval.Constant,
		Arity: 3, Flags: onClient, Categories: eval.ConnectionCategory,
		Arguments: []eval.Argument{{
			Name: "action", Type: "oneof", Arguments: []eval.Argument{eval.Word("ON"), eval.Word("OFF"), eval.Word("SKIP")},
		}},
	},
	{
		Name: "pause", Summary: "Makes the commands of all clients of the cluster wait.", Since: "2.9.50", Complexity: eval.Constant,
		Arity: -3, Flags: operator, Categories: eval.ConnectionCategory,
		Arguments: []eval.Argument{{Name: "timeout", Type: "integer"}, eval.Choice("mode", eval.Word("WRITE"), eval.Word("ALL"))},
	},
	{
		Name: "unpause", Summary: "Ends the effect of CLIENT PAUSE.", Since: "6.2.0",
		Complexity: "O(N) where N is the number of waiting clients.",
		Arity:      2, Flags: operator, Categories: eval.ConnectionCategory,
	},
	{
		Name: "unblock", Summary: "Ends the wait of a client for data or replicas.", Since: "5.0.0", Complexity: eval.Constant,
		Arity: -3, Flags: operator, Categories: eval.ConnectionCategory,
		Arguments: []eval.Argument{{Name: "client-id", Type: "integer"}, eval.Choice("unblock-type", eval.Word("TIMEOUT"), eval.Word("ERROR"))},
	},
	{
		Name: "tracking", Summary: "Tells this client when keys change that it has read, so that it can keep values in a cache.", Since: "6.0.0",
		Complexity: "O(1).", Arity: -3, Flags: onClient,
		Arguments: []eval.Argument{
			{Name: "status", Type: "oneof", Arguments: []eval.Argument{eval.Word("ON"), eval.Word("OFF")}},
			eval.Optional(eval.After("REDIRECT", eval.Argument{Name: "client-id", Type: "integer"})),
			{Name: "prefix", Type: "string", Token: "PREFIX", Optional: true, Multiple: true, RepeatToken: true},
			eval.Optional(eval.Word("BCAST")), eval.Optional(eval.Word("OPTIN")), eval.Optional(eval.Word("OPTOUT")), eval.Optional(eval.Word("NOLOOP")),
		},
	},
	{
		Name: "caching", Summary: "Says whether the client caches what the next command reads.", Since: "6.0.0", Complexity: eval.Constant,
		Arity: 3, Flags: onClient, Arguments: []eval.Argument{{Name: "mode", Type: "oneof", Arguments: []eval.Argument{eval.Word("YES"), eval.Word("NO")}}},
	},
	{
		Name: "getredir", Summary: "Returns the client that is told of changed keys instead of this one.", Since: "6.0.0", Complexity: eval.Constant,
		Arity: 2, Flags: onClient,
	},
	{
		Name: "trackinginfo", Summary: "Describes the tracking of this client's cache.", Since: "6.2.0", Complexity: eval.Constant,
		Arity: 2, Flags: onClient,
	},
	{
		Name: "no-evict", Summary: "Accepted for compatibility: connections are not evicted.",
		Since: "7.0.0", Complexity: eval.Constant,
		Arity: 3, Flags: operator, Categories: eval.ConnectionCategory, Arguments: []eval.Argument{onOffArg},
	},
	{
		Name: "no-touch", Summary: "Accepted for compatibility: the client's commands count as accesses all the same.",
		Since: "7.2.0", Complexity: eval.Constant,
		Arity: 3, Flags: onClient, Categories: eval.ConnectionCategory, Arguments: []eval.Argument{onOffArg},
	},
	withConnection(eval.HelpFor("5.0.0")),
}

// clientFilters returns the arguments of CLIENT LIST and CLIENT KILL. ofType may have further types.
func clientFilters(ofType eval.Argument, further ...eval.Argument) []eval.Argument {
	ofType.Arguments = slices.Concat(ofType.Arguments, further)
	filters := []eval.Argument{ofType, eval.Optional(eval.After("ID", clientIDsArg)), eval.Optional(eval.After("DB", eval.Argument{Name: "db", Type: "integer"}))}
	for _, name := range []string{"user", "addr", "laddr", "ip", "name", "flags", "lib-name", "lib-ver", "capa"} {
		filters = append(filters, eval.Optional(eval.After(strings.ToUpper(name), eval.Argument{Name: name, Type: "string"})))
	}
	for _, f := range filters {
		f.Name, f.Token = "not-"+f.Name, "NOT-"+f.Token
		filters = append(filters, f)
	}
	return append(filters, eval.After("SKIPME", eval.Choice("skipme", eval.Word("YES"), eval.Word("NO"))),
		eval.Optional(eval.After("MAXAGE", eval.Argument{Name: "maxage", Type: "integer"})), eval.Optional(eval.After("IDLE", eval.Argument{Name: "idle", Type: "integer"})))
}

func withConnection(s *eval.Spec) *eval.Spec {
	s.Categories |= eval.ConnectionCategory
	return s
}

var serverCommands = []eval.Spec{
	{
		Name: "command", Summary: "Describes all commands.", Since: "2.8.13", Complexity: perCommand,
		Arity: -1, Flags: always, Categories: eval.ConnectionCategory, Tips: []string{"nondeterministic_output_order"},
		Subcommands: commandSubcommands,
	},
	{
		Name: "info", Summary: "Describes this node and its cluster.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: -1, Flags: always, Categories: eval.DangerousCategory,
		Tips:      []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
		Arguments: []eval.Argument{{Name: "section", Type: "string", Optional: true, Multiple: true}},
	},
	{
		Name: "config", Summary: "Commands about the settings of this node.", Since: "2.0.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*eval.Spec{
			{
				Name: "get", Summary: "Returns settings whose names match patterns.", Since: "2.0.0",
				Complexity: "O(N) where N is the number of settings asked for.",
				Arity:      -3, Flags: operator,
				Arguments: []eval.Argument{{Name: "parameter", Type: "string", Multiple: true}},
			},
			{
				Name: "set", Summary: "Changes settings, where they can be changed in a running node.", Since: "2.0.0",
				Complexity: "O(N) where N is the number of settings given.",
				Arity:      -4, Flags: operator,
				Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
				Arguments: []eval.Argument{{Name: "data", Type: "block", Multiple: true, Arguments: []eval.Argument{
					{Name: "parameter", Type: "string"}, {Name: "value", Type: "string"},
				}}},
			},
			{
				Name: "rewrite", Summary: "Has nothing to do: CONFIG SET has stored its settings.",
				Since: "2.8.0", Complexity: eval.Constant, Arity: 2, Flags: operator,
			},
			{
				Name: "resetstat", Summary: "Sets the counters of INFO back to zero.",
				Since: "2.0.0", Complexity: eval.Constant, Arity: 2, Flags: operator,
			},
			eval.HelpFor("5.0.0"),
		},
	},
	{
		Name: "dbsize", Summary: "Returns the number of keys in the selected database.", Since: "1.0.0", Complexity: eval.Constant,
		Arity: 1, Flags: eval.ReadOnly | eval.Fast, Where: eval.Cluster, Inside: evalDBSize, Categories: eval.KeyspaceCategory,
		Tips: []string{"request_policy:all_shards", "response_policy:agg_sum"},
	},
	{
		Name: "flushall", Summary: "Removes all keys of all databases.", Since: "1.0.0",
		Complexity: "O(N) where N is the number of tablets.",
		Arity:      -1, Flags: eval.Write, Where: eval.Cluster, Inside: evalFlushAll, Databases: eval.AllDatabases, Categories: eval.KeyspaceCategory | eval.DangerousCategory,
		Tips:      []string{"request_policy:all_shards", "response_policy:all_succeeded"},
		Arguments: []eval.Argument{flushArg},
	},
	{
		Name: "flushdb", Summary: "Removes all keys of the selected database.", Since: "1.0.0",
		Complexity: "O(N) where N is the number of tablets.",
		Arity:      -1, Flags: eval.Write, Where: eval.Cluster, Inside: evalFlushDB, Categories: eval.KeyspaceCategory | eval.DangerousCategory,
		Tips:      []string{"request_policy:all_shards", "response_policy:all_succeeded"},
		Arguments: []eval.Argument{flushArg},
	},
	{
		Name: "memory", Summary: "Commands about memory.", Since: "4.0.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: memorySubcommands,
	},
	{
		Name: "swapdb", Summary: "Exchanges two databases.", Since: "4.0.0", Complexity: "O(N) where N is the number of tablets.",
		Arity: 3, Databases: namedDatabases, Flags: eval.Write | eval.Fast, Categories: eval.KeyspaceCategory | eval.DangerousCategory, Where: eval.Cluster, Inside: evalSwapDB,
		Arguments: []eval.Argument{{Name: "index1", Type: "integer"}, {Name: "index2", Type: "integer"}},
	},
	{
		Name: "monitor", Summary: "Shows the commands of this node's clients as they arrive.", Since: "1.0.0",
		Complexity: "O(N) for each command, where N is the number of clients that watch.",
		Arity:      1, Flags: operator,
	},
	{
		Name: "slowlog", Summary: "Commands about slow commands of this node's clients.", Since: "2.2.12",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*eval.Spec{
			{
				Name: "get", Summary: "Returns the latest slow commands.", Since: "2.2.12",
				Complexity: "O(N) where N is the number of commands returned.",
				Arity:      -2, Flags: always | eval.Admin, Tips: []string{"request_policy:all_nodes", "nondeterministic_output"},
				Arguments: []eval.Argument{{Name: "count", Type: "integer", Optional: true}},
			},
			{
				Name: "len", Summary: "Returns the number of recorded slow commands.", Since: "2.2.12", Complexity: eval.Constant,
				Arity: 2, Flags: always | eval.Admin,
				Tips: []string{"request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"},
			},
			{
				Name: "reset", Summary: "Forgets the recorded slow commands.", Since: "2.2.12",
				Complexity: "O(N) where N is the number of recorded commands.",
				Arity:      2, Flags: always | eval.Admin, Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
			eval.HelpFor("6.2.0"),
		},
	},
	{
		Name: "latency", Summary: "Commands about the times for which this node's clients waited.", Since: "2.8.13",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: latencySubcommands,
	},
	{
		Name: "time", Summary: "Returns the time of this node's clock.", Since: "2.6.0", Complexity: eval.Constant,
		Arity: 1, Flags: always | eval.Fast, Inside: evalTime, Tips: eval.TipUnordered,
	},
}

// replicationCommands belong to the generic group, but not to its ACL category.
var replicationCommands = []eval.Spec{
	{
		Name: "wait", Summary: "Returns how many other replicas certainly hold the writes of this connection.",
		Since: "3.0.0", Complexity: eval.Constant,
		Arity: 3, Flags: eval.NoScript, Categories: eval.ConnectionCategory,
		Tips: []string{"request_policy:all_shards", "response_policy:agg_min"},
		Arguments: []eval.Argument{
			{Name: "numreplicas", Type: "integer"}, {Name: "timeout", Type: "integer"},
		},
	},
	{
		Name: "waitaof", Summary: "Returns 1, and how many other replicas have the writes of this connection on disk.",
		Since: "7.2.0", Complexity: eval.Constant, Format: format.Commands2.Since,
		Arity: 4, Flags: eval.NoScript, Categories: eval.ConnectionCategory,
		Tips: []string{"request_policy:all_shards", "response_policy:agg_min"},
		Arguments: []eval.Argument{
			{Name: "numlocal", Type: "integer"}, {Name: "numreplicas", Type: "integer"}, {Name: "timeout", Type: "integer"},
		},
	},
}

var latencySubcommands = []*eval.Spec{
	latencyReport("latest", "Returns the latest and the worst sample of each event.", 2),
	latencyReport("history", "Returns the samples of an event.", 3, eventArg),
	latencyReport("graph", "Shows the samples of an event as bars.", 3, eventArg),
	latencyReport("doctor", "Describes the samples of all events.", 2),
	{
		Name: "histogram", Summary: "Returns how many calls of each command took how long.", Since: "7.0.0",
		Complexity: "O(N) where N is the number of commands.",
		Arity:      -2, Flags: operator, Tips: latencyTips,
		Arguments: []eval.Argument{{Name: "command", Type: "string", Optional: true, Multiple: true}},
	},
	{
		Name: "reset", Summary: "Forgets the samples of some events, or of all.", Since: "2.8.13", Complexity: eval.Constant,
		Arity: -2, Flags: operator, Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
		Arguments: []eval.Argument{{Name: "event", Type: "string", Optional: true, Multiple: true}},
	},
	eval.HelpFor("2.8.13"),
}

var (
	eventArg    = eval.Argument{Name: "event", Type: "string"}
	latencyTips = []string{"nondeterministic_output", "request_policy:all_nodes", "response_policy:special"}
)

// latencyReport returns a subcommand of LATENCY that returns samples.
func latencyReport(name, summary string, arity int, arguments ...eval.Argument) *eval.Spec {
	return &eval.Spec{
		Name: name, Summary: summary, Since: "2.8.13", Complexity: eval.Constant, Arity: arity, Flags: operator,
		Tips: latencyTips, Arguments: arguments,
	}
}

var memorySubcommands = []*eval.Spec{
	memoryReport("doctor", "Says whether this node has enough memory."),
	memoryReport("malloc-stats", "Describes the memory of this node's process."),
	memoryReport("stats", "Returns how this node's process uses its memory."),
	{
		Name: "purge", Summary: "Returns unused memory of this node's process to the operating system.",
		Since: "4.0.0", Complexity: "O(N) where N is the memory in use.", Arity: 2,
		Tips: []string{"request_policy:all_shards", "response_policy:all_succeeded"},
	},
	{
		Name: "usage", Summary: "Returns the bytes that each replica stores for a key.", Since: "4.0.0", Complexity: eval.Constant,
		Arity: -3, Flags: eval.ReadOnly, First: 2, Last: 2, Step: 1, KeyFlags: "RO",
		Arguments: []eval.Argument{eval.KeyArg, eval.Optional(eval.After("SAMPLES", eval.Argument{Name: "count", Type: "integer"}))},
		Scope:     eval.OneRecord, Eval: untouched(evalMemoryUsage),
	},
	eval.HelpFor("4.0.0"),
}

// memoryReport returns a subcommand of MEMORY that describes this node and takes no arguments.
func memoryReport(name, summary string) *eval.Spec {
	return &eval.Spec{
		Name: name, Summary: summary, Since: "4.0.0", Complexity: eval.Constant, Arity: 2,
		Tips: []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
	}
}

var commandSubcommands = []*eval.Spec{
	{
		Name: "count", Summary: "Returns the number of commands.", Since: "2.8.13", Complexity: eval.Constant,
		Arity: 2, Flags: always, Categories: eval.ConnectionCategory,
	},
	{
		Name: "docs", Summary: "Documents commands.", Since: "7.0.0", Complexity: perCommand,
		Arity: -2, Flags: always, Categories: eval.ConnectionCategory, Tips: []string{"nondeterministic_output_order"},
		Arguments: []eval.Argument{commandsArg},
	},
	{
		Name: "getkeys", Summary: "Returns the keys among the words of a command.", Since: "2.8.13",
		Complexity: "O(N) where N is the number of words.",
		Arity:      -4, Flags: always, Categories: eval.ConnectionCategory,
		Arguments: []eval.Argument{
			{Name: "command", Type: "string"}, {Name: "arg", Type: "string", Multiple: true},
		},
	},
	{
		Name: "getkeysandflags", Summary: "Returns the keys among the words of a command, and how it uses them.", Since: "7.0.0",
		Complexity: "O(N) where N is the number of words.",
		Arity:      -4, Flags: always, Categories: eval.ConnectionCategory,
	},
	{
		Name: "info", Summary: "Describes commands in the form of COMMAND.", Since: "2.8.13", Complexity: perCommand,
		Arity: -2, Flags: always, Categories: eval.ConnectionCategory, Tips: []string{"nondeterministic_output_order"},
		Arguments: []eval.Argument{commandsArg},
	},
	{
		Name: "list", Summary: "Returns the names of commands.", Since: "7.0.0", Complexity: perCommand,
		Arity: -2, Flags: always, Categories: eval.ConnectionCategory, Tips: []string{"nondeterministic_output_order"},
		Arguments: []eval.Argument{{
			Name: "filterby", Type: "oneof", Token: "FILTERBY", Optional: true, Arguments: []eval.Argument{
				eval.After("MODULE", eval.Argument{Name: "module-name", Type: "string"}),
				eval.After("ACLCAT", eval.Argument{Name: "category", Type: "string"}),
				eval.After("PATTERN", eval.PatternArg),
			},
		}},
	},
	withConnection(eval.HelpFor("5.0.0")),
}

var clusterCommands = []eval.Spec{
	{
		Name: "cluster", Summary: "Commands about the cluster.", Since: "3.0.0",
		Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*eval.Spec{
			{
				Name: "keyslot", Summary: "Returns the hash slot of a key.", Since: "3.0.0",
				Complexity: "O(N) where N is the length of the key.",
				Arity:      3, Flags: eval.Stale, Arguments: []eval.Argument{{Name: "key", Type: "string"}},
			},
			clusterView("info", "Describes the state of the cluster."),
			clusterView("nodes", "Lists the nodes."),
			clusterView("slots", "Lists slots and the nodes that serve them."),
			clusterView("shards", "Lists the groups of nodes and their slots."),
			clusterView("myid", "Returns the identifier of this node."),
			{
				Name: "myshardid", Summary: "Returns the identifier of this node's master, which may be this node.", Since: "7.2.0",
				Complexity: eval.Constant, Format: format.Commands2.Since, Arity: 2, Flags: always, Tips: eval.TipUnordered,
			},
			clusterReplicas("replicas", "5.0.0"),
			clusterReplicas("slaves", "3.0.0"),
			eval.HelpFor("5.0.0"),
		},
	},
	clusterMode("readonly", "Allows reads from replicas.", eval.Loading|eval.Stale),
	clusterMode("readwrite", "Ends the effect of READONLY.", eval.Loading|eval.Stale),
	clusterMode("asking", "Announces a command on a slot that is being moved, for cluster-aware clients.", 0),
}

// clusterMode returns the entry of a command by which cluster-aware clients change what a node serves to them. Here every node
// always serves every key.
func clusterMode(name, summary string, flags eval.Flags) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: "3.0.0", Complexity: eval.Constant, Arity: 1, Flags: flags | eval.Fast, Categories: eval.ConnectionCategory,
	}
}

// clusterReplicas returns CLUSTER REPLICAS under one of its names.
func clusterReplicas(name, since string) *eval.Spec {
	return &eval.Spec{
		Name: name, Summary: "Lists the replicas of a master.", Since: since, Complexity: "O(N) where N is the number of nodes.", Format: format.Commands2.Since,
		Arity: 3, Flags: eval.Admin | eval.Stale, Tips: eval.TipUnordered, Arguments: []eval.Argument{{Name: "node-id", Type: "string"}},
	}
}

// clusterView returns a CLUSTER subcommand that describes the cluster and takes no arguments.
func clusterView(name, summary string) *eval.Spec {
	s := &eval.Spec{
		Name: name, Summary: summary, Since: "3.0.0", Complexity: "O(N) where N is the number of nodes.",
		Arity: 2, Flags: eval.Stale, Tips: eval.TipUnordered,
	}
	switch name {
	case "myid":
		s.Complexity, s.Tips = eval.Constant, nil
	case "shards":
		s.Since = "7.0.0"
	}
	return s
}
