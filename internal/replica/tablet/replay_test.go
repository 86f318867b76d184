package tablet

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// storedApplied returns the index in the head of a tablet.
func storedApplied(t *testing.T, store kv.Reader, tablet uint32) uint64 {
	t.Helper()
	b, err := store.Get(headKey(tablet))
	if err != nil {
		t.Fatalf("tablet %d has no head on disk: %v", tablet, err)
	}
	h, err := decodeHead(b)
	if err != nil {
		t.Fatal(err)
	}
	return h.applied.Index
}

// A power cut takes the changes of ordinary writes, although the disk was synced after them. Replay restores them without a leader.
func TestReplayRestoresTheState(t *testing.T) {
	for _, replicas := range []int{1, 3} {
		w := grown(t, 1, replicas, replicas)
		c := w.newClient(0)
		for i := 1; i <= 50; i++ {
			c.expect(fmt.Sprintf(":%d\r\n", i), "INCR", key("n"))
		}
		for _, n := range w.nodes {
			n.write(&kv.Write{})
			want := n.group.head.append(nil)
			cfg := n.config()
			cfg.Store = n.store.Durable()
			if storedApplied(t, cfg.Store, theTablet) >= n.group.Applied() {
				t.Fatal("the changes of ordinary writes are on disk")
			}
			n.must(cfg.Store.Groups(func(stored kv.Group) error {
				_, err := Replay(cfg, stored)
				return err
			}))
			if got, err := cfg.Store.Get(headKey(theTablet)); string(got) != string(want) {
				t.Errorf("node %d of %d has another head after the replay: %v", n.at, replicas, err)
			}
		}
	}
}

// A node must not apply gigabytes before its other tablets vote again. Only a tablet without other replicas is worth the wait.
func TestReplayEndsWithItsBudget(t *testing.T) {
	for _, replicas := range []int{1, 3} {
		w := grown(t, 1, replicas, replicas)
		c, n := w.newClient(0), w.nodes[0]
		for range 3 * maxUnapplied / longEntry {
			c.expect("+OK\r\n", "SET", key("k"), strings.Repeat("v", longEntry))
		}
		n.write(&kv.Write{})
		cfg := n.config()
		cfg.Store = n.store.Durable()
		before := storedApplied(t, cfg.Store, theTablet)
		n.must(cfg.Store.Groups(func(stored kv.Group) error {
			_, err := replay(cfg, stored, 1)
			return err
		}))
		if after, all := storedApplied(t, cfg.Store, theTablet), n.group.Applied(); after <= before || (after == all) != (replicas == 1) {
			t.Errorf("with %d replicas, the replay goes from entry %d to %d of %d", replicas, before, after, all)
		}
	}
}

// Only the known kinds of ordinary writes are left to the log, and only from format 2 on.
func TestWhichEntriesAreDerived(t *testing.T) {
	g := &Group{head: &head{state: statemachine.NewState(statemachine.SlotsOf(born(t, 1, 1).machine()), worldStart)}}
	ordinary := []statemachine.Kind{statemachine.Write, statemachine.Expiry, statemachine.Eviction, statemachine.SetHistory}
	for _, f := range []format.Number{format.Oldest, format.Number(2)} {
		g.head.state.RaiseFormat(f)
		for kind := range statemachine.Kind(28) { // 29 begins an entry with Info, 28 and 30 one with Publishing, and 31 one with Keyspaces
			want := f == format.Number(2) && slices.Contains(ordinary, kind)
			entries := []statemachine.Entry{{Kind: kind}, {Kind: kind, Full: true}, {Kind: kind, ScriptLimit: 7}, {Kind: kind, Memory: 7}}
			if kind == statemachine.Write || kind == statemachine.Eviction {
				entries = append(entries, statemachine.Entry{Kind: kind, Keyspaces: &quota.Marks{}})
			}
			if kind == statemachine.Write {
				entries = append(entries, statemachine.Entry{Kind: kind, Publishing: statemachine.Publishing{Receivers: statemachine.Receivers{1: 1}}})
				entries = append(entries, statemachine.Entry{Kind: kind, Publishing: statemachine.Publishing{Counted: command.GivenCounted}})
				entries = append(entries, statemachine.Entry{Kind: kind, Info: &command.InfoSettings{MaxMemory: 1}})
			}
			for _, e := range entries {
				data := e.Encode()
				if g.derives(newEntry(1, 1, pb.EntryNormal, data)) != want || g.derives(newEntry(1, 1, pb.EntryConfChangeV2, data)) {
					t.Errorf("format %d, kind %d: want derived = %v", f, kind, want)
				}
			}
		}
	}
}

// No power cut takes back a split, which would reset the log and the vote of the new tablet. So the writes before it are on disk too.
func TestASplitIsOnDiskWithAllBefore(t *testing.T) {
	w, _, c := newSplitWorld(t, 1, 1, 1)
	n := w.nodes[0]
	w.keepSplitting()
	w.until("the upper half has a leader", w.isSplit)
	n.write(&kv.Write{})
	disk := n.store.Durable()
	if on := storedApplied(t, disk, theTablet); on < storedApplied(t, disk, upperTablet) {
		t.Fatalf("the head on disk is from before the split: %d", on)
	}
	for i := range 40 {
		if _, err := disk.Get(stored(fmt.Sprint(tags[i%2], i))); err != nil {
			t.Fatalf("a write from before the split is not on disk: %v", err)
		}
	}
	n.crashKeeping(nil)
	n.restart()
	mustHoldAll(w, c)
}

// The log on disk keeps the entries whose changes a power cut can take, although the replica has truncated them.
func TestNoLogIsTruncatedBeyondItsState(t *testing.T) {
	w := born(t, 1, 1)
	c, n := w.newClient(0), w.nodes[0]
	n.group.retention.truncateAt = 4
	for i := 1; i <= 30; i++ {
		c.expect(fmt.Sprintf(":%d\r\n", i), "INCR", key("n"))
	}
	n.write(&kv.Write{})
	disk := n.store.Durable()
	applied := storedApplied(t, disk, theTablet)
	if applied >= n.group.log.start.Index {
		t.Fatalf("the replica has not truncated its log beyond entry %d", applied)
	}
	if _, err := disk.Entries(theTablet, applied+1, applied+2, 0); err != nil {
		t.Errorf("the log on disk does not continue the state: %v", err)
	}
}
