package command

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

// backupCommands are those of `quord backup` and `quord restore`.
var backupCommands = []eval.Spec{
	{
		Name: "quord.backup", Summary: "Makes a cut through all tablets, reads their content at the cut, or records a backup.",
		Since: "0.1.0", Complexity: "O(N) where N is the number of tablets, or the size of a page.", Format: format.Backups.Since,
		Arity: -3, Flags: operator | eval.NoMulti, Where: eval.Cluster,
		Arguments: []eval.Argument{
			{Name: "operation", Type: "oneof", Arguments: []eval.Argument{eval.Word("CUT"), eval.Word("READ"), eval.Word("KEEP"), eval.Word("CLOSE"), eval.Word("END"), eval.Word("RECORD"), eval.Word("ARCHIVED"), eval.Word("STANDBY")}},
			{Name: "argument", Type: "string", Multiple: true},
		},
	},
	{
		Name: "quord.attempt", Summary: "Begins or joins an attempt of a job. Tablets refuse the writes of its earlier attempts.",
		Since: "0.1.0", Complexity: "O(N) where N is the number of tablets.", Format: format.Attempts.Since,
		Arity: 3, Flags: operator | eval.NoMulti, Where: eval.Cluster,
		Arguments: []eval.Argument{{Name: "operation", Type: "oneof", Arguments: []eval.Argument{
			{Name: "job", Type: "string", Token: "BEGIN"}, {Name: "attempt", Type: "integer", Token: "JOIN"},
		}}},
	},
	{
		Name: "quord.standby", Summary: "Returns or raises the roles of the tablets, or passes on a message about a promotion, for `quord standby`.",
		Since: "0.1.0", Complexity: "O(N) where N is the number of tablets.", Format: format.StandbyRole.Since,
		Arity: -1, Flags: operator | eval.NoMulti, Where: eval.Cluster,
		Arguments: []eval.Argument{{Name: "operation", Type: "oneof", Optional: true, Arguments: []eval.Argument{
			{Name: "role", Type: "integer"}, {Name: "request", Type: "string", Token: "ASK"}, {Name: "answer", Type: "string", Token: "ANSWER"},
		}}},
	},
	{
		Name: "quord.follow", Summary: "Binds the writes of an import or a restore to a role of QUORD.STANDBY, by default the present one, and returns it. Tablets with another role refuse them.",
		Since: "0.1.0", Complexity: eval.Constant, Format: format.StandbyRole.Since, // for scripts; a session takes it in every format
		Arity: -1, Flags: handshake | eval.NoMulti, Categories: eval.ConnectionCategory,
		Arguments: []eval.Argument{{Name: "role", Type: "integer", Optional: true}},
	},
	{
		Name: "quord.store", Summary: "Stores a part of a key from a backup.",
		Since: "0.1.0", Complexity: "O(N) where N is the size of the part.", Format: format.Backups.Since,
		Arity: -4, Flags: eval.Write | eval.DenyOOM | eval.NoScript | eval.NoMulti | eval.StaysAtTablet, First: 1, Last: 1, Step: 1, KeyFlags: "OW update", Categories: eval.KeyspaceCategory | eval.DangerousCategory,
		Arguments: []eval.Argument{eval.KeyArg, {Name: "time", Type: "integer"}, eval.Optional(eval.Word("NX")), {Name: "piece", Type: "string", Multiple: true}},
		Scope:     eval.OneRecord, Eval: evalQuordStore, OptionFormat: formatOfStore,
	},
}

// internalBackupCommands are the requests of a backup to tablets.
var internalBackupCommands = []eval.Spec{
	{
		Name: "_cut", Summary: "Takes a step of the cut for a backup.", Since: "0.1.0", Complexity: eval.Constant, Format: format.Backups.Since,
		Arity: 2, Flags: eval.ReadOnly | eval.Internal, Scope: eval.OneRecord, Route: eval.ToCut, Eval: evalCut,
	},
	{
		Name: "_attempt", Summary: "Supersedes the earlier attempt of a job.", Since: "0.1.0", Complexity: eval.Constant, Format: format.Attempts.Since,
		Arity: -1, Flags: eval.Write | eval.Internal, Scope: eval.SeveralRecords, Eval: evalAttempt,
	},
	{
		Name: "_role", Summary: "Raises the role of the tablet, and returns it.", Since: "0.1.0", Complexity: eval.Constant, Format: format.StandbyRole.Since,
		Arity: 2, Flags: eval.Write | eval.Internal, Scope: eval.OneRecord, Eval: evalRole,
	},
	{
		Name: "_parts", Summary: "Returns a cursor and the next parts of the tablet's keys.", Since: "0.1.0", Format: format.Backups.Since,
		Complexity: "O(N) where N is the size of a page.", Arity: 3, Flags: eval.ReadOnly | eval.Internal, Scope: eval.SeveralRecords, Eval: evalParts,
	},
}
