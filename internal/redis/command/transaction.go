package command

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/watch"
	"github.com/quorddb/quord/internal/redis/worklog"
)

// maxTransactionWork returns the bound for the work of a transaction, and of SORT (see View.Spend). Beyond it, they have no effect. All
// replicas must decide alike, so it is part of the log format.
func maxTransactionWork(v eval.View) int { return max(128<<20, v.Memory().Limit/2) }

// execute evaluates a transaction. The reply is an array with the replies of its commands, or null if a watched key has
// changed.
func execute(v eval.View, exec *eval.Command, out []byte) []byte {
	t, err := exec.Transaction()
	if t.WatchFormat() > v.Format() {
		err = eval.ErrTransaction
	}
	if err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	defer v.Select(v.Selected())
	switch judgeWatched(v, t.Watched) {
	case watch.Changed:
		return resp.AppendNullArray(out)
	case watch.Unknown:
		return resp.AppendError(out, ErrWatchUnknown)
	case watch.Elsewhere:
		v.Refuse(eval.Missing{Key: []byte{}}) // the session sends the transaction to the coordinator
		return resp.AppendError(out, errNoWatches)
	}
	undo, start, work := v.Savepoint(), len(out), transactionWork{view: v, spent: v.Spend(0)}
	out = slices.Grow(out, 8+8*len(t.Commands)) // enough for writes that reply OK
	out = resp.AppendArray(out, len(t.Commands))
	for _, c := range t.Commands {
		v.Select(c.Database)
		reply := len(out)
		out = evaluateInner(v, &c, out)
		if v.RESP3() && resp.IsNullArray(out[reply:]) {
			out = resp.AppendNull(out[:reply])
		}
		before := work.spent
		problem := work.add(c.Spec)
		if work.spent-before >= worklog.Least {
			noteWork(v, &c, work.spent-before)
		}
		if m := v.Memory(); len(out)-start > m.Reply {
			problem = m.Named(fmt.Sprintf("its replies take more than %d bytes", m.Reply))
		}
		if problem != "" {
			undo()
			return resp.AppendError(out[:start], "EXECABORT Transaction discarded because "+problem)
		}
	}
	return out
}

// noteWork lets the slow log name the slow command of a transaction.
func noteWork(v eval.View, c *eval.Command, work int) {
	if n, ok := v.(worklog.Noter); ok {
		n.NoteWork(&eval.Command{Args: c.Args}, work) // a copy, so that c stays on the stack
	}
}

func evaluateInner(v eval.View, c *eval.Command, out []byte) []byte {
	s := c.Spec.In(v.Format())
	switch {
	case s == nil:
		return appendUnknown(out, c.Args)
	case !s.CheckArity(len(c.Args)):
		return AppendWrongArity(out, s)
	}
	v.NextCommand()
	return evaluate(v, s, c.Args, out)
}

// evalVersions returns the versions of keys, for WATCH before format.RememberedDeletions.
func evalVersions(v eval.View, args [][]byte, out []byte) []byte {
	out = resp.AppendArray(out, len(args)-1)
	for _, key := range args[1:] {
		out = resp.AppendInt(out, int64(v.Version(key)))
	}
	return out
}
