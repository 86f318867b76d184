package tablet

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// newSplitWorld returns grown with a world for the upper half. Both halves have 20 keys with the value "before".
func newSplitWorld(t *testing.T, seed uint64, n, replicas int) (w, u *world, c *client) {
	t.Helper()
	w = grown(t, seed, n, replicas)
	u, c = w.addUpper(), w.newClient(0)
	for i := range 40 {
		c.expect("+OK\r\n", "SET", fmt.Sprint(tags[i%2], i), "before")
	}
	return w, u, c
}

// A split loses nothing, and the upper half has a leader after a few milliseconds: no client notices.
func TestSplit(t *testing.T) {
	for seed := range uint64(20) {
		w, u, c := newSplitWorld(t, seed, 3, 3)
		w.ordered = true
		w.keepSplitting()
		w.until("the split is proposed", w.nodes[0].group.Splitting)
		proposed := w.now
		w.until("the upper half has a leader", w.isSplit)
		if took := w.now - proposed; took > 20*time.Millisecond || u.leader().at != 0 {
			t.Errorf("seed %d: node %d leads the upper half after %v", seed, u.leader().at, took)
		}
		w.until("all replicas are split", func() bool {
			return !slices.ContainsFunc(u.nodes, func(n *node) bool { return n.group == nil || !n.group.Initialized() })
		})
		if took := w.now - proposed; took > 20*time.Millisecond {
			t.Errorf("seed %d: the last replica was split after %v", seed, took)
		}
		mustHoldAll(w, c)
	}
}

// mustHoldAll fails if one of the keys of newSplitWorld is lost, or the replicas differ.
func mustHoldAll(w *world, c *client) {
	w.Helper()
	for i := range 40 {
		c.expect("$6\r\nbefore\r\n", "GET", fmt.Sprint(tags[i%2], i))
		c.expect(":1\r\n", "INCR", fmt.Sprint(tags[i%2], "n", i))
	}
	for _, half := range w.worlds {
		half.mustAgree()
		if keys := half.leader().group.Keys(); keys != 40 {
			w.fatalf("tablet %d has %d keys", half.tablet, keys)
		}
	}
	w.mustOwnAll()
}

// The only replica of a tablet is split, too.
func TestALoneReplicaIsSplit(t *testing.T) {
	w, _, c := newSplitWorld(t, 1, 1, 1)
	w.until("it does without the library", func() bool { return w.nodes[0].group.fastPath.on })
	w.keepSplitting()
	w.until("the upper half has a leader", w.isSplit)
	w.nodes[0].crash()
	w.nodes[0].restart()
	mustHoldAll(w, c)
}

// A replica that is cut off during the split applies it later. Until then it must have no part in the new group: its old
// entries would change keys that the new group has changed since. If its leader no longer has the entries, a snapshot
// of the lower half replaces the whole tablet, even if the upper half has left this node.
func TestALaggingReplicaIsSplitLater(t *testing.T) {
	for _, truncated := range []bool{false, true} {
		w, u, c := newSplitWorld(t, 1, 4, 3)
		if truncated {
			w.truncateAt(5)
			u.truncateAt(5)
		}
		for i := range 20 {
			if i == 10 {
				w.isolate(2)
			}
			c.expect("+OK\r\n", "SET", fmt.Sprint(tags[1], i*2+1), "before")
		}
		w.keepSplitting()
		w.until("the upper half has a leader", w.isSplit)
		installed := w.installed + u.installed
		if truncated {
			u.targets = []int{0, 1, 3}
			u.until("the upper half has moved", u.settled)
		}
		for i := range 40 {
			c.expect(":6\r\n", "APPEND", fmt.Sprint(tags[1], "x"), strings.Repeat("x", 6))
			c.expect(":0\r\n", "DEL", fmt.Sprint(tags[0], "none", i))
			c.expect(":1\r\n", "DEL", fmt.Sprint(tags[1], "x"))
		}
		if !w.nodes[2].group.Slots().Contains(uint16(upperTablet)) {
			t.Fatal("the replica has heard of the split: the test checks nothing")
		}
		w.heal()
		mustHoldAll(w, c)
		if got := w.installed + u.installed - installed; truncated != (got == 2) {
			t.Errorf("truncated %t: %d snapshots were installed", truncated, got)
		}
	}
}

// A snapshot from before the split arrives at a node that has the upper half already. It would replace the keys of the
// upper half with old ones.
func TestASnapshotFromBeforeTheSplitIsRefused(t *testing.T) {
	w, u, c := newSplitWorld(t, 1, 4, 3)
	w.chunk = 100
	n := w.nodes[3]
	w.targets = []int{0, 1, 3}
	w.until("the new replica has a part of the snapshot", func() bool { return n.in != nil && n.in.stored > 2 })
	w.stall = func(to *node) bool { return to == n }
	w.keepSplitting()
	u.targets = w.targets
	w.until("the new node has the upper half", func() bool { return n.upper.group != nil && n.upper.group.Initialized() })
	w.stall = nil
	w.until("the tablet has its replicas", w.settled)
	u.until("the new tablet has its replicas", u.settled)
	if w.refused == 0 {
		t.Error("no snapshot was refused: the test checks nothing")
	}
	mustHoldAll(w, c)
}

// A split that meets a change of the membership has no effect. The new group would begin in the middle of this change,
// and could not end it.
func TestNoSplitDuringAChangeOfMembers(t *testing.T) {
	w, _, c := newSplitWorld(t, 1, 4, 3)
	l := w.nodes[0]
	l.do(l.stepSplit)
	w.pass(20 * time.Millisecond)
	w.targets = []int{0, 1, 3}
	w.until("a change is proposed", func() bool { return l.group.plan.epoch > l.group.Descriptor().Epoch })
	l.do(l.stepSplit)
	w.until("a split is proposed", l.group.Splitting)
	w.until("the split is applied", func() bool { return !l.group.Splitting() })
	if l.group.Slots() != statemachine.SlotsOf(w.machine()) {
		t.Fatal("the tablet was split")
	}
	w.until("the replicas are the targets", w.settled)
	w.keepSplitting()
	w.until("the upper half has a leader", w.isSplit)
	mustHoldAll(w, c)
}

// A replica applies the split a second time, because it was repaired with a snapshot from before the split. In the meantime
// the new tablet has removed its replica from this node. If that replica began anew, it could vote a second time.
func TestARemovedReplicaDoesNotReturnWithASplit(t *testing.T) {
	w, u, _ := newSplitWorld(t, 1, 1, 1)
	n := w.nodes[0]
	retired := binary.BigEndian.AppendUint64(nil, n.group.Replica())
	n.write(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: retiredKey(upperTablet), Value: retired}}})
	w.keepSplitting()
	w.until("the tablet is split", func() bool { return !n.group.Slots().Contains(uint16(upperTablet)) })
	w.pass(time.Second)
	if u.nodes[0].group != nil {
		t.Error("the removed replica is back")
	}
	w.mustOwnAll()
}
