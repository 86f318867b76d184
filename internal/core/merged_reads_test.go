package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// Reads that arrive together share a request to the leader, but none waits for the lock of another one.
func TestAReadDoesNotWaitForTheLockOfAnother(t *testing.T) {
	w := newRing(t, 4, 3)
	_, others := w.nodesOf(tabletSlots)
	n, locked := others[0], key(tabletSlots)
	free := "{" + locked + "}free"
	w.plain(n, "SET", free, "1")
	read := func() []*sim.Call {
		var reqs []*request.Request
		for _, k := range []string{locked, free} {
			slots := n.Core().Slots()
			reqs = append(reqs, &request.Request{
				Tablet: tabletSlots, TabletEnd: slots.Range(tabletSlots).End, Layout: slots.Layout().Number(), Commands: []request.Command{line("GET", k)},
			})
		}
		return n.SubmitTogether(reqs...)
	}
	calls := read()
	w.want("before the lock", w.reply(calls[0])+w.reply(calls[1]), "_\r\n"+bulk("1"))

	b := w.fetchByHand(n, tabletSlots)
	b.mustPrepare()
	w.want("the commit", b.commit(), ":1\r\n")
	calls = read()
	w.answered(100*time.Millisecond, calls[1])
	if w.Leader(tabletSlots).Core().Replica(tabletSlots).Locks() == nil {
		t.Error("the free key was read only after the end of the lock")
	}
	w.want("with the lock", w.reply(calls[0])+calls[1].Reply(), bulk("new")+bulk("1"))
}
