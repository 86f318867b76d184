package command

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
)

const (
	perEntry   = "O(N) where N is the number of entries."
	perPending = "O(log(N)) where N is the number of pending entries, for each entry."
)

var (
	idArg       = Argument{Name: "id", Type: "string"}
	idsArg      = Argument{Name: "id", Type: "string", Multiple: true}
	groupArg    = Argument{Name: "group", Type: "string"}
	consumerArg = Argument{Name: "consumer", Type: "string"}
	minIdleArg  = Argument{Name: "min-idle-time", Type: "string"}
	fromArg     = Argument{Name: "start", Type: "string"}
	toArg       = Argument{Name: "end", Type: "string"}
	justIDArg   = optional(word("JUSTID"))

	entriesReadArg = optional(after("ENTRIESREAD", Argument{Name: "entries-read", Type: "integer"}))
	readCountArg   = optional(after("COUNT", countArg))
	blockArg       = optional(after("BLOCK", millisArg))
	streamsArg     = Argument{Name: "streams", Type: "block", Token: "STREAMS", Arguments: []Argument{keysArg, idsArg}}
	trimArg        = Argument{Name: "trim", Type: "block", Arguments: []Argument{
		{Name: "strategy", Type: "oneof", Arguments: []Argument{word("MAXLEN"), word("MINID")}},
		choice("operator", Argument{Name: "equal", Type: "pure-token", Token: "="}, Argument{Name: "approximately", Type: "pure-token", Token: "~"}),
		{Name: "threshold", Type: "string"},
		optional(after("LIMIT", countArg)),
	}}
	groupStartArg = Argument{Name: "id-selector", Type: "oneof", Arguments: []Argument{idArg, {Name: "new-id", Type: "pure-token", Token: "$"}}}
	keepStreamArg = optional(word("NOMKSTREAM"))
)

// timedStreamCommands have replies that depend on the time at which they run.
var timedStreamCommands = []string{"xadd", "xtrim", "xpending", "xclaim", "xautoclaim", "consumers"}

// streamCommand returns the entry of a command on one stream.
func streamCommand(name, summary, since, complexity string, arity int, flags Flags, keyFlags string, eval Eval, arguments ...Argument) Spec {
	s := Spec{
		Name: name, Summary: summary, Since: since, Complexity: complexity, Arity: arity, Flags: flags,
		First: 1, Last: 1, Step: 1, KeyFlags: keyFlags, Arguments: append([]Argument{keyArg}, arguments...), Scope: OneRecord, Eval: eval,
	}
	if slices.Contains(timedStreamCommands, name) {
		s.Tips = tipUnordered
	}
	return s
}

// streamSubcommand is like streamCommand for a subcommand of XGROUP or XINFO.
func streamSubcommand(name, summary, since, complexity string, arity int, flags Flags, keyFlags string, eval Eval, arguments ...Argument) *Spec {
	s := streamCommand(name, summary, since, complexity, arity, flags, keyFlags, eval, arguments...)
	s.First, s.Last = 2, 2
	return &s
}

var streamCommands = []Spec{
	streamCommand("xadd", "Adds an entry to a stream.", "5.0.0", "O(1), and O(N) to delete N entries.", -5, Write|DenyOOM|Fast, "RW update",
		evalXAdd, keepStreamArg, optional(trimArg), Argument{Name: "id-selector", Type: "oneof", Arguments: []Argument{
			{Name: "auto-id", Type: "pure-token", Token: "*"}, idArg,
		}}, Argument{Name: "data", Type: "block", Multiple: true, Arguments: []Argument{fieldArg, valueArg}}),
	streamCommand("xtrim", "Deletes the oldest entries of a stream.", "5.0.0", "O(N) where N is the number of deleted entries.", -4, Write, "RW delete",
		evalXTrim, trimArg),
	streamCommand("xdel", "Deletes entries of a stream.", "5.0.0", perEntry, -3, Write|Fast, "RW delete", evalXDel, idsArg),
	streamCommand("xlen", "Returns the number of entries of a stream.", "5.0.0", constant, 2, ReadOnly|Fast, "RO", evalXLen),
	streamCommand("xrange", "Returns the entries in a range of IDs.", "5.0.0", perEntry, -4, ReadOnly, "RO access",
		evalXRange, fromArg, toArg, readCountArg),
	streamCommand("xrevrange", "Returns the entries in a range of IDs, the highest first.", "5.0.0", perEntry, -4, ReadOnly, "RO access",
		evalXRevRange, toArg, fromArg, readCountArg),
	streamCommand("xsetid", "Changes the last ID of a stream.", "5.0.0", constant, -3, Write|DenyOOM|Fast, "RW update",
		evalXSetID, Argument{Name: "last-id", Type: "string"},
		optional(after("ENTRIESADDED", Argument{Name: "entries-added", Type: "integer"})),
		optional(after("MAXDELETEDID", Argument{Name: "max-deleted-id", Type: "string"}))),
	{
		Name: "xread", Summary: "Returns the entries of streams after given IDs.", Since: "5.0.0", Complexity: perEntry,
		Arity: -4, Flags: ReadOnly | WaitsForData | MovableKeys, First: 1, Step: 1, Keyword: "streams", ParseKeys: keysOfStreamRead, KeyFlags: "RO access",
		Arguments: []Argument{readCountArg, blockArg, streamsArg}, Scope: SeveralRecords, Eval: evalXRead,
		OptionFormat: optionOf(format.Commands2, readsLastEntry),
		Blocking:     &Blocking{Timeout: streamTimeout, condition: entriesOf},
	},
	{
		Name: "xreadgroup", Summary: "Returns entries of streams that no other consumer of the group gets.", Since: "5.0.0", Complexity: perEntry,
		Arity: -7, Flags: Write | WaitsForData | MovableKeys, First: 4, Step: 1, Keyword: "streams", ParseKeys: keysOfStreamRead, KeyFlags: "RO access",
		Arguments: []Argument{
			{Name: "group-block", Type: "block", Token: "GROUP", Arguments: []Argument{groupArg, consumerArg}},
			readCountArg, blockArg, optional(word("NOACK")), streamsArg,
		},
		Scope: SeveralRecords, Eval: evalXReadGroup,
		Blocking: &Blocking{Timeout: streamTimeout, condition: entriesOf},
	},
	streamCommand("xack", "Acknowledges pending entries of a consumer group.", "5.0.0", perPending, -4, Write|Fast, "RW update",
		evalXAck, groupArg, idsArg),
	streamCommand("xpending", "Returns the pending entries of a consumer group, or a summary of them.", "5.0.0", perEntry, -3, ReadOnly, "RO access",
		evalXPending, groupArg, Argument{Name: "filters", Type: "block", Optional: true, Arguments: []Argument{
			optional(after("IDLE", Argument{Name: "min-idle-time", Type: "integer"})), fromArg, toArg, countArg, optional(consumerArg),
		}}),
	streamCommand("xclaim", "Gives pending entries to another consumer of the group.", "5.0.0", perPending, -6, Write|Fast, "RW update",
		evalXClaim, groupArg, consumerArg, minIdleArg, idsArg,
		optional(after("IDLE", Argument{Name: "ms", Type: "integer"})), optional(after("TIME", unixMillisArg)), optional(after("RETRYCOUNT", countArg)),
		optional(word("FORCE")), justIDArg, optional(after("LASTID", Argument{Name: "lastid", Type: "string"}))),
	streamCommand("xautoclaim", "Gives entries that are pending for a long time to another consumer of the group.", "6.2.0", perPending, -6, Write|Fast, "RW delete",
		evalXAutoClaim, groupArg, consumerArg, minIdleArg, fromArg, readCountArg, justIDArg),
	{
		Name: "xgroup", Summary: "Commands that change consumer groups.", Since: "5.0.0", Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*Spec{
			streamSubcommand("create", "Creates a consumer group.", "5.0.0", constant, -5, Write|DenyOOM, "RW insert",
				evalXGroupCreate, groupArg, groupStartArg, optional(word("MKSTREAM")), entriesReadArg),
			streamSubcommand("createconsumer", "Creates a consumer.", "6.2.0", constant, 5, Write|DenyOOM, "RW insert",
				evalXGroupCreateConsumer, groupArg, consumerArg),
			streamSubcommand("delconsumer", "Deletes a consumer and its pending entries.", "5.0.0", perPending, 5, Write, "RW delete",
				evalXGroupDelConsumer, groupArg, consumerArg),
			streamSubcommand("destroy", "Deletes a consumer group.", "5.0.0", "O(1)", 4, Write, "RW delete", evalXGroupDestroy, groupArg),
			streamSubcommand("setid", "Changes the last delivered ID of a consumer group.", "5.0.0", constant, -5, Write, "RW update",
				evalXGroupSetID, groupArg, groupStartArg, entriesReadArg).gained(optionOf(format.Commands2, setsExtremeID)),
			helpFor("5.0.0"),
		},
	},
	{
		Name: "xinfo", Summary: "Commands that describe streams.", Since: "5.0.0", Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*Spec{
			streamSubcommand("stream", "Describes a stream.", "5.0.0", "O(1), and O(N) with FULL where N is the COUNT.", -3, ReadOnly, "RO access",
				evalXInfoStream, Argument{Name: "full-block", Type: "block", Optional: true, Arguments: []Argument{word("FULL"), readCountArg}}),
			streamSubcommand("groups", "Describes the consumer groups of a stream.", "5.0.0", "O(N) where N is the number of consumers.", 3, ReadOnly, "RO access",
				evalXInfoGroups),
			streamSubcommand("consumers", "Describes the consumers of a group.", "5.0.0", "O(N) where N is the number of consumers.", 4, ReadOnly, "RO access",
				evalXInfoConsumers, groupArg),
			helpFor("5.0.0"),
		},
	},
}

// waitCommands are requests from the front end, for a client that waits for entries.
var waitCommands = []Spec{
	{
		Name: "_entries", Summary: "Tells whether streams have new entries.", Since: "0.1.0", Complexity: perKey, Arity: -6,
		Flags: ReadOnly | Internal | MovableKeys | Condition, First: 4, Step: 1, Count: 3, KeyFlags: "RO", Scope: SeveralRecords, Eval: evalEntries,
	},
	{
		Name: "_lastids", Summary: "Returns the last IDs of streams.", Since: "0.1.0", Complexity: perKey, Arity: -4,
		Flags: ReadOnly | Internal | MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RO", Scope: SeveralRecords, Eval: evalLastIDs,
	},
}
