package command

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// rejectedCommands are those of `quord hints`.
var rejectedCommands = []eval.Spec{{
	Name: "quord.hints", Summary: "Lists or removes the hints of always-writable keyspaces that tablets have rejected.",
	Since: "0.1.0", Complexity: "O(N) where N is the number of tablets, or the size of a page.", Format: format.AlwaysWritable.Since,
	Arity: -2, Flags: operator | eval.NoMulti, Where: eval.Cluster,
	Arguments: []eval.Argument{
		{Name: "operation", Type: "oneof", Arguments: []eval.Argument{eval.Word("LIST"), eval.Word("DROP")}},
		{Name: "position", Type: "block", Optional: true, Arguments: []eval.Argument{{Name: "tablet", Type: "integer"}, {Name: "serial", Type: "integer"}}},
	},
}}

// hintCommands carry the messages about the hints of always-writable keyspaces, which package hint describes.
var hintCommands = []eval.Spec{
	aboutHints("_merge", eval.Write|eval.Merges, "Merges hints of one stream, and returns its mark."),
	aboutHints("_preview", eval.ReadOnly, "Returns the reply that a command would have after some hints."),
	aboutHints("_rejected", eval.ReadOnly, "Returns the next hints that the tablet has rejected."),
	aboutHints("_droprejected", eval.Write, "Removes the hints that the tablet has rejected, up to one of them."),
}

func aboutHints(name string, flags eval.Flags, summary string) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: "0.1.0", Complexity: "O(N) where N is the number of hints.", Format: format.AlwaysWritable.Since,
		Arity: 2, Flags: flags | eval.Internal, Scope: eval.SeveralRecords, Eval: evalAboutHints,
	}
}

// HintKeeper is the View of a tablet, which evaluates the messages about hints itself.
type HintKeeper interface {
	// AboutHints appends the reply to one of them.
	AboutHints(args [][]byte, out []byte) []byte
}

func evalAboutHints(v eval.View, args [][]byte, out []byte) []byte {
	if k, ok := v.(HintKeeper); ok {
		return k.AboutHints(args, out)
	}
	return resp.AppendError(out, "ERR only a tablet takes a message about hints")
}
