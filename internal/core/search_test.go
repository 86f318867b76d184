package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/sim"
)

// A client finds its document as soon as it has the reply to the write, through any node, and although indexing takes time.
func TestASearchSeesEachAcknowledgedWrite(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 1, Tablets: 4, Background: 30 * time.Millisecond}, 3)
	keys := numbered("k", 12)
	for i := range keys {
		w.storeHashes(w.nodes[i%3], keys[i:i+1], "n", "1")
		w.mustFind("after HSET", searchKeys(w.nodes[i/3%3], "@n:[1 1]"), keys[:i+1]...)
	}
	for i, change := range []string{"HSET KEY n 2", "HDEL KEY n", "DEL KEY", "SET KEY string", "RENAME KEY {KEY}", "HINCRBY KEY n 1"} {
		w.client(w.nodes[0], forKey(keys[i], change)...)
		left := keys[i+1:]
		if i >= 4 {
			left = append([]string{"{k4}"}, left...)
		}
		w.mustFind("after "+change, searchKeys(w.nodes[1], "@n:[1 1]"), left...)
	}
	w.mustRest()
}

// The client of a transaction has its reply before the tablets have applied the changes.
func TestASearchWaitsForACommittedBatch(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 2}, 1)
	n := w.nodes[0]
	w.storeHashes(n, []string{key(0), key(tabletSlots)}, "n", "1")
	b := w.fetchByHand(n, tabletSlots) // it replaces the hash by a string
	b.mustPrepare()
	w.want("the commit", b.commit(), ":1\r\n")
	w.mustFind("between the commit and Finish", searchKeys(n, "*"), key(0))
	w.mustRest()
}

// Transactions that follow each other without a gap keep the tablets locked nearly all the time. Searches still get their turn.
func TestTransactionsStarveNoSearch(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 3, Tablets: 2, Background: 30 * time.Millisecond}, 3)
	lower, upper := slot.All.Halves()
	a, b := keyIn(lower), keyIn(upper)
	calls, acknowledged, searches := make([]*sim.Call, 4), 0, 0
	var search *sim.Search
	for end := w.Now() + 2*time.Second; w.Now() < end; w.run(200 * time.Microsecond) {
		for i, c := range calls {
			if c != nil && c.OK() {
				acknowledged++
			}
			if c == nil || c.Over() {
				calls[i] = w.nodes[i%3].Coordinate(multi(nil, "HINCRBY "+a+" n 1", "HINCRBY "+b+" n 1"))
			}
		}
		if search != nil && search.Over() {
			w.mustFind("beside transactions", search, a, b)
			searches++
		}
		if acknowledged > 0 && (search == nil || search.Over()) {
			search = searchKeys(w.nodes[searches%3], fmt.Sprintf("@n:[%d +inf]", acknowledged))
		}
	}
	if searches < 15 || acknowledged < 100 {
		t.Errorf("%d searches and %d transactions have ended in two seconds", searches, acknowledged)
	}
}

// As in Redis, a flush of database 0 drops the indexes, and one of another database does not.
func TestFlushesDropIndexes(t *testing.T) {
	for _, tablets := range []int{1, 4} {
		w := newSearchWorld(t, sim.Config{Seed: 4, Tablets: tablets}, 1)
		n, keys := w.nodes[0], numbered("k", 20)
		for _, c := range []struct {
			name     string
			database uint8
			drops    bool
		}{{"_clear", 0, true}, {"_clearall", 0, true}, {"_clear", 1, false}} {
			w.define(n, createAll)
			w.mustFind("in a new index", searchKeys(n, "*"))
			w.storeHashes(n, keys, "n", "1")
			w.mustFind("before the flush", searchKeys(n, "*"), keys...)
			flush := request.NewCommand([]byte(c.name))
			flush.Database = c.database
			w.want(c.name, w.reply(n.ChangeTogether(flush)), "+OK\r\n")
			if c.drops {
				w.mustFail("after "+c.name, searchKeys(n, "*"), "no such index")
			} else {
				w.mustFind("after the flush of database 1", searchKeys(n, "*"), keys...)
			}
		}
		// A client of a cluster flushes one tablet after the other.
		first := n.Core().Slots().At(0)
		flush := &request.Request{TabletEnd: first.End, Layout: request.AnyLayout, Write: true, Commands: []request.Command{line("_clear")}}
		w.want("the flush of a tablet", w.reply(n.Submit(flush)), "+OK\r\n")
		if tablets > 1 {
			w.mustFind("after the flush of a tablet", searchKeys(n, "*"), slices.DeleteFunc(keys, func(k string) bool { return first.Contains(slot.Of([]byte(k))) })...)
		}
		w.mustRest()
	}
}

// An index has the keys that database 0 has now.
func TestSearchesFollowSwapDB(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 5, Tablets: 4, Background: 30 * time.Millisecond}, 1)
	n, first, second := w.nodes[0], numbered("first", 20), numbered("second", 20)
	swap := func() { w.want("SWAPDB", w.reply(n.ChangeTogether(line("_swap", "0", "1"))), "+OK\r\n") }
	w.storeHashes(n, first, "n", "1")
	w.mustFind("before SWAPDB", searchKeys(n, "*"), first...)
	swap()
	w.mustFind("after SWAPDB", searchKeys(n, "*"))
	w.storeHashes(n, second, "n", "1")
	w.mustFind("with new keys", searchKeys(n, "*"), second...)
	w.client(n, "EVAL", "redis.call('select', 1) redis.call('del', 'first0')", "0")
	swap()
	w.mustFind("after the way back", searchKeys(n, "*"), first[1:]...)
	w.mustRest()
}

// Evicted keys leave the index. If searches counted as accesses of all that they look at, eviction could not tell which keys are in use.
func TestSearchesAndEviction(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 6, Tablets: 1}, 1)
	n, keys := w.nodes[0], numbered("k", 100)
	w.limit(1<<20, "allkeys-lru")
	for i := range keys {
		w.storeHashes(n, keys[i:i+1], "n", fmt.Sprint(i), "filling", strings.Repeat("v", 1000))
	}
	w.run(20 * time.Second)
	w.define(n, "FT.CREATE other SCHEMA n NUMERIC")
	w.mustCount(n, len(keys))
	w.result(n.Search("FT.SEARCH", "other", "*", "SORTBY", "n", "DESC", "LIMIT", "0", "1"))
	w.want("the idle time of the returned key", w.client(n, "OBJECT", "IDLETIME", keys[99]), ":0\r\n")
	if idle, _, _ := resp.IntAt([]byte(w.client(n, "OBJECT", "IDLETIME", keys[98]))); idle < 10 {
		t.Errorf("a key that was not returned is idle for %d s", idle)
	}
	w.limit(50<<10, "allkeys-lru")
	w.run(2 * time.Second)
	left := slices.DeleteFunc(keys, func(key string) bool { return w.client(n, "EXISTS", key) == ":0\r\n" })
	if len(left) == 0 || len(left) > 50 {
		t.Fatalf("%d keys are left", len(left))
	}
	w.mustFind("after the eviction", searchKeys(n, "*"), left...)
}

// A key or a field that one search has found expired does not come back under a leader whose clock is behind.
func TestExpiredDocumentsStayAbsent(t *testing.T) {
	for _, expire := range []string{"PEXPIRE KEY 1003", "HPEXPIRE KEY 1003 FIELDS 1 n"} {
		w := newIndexed(t, sim.Config{Seed: 7, Tablets: 1}, 3)
		leader, others := w.nodesOf(0)
		w.storeHashes(leader, []string{"stays", "goes"}, "n", "1", "text", "word")
		w.client(leader, forKey("goes", expire)...)
		w.run(900 * time.Millisecond)
		w.mustFind("before the expiry", searchKeys(leader, "@n:[1 1]"), "stays", "goes")
		for end := w.Now() + 2*time.Second; strings.Contains(w.result(searchKeys(leader, "@n:[1 1]")), "goes") && w.Now() < end; {
			w.run(time.Millisecond)
		}
		leader.Kill()
		for _, n := range others { // a new process knows only the time in the log, and its clock
			n.Kill()
			n.SetClock(-time.Minute, true)
			n.Start()
		}
		w.mustFind("after the failover", searchKeys(others[0], "@n:[1 1]"), "stays")
	}
}

// A restore stores a large key in parts. Like all commands, searches see it only after the last one.
func TestAnUnfinishedRestoreIsAbsent(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 8, Tablets: 1}, 1)
	n := w.nodes[0]
	store := func(number uint64, field, value string, last bool) {
		var b parts.Builder
		b.Begin(parts.Hash, number, 0)
		b.Field([]byte(field), []byte(value), 0)
		w.want("QUORD.STORE", w.client(n, "QUORD.STORE", "k", "0", string(b.End(last))), ":1\r\n")
	}
	w.storeHashes(n, []string{"k"}, "n", "1")
	w.mustFind("before the restore", searchKeys(n, "*"), "k")
	store(0, "n", "2", false)
	w.mustFind("after the first part", searchKeys(n, "*"))
	w.mustCount(n, 0)
	store(1, "text", "word", true)
	w.mustFind("after the last part", searchKeys(n, "@n:[2 2] word"), "k")
}

// A node has acknowledged the writes of which it holds hints, so its searches must have them.
func TestASearchWaitsForTheHintsOfItsNode(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 9}, 3)
	t.Cleanup(w.Close)
	alone, keys := w.nodes[0], numbered("cart:", 8)
	w.define(alone, createAll)
	w.run(time.Second)
	w.part(alone)
	for _, key := range keys {
		w.script(alone, "HSET "+key+" n 1 -> :1")
	}
	w.mustFail("in the partition", searchKeys(alone, "*"), "CLUSTERDOWN")
	w.Heal()
	var searches []*sim.Search
	for range 200 {
		searches = append(searches, searchKeys(alone, "*"))
		if w.run(10 * time.Millisecond); alone.Core().Hints().Held() == 0 {
			break
		}
	}
	for _, s := range searches {
		w.mustFind("after the partition", s, keys...)
	}
}

// The order of ranked results must not change because the cluster has grown.
func TestASplitChangesNoScore(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 10, Tablets: 1}, 1)
	n := w.nodes[0]
	for i := range 40 {
		w.client(n, "HSET", fmt.Sprint("k", i), "text", strings.Repeat("apple ", i%4)+strings.Repeat("pear ", i%7/5)+strings.Repeat("plum ", i%3))
	}
	ranked := func() string {
		return w.result(n.Search("FT.SEARCH", "all", "apple|pear", "WITHSCORES", "NOCONTENT", "LIMIT", "0", "40"))
	}
	before := ranked()
	if !strings.HasPrefix(before, "*65\r\n:32\r\n") {
		t.Fatalf("the search answers %.200q", before)
	}
	for range 2 {
		w.split(n, 0)
		w.want("the scores after a split", ranked(), before)
	}
}

// A node of the earlier version could not evaluate the entry.
func TestIndexesNeedTheirFormat(t *testing.T) {
	w := newSearchWorld(t, sim.Config{Seed: 11, Tablets: 2, Format: uint32(format.Search.Since) - 1}, 1)
	n := w.nodes[0]
	w.storeHashes(n, []string{"k"}, "n", "1")
	if reply := w.reply(n.ChangeIndexes(strings.Fields(createAll)...)); reply[0] != '-' {
		t.Errorf("FT.CREATE answers %q before the raise", reply)
	}
	w.raiseFormat(n, uint32(format.Search.Since))
	w.mustFail("after the refusal", searchKeys(n, "*"), "no such index")
	w.define(n, createAll)
	w.mustFind("after the raise", searchKeys(n, "*"), "k")
}

// A tablet may have most of a large result. The bound of the memory holds for all tablets together.
func TestLargeResults(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 12, Tablets: 4}, 1)
	n, filling := w.nodes[0], strings.Repeat("v", 10_000)
	within := func(room int, query string) *sim.Search {
		return n.SearchWithin(room, "FT.SEARCH", "all", query, "LIMIT", "0", "1000")
	}
	w.storeHashes(n, numbered("{one}", 50), "n", "1", "filling", filling)
	w.storeHashes(n, numbered("any", 100), "n", "2", "filling", filling)
	w.mustCount(n, 150)
	s := within(600_000, "@n:[1 1]")
	if reply := w.result(s); strings.Count(reply, filling) != 50 || s.Steps != 3 { // for the keys, for the content, and with more room
		t.Errorf("after %d steps, the rows of one tablet are %.200q", s.Steps, reply)
	}
	w.mustFail("with rows that fit only for each tablet", within(600_000, "@n:[2 2]"), "more than 600000 bytes")
	if reply := w.result(within(2_000_000, "*")); strings.Count(reply, filling) != 150 {
		t.Errorf("all rows are %.200q", reply)
	}
	w.mustRest()
}
