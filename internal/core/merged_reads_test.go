package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// getTogether submits a GET for each key of a tablet, as several clients would at the same time.
func getTogether(n *sim.Machine, tab uint32, keys ...string) []*sim.Call {
	var reqs []*request.Request
	for _, k := range keys {
		slots := n.Core().Slots()
		reqs = append(reqs, &request.Request{
			Tablet: tab, TabletEnd: slots.Range(tab).End, Layout: slots.Layout().Number(), Commands: []request.Command{line("GET", k)},
		})
	}
	return n.SubmitTogether(reqs...)
}

// Reads that arrive together share a request to the leader, but none waits for the lock of another one.
func TestAReadDoesNotWaitForTheLockOfAnother(t *testing.T) {
	w := newRing(t, 4, 3)
	_, others := w.nodesOf(tabletSlots)
	n, locked := others[0], key(tabletSlots)
	free := "{" + locked + "}free"
	w.plain(n, "SET", free, "1")
	calls := getTogether(n, tabletSlots, locked, free)
	w.want("before the lock", w.reply(calls[0])+w.reply(calls[1]), "_\r\n"+bulk("1"))

	b := w.fetchByHand(n, tabletSlots)
	b.mustPrepare()
	w.want("the commit", b.commit(), ":1\r\n")
	calls = getTogether(n, tabletSlots, locked, free)
	w.answered(100*time.Millisecond, calls[1])
	if w.Leader(tabletSlots).Core().Replica(tabletSlots).Locks() == nil {
		t.Error("the free key was read only after the end of the lock")
	}
	w.want("with the lock", w.reply(calls[0])+calls[1].Reply(), bulk("new")+bulk("1"))
}

// A large value is read alone, and so is every value while a leader may be of an earlier release.
func TestWhichReadsShareARequest(t *testing.T) {
	for _, c := range []struct {
		format uint32
		size   int
		sent   uint64
	}{{3, 100, 1}, {3, 300 << 10, 3}, {2, 100, 2}} {
		w := newCluster(t, sim.Config{Seed: 4, Format: c.format}, 3)
		_, others := w.nodesOf(tabletSlots)
		n, a, value := others[0], key(tabletSlots), strings.Repeat("v", c.size)
		w.plain(n, "SET", a, value)
		before := n.Core().Metrics().Sent
		calls := getTogether(n, tabletSlots, a, "{"+a+"}absent")
		if got := w.reply(calls[0]) + w.reply(calls[1]); got != bulk(value)+"_\r\n" {
			t.Errorf("with %+v, the replies are %.50q", c, got)
		}
		if sent := n.Core().Metrics().Sent - before; sent != c.sent {
			t.Errorf("with %+v, the reads have taken %d requests", c, sent)
		}
	}
}
