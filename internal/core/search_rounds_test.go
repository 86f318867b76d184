package core_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/serving/indexing"
	"github.com/quorddb/quord/internal/sim"
)

// With millions of documents, a walk would keep searches waiting for minutes.
func TestAFailoverAndASplitNeedNoWalk(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 1, Tablets: 1, Background: 30 * time.Millisecond}, 3)
	keys := numbered("k", 100)
	w.storeHashes(w.nodes[0], keys, "n", "1")
	w.mustRest()
	if w.indexed != 3*len(keys) {
		t.Fatalf("three replicas have read %d keys", w.indexed)
	}
	w.indexed = 0
	for range 2 {
		w.split(w.nodes[0], 0)
		w.mustFind("after a split", searchKeys(w.nodes[1], "*"), keys...)
	}
	leader, others := w.nodesOf(slot.Count / 2)
	leader.Kill()
	w.mustFind("after the failover", searchKeys(others[0], "*"), keys...)
	if w.mustRest(); w.indexed > 0 {
		t.Errorf("%d keys were read again", w.indexed)
	}
}

// A tablet is split twice, and so is its new half, while keys wait for a round. Each of them has to reach the replica that has it now.
func TestSplitsLoseNoPendingKey(t *testing.T) {
	for _, pending := range []int{0, 10} { // with 10, slots are missing instead
		w := newIndexed(t, sim.Config{Seed: 2, Tablets: 1, PendingKeys: pending}, 1)
		n, keys := w.nodes[0], numbered("k", 60)
		w.storeHashes(n, keys[:20], "n", "0")
		release := w.holdRound(n, keys[0])
		w.storeHashes(n, keys[:40], "n", "1")
		waiting := searchKeys(n, "@n:[0 0]")
		for _, tab := range []uint32{0, slot.Count / 2, 0} {
			w.split(n, tab)
		}
		w.storeHashes(n, keys[40:], "n", "1")
		release()
		w.mustFind("a search from before the splits", waiting)
		w.mustFind("after the splits", searchKeys(n, "@n:[1 1]"), keys...)
		w.mustRest()
	}
}

// A bulk load changes more keys than may be pending. A walk through their slots finds them, also the deleted ones.
func TestTooManyPendingKeysAreNotLost(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 3, Tablets: 1, PendingKeys: 8}, 1)
	n, keys := w.nodes[0], numbered("k", 100)
	w.storeHashes(n, keys, "n", "1")
	w.mustFind("after the load", searchKeys(n, "@n:[1 1]"), keys...)
	w.mustRest()
	w.indexed = 0
	w.client(n, "EVAL", "for i = 0, 9 do redis.call('del', 'k' .. i) redis.call('hset', 'k1' .. i, 'n', 2) end", "0")
	w.mustFind("after the script", searchKeys(n, "@n:[1 1]"), keys[20:]...)
	w.mustCount(n, 90)
	if w.indexed > 30 {
		t.Errorf("%d keys were read for 20 changes", w.indexed)
	}
}

// A new index takes long to build. Its own searches wait for it, and those of the others do not.
func TestANewIndexHoldsUpNoOther(t *testing.T) {
	const slow = 200 * time.Millisecond
	w := newSearchWorld(t, sim.Config{Seed: 4, Tablets: 1, PendingKeys: 16, Background: slow}, 1)
	n := w.nodes[0]
	w.define(n, "FT.CREATE all PREFIX 1 small SCHEMA n NUMERIC")
	w.storeHashes(n, numbered("large", 1200), "n", "1")
	w.storeHashes(n, []string{"small"}, "n", "1")
	w.mustRest()
	w.define(n, "FT.CREATE second PREFIX 1 large SCHEMA n NUMERIC")
	second, beside := n.Search("FT.SEARCH", "second", "*", "LIMIT", "0", "0"), 0
	for ; !second.Over(); beside++ {
		w.storeHashes(n, []string{"small"}, "n", fmt.Sprint(beside))
		s := searchKeys(n, fmt.Sprintf("@n:[%d %[1]d]", beside))
		if w.mustFind("beside the walk", s, "small"); s.Took > 4*slow {
			t.Fatalf("a search of the first index has taken %v", s.Took)
		}
	}
	if w.want("the new index", second.Reply, "*1\r\n:1200\r\n"); beside < 5 || second.Steps < 3 {
		t.Errorf("%d searches ran beside the walk, for which another one has asked %d times", beside, second.Steps)
	}
	w.mustRest()
}

// A replica is taken out of service during a round, while searches wait for it.
func TestSearchesOutliveTheirReplica(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 5, Tablets: 1, Replicas: 1}, 2)
	leader, other := w.Leader(0), w.nodes[0]
	if other == leader {
		other = w.nodes[1]
	}
	release := w.holdRound(leader, "k")
	s := searchKeys(other, "*")
	leader.Leave(func(error) {})
	w.mustFind("after the move of the replica", s, "k")
	release()
	w.mustRest()
}

// A round that never ends makes searches fail. They are neither partial, nor do they wait for ever.
func TestASearchWithoutProgressFails(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 6, Tablets: 2}, 1)
	n := w.nodes[0]
	release := w.holdRound(n, "k")
	w.mustFail("during the round", searchKeys(n, "*"), "TRYAGAIN the search has no complete result")
	w.mustFail("with a timeout", n.Search("FT.SEARCH", "all", "*", "TIMEOUT", "50"), "Timeout limit was reached")
	release()
	w.mustFind("after the round", searchKeys(n, "*"), "k")
	w.mustRest()
}

func storedIn0(key string) []byte { return record.AppendKey(nil, 0, slot.Of([]byte(key)), []byte(key)) }

// A search must not leave out a document that cannot be read.
func TestDamageFailsSearchesOfAnOnlyReplica(t *testing.T) {
	w := newSearchWorld(t, sim.Config{Seed: 7, Tablets: 1}, 1)
	n, keys := w.nodes[0], numbered("k", 10)
	w.storeHashes(n, keys, "n", "1")
	w.run(time.Second)
	w.flip(n, storedIn0(keys[0]), 77)
	w.define(n, createAll)
	w.mustFail("with damage", searchKeys(n, "*"), "SET replaces")
	w.run(11 * time.Second)
	w.mustFail("with damage, later", n.Search("FT.INFO", "all"), "SET replaces")
	w.want("SET", w.client(n, "SET", keys[0], "v"), "+OK\r\n")
	w.mustRest()
	w.mustFind("after SET", searchKeys(n, "*"), keys[1:]...)
}

// With other replicas, clients notice nothing of the damage, whether a round finds it or a search.
func TestDamageThatSearchFindsIsRepaired(t *testing.T) {
	w := newSearchWorld(t, sim.Config{Seed: 8, Tablets: 1}, 3)
	keys := numbered("k", 10)
	w.storeHashes(w.nodes[0], keys, "n", "1")
	w.run(time.Second)
	w.flip(w.Leader(0), storedIn0(keys[0]), 77)
	w.define(w.nodes[0], createAll)
	w.mustFind("with damage in the walk", searchKeys(w.nodes[0], "*"), keys...)
	w.repaired(30 * time.Second)
	w.settled(time.Minute)
	w.mustRest()
	w.flip(w.Leader(0), storedIn0(keys[1]), 77)
	if reply := w.result(w.nodes[0].Search("FT.SEARCH", "all", "*")); strings.Count(reply, bulk("n")+bulk("1")) != len(keys) {
		t.Errorf("with damage in a row, the search answers %.300q", reply)
	}
	w.repaired(30 * time.Second)
	w.mustRest()
}

// A recovery sets a tablet back to before the index was defined, and before its keys moved.
func TestASearchSettlesARecovery(t *testing.T) {
	d := newTwoDisks(t)
	t.Cleanup(d.Close)
	d.client(d.apart, append([]string{"DEL"}, d.keys...)...)
	d.storeHashes(d.apart, d.keys, "n", "1")
	before := d.copyDisk(d.apart)
	d.define(d.apart, createAll)
	d.move(jobsTogether)
	d.client(d.apart, append([]string{"DEL"}, d.keys[1:]...)...)
	d.recoverFrom(before)
	d.run(5 * time.Second)
	d.want("a stranded key", d.client(d.apart, "EXISTS", d.keys[1]), ":0\r\n")
	d.mustFind("with stranded keys", searchKeys(d.apart, "*"), d.keys[0])
	d.mustCount(d.together, 1)
	d.endOfSearch()
	d.mustFind("after the rescue", searchKeys(d.together, "*"), d.keys...)
	d.mustCount(d.apart, len(d.keys))
	d.mustRest()
}

// The same for a tablet of a running cluster, whose remaining replica has missed FT.ALTER.
func TestASearchSettlesARestartedTablet(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 9, Tablets: 8, ReplaceAfter: time.Hour}, 5)
	keys := numbered("k", 40)
	w.storeHashes(w.nodes[0], keys, "n", "1", "m", "2")
	w.run(time.Second)
	tab := w.nodes[0].Core().Slots().At(1).Tablet()
	holders := slices.DeleteFunc(w.Running(), func(n *sim.Machine) bool { return !n.Core().HasReplica(tab) })
	late, lost := holders[0], holders[1:]
	late.Kill()
	w.define(lost[0], "FT.ALTER all SCHEMA ADD m NUMERIC")
	w.run(time.Second)
	for _, n := range lost {
		n.Kill()
	}
	late.Join(w.Running()...)
	w.run(8 * time.Second)
	w.mustFail("without a tablet", searchKeys(late, "*"), "CLUSTERDOWN")
	w.Forget()
	for other := range late.Core().Slots().Tablets() {
		if holders := slices.DeleteFunc(w.Running(), func(n *sim.Machine) bool { return !n.Core().HasReplica(other) }); len(holders) == 1 {
			holders[0].Do(func(c *core.Core) { c.Remedies().RestartTablet(other, false, func(admin.Restart, error) {}) })
		}
	}
	w.until(20*time.Second, "the restart", func() bool { return w.Leader(tab) == late })
	w.mustFind("after the restart", searchKeys(late, "@m:[2 2]"), keys...)
}

// A round has no room for all the large documents that a step of a walk has found. The searches of other indexes do not wait for the rest.
func TestLargeDocumentsOfAWalkHoldUpNoOtherIndex(t *testing.T) {
	w := newSearchWorld(t, sim.Config{Seed: 1, Tablets: 1, Adjust: func(_ *sim.Machine, c *core.Config) { c.Indexing.Bytes = 1 << 20 }}, 1)
	n, keys := w.nodes[0], numbered("large", 12)
	w.define(n, "FT.CREATE all PREFIX 1 small SCHEMA n NUMERIC")
	for _, key := range keys {
		w.client(n, "HSET", key, "text", strings.Join(numbered(key+"word", 700), " "))
	}
	release := w.holdRound(n, "small")
	w.define(n, "FT.CREATE second PREFIX 1 large SCHEMA text TEXT")
	first, second := searchKeys(n, "*"), n.Search("FT.SEARCH", "second", "*", "LIMIT", "0", "0")
	w.run(100 * time.Millisecond)
	w.indexed = 0
	release()
	if w.mustFind("beside the walk", first, "small"); w.indexed > len(keys) {
		t.Errorf("the search has waited until the walk had read all its documents")
	}
	w.want("the new index", w.result(second), "*1\r\n:12\r\n")
	w.mustRest()
}

// The definitions turn out to be damaged while a round runs. The end of that round must not let the replica forget it.
func TestDamagedDefinitionsFailSearches(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 1, Tablets: 1}, 1)
	n := w.nodes[0]
	release := w.holdRound(n, "k")
	var stored []byte
	if err := n.Disk().Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		if statemachine.IsLibraryKey(key) && bytes.Contains(value, []byte("SCHEMA")) {
			stored = bytes.Clone(key)
		}
		return true
	}); err != nil {
		t.Fatal(err)
	}
	w.flip(n, stored, 77)
	const library = "#!lua name=lib\nredis.register_function('f', function() end)"
	w.want("a library, which lies beside the definitions", w.reply(n.ChangeTogether(line("_function", "load", library))), bulk("lib"))
	release()
	w.run(time.Millisecond)
	w.mustFail("with damaged definitions", searchKeys(n, "*"), "cannot be indexed")
}

// A batch that is prepared while a search waits for its round may lengthen the life of a key. Then the key has never expired.
func TestALockedKeyDoesNotExpireForASearch(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 2}, 1)
	n, k := w.nodes[0], key(tabletSlots)
	w.holding[n] = true
	w.storeHashes(n, []string{k}, "n", "1")
	w.until(time.Second, "a round", func() bool { return w.held[n] != nil })
	w.client(n, "PEXPIRE", k, "50")
	search := searchKeys(n, "*")
	w.run(5 * time.Millisecond)
	w.fetchByHand(n, tabletSlots).mustPrepare()
	w.run(60 * time.Millisecond)
	w.held[n]()
	w.mustFind("during the batch", search, k)
}

// Memory is checked between rounds. One large document that many indexes hold would take a node far beyond it within a single round.
func TestOneDocumentInManyIndexesStaysNearTheMemory(t *testing.T) {
	const memory = 1 << 20
	var peak int64
	w := newSearchWorld(t, sim.Config{Seed: 1, Tablets: 1, Adjust: func(_ *sim.Machine, c *core.Config) {
		c.Indexing.Bytes, c.Indexing.Uses = memory, func(bytes int64) { peak = max(peak, bytes) }
	}}, 1)
	n, names := w.nodes[0], numbered("index", 32)
	for _, name := range names {
		w.define(n, "FT.CREATE "+name+" SCHEMA text TEXT")
	}
	w.mustRest()
	w.client(n, "HSET", "large", "text", strings.Join(numbered("word", 5000), " "))
	found := 0
	for _, name := range names {
		switch reply := w.result(n.Search("FT.SEARCH", name, "word7", "LIMIT", "0", "0")); {
		case reply == "*1\r\n:1\r\n":
			found++
		case !strings.HasPrefix(reply, "-OOM"):
			t.Fatalf("%s answers %q", name, reply)
		}
	}
	if found == 0 || peak > 2*memory {
		t.Errorf("%d indexes have the document, and all have taken up to %d bytes", found, peak)
	}
}

// slowBuild is the longest time of a round in the tests of long builds. A build of 1,200 keys in steps of 4 then takes about 7 s.
const slowBuild = 200 * time.Millisecond

// searchesPromptly searches through a node until a condition holds, and once more. No search may wait for a build.
func (w *searchWorld) searchesPromptly(n *sim.Machine, documents int, until func() bool) {
	w.t.Helper()
	for i, last := 0, false; !last; i++ {
		last = until()
		w.storeHashes(n, []string{"k0"}, "n", fmt.Sprint(i+2))
		s := n.Search("FT.SEARCH", "all", fmt.Sprintf("@n:[1 1]|@n:[%d %[1]d]", i+2), "LIMIT", "0", "0")
		if w.want("a search", w.result(s), fmt.Sprintf("*1\r\n:%d\r\n", documents)); s.Took > 5*slowBuild || i > 2000 {
			w.t.Fatalf("search %d has taken %v", i, s.Took)
		}
	}
}

func isBuilding(n *sim.Machine) bool { return indexing.Sum(n.Core().Shards().Indexes).Building > 0 }

// newSlowlyIndexed returns a cluster with one tablet, whose replicas have built the index "all" on 1,200 keys.
func newSlowlyIndexed(t *testing.T, seed uint64, nodes, replicas int) (w *searchWorld, documents int) {
	w = newIndexed(t, sim.Config{Seed: seed, Tablets: 1, Replicas: replicas, PendingKeys: 4, Background: slowBuild}, nodes)
	w.storeHashes(w.nodes[0], numbered("k", 1200), "n", "1", "new", "x")
	w.until(time.Minute, "the builds", func() bool { return !slices.ContainsFunc(w.nodes, isBuilding) })
	return w, 1200
}

// An application adds a field at its start. The searches of the old fields go on, and those of the new one wait for all documents.
func TestAlterHoldsUpNoSearchOfTheOldFields(t *testing.T) {
	w, documents := newSlowlyIndexed(t, 13, 1, 1)
	n := w.nodes[0]
	before := n.Core().Shards().Bytes
	w.define(n, "FT.ALTER all SCHEMA ADD new TEXT SORTABLE")
	w.run(time.Second)
	w.define(n, "FT.ALTER all SCHEMA ADD newer TAG")
	waiting := map[*sim.Search]string{
		n.Search("FT.SEARCH", "all", "@new:x", "LIMIT", "0", "0"):                          "*1\r\n:1200\r\n",
		n.Search("FT.SEARCH", "all", "x", "LIMIT", "0", "0"):                               "*1\r\n:1200\r\n",
		n.Search("FT.SEARCH", "all", "*", "NOCONTENT", "SORTBY", "new", "LIMIT", "0", "1"): "*2\r\n:1200\r\n$2\r\nk0\r\n",
	}
	w.searchesPromptly(n, documents, func() bool { return !isBuilding(n) })
	for s, want := range waiting {
		w.want("a search of the new field", w.result(s), want)
	}
	w.mustCount(n, documents)
	if after := n.Core().Shards().Bytes; after > 2*before {
		t.Errorf("the former index stays: the shards had %d bytes, and have %d", before, after)
	}
	w.mustRest()
}
