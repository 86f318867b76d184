package command

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

var (
	prefixArg = eval.Argument{Name: "prefix", Type: "key"}
	writerArg = eval.Argument{Name: "writer", Type: "string"}
)

// ledgerCommands are those on ledgers. Public keys, hashes and signatures are bytes, without an encoding.
var ledgerCommands = []eval.Spec{
	{
		Name: "quord.append", Summary: "Appends a signed version of a key to its ledger, and returns the number of its leaf.",
		Since: "0.1.0", Complexity: "O(log N) where N is the number of leaves.", Format: format.Ledgers.Since,
		Arity: 6, Flags: eval.Write | eval.DenyOOM | eval.NoScript | eval.NoMulti | eval.StaysAtTablet, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []eval.Argument{eval.KeyArg, eval.ValueArg, writerArg, {Name: "previous", Type: "string"}, {Name: "signature", Type: "string"}},
		Scope:     eval.OneRecord, Eval: onLedger(evalAppendVersion),
	},
	{
		Name: "quord.history", Summary: "Returns the id of a key's ledger, and the leaves of its versions, the latest one first.",
		Since: "0.1.0", Complexity: "O(COUNT)", Format: format.Ledgers.Since,
		Arity: -2, Flags: eval.ReadOnly | eval.NoScript | eval.NoMulti | eval.NeedsReplica | eval.StaysAtTablet, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{
			eval.KeyArg, eval.Optional(eval.After("FROM", eval.Argument{Name: "leaf", Type: "integer"})), eval.Optional(eval.After("COUNT", eval.Argument{Name: "count", Type: "integer"})),
			eval.Optional(eval.Word("WITHVALUES")),
		},
		Scope: eval.OneRecord, Eval: onLedger(evalHistory),
	},
	{
		Name: "quord.receipt", Summary: "Returns the receipt for a version of a key in a ledger, as JSON.",
		Since: "0.1.0", Complexity: "O(log N) where N is the number of leaves.", Format: format.Ledgers.Since,
		Arity: -2, Flags: eval.ReadOnly | eval.NoScript | eval.NoMulti, First: 1, Last: 1, Step: 1, KeyFlags: "RO access", Where: eval.Cluster,
		Arguments: []eval.Argument{eval.KeyArg, eval.Optional(eval.After("LEAF", eval.Argument{Name: "leaf", Type: "integer"})), eval.Optional(eval.After("SINCE", eval.Argument{Name: "size", Type: "integer"}))},
	},
	{
		Name: "quord.ledger", Summary: "Lists the ledgers, adds one, or returns the file with which receipts are verified.",
		Since: "0.1.0", Complexity: "O(N) where N is the number of members; to add one, that of the keys.", Format: format.Ledgers.Since,
		Arity: -2, Flags: operator | eval.NoMulti, Where: eval.Cluster,
		Arguments: []eval.Argument{
			{Name: "operation", Type: "oneof", Arguments: []eval.Argument{eval.Word("LIST"), eval.Word("ADD"), eval.Word("TRUST")}},
			{Name: "argument", Type: "string", Optional: true, Multiple: true},
		},
	},
	{
		Name: "quord.writer", Summary: "Allows or revokes a writer of a ledger, and returns 1 if that is a change.",
		Since: "0.1.0", Complexity: "O(log N) where N is the number of leaves.", Format: format.Ledgers.Since,
		Arity: 4, Flags: eval.Write | eval.Admin | eval.NoScript | eval.NoMulti | eval.StaysAtTablet, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []eval.Argument{prefixArg, {Name: "operation", Type: "oneof", Arguments: []eval.Argument{eval.Word("ALLOW"), eval.Word("REVOKE")}}, writerArg},
		Scope:     eval.OneRecord, Eval: onLedger(evalWriter),
	},
	{
		Name: "quord.leaf", Summary: "Appends a leaf from a backup to its ledger.",
		Since: "0.1.0", Complexity: "O(log N) where N is the number of leaves.", Format: format.Ledgers.Since,
		Arity: 4, Flags: eval.Write | eval.DenyOOM | eval.Admin | eval.NoScript | eval.NoMulti | eval.StaysAtTablet, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []eval.Argument{prefixArg, {Name: "leaf", Type: "string"}, eval.ValueArg},
		Scope:     eval.OneRecord, Eval: onLedger(evalLoadLeaf),
	},
}

// internalLedgerCommands are the requests of a node to the tablet of a ledger.
var internalLedgerCommands = []eval.Spec{
	internalOnLedger("_proof", 4, "Returns the receipt for a version, without signatures.", evalProof),
	internalOnLedger("_root", 3, "Returns what a replica signs for the first leaves of a ledger.", evalRoot),
	internalOnLedger("_writers", 2, "Returns the number of a ledger's leaves, and its writers.", evalWriters),
}

func internalOnLedger(name string, arity int, summary string, evaluate ledgerEval) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: "0.1.0", Complexity: "O(log N) where N is the number of leaves.", Format: format.Ledgers.Since,
		Arity: arity, Flags: eval.ReadOnly | eval.Internal, First: 1, Last: 1, Step: 1, KeyFlags: "RO", Scope: eval.OneRecord, Eval: onLedger(evaluate),
	}
}
