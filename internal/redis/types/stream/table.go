package stream

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

const (
	perEntry     = "O(N) where N is the number of entries."
	perPending   = "O(log(N)) where N is the number of pending entries, for each entry."
	perReference = "O(N) where N is the number of entries; with DELREF or ACKED, times the number of groups."
)

var (
	idArg       = eval.Argument{Name: "id", Type: "string"}
	idsArg      = eval.Argument{Name: "id", Type: "string", Multiple: true}
	groupArg    = eval.Argument{Name: "group", Type: "string"}
	consumerArg = eval.Argument{Name: "consumer", Type: "string"}
	minIdleArg  = eval.Argument{Name: "min-idle-time", Type: "string"}
	fromArg     = eval.Argument{Name: "start", Type: "string"}
	toArg       = eval.Argument{Name: "end", Type: "string"}
	justIDArg   = eval.Optional(eval.Word("JUSTID"))

	entriesReadArg = eval.Optional(eval.After("ENTRIESREAD", eval.Argument{Name: "entries-read", Type: "integer"}))
	maxCountArg    = eval.Optional(eval.After("MAXCOUNT", eval.Argument{Name: "maxcount", Type: "integer"}))
	maxSizeArg     = eval.Optional(eval.After("MAXSIZE", eval.Argument{Name: "maxsize", Type: "integer"}))
	readCountArg   = eval.Optional(eval.After("COUNT", eval.CountArg))
	blockArg       = eval.Optional(eval.After("BLOCK", eval.MillisArg))
	streamsArg     = eval.Argument{Name: "streams", Type: "block", Token: "STREAMS", Arguments: []eval.Argument{eval.KeysArg, idsArg}}
	trimArg        = eval.Argument{Name: "trim", Type: "block", Arguments: []eval.Argument{
		{Name: "strategy", Type: "oneof", Arguments: []eval.Argument{eval.Word("MAXLEN"), eval.Word("MINID")}},
		eval.Choice("operator", eval.Argument{Name: "equal", Type: "pure-token", Token: "="}, eval.Argument{Name: "approximately", Type: "pure-token", Token: "~"}),
		{Name: "threshold", Type: "string"},
		eval.Optional(eval.After("LIMIT", eval.CountArg)),
	}}
	groupStartArg = eval.Argument{Name: "id-selector", Type: "oneof", Arguments: []eval.Argument{idArg, {Name: "new-id", Type: "pure-token", Token: "$"}}}
	keepStreamArg = eval.Optional(eval.Word("NOMKSTREAM"))

	policyArg      = eval.Choice("condition", eval.Word("KEEPREF"), eval.Word("DELREF"), eval.Word("ACKED"))
	countedIDsArg  = eval.Argument{Name: "ids", Type: "block", Token: "IDS", Arguments: []eval.Argument{{Name: "numids", Type: "integer"}, idsArg}}
	producerArg    = eval.Argument{Name: "pid", Type: "string"}
	messageArg     = eval.Argument{Name: "iid", Type: "string"}
	idempotenceArg = eval.Choice("idmp", eval.After("IDMPAUTO", producerArg),
		eval.Argument{Name: "idmp", Type: "block", Token: "IDMP", Arguments: []eval.Argument{producerArg, messageArg}})
)

// timedStreamCommands have replies that depend on the time at which they run.
var timedStreamCommands = []string{"xadd", "xtrim", "xpending", "xclaim", "xautoclaim", "consumers"}

// streamCommand returns the entry of a command on one stream.
func streamCommand(name, summary, since, complexity string, arity int, flags eval.Flags, keyFlags string, evaluate eval.Func, arguments ...eval.Argument) eval.Spec {
	s := eval.Spec{
		Name: name, Summary: summary, Since: since, Complexity: complexity, Arity: arity, Flags: flags,
		First: 1, Last: 1, Step: 1, KeyFlags: keyFlags, Arguments: append([]eval.Argument{eval.KeyArg}, arguments...), Scope: eval.OneRecord, Eval: evaluate,
	}
	if slices.Contains(timedStreamCommands, name) {
		s.Tips = eval.TipUnordered
		s.Flags |= eval.UsesTime
	}
	return s
}

// streamSubcommand is like streamCommand for a subcommand of XGROUP or XINFO.
func streamSubcommand(name, summary, since, complexity string, arity int, flags eval.Flags, keyFlags string, evaluate eval.Func, arguments ...eval.Argument) *eval.Spec {
	s := streamCommand(name, summary, since, complexity, arity, flags, keyFlags, evaluate, arguments...)
	s.First, s.Last = 2, 2
	return &s
}

// later returns the entry of a command that format.Streams3 has brought.
func later(s eval.Spec) eval.Spec {
	s.Format = format.Streams3.Since
	return s
}

// gained returns the entry of a command that has gained options with format.Streams3. uses reports whether args have one.
func gained(uses func(args [][]byte) bool, s eval.Spec) eval.Spec {
	return *s.Gained(eval.OptionOf(format.Streams3, uses))
}

var streamCommands = []eval.Spec{
	gained(addsWithLaterOption, streamCommand("xadd", "Adds an entry to a stream.", "5.0.0", "O(1), and O(N) to delete N entries.", -5, eval.Write|eval.DenyOOM|eval.Fast, "RW update",
		evalXAdd, keepStreamArg, policyArg, idempotenceArg, eval.Optional(trimArg), eval.Argument{Name: "id-selector", Type: "oneof", Arguments: []eval.Argument{
			{Name: "auto-id", Type: "pure-token", Token: "*"}, idArg,
		}}, eval.Argument{Name: "data", Type: "block", Multiple: true, Arguments: []eval.Argument{eval.FieldArg, eval.ValueArg}})),
	gained(trimsWithPolicy, streamCommand("xtrim", "Deletes the oldest entries of a stream.", "5.0.0", "O(N) where N is the number of deleted entries.", -4, eval.Write, "RW delete",
		evalXTrim, trimArg, policyArg)),
	later(streamCommand("xdelex", "Deletes entries of a stream, with regard to the consumer groups.", "8.2.0", perReference, -5, eval.Write|eval.Fast, "RW delete",
		evalXDelEx, policyArg, countedIDsArg)),
	later(streamCommand("xackdel", "Acknowledges pending entries of a consumer group, and deletes them.", "8.2.0", perReference, -6, eval.Write|eval.Fast, "RW update delete",
		evalXAckDel, groupArg, policyArg, countedIDsArg)),
	later(streamCommand("xnack", "Releases pending entries, so that any consumer can claim them at once.", "8.8.0", perPending, -7, eval.Write|eval.Fast, "RW update",
		eval.Unwatched(evalXNack), groupArg,
		eval.Argument{Name: "mode", Type: "oneof", Arguments: []eval.Argument{eval.Word("SILENT"), eval.Word("FAIL"), eval.Word("FATAL")}},
		countedIDsArg, eval.Optional(eval.After("RETRYCOUNT", eval.CountArg)), eval.Optional(eval.Word("FORCE")))),
	later(streamCommand("xcfgset", "Sets how long and how many messages of idempotent producers a stream remembers.", "8.6.0", eval.Constant, -2, eval.Write|eval.Fast, "RW update",
		eval.Unwatched(evalXCfgSet),
		eval.Optional(eval.After("IDMP-DURATION", eval.Argument{Name: "idmp-duration", Type: "integer"})),
		eval.Optional(eval.After("IDMP-MAXSIZE", eval.Argument{Name: "idmp-maxsize", Type: "integer"})))),
	later(streamCommand("xidmprecord", "Remembers an entry as the message of an idempotent producer.", "8.6.2", eval.Constant, 5, eval.Write|eval.DenyOOM|eval.Fast, "RW update",
		eval.Unwatched(evalXIdmpRecord), producerArg, messageArg, eval.Argument{Name: "stream-id", Type: "string"})),
	streamCommand("xdel", "Deletes entries of a stream.", "5.0.0", perEntry, -3, eval.Write|eval.Fast, "RW delete", evalXDel, idsArg),
	streamCommand("xlen", "Returns the number of entries of a stream.", "5.0.0", eval.Constant, 2, eval.ReadOnly|eval.Fast, "RO", evalXLen),
	streamCommand("xrange", "Returns the entries in a range of IDs.", "5.0.0", perEntry, -4, eval.ReadOnly, "RO access",
		eval.With(rangeOfStream, false), fromArg, toArg, readCountArg),
	streamCommand("xrevrange", "Returns the entries in a range of IDs, the highest first.", "5.0.0", perEntry, -4, eval.ReadOnly, "RO access",
		eval.With(rangeOfStream, true), toArg, fromArg, readCountArg),
	streamCommand("xsetid", "Changes the last ID of a stream.", "5.0.0", eval.Constant, -3, eval.Write|eval.DenyOOM|eval.Fast, "RW update",
		eval.Unwatched(evalXSetID), eval.Argument{Name: "last-id", Type: "string"},
		eval.Optional(eval.After("ENTRIESADDED", eval.Argument{Name: "entries-added", Type: "integer"})),
		eval.Optional(eval.After("MAXDELETEDID", eval.Argument{Name: "max-deleted-id", Type: "string"}))),
	{
		Name: "xread", Summary: "Returns the entries of streams after given IDs.", Since: "5.0.0", Complexity: perEntry,
		Arity: -4, Flags: eval.ReadOnly | eval.WaitsForData | eval.MovableKeys, First: 1, Step: 1, Keyword: "streams", ParseKeys: keysOfStreamRead, KeyFlags: "RO access",
		Arguments: []eval.Argument{readCountArg, maxCountArg, maxSizeArg, blockArg, streamsArg}, Scope: eval.SeveralRecords, Eval: evalXRead,
		OptionFormat: withLimits(eval.OptionOf(format.Commands2, readsLastEntry)),
		Blocking:     &eval.Blocking{Timeout: streamTimeout, Question: entriesOf},
	},
	{
		Name: "xreadgroup", Summary: "Returns entries of streams that no other consumer of the group gets.", Since: "5.0.0", Complexity: perEntry,
		Arity: -7, Flags: eval.Write | eval.WaitsForData | eval.MovableKeys, First: 4, Step: 1, Keyword: "streams", ParseKeys: keysOfStreamRead, KeyFlags: "RO access",
		Arguments: []eval.Argument{
			{Name: "group-block", Type: "block", Token: "GROUP", Arguments: []eval.Argument{groupArg, consumerArg}},
			readCountArg, maxCountArg, maxSizeArg, blockArg, eval.Optional(eval.After("CLAIM", eval.Argument{Name: "min-idle-time", Type: "integer"})), eval.Optional(eval.Word("NOACK")), streamsArg,
		},
		Scope: eval.SeveralRecords, Eval: eval.Unwatched(evalXReadGroup), OptionFormat: withLimits(eval.OptionOf(format.Streams3, claimsIdleEntries)),
		Blocking: &eval.Blocking{Timeout: streamTimeout, Question: entriesOf},
	},
	streamCommand("xack", "Acknowledges pending entries of a consumer group.", "5.0.0", perPending, -4, eval.Write|eval.Fast, "RW update",
		eval.Unwatched(evalXAck), groupArg, idsArg),
	streamCommand("xpending", "Returns the pending entries of a consumer group, or a summary of them.", "5.0.0", perEntry, -3, eval.ReadOnly, "RO access",
		evalXPending, groupArg, eval.Argument{Name: "filters", Type: "block", Optional: true, Arguments: []eval.Argument{
			eval.Optional(eval.After("IDLE", eval.Argument{Name: "min-idle-time", Type: "integer"})), fromArg, toArg, eval.CountArg, eval.Optional(consumerArg),
		}}),
	streamCommand("xclaim", "Gives pending entries to another consumer of the group.", "5.0.0", perPending, -6, eval.Write|eval.Fast, "RW update",
		eval.Unwatched(evalXClaim), groupArg, consumerArg, minIdleArg, idsArg,
		eval.Optional(eval.After("IDLE", eval.Argument{Name: "ms", Type: "integer"})), eval.Optional(eval.After("TIME", eval.UnixMillisArg)), eval.Optional(eval.After("RETRYCOUNT", eval.CountArg)),
		eval.Optional(eval.Word("FORCE")), justIDArg, eval.Optional(eval.After("LASTID", eval.Argument{Name: "lastid", Type: "string"}))),
	streamCommand("xautoclaim", "Gives entries that are pending for a long time to another consumer of the group.", "6.2.0", perPending, -6, eval.Write|eval.Fast, "RW delete",
		eval.Unwatched(evalXAutoClaim), groupArg, consumerArg, minIdleArg, fromArg, readCountArg, justIDArg),
	{
		Name: "xgroup", Summary: "Commands that change consumer groups.", Since: "5.0.0", Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*eval.Spec{
			streamSubcommand("create", "Creates a consumer group.", "5.0.0", eval.Constant, -5, eval.Write|eval.DenyOOM, "RW insert",
				eval.Unwatched(evalXGroupCreate), groupArg, groupStartArg, eval.Optional(eval.Word("MKSTREAM")), entriesReadArg),
			streamSubcommand("createconsumer", "Creates a consumer.", "6.2.0", eval.Constant, 5, eval.Write|eval.DenyOOM, "RW insert",
				eval.Unwatched(evalXGroupCreateConsumer), groupArg, consumerArg),
			streamSubcommand("delconsumer", "Deletes a consumer and its pending entries.", "5.0.0", perPending, 5, eval.Write, "RW delete",
				eval.Unwatched(evalXGroupDelConsumer), groupArg, consumerArg),
			streamSubcommand("destroy", "Deletes a consumer group.", "5.0.0", "O(1)", 4, eval.Write, "RW delete", eval.Unwatched(evalXGroupDestroy), groupArg),
			streamSubcommand("setid", "Changes the last delivered ID of a consumer group.", "5.0.0", eval.Constant, -5, eval.Write, "RW update",
				eval.Unwatched(evalXGroupSetID), groupArg, groupStartArg, entriesReadArg).Gained(eval.OptionOf(format.Commands2, setsExtremeID)),
			eval.HelpFor("5.0.0"),
		},
	},
	{
		Name: "xinfo", Summary: "Commands that describe streams.", Since: "5.0.0", Complexity: "Depends on the subcommand.", Arity: -2,
		Subcommands: []*eval.Spec{
			streamSubcommand("stream", "Describes a stream.", "5.0.0", "O(1), and O(N) with FULL where N is the COUNT.", -3, eval.ReadOnly, "RO access",
				evalXInfoStream, eval.Argument{Name: "full-block", Type: "block", Optional: true, Arguments: []eval.Argument{eval.Word("FULL"), readCountArg}}),
			streamSubcommand("groups", "Describes the consumer groups of a stream.", "5.0.0", "O(N) where N is the number of consumers.", 3, eval.ReadOnly, "RO access",
				evalXInfoGroups),
			streamSubcommand("consumers", "Describes the consumers of a group.", "5.0.0", "O(N) where N is the number of consumers.", 4, eval.ReadOnly, "RO access",
				evalXInfoConsumers, groupArg),
			eval.HelpFor("5.0.0"),
		},
	},
}

// waitCommands are requests from the front end, for a client that waits for entries.
var waitCommands = []eval.Spec{
	{
		Name: "_entries", Summary: "Tells whether streams have new entries.", Since: "0.1.0", Complexity: eval.PerKey, Arity: -6,
		Flags: eval.ReadOnly | eval.Internal | eval.MovableKeys, Route: eval.ToWait, First: 4, Step: 1, Count: 3, KeyFlags: "RO", Scope: eval.SeveralRecords, Eval: evalEntries,
	},
	{
		Name: "_claimable", Summary: "Tells whether streams have new entries, or pending ones that are idle.", Since: "0.1.0", Complexity: eval.PerKey, Arity: -8,
		Format: format.Streams3.Since, Flags: eval.ReadOnly | eval.Internal | eval.MovableKeys | eval.UsesTime, Route: eval.ToWait,
		First: 4, Step: 1, Count: 3, KeyFlags: "RO", Scope: eval.SeveralRecords, Eval: evalClaimable,
	},
	{
		Name: "_lastids", Summary: "Returns the last IDs of streams.", Since: "0.1.0", Complexity: eval.PerKey, Arity: -4,
		Flags: eval.ReadOnly | eval.Internal | eval.MovableKeys, First: 2, Step: 1, Count: 1, KeyFlags: "RO", Scope: eval.SeveralRecords, Eval: evalLastIDs,
	},
}
