package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/sim"
)

// byHand is a batch for which the test plays the coordinator. It sets one key to "new".
type byHand struct {
	*world
	via     *sim.Machine
	tablet  uint32
	key     string
	prepare txn.Prepare
}

// fetchByHand begins a batch. It reads the key and further ones without a reservation.
func (w *world) fetchByHand(via *sim.Machine, tab uint32, further ...string) *byHand {
	w.t.Helper()
	b := &byHand{world: w, via: via, tablet: tab, key: key(tab)}
	var f txn.Fetch
	for _, k := range append(further, b.key) {
		f.Wants = append(f.Wants, txn.Want{Key: txn.Key{Name: k}})
	}
	a, err := txn.DecodeAnswer([]byte(b.send(tab, txn.FetchCommand, f.Append(nil))))
	if err != nil {
		w.t.Fatal(err)
	}
	changes := txn.Changes{Time: a.Time, Keys: []txn.Change{{Key: txn.Key{Name: b.key}, Record: &record.Record{Kind: record.String, Value: []byte("new")}}}}
	id := txn.ID{Term: w.Leader(0).Core().Replica(0).Term(), Serial: a.Finished + 1}
	b.prepare = txn.Prepare{Batch: id, Basis: a.Basis, Time: a.Time, Changes: changes.Append(nil)}
	for i, found := range a.Found {
		present := found.Record != nil
		b.prepare.Checks = append(b.prepare.Checks, txn.Check{Key: f.Wants[i].Key, Present: present, Versioned: present, Version: found.Version})
	}
	return b
}

func (b *byHand) send(tab uint32, s *eval.Spec, message []byte) string {
	b.t.Helper()
	return b.reply(b.via.Submit(txn.NewRequest(tab, s, message, nil)))
}

func (b *byHand) prepared() bool {
	b.t.Helper()
	n, _ := txn.Number([]byte(b.send(b.tablet, txn.PrepareCommand, b.prepare.Append(nil))))
	return n > 0
}

func (b *byHand) mustPrepare() {
	b.t.Helper()
	if !b.prepared() {
		b.t.Fatal("the batch is refused")
	}
}

func (b *byHand) commit() string {
	b.t.Helper()
	c := statemachine.Commit{Batch: b.prepare.Batch, Tablets: []uint32{b.tablet}}
	return b.send(0, txn.CommitCommand, c.Append(nil))
}

func (b *byHand) finish(committed bool) {
	b.t.Helper()
	b.send(b.tablet, txn.FinishCommand, txn.Finish{Batch: b.prepare.Batch, Committed: committed}.Append(nil))
}

// Prepare refuses a batch if anything has changed that it has read.
func TestPrepareValidates(t *testing.T) {
	w := newRing(t, 1, 1)
	n, tab := w.nodes[0], uint32(tabletSlots)
	read := "{" + key(tab) + "}read"
	for _, c := range []struct {
		name              string
		before, meanwhile []string
		valid             bool
	}{
		{"nothing has changed", []string{"SET", read, "1"}, []string{"SET", read + "2", "1"}, true},
		{"a key that was only read", []string{"SET", read, "1"}, []string{"SET", read, "1"}, false},
		{"an absent key", []string{"DEL", read}, []string{"SET", read, "1"}, false},
		{"an absent key is absent again", []string{"DEL", read}, []string{"EVAL", "redis.call('set', KEYS[1], 1) redis.call('del', KEYS[1])", "1", read}, true},
		{"a key has expired", []string{"SET", read, "1", "PX", "15"}, []string{"SET", read + "2", "1"}, false},
	} {
		w.plain(n, c.before...)
		b := w.fetchByHand(n, tab, read)
		w.run(16 * time.Millisecond) // too short for a sweep
		w.plain(n, c.meanwhile...)
		if got := b.prepared(); got != c.valid {
			t.Errorf("%s: prepared: %t, want %t", c.name, got, c.valid)
		}
		b.finish(false)
	}
}

// A late copy of a Prepare must not lock keys again, and be applied a second time.
func TestPrepareAfterFinishIsRefused(t *testing.T) {
	w := newRing(t, 2, 1)
	b := w.fetchByHand(w.nodes[0], tabletSlots)
	b.finish(false)
	if b.prepared() {
		t.Error("the batch is prepared after its Finish")
	}
}

// A leader may have answered that the batch of an earlier term is aborted.
func TestCommitInALaterTermIsRefused(t *testing.T) {
	w := newRing(t, 3, 3)
	leader, others := w.nodesOf(0)
	b := w.fetchByHand(others[0], tabletSlots)
	b.mustPrepare()
	leader.Kill()
	w.want("the key", w.plain(others[0], "GET", b.key), "_\r\n")
	w.want("the commit", b.commit(), ":0\r\n")
}

// Reads, writes and scripts wait for a locked key, and then see the committed value. The participant finishes the batch by itself.
func TestLockedKeysWait(t *testing.T) {
	for name, c := range map[string]struct {
		level request.Level
		args  []string
		want  string
	}{
		"a read":         {args: []string{"GET", "KEY"}, want: bulk("new")},
		"a session read": {level: request.Level{Kind: request.Session}, args: []string{"GET", "KEY"}, want: bulk("new")},
		"a quorum read":  {level: request.Level{Kind: request.Quorum}, args: []string{"GET", "KEY"}, want: bulk("new")},
		"a write":        {args: []string{"APPEND", "KEY", "er"}, want: ":5\r\n"},
		"a script":       {args: []string{"EVAL", "return redis.call('append', ARGV[1], 'er')", "1", "{KEY}other", "KEY"}, want: ":5\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newRing(t, 4, 3)
			leader, others := w.nodesOf(tabletSlots)
			b := w.fetchByHand(others[0], tabletSlots)
			b.mustPrepare()
			w.want("the commit", b.commit(), ":1\r\n")
			for i := range c.args {
				c.args[i] = strings.ReplaceAll(c.args[i], "KEY", b.key)
			}
			w.want("another key", w.plain(leader, "SET", "{"+b.key+"}free", "1"), "+OK\r\n")
			if c.level.Kind == request.Leader {
				others[0] = leader
			}
			w.want(name, w.reply(direct(others[0], c.level, line(c.args...))), c.want)
		})
	}
}

// lonelyLock returns a world with one replica of each tablet. A batch is committed, its coordinator is dead, and a tablet still has its locks.
func lonelyLock(t *testing.T, seed uint64, before func(w *world, n *sim.Machine, key string)) (b *byHand, coordinator *sim.Machine) {
	t.Helper()
	w := newCluster(t, sim.Config{Seed: seed, Replicas: 1}, 2)
	coordinator = w.Leader(0)
	tab := uint32(0)
	for w.Leader(tab) == coordinator {
		tab += tabletSlots
	}
	before(w, w.Leader(tab), key(tab))
	b = w.fetchByHand(w.Leader(tab), tab)
	b.mustPrepare()
	w.want("the commit", b.commit(), ":1\r\n")
	coordinator.Kill()
	return b, coordinator
}

// A participant keeps its locks for as long as tablet 0 is silent, also over a restart. Its key does not expire meanwhile.
func TestAParticipantNeverDecidesAlone(t *testing.T) {
	b, coordinator := lonelyLock(t, 5, func(w *world, n *sim.Machine, key string) { w.plain(n, "SET", key, "old", "EX", "3") })
	b.run(5 * time.Second)
	b.via.Kill()
	b.via.Start()
	b.run(5 * time.Second)
	for _, args := range [][]string{{"GET", b.key}, {"SET", b.key, "other"}} {
		if got := b.plain(b.via, args...); !strings.HasPrefix(got, "-TRYAGAIN") {
			t.Errorf("%s of a locked key: %q, want TRYAGAIN", args[0], got)
		}
	}
	if keys := b.via.Core().Replica(b.tablet).Keys(); keys != 1 {
		t.Errorf("the tablet has %d keys, want the locked one", keys)
	}
	coordinator.Start()
	b.want("the key", b.plain(b.via, "GET", b.key), bulk("new"))
}

// Eviction skips a locked key, and a full cluster still finishes the batch.
func TestLockedKeysAreNotEvicted(t *testing.T) {
	w := newRing(t, 6, 1)
	n := w.nodes[0]
	w.plain(n, "SET", key(tabletSlots), "old")
	b := w.fetchByHand(n, tabletSlots)
	b.prepare.Batch.Serial = 1 << 50
	b.mustPrepare()
	w.want("the commit", b.commit(), ":1\r\n")
	w.change(n, registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{"maxmemory": "1", "maxmemory-policy": "allkeys-random"}}})
	g := n.Core().Replica(tabletSlots)
	n.Do(func(*core.Core) {
		if g.Room().Evict(n.Now().Mono, statemachine.KeyList{request.NewCommand([]byte(key(tabletSlots)))}, nil) == 0 {
			t.Error("no eviction is proposed")
		}
	})
	w.run(200 * time.Millisecond)
	if g.Locks() == nil || g.Keys() != 1 {
		t.Errorf("the tablet has %d keys and the locks %v, want one locked key", g.Keys(), g.Locks())
	}
	w.until(time.Second, "the end of the locks", func() bool { return g.Locks() == nil })
}

// A tablet is not split while it has locks: the upper half would lose them.
func TestASplitWaitsForLocks(t *testing.T) {
	b, coordinator := lonelyLock(t, 7, func(*world, *sim.Machine, string) {})
	g := b.via.Core().Replica(b.tablet)
	slots := g.Slots()
	b.via.Do(func(c *core.Core) { c.Split(b.tablet, false, func(admin.Split, error) {}) })
	b.run(3 * time.Second)
	if g.Slots() != slots {
		t.Fatal("the tablet was split with its locks")
	}
	coordinator.Start()
	b.until(10*time.Second, "the split", func() bool { return g.Slots() != slots })
	b.want("the key", b.plain(b.via, "GET", b.key), bulk("new"))
}

// A replica that gets its state in a snapshot has the locks and the changes.
func TestSnapshotsCarryLocks(t *testing.T) {
	b, coordinator := lonelyLock(t, 8, func(*world, *sim.Machine, string) {})
	g := b.via.Core().Replica(b.tablet)
	stored := 0
	for _, r := range statemachine.Ranges(b.tablet, statemachine.NewData(g.Slots())) {
		if err := b.via.Memory().Scan(r[0], r[1], func(_, value []byte) bool {
			stored += strings.Count(string(value), "new")
			return true
		}); err != nil {
			t.Fatal(err)
		}
	}
	b.want("the copies of the change in the ranges of a snapshot", fmt.Sprint(stored), "1")
	coordinator.Start()
}

// A leader of tablet 0 that is cut off does not know what its successor has committed.
func TestADeposedLeaderDecidesNothing(t *testing.T) {
	w := newRing(t, 9, 3)
	old, others := w.nodesOf(0)
	w.Split(old)
	w.want("a write", w.plain(others[0], "SET", key(0), "1"), "+OK\r\n")
	b := w.fetchByHand(others[0], tabletSlots)
	b.mustPrepare()
	w.want("the commit", b.commit(), ":1\r\n")
	b.via = old
	if got := b.send(0, txn.DecisionCommand, txn.Question{Batch: b.prepare.Batch, Tablet: b.tablet}.Append(nil)); got[0] != '-' {
		t.Errorf("the deposed leader answers %q", got)
	}
}

// The stored replies to a retry name a tablet of which the new coordinator has not heard. It still asks that one for its replicas.
func TestARetryNamesAnUnknownTablet(t *testing.T) {
	w := newRing(t, 10, 3)
	leader, others := w.nodesOf(0)
	const upper = tabletSlots + tabletSlots/2
	id := statemachine.RequestID{Node: others[0].Node(), Boot: 1 << 30, Number: 1, Low: 1}
	positions := txn.AppendPositions(nil, []txn.Position{{Tablet: upper, End: 2 * tabletSlots, Index: 1}})
	commit := statemachine.Commit{
		Batch:   txn.ID{Term: leader.Core().Replica(0).Term(), Serial: 1},
		Results: []statemachine.CommitResult{{ID: id, Replies: [][]byte{[]byte("+OK\r\n"), positions}}},
	}
	w.want("the commit", w.reply(leader.Submit(txn.NewRequest(0, txn.CommitCommand, commit.Append(nil), nil))), ":1\r\n")
	w.tell(leader, id.Node, &wire.Request{
		ID: 1, Known: request.Known{Layout: request.AnyLayout, Coordinated: true}, Write: true, Copies: 3, Boot: id.Boot, Number: 1, Low: 1,
		Commands: statemachine.AppendCommands(nil, []request.Command{line("MSET", "a", "1", "b", "2")}),
	})
	w.until(time.Second, "the coordinator knows the tablet", func() bool { return leader.Core().Slots().Tablet(upper) == upper })
}

// The first call of a script needs several requests. Between far nodes, it would time out if each of them waited for a batch.
func TestStoringAScriptDoesNotWaitForLockedKeys(t *testing.T) {
	w := newRing(t, 5, 3)
	leader, others := w.nodesOf(tabletSlots)
	b := w.fetchByHand(others[0], tabletSlots)
	b.mustPrepare()
	load := others[0].Submit(&request.Request{
		Tablet: tabletSlots, TabletEnd: slots.Range(tabletSlots).End, Write: true, Commands: []request.Command{request.NewCommand([]byte("_loadscript"), []byte("return 7"))},
	})
	digest := strings.Fields(w.reply(load))[1]
	if leader.Core().Replica(tabletSlots).Locks() == nil {
		t.Fatalf("the script was stored after %v, when the locks had ended", load.Took)
	}
	w.want("the commit", b.commit(), ":1\r\n")
	b.finish(true)
	w.want("the script", w.plain(leader, "EVALSHA", digest, "1", b.key), ":7\r\n")
	w.want("the key", w.plain(leader, "GET", b.key), bulk("new"))
}
