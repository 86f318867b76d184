package core

import (
	"math"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/worklog"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// Work returns the latest commands that were much work, at this node or for its clients. Any goroutine may call it.
func (c *Core) Work() *worklog.Log { return &c.heavy.Long.Work }

// tellWork tells the asking node which commands of its request were much work.
func (w *remoteWaiter) tellWork() {
	entries := w.core.Work().AppendSince(nil, w.workBefore)
	if len(entries) == 0 {
		return
	}
	tell := func(e worklog.Entry) {
		w.core.out.Add(w.node, false, &wire.Work{Command: uint64(e.Command), Work: uint64(e.Work)})
	}
	if statemachine.IsStep(w.commands) { // the coordinator finds the commands of the share among them
		for _, e := range entries {
			tell(e)
		}
		return
	}
	for i := range w.commands {
		entries.Find(&w.commands[i], tell)
	}
}

func handleWork(c *Core, m *wire.Work) {
	c.Work().Add(worklog.Entry{Command: worklog.Hash(m.Command), Work: int64(min(m.Work, math.MaxInt64>>16))}) // sums do not overflow
}
