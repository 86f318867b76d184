package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// split splits a tablet through a node.
func (w *world) split(n *sim.Machine, t uint32) admin.Split {
	w.t.Helper()
	out, err := w.trySplit(n, t)
	if err != nil {
		w.t.Fatal(err)
	}
	return out
}

// trySplit is like split, and returns the error that the operator sees.
func (w *world) trySplit(n *sim.Machine, t uint32) (out admin.Split, err error) {
	w.t.Helper()
	ended := false
	n.Do(func(c *core.Core) {
		c.Split(t, false, func(s admin.Split, e error) { out, err, ended = s, e, true })
	})
	w.until(20*time.Second, fmt.Sprintf("the end of the split of tablet %d", t), func() bool { return ended })
	return out, err
}

// A cluster that begins with one tablet splits it while clients write, and no client notices: no request fails, no write is
// lost or applied twice, and none takes longer than usual.
func TestSplitsUnderLoad(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newCluster(t, sim.Config{Seed: 900 + seed, Tablets: 1}, 4)
		load := w.Load()
		w.run(2 * time.Second)
		for _, tab := range []uint32{0, 8192, 0, 4096} {
			s := w.split(w.nodes[w.rng.IntN(4)], tab)
			if s.Tablet != int(tab) {
				t.Errorf("%+v", s)
			}
			w.run(time.Second)
		}
		w.settled(time.Minute)
		load.Stop()
		load.Check()
		if load.Refused+load.Uncertain > 0 || load.Longest > 100*time.Millisecond {
			t.Errorf("seed %d: %d requests were refused, %d uncertain; the longest took %v", seed, load.Refused, load.Uncertain, load.Longest)
		}
		t.Logf("longest %v, %d ok, direct", load.Longest, load.OK)
		if got := w.nodes[0].Core().RingInfo().Tablets; got != 5 {
			t.Errorf("seed %d: %d tablets, want 5", seed, got)
		}
	}
}

// A split would break a program that uses keys of several slots together. The dry run warns of it, also after a change of the
// leader, and whether the program writes or reads.
func TestASplitWarnsOfCrossSlotCommands(t *testing.T) {
	for _, use := range [][]string{{"RENAME", "a", "b"}, {"LCS", "a", "b"}} {
		w := newCluster(t, sim.Config{Seed: 950, Tablets: 1}, 3)
		dry := func(n *sim.Machine) (out admin.Split) {
			ended := false
			n.Do(func(c *core.Core) {
				c.Split(0, true, func(s admin.Split, err error) { out, ended = s, err == nil })
			})
			w.until(10*time.Second, "the end of the dry run", func() bool { return ended })
			return out
		}
		w.must(w.nodes[0], "SET", "a", "1")
		w.must(w.nodes[1], "MGET", "a", "b")
		if s := dry(w.nodes[2]); s.CrossSlot {
			t.Errorf("before %s: %s", use[0], s.Answer)
		}
		for range 3 {
			w.must(w.Leader(0), "SET", "a", "1")
			w.must(w.Leader(0), use...)
		}
		if s := dry(w.nodes[2]); !s.CrossSlot {
			t.Errorf("after %s: %s", use[0], s.Answer)
		}
		w.run(time.Second)
		old := w.Leader(0)
		old.Kill()
		w.until(10*time.Second, "another leader", func() bool { l := w.Leader(0); return l != nil && l != old })
		if s := dry(w.Leader(0)); !s.CrossSlot {
			t.Errorf("%s, after a change of the leader: %s", use[0], s.Answer)
		}
	}
}

// lowerKey and upperKey are keys in the two halves of the slots.
var lowerKey, upperKey = keyIn(slot.Range{End: slot.Count / 2}), keyIn(slot.Range{First: slot.Count / 2, End: slot.Count})

func keyIn(slots slot.Range) string {
	for i := 0; ; i++ {
		k := fmt.Sprint("k", i)
		if slots.Contains(slot.Of([]byte(k))) {
			return k
		}
	}
}

// The nodes continue the numbers of their writes in the new tablet. If the numbers began at 1 again, the tablet would take new writes
// for repeated ones, answer them with old results, and not execute them.
func TestWritesAfterASplitAreNoRepetitions(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 960, Tablets: 1}, 3)
	for i := range 5 {
		w.must(w.nodes[0], "SET", upperKey, fmt.Sprint("before ", i))
	}
	w.split(w.nodes[1], 0)
	for i := range 5 {
		value := fmt.Sprint("after ", i)
		w.must(w.nodes[0], "SET", upperKey, value)
		if got := w.must(w.nodes[2], "GET", upperKey); !strings.Contains(got, value) {
			t.Fatalf("GET answers %q after %q was written", got, value)
		}
	}
}

// The log of the new tablet continues at the position of the split. Versions of keys are positions, so they would repeat if the log
// began at 1. A client that watches a key would then not notice that another one has changed it.
func TestVersionsDoNotRepeatAfterASplit(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 961, Tablets: 1}, 3)
	seen := map[string]bool{}
	write := func() {
		w.must(w.nodes[0], "SET", upperKey, "x")
		version := w.must(w.nodes[0], "_versions", upperKey)
		if seen[version] {
			t.Fatalf("two writes have the version %q", version)
		}
		seen[version] = true
	}
	for range 30 {
		write()
	}
	w.split(w.nodes[1], 0)
	for range 60 {
		write()
	}
}

// RENAME leaves the elements of a large collection in the slot of the old key. They are moved before a split, while clients use the
// collection. Otherwise such a tablet could never be split, or the split would cut the collection off from its elements.
func TestASplitMovesRenamedCollections(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 962, Tablets: 1}, 3)
	const fields = 3000
	args := []string{"HSET", lowerKey}
	for i := range fields {
		args = append(args, fmt.Sprint("field ", i), strings.Repeat("x", 300))
	}
	w.must(w.nodes[0], args...)
	w.must(w.nodes[0], "RENAME", lowerKey, upperKey)
	load := w.Load()
	w.split(w.nodes[1], 0)
	load.Stop()
	load.Check()
	if got := w.must(w.nodes[2], "HLEN", upperKey); got != fmt.Sprintf(":%d\r\n", fields) {
		t.Errorf("HLEN answers %q", got)
	}
	if got := w.must(w.nodes[2], "HVALS", upperKey); strings.Count(got, "x") != 300*fields {
		t.Errorf("%d bytes of values are left", strings.Count(got, "x"))
	}
	w.must(w.nodes[0], "DEL", upperKey)
}

// An operator learns why a tablet cannot be split, instead of waiting forever.
func TestASplitThatFailsTellsWhy(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 963, Tablets: 1}, 3)
	var replace [][]string
	for i := range 5 {
		k := fmt.Sprint("{k}", i)
		w.must(w.nodes[0], "SET", k, strings.Repeat("x", sim.MaxValue-100))
		replace = append(replace, []string{"SET", k, "short", "GET"})
	}
	w.answered(5*time.Second, w.nodes[0].AskAll(nil, replace)) // the tablet keeps the reply, because the node could repeat the write
	_, err := w.trySplit(w.nodes[1], 0)
	if err == nil || !strings.Contains(err.Error(), "tablet 0 was not split: more than 4 MiB") {
		t.Errorf("the split ended with %v", err)
	}
	w.must(w.nodes[0], "SET", "k", "x")
	w.split(w.nodes[1], 0)
}

// A node applies a split late. Meanwhile, the new tablet has removed its replica from the node and added another one there, whose leader
// already sends appends. The node must not stop because of them.
func TestASplitMeetsAMessageForALaterReplica(t *testing.T) {
	const upper, later, appendType = 8192, 99, 3
	w := newCluster(t, sim.Config{Seed: 951, Tablets: 1}, 3)
	f := w.Follower(0)
	w.nodes[0].Do(func(c *core.Core) { c.Split(0, false, func(admin.Split, error) {}) })
	for end := w.Now() + 5*time.Second; !f.Core().Replica(0).Splitting(); w.run(10 * time.Microsecond) {
		if w.Now() > end {
			t.Fatal("the follower has not got the split")
		}
	}
	out := wire.NewOutbox()
	out.Raft(f.Node(), upper, false, []byte{appendType, 0, 1, later, 9, 0, 0, 0, 0, 0, 0})
	out.BeforeSync(func(_ ident.NodeID, frame []byte) {
		f.Do(func(c *core.Core) {
			if err := c.Receive(w.Leader(0).Node(), frame); err != nil {
				t.Fatal(err)
			}
		})
	})
	w.settled(time.Minute)
}

// A node is down during a split, and returns after another one has died. A majority is up again, so clients can use both halves, although
// the returned node has never had a replica of the new tablet.
func TestAMissedSplitNeedsOnlyAMajority(t *testing.T) {
	w := newRing(t, 498, 3)
	leader := w.Leader(0)
	others := slices.DeleteFunc(slices.Clone(w.nodes), func(n *sim.Machine) bool { return n == leader })
	others[0].Kill()
	w.run(time.Second)
	w.split(leader, 0)
	lower, upper := keyIn(slot.Range{End: tabletSlots / 2}), keyIn(slot.Range{First: tabletSlots / 2, End: tabletSlots})
	for range 1000 {
		w.must(leader, "SET", lower, "x") // the log of the split is truncated
	}
	w.must(leader, "SET", upper, "x")
	leader.Kill()
	w.run(time.Second)
	others[0].Start()
	w.run(10 * time.Second)
	for _, k := range []string{lower, upper} {
		if got := w.must(others[1], "GET", k); got != "$1\r\nx\r\n" {
			t.Errorf("GET %s: %q", k, got)
		}
	}
}

// The leader dies while it sends the new tablet to a node that has missed the split. The node asks another one at once.
func TestAMissedSplitIsSentByAnother(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 499, Tablets: 1, Adjust: func(_ *sim.Machine, cfg *core.Config) { cfg.MinFree = testMinFree }}, 3)
	leader, missed := w.Leader(0), w.Follower(0)
	lower, upper := keyIn(slot.Range{End: slot.Count / 2}), keyIn(slot.Range{First: slot.Count / 2, End: slot.Count})
	for i := range 20 {
		w.must(leader, "SET", fmt.Sprintf("{%s}%d", upper, i), strings.Repeat("v", 1<<20))
	}
	missed.Kill()
	w.run(time.Second)
	w.split(leader, 0)
	for range 1000 {
		w.must(leader, "SET", lower, "x") // the log of the split is truncated
	}
	w.must(leader, "SET", upper, "x")
	missed.Start()
	setDiskFree(missed, testMinFree/2)
	w.run(10 * time.Second) // the ring recovers, and the node declines snapshots
	setDiskFree(missed, 2*testMinFree)
	leader = w.Leader(slot.Count / 2)
	had := missed.Received()
	for missed.Received() < had+2<<20 {
		w.run(time.Millisecond)
	}
	leader.Kill()
	w.run(10 * time.Second)
	if got := w.must(missed, "GET", upper); got != "$1\r\nx\r\n" {
		t.Errorf("GET %s: %q", upper, got)
	}
}
