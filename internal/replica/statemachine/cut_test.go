package statemachine

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// backedUp is a tablet whose content is copied to another one.
type backedUp struct {
	*part
	t      testing.TB
	now    int64
	writes uint64
}

func newBackedUp(t testing.TB) *backedUp { return &backedUp{part: newPart(t), t: t, now: someTime} }

// execute executes a command in a database, and returns its reply.
func (b *backedUp) execute(database uint8, c request.Command) string {
	b.t.Helper()
	c.Database, c.RESP3 = database, true
	if !c.Spec.IsWrite() {
		r := ReadContext{State: b.store, Time: b.now, MaxValue: 1 << 20, Databases: b.state.Databases, Sizes: &b.state.Sizes}
		replies, _ := b.machine.Read(&r, []request.Command{c}, nil)
		return string(replies[0])
	}
	b.writes++
	r := b.apply(Entry{Kind: Write, ID: RequestID{Number: b.writes, Low: b.writes}, Time: b.now, Commands: []request.Command{c}})
	b.flush()
	return string(r.Replies[0])
}

// must executes a command in database 0 that has to succeed.
func (b *backedUp) must(args ...string) string {
	b.t.Helper()
	reply := b.execute(0, words(args...))
	if reply[0] == '-' {
		b.t.Fatalf("%.100q: %s", args, reply)
	}
	return reply
}

// fill executes a command with the arguments for n elements, some at a time.
func (b *backedUp) fill(n int, element func(i int) []string, command ...string) {
	b.t.Helper()
	for first := 0; first < n; first += 1000 {
		args := slices.Clone(command)
		for i := first; i < min(first+1000, n); i++ {
			args = append(args, element(i)...)
		}
		b.must(args...)
	}
}

// items returns the content for a backup.
func (b *backedUp) items(pattern string) (all []parts.Item, pages int) {
	b.t.Helper()
	b.apply(Entry{Kind: Cut, Time: b.now, Commands: CutCommands(1)})
	b.flush()
	frozen := b.applier.Freeze()
	for at := (parts.Cursor{}); at.Section != parts.End; pages++ {
		items, next, err := frozen.Page(b.store, at, []byte(pattern))
		for len(items) > 0 && err == nil {
			var item parts.Item
			item, items, err = parts.Cut(items)
			all = append(all, item)
		}
		if err != nil {
			b.t.Fatalf("the backup cannot read all of the tablet: %v", err)
		}
		at = next
	}
	return all, pages
}

// keys returns the parts of the keys.
func (b *backedUp) keys(pattern string) (keys []parts.Key) {
	b.t.Helper()
	items, _ := b.items(pattern)
	for _, item := range items {
		if k, err := item.Key(); item.Kind == parts.KeyItem && err == nil {
			keys = append(keys, k)
		}
	}
	return keys
}

func (b *backedUp) restore(k parts.Key, since int64) string {
	b.t.Helper()
	return b.execute(k.Database, words("QUORD.STORE", string(k.Name), strconv.FormatInt(since, 10), string(k.Part)))
}

// restored returns another tablet with these parts.
func (b *backedUp) restored(keys []parts.Key) *backedUp {
	b.t.Helper()
	to := newBackedUp(b.t)
	to.now = b.now
	for _, k := range keys {
		if reply := to.restore(k, 0); reply != ":1\r\n" {
			b.t.Fatalf("key %q: %s", k.Name, reply)
		}
	}
	return to
}

// mustEqual compares what clients see of a key in two tablets.
func (b *backedUp) mustEqual(to *backedUp, database uint8, key string) {
	b.t.Helper()
	reads := [][]string{
		{"TYPE", key},
		{"PEXPIRETIME", key},
		{"GET", key},
		{"LRANGE", key, "0", "-1"},
		{"SMEMBERS", key},
		{"HGETALL", key},
		{"HPEXPIRETIME", key, "FIELDS", "3", "f1", "f2", "f9000"},
		{"ZRANGE", key, "0", "-1", "WITHSCORES"},
		{"XINFO", "STREAM", key, "FULL", "COUNT", "0"},
		{"JSON.GET", key},
		{"BF.DEBUG", key},
		{"BF.SCANDUMP", key, "1"},
		{"CF.SCANDUMP", key, "1"},
		{"CMS.SCANDUMP", key, "1"},
		{"TOPK.LIST", key, "WITHCOUNT"},
	}
	for _, args := range reads {
		c := words(args...)
		if want, got := b.execute(database, c), to.execute(database, c); !gen.Same(c.Args, []byte(want), []byte(got)) {
			b.t.Errorf("%q in database %d: %d bytes %.300q, want %d bytes %.300q", args, database, len(got), got, len(want), want)
		}
	}
}

func named(prefix string) func(int) []string {
	return func(i int) []string { return []string{fmt.Sprint(prefix, i)} }
}

// Every type comes back as it was, however many parts it takes.
func TestLargeKeysAreRestored(t *testing.T) {
	b := newBackedUp(t)
	const n = 10_000
	b.fill(n, named("e"), "RPUSH", "list")
	b.must("LINSERT", "list", "BEFORE", "e5000", strings.Repeat("long", parts.Size/2))
	b.fill(n, named("m"), "SADD", "set")
	b.fill(n, func(i int) []string { return []string{fmt.Sprint(i % 7), fmt.Sprint("m", i)} }, "ZADD", "zset")
	b.must("ZADD", "zset", "-inf", "least", "inf", "")
	b.fill(n, func(i int) []string { return []string{fmt.Sprint("f", i), fmt.Sprint(i)} }, "HSET", "hash")
	b.must("HPEXPIRE", "hash", "5000", "FIELDS", "2", "f1", "f9000")
	b.must("PEXPIRE", "hash", "9000")
	b.must("SETRANGE", "string", "900000", "end")
	b.must("SET", "", "")
	for i := range n / 2 {
		b.must("XADD", "stream", fmt.Sprint(i+1, "-1"), "f", fmt.Sprint(i))
	}
	for _, group := range []string{"first", "idle", "second"} {
		b.must("XGROUP", "CREATE", "stream", group, "0")
	}
	for i := range n / 2 {
		b.must("XGROUP", "CREATECONSUMER", "stream", "second", fmt.Sprint("c", i))
	}
	b.must("XREADGROUP", "GROUP", "first", "ada", "STREAMS", "stream", ">")
	b.must("XREADGROUP", "GROUP", "second", "c7", "COUNT", "10", "STREAMS", "stream", ">")
	b.must("XDEL", "stream", "3-1", "5000-1") // they stay pending
	b.must("XGROUP", "CREATE", "empty", "g", "$", "MKSTREAM")

	keys := b.keys("")
	count := map[string]int{}
	for _, k := range keys {
		count[string(k.Name)]++
		if len(k.Part) > parts.Size && !slices.Contains([]string{"string", "list"}, string(k.Name)) {
			t.Errorf("a part of %s has %d bytes", k.Name, len(k.Part))
		}
	}
	if _, pages := b.items(""); pages < 3 || len(count) != 8 || min(count["list"], count["set"], count["zset"], count["hash"], count["stream"]) < 3 {
		t.Errorf("%d pages with these parts: %v", pages, count)
	}
	to := b.restored(keys)
	for key := range count {
		b.mustEqual(to, 0, key)
	}
	to.mustCount()
}

// An upgraded cluster has large keys in the stored forms of format 1.
func TestKeysOfFormat1AreRestored(t *testing.T) {
	b := newBackedUp(t)
	b.state.raised = 0
	b.fill(5000, named("e"), "RPUSH", "list")
	b.fill(5000, named("m"), "SADD", "draft")
	b.must("RENAME", "draft", "set")
	b.fill(5000, func(i int) []string { return []string{fmt.Sprint(i % 7), fmt.Sprint("m", i)} }, "ZADD", "zset")
	b.must("SETRANGE", "string", "900000", "end")
	b.must("XADD", "stream", "1-1", "f", "v")
	b.state.RaiseFormat(format.Number(2))
	to := b.restored(b.keys(""))
	for _, key := range []string{"list", "set", "zset", "string", "stream"} {
		b.mustEqual(to, 0, key)
	}
}

// A script may store values above the limit, in either format. They come back from a backup.
func TestValuesAboveTheLimitAreRestored(t *testing.T) {
	b := newBackedUp(t)
	b.state.raised = 0
	const long = "string.rep('0123456', 500000)"
	writes := []string{"'SET', KEYS[1], " + long, "'RPUSH', KEYS[1], 'a', " + long, "'HSET', KEYS[1], 'f1', " + long, "'XADD', KEYS[1], '*', 'f', " + long}
	for i, write := range writes {
		b.must("EVAL", "return redis.call("+write+")", "1", fmt.Sprint(i))
	}
	b.must("PEXPIRE", "0", "5000")
	b.state.RaiseFormat(format.Number(2))
	keys := b.keys("")
	if n := len(slices.DeleteFunc(slices.Clone(keys), func(k parts.Key) bool { return string(k.Name) != "0" })); n != 4 {
		t.Errorf("a string of 3.5 MB has %d parts", n)
	}
	to := b.restored(keys)
	for i, write := range writes {
		b.mustEqual(to, 0, fmt.Sprint(i))
		if got := to.execute(0, words("EVAL", "return redis.call("+write+")", "1", fmt.Sprint("new", i))); strings.HasPrefix(got, "-") {
			t.Errorf("%s: %q", write, got)
		}
	}
	to.mustCount()
}

// The keys that generated commands leave come back as they were.
func TestGeneratedKeysAreRestored(t *testing.T) {
	compared := 0
	groups := gen.Groups()
	for seed := range uint64(3 * len(groups)) {
		b := newBackedUp(t)
		commands := gen.New(gen.Config{Seed: seed, Now: b.now, Group: groups[seed/3], Large: seed%3 == 0})
		for range 300 {
			if c := request.NewCommand(commands.Next()...); c.Spec != nil && c.Spec.Eval != nil && c.Spec.CheckArity(len(c.Args)) && c.Spec.IsWrite() {
				b.execute(uint8(seed%2), c)
			}
		}
		keys := b.keys("")
		to := b.restored(keys)
		_ = b.store.Scan(nil, nil, func(stored, _ []byte) bool {
			if _, _, key, err := record.ParseKey(stored); err == nil {
				b.mustEqual(to, uint8(seed%2), string(key))
				compared++
			}
			return true
		})
	}
	if compared < 40 {
		t.Errorf("only %d keys were compared", compared)
	}
}

// The elements of a renamed collection lie in the slot of its first name, also while they are being moved.
func TestABackupHasTheElementsOfRenamedCollections(t *testing.T) {
	b := newBackedUp(t)
	b.fill(500, named("m"), "SADD", "draft")
	b.must("RENAME", "draft", "final")
	for _, moved := range []bool{false, true} {
		if moved {
			b.applier.maxMoved = 1
			b.apply(Entry{Kind: MoveElements})
			b.flush()
		}
		if got := b.restored(b.keys("")).must("SCARD", "final"); got != ":500\r\n" {
			t.Errorf("the renamed set has lost members: %q", got)
		}
	}
}

func TestABackupHasTheDatabasesOfClients(t *testing.T) {
	b := newBackedUp(t)
	b.must("SET", "k", "was in 0")
	b.execute(5, words("SET", "k", "was in 5"))
	b.must("_swap", "0", "3")
	to := b.restored(b.keys(""))
	for database, want := range map[uint8]string{0: "_\r\n", 3: "$8\r\nwas in 0\r\n", 5: "$8\r\nwas in 5\r\n"} {
		if got := to.execute(database, words("GET", "k")); got != want {
			t.Errorf("database %d has another key: %q, want %q", database, got, want)
		}
	}
}

func TestABackupLeavesOutWhatHasExpiredOrDoesNotMatch(t *testing.T) {
	b := newBackedUp(t)
	b.must("MSET", "user:1", "a", "job:1", "b")
	b.must("SET", "user:2", "c", "PX", "10")
	b.must("HSET", "user:3", "f", "v")
	b.must("HPEXPIRE", "user:3", "10", "FIELDS", "1", "f")
	b.now += 10
	if keys := b.keys("user:*"); len(keys) != 1 || string(keys[0].Name) != "user:1" {
		t.Errorf("%q", keys)
	}
}

func TestABackupHasScriptsAndLibraries(t *testing.T) {
	b := newBackedUp(t)
	const library = "#!lua name=l\nredis.register_function('f', function() return 1 end)"
	b.must("_function", "LOAD", library)
	for i := range 5 {
		b.must("_loadscript", fmt.Sprintf("return %d --%s", i, strings.Repeat("x", 400<<10)))
	}
	items, pages := b.items("")
	if len(items) != 6 || pages < 2 || items[4].Kind != parts.ScriptItem || items[5].Kind != parts.LibraryItem || string(items[5].Body) != library {
		t.Errorf("%d items in %d pages: %.100q", len(items), pages, items)
	}
}

// Clients see a large key only when its last part is stored. Parts may be sent again, and an unfinished key does not stay for ever.
func TestAKeyIsBuiltUnseen(t *testing.T) {
	b := newBackedUp(t)
	b.fill(10_000, func(i int) []string { return []string{fmt.Sprint("f", i), "v"} }, "HSET", "k")
	b.fill(100, named("f"), "HPEXPIRE", "k", "100000", "FIELDS", "100")
	keys, to := b.keys(""), newBackedUp(t)
	step := func(part int, want string) {
		t.Helper()
		if got := to.restore(keys[part], 0); !strings.HasPrefix(got, want) {
			t.Fatalf("part %d: %q, want %q", part, got, want)
		}
	}
	expire := func() {
		var list KeyList
		list.add(0, []byte("k"))
		to.apply(Entry{Kind: Expiry, Time: to.now, Commands: list})
		to.flush()
	}
	to.must("SET", "k", "old")
	step(1, "-NOPART")
	step(0, ":1")
	step(2, "-NOPART")
	step(1, ":1")
	step(1, ":1")
	if got := to.must("EXISTS", "k") + to.must("HLEN", "k"); got != ":0\r\n:0\r\n" || len(to.keys("")) > 0 {
		t.Errorf("the unfinished key is visible: %q", got)
	}
	expire() // which a read proposes
	step(2, ":1")
	b.mustEqual(to, 0, "k")
	to.mustCount()

	step(0, ":1")
	to.now += 24 * 3600 * 1000
	step(1, "-NOPART")
	expire()
	lower, upper := record.Range(record.Element, 0, 0, 16383)
	left := 0
	if err := to.store.Scan(lower, upper, func(_, _ []byte) bool { left++; return true }); err != nil || left > 0 || to.state.Keys.Total() > 0 {
		t.Errorf("after a day, %d keys and %d elements are left: %v", to.state.Keys.Total(), left, err)
	}
}

func TestExpiriesStayOrAreShifted(t *testing.T) {
	b := newBackedUp(t)
	b.must("HSET", "k", "f1", "v", "f2", "v")
	b.must("HPEXPIRE", "k", "500", "FIELDS", "1", "f1")
	b.must("PEXPIRE", "k", "1000")
	k, to := b.keys("")[0], newBackedUp(t)
	to.now += 5000
	to.must("SET", "k", "old")
	if got := to.restore(k, 0) + to.must("EXISTS", "k"); got != ":0\r\n:0\r\n" {
		t.Errorf("an expired key: %q", got)
	}
	got := to.restore(k, b.now) + to.must("PTTL", "k") + to.must("HPTTL", "k", "FIELDS", "2", "f1", "f2")
	if got != ":1\r\n:1000\r\n*2\r\n:500\r\n:-1\r\n" {
		t.Errorf("a shifted key: %q", got)
	}
}

// Damage fails a page, so that the backup reads another replica.
func TestADamagedRecordFailsAPage(t *testing.T) {
	b := newBackedUp(t)
	b.must("SET", "k", "v")
	stored := record.AppendKey(nil, 0, b.state.Layout().Slot(0, []byte("k")), []byte("k"))
	if _, err := b.store.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: stored, Value: []byte("not the record of a key")}}}, false); err != nil {
		t.Fatal(err)
	}
	if _, _, err := b.applier.Freeze().Page(b.store, parts.Cursor{}, nil); !errors.Is(err, kv.ErrCorrupt) {
		t.Errorf("got %v", err)
	}
}

// Any client can send a part. Whatever is accepted is a key that can be backed up and restored again.
func FuzzStoreParts(f *testing.F) {
	f.Fuzz(func(t *testing.T, first, second []byte) {
		b := newBackedUp(t)
		for _, part := range [][]byte{first, second} {
			if reply := b.restore(parts.Key{Name: []byte("k"), Part: part}, 0); strings.Contains(reply, "internal") {
				t.Fatal(reply)
			}
		}
		b.mustCount()
		if keys := b.keys(""); len(keys) > 0 {
			again := b.restored(keys).keys("")
			if !slices.EqualFunc(keys, again, func(a, b parts.Key) bool { return len(a.Part) == len(b.Part) }) {
				t.Errorf("%q became %q", keys, again)
			}
		}
	})
}
