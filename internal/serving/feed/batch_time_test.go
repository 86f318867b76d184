package feed_test

import (
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// A batch is acknowledged, and an outage holds up its end. A restore to a time during the outage needs it. So it keeps its time, and no
// reply before it claims to be complete beyond that, also if the reply ends among the writes that have overtaken it.
func TestABatchThatAllTabletsFinishLate(t *testing.T) {
	s, id := newSource(t, slot.All), txn.ID{Term: 1, Serial: 1}
	share := backlog.Share{History: 7, Kind: backlog.Carrier, Commands: history.BeginCommand(nil, 0, "batch", 0)}
	changes := txn.Changes{Time: start, History: share.Append(nil)}
	prepare := txn.Prepare{Batch: id, Basis: txn.Basis{End: slot.Count}, Time: start, Changes: changes.Append(nil)}
	s.now = start + 5
	s.apply(statemachine.Write, txn.Commands(txn.PrepareCommand, prepare.Append(nil))...)
	s.now = start + 60_000
	for range 2 {
		s.do("set k " + string(make([]byte, 2<<20)))
	}
	s.apply(statemachine.Write, txn.Commands(txn.FinishCommand, txn.Finish{Batch: id, Committed: true}.Append(nil))...)
	s.do("del k")
	for range 2 {
		reply, err := s.read(nil)
		if err != nil || len(reply.Transactions) != 1 || reply.Transactions[0].Time != s.now || reply.Until != start+5 {
			t.Fatalf("a reply before the batch has %d transactions, and is complete for %d ms: %v", len(reply.Transactions), reply.Until-start, err)
		}
	}
	reply, err := s.read(nil)
	if all := reply.Transactions; err != nil || len(all) != 2 || all[0].Time != start+5 || all[1].Time != s.now || reply.Until != s.now {
		t.Errorf("the last reply is %+v, %v", reply, err)
	}
}
