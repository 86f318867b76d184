package command

import "github.com/quorddb/quord/internal/base/format"

var (
	prefixArg = Argument{Name: "prefix", Type: "key"}
	writerArg = Argument{Name: "writer", Type: "string"}
)

// ledgerCommands are those on ledgers. Public keys, hashes and signatures are bytes, without an encoding.
var ledgerCommands = []Spec{
	{
		Name: "quord.append", Summary: "Appends a signed version of a key to its ledger, and returns the number of its leaf.",
		Since: "0.1.0", Complexity: "O(log N) where N is the number of leaves.", Format: format.Ledgers.Since,
		Arity: 6, Flags: Write | DenyOOM | NoScript | NoMulti | StaysAtTablet, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []Argument{keyArg, valueArg, writerArg, {Name: "previous", Type: "string"}, {Name: "signature", Type: "string"}},
		Scope:     OneRecord, Eval: onLedger(evalAppendVersion),
	},
	{
		Name: "quord.history", Summary: "Returns the id of a key's ledger, and the leaves of its versions, the latest one first.",
		Since: "0.1.0", Complexity: "O(COUNT)", Format: format.Ledgers.Since,
		Arity: -2, Flags: ReadOnly | NoScript | NoMulti | NeedsReplica | StaysAtTablet, First: 1, Last: 1, Step: 1, KeyFlags: "RO access",
		Arguments: []Argument{
			keyArg, optional(after("FROM", Argument{Name: "leaf", Type: "integer"})), optional(after("COUNT", Argument{Name: "count", Type: "integer"})),
			optional(word("WITHVALUES")),
		},
		Scope: OneRecord, Eval: onLedger(evalHistory),
	},
	{
		Name: "quord.receipt", Summary: "Returns the receipt for a version of a key in a ledger, as JSON.",
		Since: "0.1.0", Complexity: "O(log N) where N is the number of leaves.", Format: format.Ledgers.Since,
		Arity: -2, Flags: ReadOnly | NoScript | NoMulti, First: 1, Last: 1, Step: 1, KeyFlags: "RO access", Where: Cluster,
		Arguments: []Argument{keyArg, optional(after("LEAF", Argument{Name: "leaf", Type: "integer"})), optional(after("SINCE", Argument{Name: "size", Type: "integer"}))},
	},
	{
		Name: "quord.ledger", Summary: "Lists the ledgers, adds one, or returns the file with which receipts are verified.",
		Since: "0.1.0", Complexity: "O(N) where N is the number of members; to add one, that of the keys.", Format: format.Ledgers.Since,
		Arity: -2, Flags: operator | NoMulti, Where: Cluster,
		Arguments: []Argument{
			{Name: "operation", Type: "oneof", Arguments: []Argument{word("LIST"), word("ADD"), word("TRUST")}},
			{Name: "argument", Type: "string", Optional: true, Multiple: true},
		},
	},
	{
		Name: "quord.writer", Summary: "Allows or revokes a writer of a ledger, and returns 1 if that is a change.",
		Since: "0.1.0", Complexity: "O(log N) where N is the number of leaves.", Format: format.Ledgers.Since,
		Arity: 4, Flags: Write | Admin | NoScript | NoMulti | StaysAtTablet, First: 1, Last: 1, Step: 1, KeyFlags: "RW update",
		Arguments: []Argument{prefixArg, {Name: "operation", Type: "oneof", Arguments: []Argument{word("ALLOW"), word("REVOKE")}}, writerArg},
		Scope:     OneRecord, Eval: onLedger(evalWriter),
	},
	{
		Name: "quord.leaf", Summary: "Appends a leaf from a backup to its ledger.",
		Since: "0.1.0", Complexity: "O(log N) where N is the number of leaves.", Format: format.Ledgers.Since,
		Arity: 4, Flags: Write | DenyOOM | Admin | NoScript | NoMulti | StaysAtTablet, First: 1, Last: 1, Step: 1, KeyFlags: "RW insert",
		Arguments: []Argument{prefixArg, {Name: "leaf", Type: "string"}, valueArg},
		Scope:     OneRecord, Eval: onLedger(evalLoadLeaf),
	},
}

// internalLedgerCommands are the requests of a node to the tablet of a ledger.
var internalLedgerCommands = []Spec{
	internalOnLedger("_proof", 4, "Returns the receipt for a version, without signatures.", evalProof),
	internalOnLedger("_root", 3, "Returns what a replica signs for the first leaves of a ledger.", evalRoot),
	internalOnLedger("_writers", 2, "Returns the number of a ledger's leaves, and its writers.", evalWriters),
}

func internalOnLedger(name string, arity int, summary string, eval ledgerEval) Spec {
	return Spec{
		Name: name, Summary: summary, Since: "0.1.0", Complexity: "O(log N) where N is the number of leaves.", Format: format.Ledgers.Since,
		Arity: arity, Flags: ReadOnly | Internal, First: 1, Last: 1, Step: 1, KeyFlags: "RO", Scope: OneRecord, Eval: onLedger(eval),
	}
}
