package command

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// historyCommands return the recent changes of the cluster.
var historyCommands = []eval.Spec{{
	Name: "quord.changes", Summary: "Returns the transactions after a cursor, as commands, and the next cursor.",
	Since: "0.1.0", Complexity: "O(N+M) where N is the number of tablets, and M the size of the reply.", Format: format.History.Since,
	Arity: -2, Flags: operator | eval.NoMulti, Where: eval.Cluster, Databases: eval.AllDatabases,
	Arguments: []eval.Argument{
		{Name: "cursor", Type: "string"},
		eval.Optional(eval.After("BLOCK", eval.Argument{Name: "milliseconds", Type: "integer"})),
		eval.Optional(eval.After("MATCH", eval.Argument{Name: "pattern", Type: "pattern"})),
		eval.Optional(eval.Word("WITHCAUSES")),
	},
}}

// internalHistoryCommands are the requests of the feed to tablets.
var internalHistoryCommands = []eval.Spec{{
	Name: "_changes", Summary: "Returns the next records of the tablet's history.", Since: "0.1.0", Format: format.History.Since,
	Complexity: "O(N) where N is the size of a page.", Arity: 2, Flags: eval.ReadOnly | eval.Internal, Scope: eval.SeveralRecords, Eval: evalChanges,
}}

// Historian is a View with the history of its tablet.
type Historian interface {
	// Changes appends the reply to an encoded backlog.Query.
	Changes(query, out []byte) []byte
}

func evalChanges(v eval.View, args [][]byte, out []byte) []byte {
	if h, ok := v.(Historian); ok {
		return h.Changes(args[1], out)
	}
	return resp.AppendError(out, "ERR only a read of a tablet returns its history")
}

// Recorder records the effects of writes for the history.
type Recorder interface {
	// Record evaluates a write with a valid number of arguments, and appends its reply.
	Record(v eval.View, s *eval.Spec, args [][]byte, out []byte) []byte
}

// Recorded is a View whose writes may be recorded.
type Recorded interface {
	// Recorder returns nil while history is off.
	Recorder() Recorder
}

// evaluateRecorded is evaluate without the counts. Every write goes through it.
func evaluateRecorded(v eval.View, s *eval.Spec, args [][]byte, out []byte) []byte {
	if s.IsWrite() {
		if recorded, ok := v.(Recorded); ok {
			if r := recorded.Recorder(); r != nil {
				return r.Record(v, s, args, out)
			}
		}
	}
	return s.Evaluation()(v, args, out)
}
