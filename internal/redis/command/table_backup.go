package command

import "github.com/quorddb/quord/internal/base/format"

// backupCommands are those of `quord backup` and `quord restore`.
var backupCommands = []Spec{
	{
		Name: "quord.backup", Summary: "Makes a cut through all tablets, reads their content at the cut, or records a backup.",
		Since: "0.1.0", Complexity: "O(N) where N is the number of tablets, or the size of a page.", Format: format.Backups.Since,
		Arity: -3, Flags: operator | NoMulti, Where: Cluster,
		Arguments: []Argument{
			{Name: "operation", Type: "oneof", Arguments: []Argument{word("CUT"), word("READ"), word("KEEP"), word("CLOSE"), word("END"), word("RECORD")}},
			{Name: "argument", Type: "string", Multiple: true},
		},
	},
	{
		Name: "quord.store", Summary: "Stores a part of a key from a backup.",
		Since: "0.1.0", Complexity: "O(N) where N is the size of the part.", Format: format.Backups.Since,
		Arity: -4, Flags: Write | DenyOOM | NoScript | NoMulti | StaysAtTablet, First: 1, Last: 1, Step: 1, KeyFlags: "OW update", Categories: KeyspaceCategory | DangerousCategory,
		Arguments: []Argument{keyArg, {Name: "time", Type: "integer"}, {Name: "piece", Type: "string", Multiple: true}},
		Scope:     OneRecord, Eval: evalQuordStore,
	},
}

// internalBackupCommands are the requests of a backup to tablets.
var internalBackupCommands = []Spec{
	{
		Name: "_cut", Summary: "Takes a step of the cut for a backup.", Since: "0.1.0", Complexity: constant, Format: format.Backups.Since,
		Arity: 2, Flags: ReadOnly | Internal, Scope: OneRecord, Eval: evalCut,
	},
	{
		Name: "_parts", Summary: "Returns a cursor and the next parts of the tablet's keys.", Since: "0.1.0", Format: format.Backups.Since,
		Complexity: "O(N) where N is the size of a page.", Arity: 3, Flags: ReadOnly | Internal, Scope: SeveralRecords, Eval: evalParts,
	},
}
