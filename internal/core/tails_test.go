package core_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/sim"
)

// keepHistory switches the history on, and waits until all tablets have followed.
func (w *world) keepHistory() {
	w.t.Helper()
	w.changeParameter(registry.HistoryParameter, "3600000")
	w.eventually(10*time.Second, func() string {
		for tab := range w.nodes[0].Core().Slots().Tablets() {
			if tablet.HistoryOf(w.Leader(tab).Core().Replica(tab)).ID == 0 {
				return fmt.Sprintf("tablet %d has no history", tab)
			}
		}
		return ""
	})
}

// nextIndexes returns the next log index of each tablet.
func (w *world) nextIndexes() map[uint32]uint64 {
	next := map[uint32]uint64{}
	for tab := range w.nodes[0].Core().Slots().Tablets() {
		next[tab] = w.Leader(tab).Core().Replica(tab).Applied() + 1
	}
	return next
}

// carried returns how many records of batches name a key, from some log indexes on. A record that is lost fails the test.
func (w *world) carried(from map[uint32]uint64, key string) (n int) {
	w.t.Helper()
	for tab, index := range from {
		leader := w.Leader(tab)
		q := backlog.Query{Tablet: tab, History: tablet.HistoryOf(leader.Core().Replica(tab)).ID, Index: index, Bytes: backlog.MaxPage}
		answer, _ := backlog.Answer(leader.Memory(), uint16(tab), 0, q.Command().Args[1], nil)
		page, err := backlog.ParsePage(answer)
		if err != nil {
			w.t.Fatalf("%q: %v", answer, err)
		}
		for _, r := range page.Records {
			if r.Kind == backlog.Lost {
				w.t.Fatalf("tablet %d has lost the record of entry %d", tab, r.Index)
			}
			if r.Kind == backlog.Carrier && bytes.Contains(r.Commands, []byte(key)) {
				n++
			}
		}
	}
	return n
}

// cutTail moves the record of the history and all that follows it out of the Prepare, and returns that.
func (b *byHand) cutTail() []byte {
	b.t.Helper()
	changes, err := txn.DecodeChanges(b.prepare.Changes)
	if err != nil {
		b.t.Fatal(err)
	}
	share := backlog.Share{History: tablet.HistoryOf(b.Leader(0).Core().Replica(0)).ID, Kind: backlog.Carrier, Commands: []byte("the commands")}
	var after []byte
	b.prepare.Changes, after = changes.AroundHistory()
	return append(codec.AppendBlob(nil, share.Append(nil)), after...)
}

// The coordinator dies after the Commit, which alone has the end of the carrier's changes. The carrier restarts too, and other tablets
// commit further batches. A backup has the write all the same, and so has the history.
func TestACarrierAsksForItsTail(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 41, Replicas: 1}, 2)
	w.keepHistory()
	coordinator, others := w.nodesOf(0)
	carrier, tab, from := others[0], uint32(0), w.nextIndexes()
	for w.Leader(tab) != carrier {
		tab += tabletSlots
	}
	b := w.fetchByHand(coordinator, tab)
	tail := b.cutTail()
	b.mustPrepare()
	carrier.Kill()
	for _, c := range []statemachine.Commit{
		{Batch: b.prepare.Batch, Tablets: []uint32{0, tab}, Carrier: tab, Tail: tail},
		{Batch: txn.ID{Term: b.prepare.Batch.Term, Serial: b.prepare.Batch.Serial + 1}, Tablets: []uint32{0}, Tail: []byte("another tail")},
	} {
		w.want("the commit", b.send(0, txn.CommitCommand, c.Append(nil)), ":1\r\n")
	}
	coordinator.Cut()
	carrier.Start()
	coordinator.Start()
	w.until(10*time.Second, "the leaders", func() bool { return w.Leader(0) != nil && w.Leader(tab) != nil })
	if values, _ := w.copyCut(carrier, 1, w.mustCut(carrier, 1)); values[b.key] != "new" {
		t.Fatalf("the committed write is lost: %v", values)
	}
	if n := w.carried(from, "the commands"); n != 1 {
		t.Errorf("the history has the batch %d times", n)
	}
}

// A replica of the last release takes a step with a tail for damage. So all others must, too.
func TestFormat6HasNoTails(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 42, Format: uint32(format.RecordsWithCommits.Since - 1)}, 1)
	b := w.fetchByHand(w.nodes[0], tabletSlots)
	tail := b.cutTail()
	b.mustPrepare()
	commit := statemachine.Commit{Batch: b.prepare.Batch, Tablets: []uint32{b.tablet}, Carrier: b.tablet, Tail: tail}
	for _, reply := range []string{
		b.send(0, txn.CommitCommand, commit.Append(nil)),
		b.send(b.tablet, txn.FinishCommand, txn.Finish{Batch: b.prepare.Batch, Committed: true, Tail: tail}.Append(nil)),
	} {
		if reply[0] != '-' {
			t.Errorf("format 6 has applied a step with a tail: %q", reply)
		}
	}
}

// A record reaches the history on each of its ways: with the Commit, in a second Prepare, and in a central batch while the format rises.
func TestTheWaysOfARecord(t *testing.T) {
	const with, without = 7, 6
	for name, c := range map[string]struct {
		coordinator, carrier format.Number
		bytes                int
		entries              uint64 // of the carrier
		tail                 bool
	}{
		"a short record":          {with, with, 1, 2, true},
		"a long record":           {with, with, txn.MaxTail, 3, false},
		"the earlier format":      {without, without, 1, 3, false},
		"a carrier that is later": {with, without, 1, 4, false}, // two Finishes abort attempts
	} {
		t.Run(name, func(t *testing.T) {
			w := newCluster(t, sim.Config{Seed: 43, Format: uint32(c.carrier)}, 1)
			w.keepHistory()
			n, a, b := w.nodes[0], key(tabletSlots), key(2*tabletSlots)
			n.Do(func(node *core.Core) { node.Replica(0).RaiseFormat(n.Now().Mono, c.coordinator) })
			w.plain(n, "SET", key(0), "1")
			from := w.nextIndexes()
			commands := []request.Command{line("MSET", a, strings.Repeat("v", c.bytes), b, "1")}
			for range 40 { // too many for a central batch
				commands = append(commands, line("SET", a, "last"))
			}
			w.want("the batch", w.reply(n.Coordinate(commands...)), "+OK\r\n")
			w.run(100 * time.Millisecond)
			g := n.Core().Replica(tabletSlots)
			if entries := g.Applied() + 1 - from[tabletSlots]; entries != c.entries || g.Locks() != nil {
				t.Fatalf("the carrier has %d entries and the locks %v, want %d and none", entries, g.Locks(), c.entries)
			}
			batch := txn.ID{Term: n.Core().Replica(0).Term(), Serial: g.Finished()}
			reply := w.reply(n.Submit(txn.NewRequest(0, txn.DecisionCommand, txn.Question{Batch: batch, Tablet: tabletSlots}.Append(nil), nil)))
			if decision, tail, _ := txn.Decision([]byte(reply)); decision != txn.Committed || (len(tail) > 0) != c.tail {
				t.Errorf("tablet 0 has the tail %.50q and the decision %d", tail, decision)
			}
			w.want("the key of the carrier", w.plain(n, "GET", a), bulk("last"))
			if records := w.carried(from, a); records != 1 {
				t.Errorf("the history has the batch %d times", records)
			}
		})
	}
}
