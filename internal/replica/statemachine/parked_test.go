package statemachine

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// writeOf returns a write of a node that has no other one under way.
func writeOf(node int, number uint64, args ...string) Entry {
	id := RequestID{Node: nodeID(node), Boot: 1, Number: number, Low: number}
	return Entry{Kind: Write, ID: id, Time: someTime, Commands: []request.Command{words(args...)}}
}

// manyWriters returns a tablet in which each of so many nodes has incremented n, to its own number.
func manyWriters(t *testing.T, nodes int) *part {
	p := newPart(t)
	p.state.slots = slot.All
	for node := 1; node <= nodes; node++ {
		p.apply(writeOf(node, 1, "INCR", "n"))
		if node%7 == 0 {
			p.flush()
		}
	}
	p.flush()
	return p
}

// mustRepeat fails unless the retries of the nodes of manyWriters get their first results.
func (p *part) mustRepeat(first, last int) {
	p.t.Helper()
	for node := first; node <= last; node++ {
		e := writeOf(node, 1, "INCR", "n")
		p.flush()
		if !p.applier.Knows(e.ID) {
			p.t.Fatalf("the tablet has forgotten the write of node %d", node)
		}
		if r := p.apply(e); len(r.Replies) != 1 || string(r.Replies[0]) != fmt.Sprintf(":%d\r\n", node) {
			p.t.Fatalf("the retry of node %d ends with %v, %q", node, r.Outcome, r.Replies)
		}
	}
}

func TestNoRetryOfAThousandNodesIsAppliedTwice(t *testing.T) {
	p := manyWriters(t, 1000)
	head, partition := codec.NewReader(p.state.Append(nil)), codec.NewReader(p.state.AppendPartition(nil))
	p.state.Decode(&head) // as after a restart
	p.state.DecodePartition(&partition)
	p.resume()
	p.mustRepeat(1, 1000)
	if p.flush(); p.applier.Knows(writeOf(1, 2, "INCR", "n").ID) || p.applier.Knows(writeOf(1001, 1, "INCR", "n").ID) {
		t.Error("the tablet knows a write that it has not seen")
	}
	if r := p.apply(writeOf(1, 2, "INCR", "n")); string(r.Replies[0]) != ":1001\r\n" {
		t.Errorf("the next write gets %q", r.Replies)
	}
}

func TestFormat1DropsTheOldestOf257Writers(t *testing.T) {
	p := newPart(t)
	p.state.raised = 0
	for node := range maxSessions + 1 {
		p.apply(writeOf(node, 1, "INCR", "n"))
	}
	if p.flush(); p.applier.Knows(writeOf(0, 1, "INCR", "n").ID) || !p.applier.Knows(writeOf(1, 1, "INCR", "n").ID) || p.state.dedup.parked != 0 {
		t.Errorf("%d sessions in the head and %d in the store", len(p.state.dedup.sessions), p.state.dedup.parked)
	}
}

func TestAWriteCostsTheSameWithAnyNumberOfWriters(t *testing.T) {
	cost := func(nodes int) (changes, bytes int) {
		p := manyWriters(t, nodes)
		p.apply(writeOf(1, 2, "SET", "k", "v"))
		return p.applier.PendingChanges(), p.applier.PendingBytes() + len(p.state.Append(nil))
	}
	fewChanges, fewBytes := cost(200)
	if changes, bytes := cost(4000); changes != fewChanges || bytes > fewBytes+2*headSessions { // numbers have more digits
		t.Errorf("a write makes %d changes of %d bytes with 4,000 writers, and %d of %d with 200", changes, bytes, fewChanges, fewBytes)
	}
}

func TestBothHalvesOfASplitAnswerAllWriters(t *testing.T) {
	p := manyWriters(t, 300)
	p.prepare()
	upper := p.split(p.count())
	p.mustRepeat(1, 300)
	upper.mustRepeat(1, 300)
}

func TestARecoveredPartAnswersAllWriters(t *testing.T) {
	p := manyWriters(t, 300)
	_, half := slot.All.Halves()
	state, copies, err := p.state.Part(p.store, 0, half.Tablet(), half)
	if err == nil {
		_, err = p.store.Apply(&kv.Write{State: copies}, false)
	}
	if err != nil {
		t.Fatal(err)
	}
	p.tablet, p.state = half.Tablet(), state
	p.resume()
	p.mustRepeat(1, 300)
}

// Idle nodes never confirm their last results. The new half gets the newest ones, and refuses the retries of the others.
func TestResultsOfIdleWritersDoNotPreventASplit(t *testing.T) {
	const nodes = 300
	p, value := newPart(t), strings.Repeat("x", 32<<10)
	swap := func(node int) Entry { return writeOf(node, 1, "GETSET", "k", fmt.Sprint(value, node)) }
	for node := range nodes {
		p.apply(swap(node))
	}
	p.prepare()
	upper := p.split(p.count())
	if upper == nil {
		t.Fatal("the tablet was not split")
	}
	if r := upper.apply(swap(nodes - 2*headSessions)); r.Outcome != request.Done || !strings.HasSuffix(string(r.Replies[0]), fmt.Sprint(nodes-2*headSessions-1, "\r\n")) {
		t.Errorf("a recent retry ends with %v", r.Outcome)
	}
	if r := upper.apply(swap(1)); r.Outcome != request.Forgotten {
		t.Errorf("an old retry ends with %v", r.Outcome)
	}
}

func TestParkedSessionsAreBounded(t *testing.T) {
	const nodes = 2*keptSessions + headSessions
	p := manyWriters(t, nodes)
	stored, err := parkedSessions(p.store.Scan, 0)
	if err != nil || len(stored) != keptSessions || p.state.dedup.parked != keptSessions {
		t.Fatalf("%d sessions are parked, and %d counted: %v", len(stored), p.state.dedup.parked, err)
	}
	p.mustRepeat(keptSessions+1, keptSessions+10)
}

// A replica with a damaged session is repaired. The only replica refuses the write, which may be a retry, and takes the next one.
func TestADamagedSessionAppliesNoRetry(t *testing.T) {
	damaged := func() *part {
		p := manyWriters(t, 100)
		if _, err := p.store.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: sessionKey(0, nodeID(1)), Value: []byte("damaged")}}}, false); err != nil {
			t.Fatal(err)
		}
		return p
	}
	p, retry := damaged(), writeOf(1, 1, "INCR", "n")
	if err := p.applier.FindCorruption(&retry); !errors.Is(err, kv.ErrCorrupt) {
		t.Errorf("the leader finds %v", err)
	}
	p.apply(retry)
	if _, err := p.applier.Flush(nil); !errors.Is(err, kv.ErrCorrupt) {
		t.Errorf("a replica ends with %v", err)
	}
	p = damaged()
	if r, err := p.applier.Apply(101, &retry, true); err != nil || r.Outcome != request.Forgotten || r.Corrupt != 1 {
		t.Errorf("the only replica answers %+v, %v", r, err)
	}
	p.flush()
	if r := p.apply(writeOf(1, 2, "INCR", "n")); string(r.Replies[0]) != ":101\r\n" {
		t.Errorf("the next write gets %q", r.Replies)
	}
}
