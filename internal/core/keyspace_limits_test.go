package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/sim"
)

var cacheKeys = slot.Keyspace{Prefix: "cache:"}

const cacheIsFull = `-OOM command not allowed when used memory > 'maxmemory' of prefix "cache:".`

// ration gives a keyspace a limit and a policy, or ends them.
func (w *world) ration(k slot.Keyspace, bytes int64, evicts string) {
	w.t.Helper()
	limit := policy.Limit{MaxMemory: bytes, Eviction: evicts}
	w.change(w.nodes[0], registry.Command{ChangePolicy: &policy.Change{Policy: policy.Policy{Keyspace: k, Limit: limit}, EndMaxMemory: true, EndEviction: true}})
	w.run(time.Second)
}

// useAt returns what a node lists for a keyspace.
func (w *world) useAt(n *sim.Machine, k slot.Keyspace) admin.Limit {
	w.t.Helper()
	for _, shown := range n.Core().Keyspaces().Keyspaces {
		if shown.Prefix == k.Prefix && (k.Prefix != "" || shown.DB == int(k.Database)) && shown.Limit != nil {
			return *shown.Limit
		}
	}
	w.t.Fatalf("%s lists no limit of %s", n.Name(), k)
	return admin.Limit{}
}

// use returns the use of a keyspace, on which all nodes have to agree.
func (w *world) use(k slot.Keyspace) admin.Limit {
	w.t.Helper()
	w.run(2 * time.Second)
	use := w.useAt(w.Running()[0], k)
	for _, n := range w.Running() {
		if other := w.useAt(n, k); other != use || use.Counted != 100 {
			w.t.Fatalf("%s lists %+v for %s, and another node %+v", n.Name(), other, k, use)
		}
	}
	return use
}

// existing returns how many of the n keys of load exist.
func (w *world) existing(prefix string, n int) (found int64) {
	w.t.Helper()
	var calls []*sim.Call
	for i := range n {
		calls = append(calls, w.nodes[0].Ask("EXISTS", fmt.Sprint(prefix, i)))
	}
	w.answered(5*time.Second, calls...)
	for _, c := range calls {
		if c.Reply() == ":1\r\n" {
			found++
		}
	}
	return found
}

// storedBytes returns the sum of MEMORY USAGE for the n keys of load.
func (w *world) storedBytes(prefix string, n int) (sum int64) {
	w.t.Helper()
	for i := range n {
		var bytes int64
		reply := w.must(w.nodes[0], "MEMORY", "USAGE", fmt.Sprint(prefix, i))
		if _, err := fmt.Sscanf(reply, ":%d", &bytes); err != nil {
			w.t.Fatalf("%s%d has the size %q", prefix, i, reply)
		}
		sum += bytes
	}
	return sum
}

// A cache takes all writes, and the jobs beside it stay, although they are colder. So do the keys of a keyspace within it.
func TestAKeyspaceEvictsOnlyItsOwnKeys(t *testing.T) {
	const limit = 64 << 10
	locks := slot.Keyspace{Prefix: "cache:lock:"}
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 4}, 3)
	w.load("job", 100, "EX", "1000")
	w.load(locks.Prefix, 80, "EX", "1000")
	w.ration(locks, 0, "noeviction")
	written := int64(0)
	for _, evicts := range []string{"allkeys-lru", "volatile-lfu", "allkeys-random", "volatile-ttl"} {
		w.ration(cacheKeys, limit, evicts)
		for i, c := range w.load(cacheKeys.Prefix+evicts, 200, "EX", "2000") {
			if c.Reply() != "+OK\r\n" {
				t.Fatalf("%s: write %d: %s", evicts, i, c.Reply())
			}
		}
		written += 200
		if use := w.use(cacheKeys); use.Bytes > limit || use.Bytes < limit*3/4 || use.Keys+int64(use.Evictions) != written || use.Full {
			t.Errorf("%s: after %d writes the cache has %+v", evicts, written, use)
		}
		if jobs, locked := w.existing("job", 100), w.existing(locks.Prefix, 80); jobs != 100 || locked != 80 {
			t.Fatalf("%s: keys of other keyspaces are evicted: %d of 100 jobs and %d of 80 locks are left", evicts, jobs, locked)
		}
	}
	before := w.use(cacheKeys)
	found := uint64(w.existing(cacheKeys.Prefix+"volatile-ttl", 200))
	if use := w.use(cacheKeys); use.Hits-before.Hits != found || use.Misses-before.Misses != 200-found {
		t.Errorf("reads have found %d of 200 keys, and the counts went from %+v to %+v", found, before, use)
	}
	if use := w.use(locks); use.Keys != 80 || use.Hits != 4*80 || use.Misses+use.Evictions != 0 {
		t.Errorf("the locks have %+v", use)
	}
	w.mustNotHaveDiverged()
}

// Other policies give a keyspace no figures. Its keys count for the one around it, until it has a policy of eviction.
func TestOnlyAKeyspaceWithALimitOrItsPolicyIsCounted(t *testing.T) {
	w, pages := newCluster(t, sim.Config{Seed: 1, Tablets: 2}, 3), slot.Keyspace{Prefix: "cache:page:"}
	w.load(pages.Prefix, 10)
	w.change(w.nodes[0], registry.Command{ChangePolicy: &policy.Change{Policy: policy.Policy{Keyspace: pages, Copies: 3}}})
	w.ration(cacheKeys, 1<<20, "allkeys-lru")
	if uses := w.nodes[0].Core().Metrics().Keyspaces; len(uses) != 1 || w.use(cacheKeys).Keys != 10 {
		t.Errorf("with W alone for the pages, the figures are %+v", uses)
	}
	w.ration(pages, 0, "noeviction")
	if inner, outer := w.use(pages), w.use(cacheKeys); inner.Keys != 10 || outer.Keys != 0 {
		t.Errorf("with noeviction, the pages have %+v, and the cache %+v", inner, outer)
	}
}

// A database has the keys that no prefix with a limit has, also after SWAPDB.
func TestADatabaseHasALimit(t *testing.T) {
	w, first := newCluster(t, sim.Config{Seed: 2, Tablets: 4}, 3), slot.Keyspace{}
	fill := func(database, prefix string) {
		for i := range 40 {
			w.coordinated(w.nodes[0], "SET", fmt.Sprint(prefix, i), strings.Repeat("v", 1<<10))
			if database != "0" {
				w.coordinated(w.nodes[0], "MOVE", fmt.Sprint(prefix, i), database)
			}
		}
	}
	fill("5", "other")
	fill("0", "own")
	fill("0", cacheKeys.Prefix)
	w.ration(cacheKeys, 0, "noeviction")
	w.ration(first, 20<<10, "allkeys-lru") // 19 keys fit; each of the nodes rounds its share up to whole keys
	if use, all := w.use(first), w.use(cacheKeys); use.Keys < 19-2 || use.Keys > 19 || use.Keys+int64(use.Evictions) != 40 || all.Keys != 40 {
		t.Errorf("database 0 has %+v, the prefix %+v", use, all)
	}
	w.want("SWAPDB", w.coordinated(w.nodes[0], "SWAPDB", "0", "5"), "+OK\r\n")
	use := w.use(first)
	if keys, _ := w.data(); use.Keys < 19-2 || use.Keys > 19 || keys != 120-int(use.Evictions) || keys < 2*(19-2)+40 {
		t.Errorf("after SWAPDB, database 0 has %+v of %d keys", use, keys)
	}
}

// A keyspace that cannot evict refuses its own writes by its name, on every way that they take, and no others.
func TestAFullKeyspaceRefusesItsWrites(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 3, Tablets: 4}, 3)
	n := w.nodes[1]
	w.want("a job", w.coordinated(n, "RPUSH", "cache:wait", "a", "b", "c"), ":3\r\n")
	w.load(cacheKeys.Prefix, 40)
	w.ration(cacheKeys, 32<<10, "volatile-lru")
	if use := w.use(cacheKeys); !use.Full || use.Keys != 41 {
		t.Fatalf("the cache has %+v", use)
	}
	var together []*sim.Call // they share an entry
	for i := range 10 {
		together = append(together, n.Ask("SET", fmt.Sprint([]string{"cache:", "job:"}[i%2], "{a}", i), "v"))
	}
	w.answered(time.Second, together...)
	for i, c := range together {
		w.want("one of several writes", c.Reply(), []string{cacheIsFull, "+OK"}[i%2]+"\r\n")
	}
	const both = "redis.call('SET', KEYS[1], 'v') return redis.call('SET', KEYS[2], 'v')"
	for _, c := range []struct {
		want string
		args []string
	}{
		{cacheIsFull, []string{"MSET", "b", "v", "cache:c", "v", "d", "v"}},
		{cacheIsFull, []string{"RENAME", "job:{a}1", "cache:c"}},
		{cacheIsFull, []string{"EVAL", both, "2", "cache:c", "b"}},
		{cacheIsFull + " The script has changed nothing.", []string{"EVAL", both, "2", "b", "cache:c"}},
		{cacheIsFull + " The script has changed nothing.", []string{"EVAL", both, "2", "{b}", "cache:{b}"}},
		{":0", []string{"EXISTS", "b", "{b}", "d", "cache:c"}},
		{"+OK", []string{"MSET", "b", "v", "d", "v"}},
		{":1", []string{"COPY", "cache:0", "copy"}},
		{"$1\r\nc", []string{"RPOPLPUSH", "cache:wait", "cache:active"}},
		{"+OK", []string{"EVAL", "redis.call('DEL', KEYS[1]) return redis.call('SET', KEYS[1], 'v')", "1", "cache:1"}},
	} {
		if got := w.client(n, c.args...); !strings.HasPrefix(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.args, got, c.want)
		}
	}
	w.want("a transaction", w.reply(n.Coordinate(multi(nil, "SET e v", "INCR cache:c"))), cacheIsFull+"\r\n")
	for i := range 20 {
		w.must(n, "DEL", fmt.Sprint(cacheKeys.Prefix, i))
	}
	w.run(200 * time.Millisecond)
	w.want("a write after deletions", w.must(w.nodes[2], "SET", "cache:c", "v"), "+OK\r\n")
	w.mustNotHaveDiverged()
}

// Keys that exist are counted, and the count survives splits, moves, new leaders, restarts and snapshots. A tablet that counted twice for a
// moment would make the keyspace full.
func TestTheSizeOfAKeyspaceLasts(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 4, Tablets: 2}, 3)
	w.load(cacheKeys.Prefix, 100)
	w.load("other", 50)
	w.ration(cacheKeys, 110<<10, "noeviction")
	want := w.use(cacheKeys)
	if want.Keys != 100 || want.Bytes < 100<<10 || want.Full {
		t.Fatalf("100 keys of 1 KiB count as %+v", want)
	}
	watch := func(what string, d time.Duration) {
		t.Helper()
		for range d / (5 * time.Millisecond) {
			w.run(5 * time.Millisecond)
			for _, n := range w.Running() {
				for _, use := range n.Core().Metrics().Keyspaces {
					if use.Bytes > want.Bytes || use.Counted == 100 && use.Bytes != want.Bytes {
						t.Fatalf("during %s, %s counts %+v, want %+v", what, n.Name(), use.Limit, want)
					}
				}
			}
		}
	}
	w.nodes[0].Do(func(c *core.Core) { c.Split(0, false, func(admin.Split, error) {}) })
	watch("a split", time.Second)
	w.nodes[1].Do(func(c *core.Core) { c.HandOver() })
	watch("a handover", time.Second)
	w.nodes[1].Kill()
	w.nodes[1].Start()
	w.join()
	watch("a restart and a join", 4*time.Second)
	w.settled(time.Minute)
	if got, stored := w.use(cacheKeys), w.storedBytes(cacheKeys.Prefix, 100); got != want || stored != want.Bytes {
		t.Fatalf("before the move, %d stored bytes count as %+v, want %+v", stored, got, want)
	}
	w.beginMove(w.nodes[0], registry.BeginMove{Together: []slot.Keyspace{cacheKeys}})
	w.endOfMove()
	want.Bytes += 2 * want.Keys // a record that has moved keeps its record.Moment: no moves before, and a position below 128
	if stored := w.storedBytes(cacheKeys.Prefix, 100); stored != want.Bytes {
		t.Fatalf("after the move, %d bytes are stored, want %d", stored, want.Bytes)
	}
	for _, n := range w.nodes {
		n.Cut()
	}
	for _, n := range w.nodes {
		n.Start()
	}
	w.settled(time.Minute)
	if got := w.use(cacheKeys); got != want || w.nodes[0].Core().Slots().Len() != 3 {
		t.Errorf("at the end %d tablets count %+v, want %+v", w.nodes[0].Core().Slots().Len(), got, want)
	}
	w.ration(cacheKeys, 0, "")
	for tab := range w.nodes[0].Core().Slots().Tablets() {
		l := w.Leader(tab).Core()
		self, _ := l.Membership().Node(l.Membership().Self())
		if l.Replica(tab).Room().Tally() != nil || len(self.Status.Limits) > 0 {
			t.Errorf("without a limit, tablet %d has the tally %v, and its leader reports %x", tab, l.Replica(tab).Room().Tally(), self.Status.Limits)
		}
	}
}

// Hints are acknowledged writes. A full keyspace takes them all the same.
func TestAFullKeyspaceMergesItsHints(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 5}, 3)
	key := carts.Prefix + "1"
	w.script(w.nodes[0], "SADD "+key+" a -> :1")
	w.ration(carts, 1, "noeviction")
	w.script(w.nodes[0], "SADD "+key+" b -> -OOM")
	w.part(w.nodes[2])
	w.script(w.nodes[2], "SADD "+key+" c -> :1")
	w.merged()
	if got := w.plain(w.nodes[0], "SCARD", key); got != ":2\r\n" {
		t.Errorf("a hint for a full keyspace is lost: the cart has the size %q", got)
	}
}

// A hash of 4 MB that is read all the time stays, although it is nearly all of its tablet, and much of its node.
func TestTheColdestKeysOfTheClusterGoFirst(t *testing.T) {
	short.Skip(t, short.Size)
	w := newRing(t, 6, 3)
	w.limit(20_000_000, "allkeys-lru")
	for field := range 40 {
		w.must(w.nodes[0], "HSET", "hash", fmt.Sprint(field), strings.Repeat("v", 100_000))
	}
	value := strings.Repeat("v", 4000)
	for round := range 80 {
		var calls []*sim.Call
		for i := range 100 {
			calls = append(calls, w.nodes[i%3].Ask("SET", fmt.Sprint("cold", round, ":", i), value))
		}
		w.answered(5*time.Second, calls...)
		w.run(20 * time.Millisecond)
		if got := w.must(w.nodes[round%3], "HLEN", "hash"); got != ":40\r\n" {
			t.Fatalf("the hot hash is evicted after %d cold keys", 100*(round+1))
		}
	}
	if keys, bytes := w.data(); bytes > 20_000_000 || bytes < 19_000_000 {
		t.Errorf("%d keys are left, with %d bytes", keys, bytes)
	}
}

// If one node leads all hot keys and nothing else, the others make room.
func TestANodeWithHotKeysEvictsNone(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 7, Tablets: 4}, 3)
	w.limit(dataLimit, "allkeys-lru")
	leaderOf := func(key string) *sim.Machine { return w.Leader(w.nodes[0].Core().Slots().TabletOf(0, []byte(key))) }
	var hot, cold []string
	for i := 0; len(hot) < 50 || len(cold) < 600; i++ {
		if key := fmt.Sprint("key", i); leaderOf(key) == leaderOf("key0") {
			hot = append(hot, key)
		} else {
			cold = append(cold, key)
		}
	}
	each := func(keys []string, verb string, args ...string) (calls []*sim.Call) {
		for _, key := range keys {
			calls = append(calls, w.nodes[0].Ask(append([]string{verb, key}, args...)...))
		}
		w.answered(5*time.Second, calls...)
		return calls
	}
	value := strings.Repeat("v", 1<<10)
	each(hot[:50], "SET", value)
	for round := range 30 {
		each(cold[20*round:][:20], "SET", value)
		w.run(200 * time.Millisecond)
		for i, c := range each(hot[:50], "STRLEN") {
			if c.Reply() != ":1024\r\n" {
				t.Fatalf("the hot %s is evicted after %d cold keys", hot[i], 20*(round+1))
			}
		}
	}
	if keys, bytes := w.data(); bytes > dataLimit || bytes < dataLimit*9/10 {
		t.Errorf("%d keys are left, with %d bytes", keys, bytes)
	}
}

// Documents and filters have pieces of their own in the store, which go with them.
func TestDocumentsAndFiltersAreEvictedLikeHashes(t *testing.T) {
	const limit, keys = 400 << 10, 12
	long := strings.Repeat("v", 1000)
	hash, members := []string{"HSET", ""}, []string{}
	for i := range 100 {
		hash, members = append(hash, fmt.Sprint(i), long), append(members, fmt.Sprintf(`"%d":"%s"`, i, long))
	}
	filter := []string{"BF.INSERT", "", "CAPACITY", "50000", "ERROR", "0.001", "ITEMS"}
	for i := range 300 {
		filter = append(filter, fmt.Sprint(i))
	}
	for _, c := range []struct{ create, read []string }{
		{hash, []string{"HGET", "cache:0", "1"}},
		{[]string{"JSON.SET", "", "$", "{" + strings.Join(members, ",") + "}"}, []string{"JSON.TYPE", "cache:0"}},
		{filter, []string{"BF.EXISTS", "cache:0", "1"}},
	} {
		t.Run(c.create[0], func(t *testing.T) {
			w := newCluster(t, sim.Config{Seed: 8, Tablets: 2}, 1)
			n := w.nodes[0]
			w.ration(cacheKeys, limit, "allkeys-lru")
			for i := range keys {
				c.create[1] = fmt.Sprint(cacheKeys.Prefix, i)
				if reply := w.must(n, c.create...); reply[0] == '-' {
					t.Fatal(reply)
				}
				w.run(50 * time.Millisecond)
				w.must(n, c.read...)
				w.run(50 * time.Millisecond)
			}
			use := w.use(cacheKeys)
			if use.Bytes > limit || use.Keys < 3 || use.Keys > 5 || use.Keys+int64(use.Evictions) != keys {
				t.Errorf("of %d keys with about 100 KB, the cache has %+v", keys, use)
			}
			w.want("the hot key, the oldest and the newest", w.must(n, "EXISTS", "cache:0")+w.must(n, "EXISTS", "cache:1")+w.must(n, "EXISTS", "cache:11"), ":1\r\n:0\r\n:1\r\n")
			w.ration(cacheKeys, 1, "allkeys-lru")
			left := 0
			err := n.Memory().Scan([]byte{byte(record.Head)}, []byte{byte(record.Deletion)}, func(_, _ []byte) bool { left++; return true })
			if use := w.use(cacheKeys); err != nil || left > 0 || use.Keys != 0 || use.Bytes != 0 {
				t.Errorf("without keys, %d records are left, and the cache has %+v: %v", left, use, err)
			}
		})
	}
}

// While evictions cannot keep up, the keyspace stops growing, and the keys beside it do not wait.
func TestOnlyTheWritesOfAKeyspaceWaitForItsEvictions(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 9, Tablets: 4, Replicas: 1, ReplaceAfter: time.Hour}, 3)
	n := w.Leader(0)
	w.load(cacheKeys.Prefix, 200)
	w.ration(cacheKeys, 1<<20, "allkeys-lru")
	w.use(cacheKeys)
	var absent *sim.Machine // it has keys that nobody else can evict
	for tab := range n.Core().Slots().Tablets() {
		if l := w.Leader(tab); l != n {
			absent = l
		}
	}
	absent.Kill()
	w.nodes = []*sim.Machine{n}
	w.run(3 * time.Second)
	w.ration(cacheKeys, 8<<10, "allkeys-lru")
	tag := "{" + key(0) + "}"
	waiting := []*sim.Call{
		n.Ask("SET", "cache:"+tag, "v"), n.Ask("EVAL", "return redis.call('SET', KEYS[1], 'v')", "1", "cache:"+tag), n.Coordinate(line("MSET", "cache:"+tag, "v", tag, "v")),
	}
	for range 1000 { // more than a node has under way to one tablet
		waiting = append(waiting, n.Ask("SET", "cache:"+tag, "v"))
	}
	for range 20 {
		calls := []*sim.Call{n.Ask("SET", "job"+tag, "v"), n.Coordinate(line("MSET", "job"+tag, "v", tag, "v"))}
		w.answered(time.Second, calls...)
		for _, c := range calls {
			if c.Reply() != "+OK\r\n" || c.Took > 50*time.Millisecond {
				t.Fatalf("a write beside the cache replies %q after %v", c.Reply(), c.Took)
			}
		}
		w.run(10 * time.Millisecond)
	}
	if got := w.must(n, "EVAL", "return redis.call('SET', 'cache:' .. KEYS[1], 'v')", "1", tag); !strings.HasPrefix(got, cacheIsFull) {
		t.Errorf("a script that does not name its key replies %q", got)
	}
	for i, c := range waiting {
		if c.Over() {
			t.Errorf("write %d to the cache does not wait: %q", i, c.Reply())
		}
	}
	absent.Start()
	w.answered(10*time.Second, waiting...)
	for i, c := range waiting {
		if c.Reply() != "+OK\r\n" {
			t.Errorf("when the keys can be evicted, write %d replies %q", i, c.Reply())
		}
	}
}
