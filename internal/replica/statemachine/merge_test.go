package statemachine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
	"pgregory.net/rapid"
)

// carts is a tablet whose keys with the prefix "c" are always writable. Its times are milliseconds after someTime.
type carts struct {
	*part
	now  int64
	full bool
}

func cartLayout(version uint64) *slot.Layout {
	return &slot.Layout{Version: version, Writable: []slot.Writable{{Keyspace: slot.Keyspace{Prefix: "c"}, Phase: slot.Open}}}
}

func newCarts(t rapid.TB) *carts {
	c := &carts{part: newPart(t)}
	c.state.slots = slot.All
	c.setLayout(cartLayout(1))
	return c
}

func (c *carts) setLayout(l *slot.Layout) {
	c.apply(Entry{Kind: SetLayout, Commands: LayoutCommands(l)})
	c.flush()
	c.resume()
}

func line(text string) request.Command { return words(strings.Fields(text)...) }

func (c *carts) submit(commands ...request.Command) Result {
	c.t.Helper()
	r := c.apply(Entry{
		Kind: Write, ID: RequestID{Number: c.index + 1, Low: c.index}, Time: someTime + c.now, Layout: c.state.layout.Number(), Full: c.full,
		Commands: commands,
	})
	c.flush()
	return r
}

// lead executes commands through the leader, which are separated by semicolons. They must not fail.
func (c *carts) lead(at int64, lines string) {
	c.t.Helper()
	c.now = at
	for text := range strings.SplitSeq(lines, ";") {
		if reply := c.submit(line(text)).Replies[0]; reply[0] == '-' {
			c.t.Fatalf("%s: %q", text, reply)
		}
	}
}

// hintsAt returns hints with the numbers from 1 on, which were all taken at one time.
func hintsAt(at int64, lines string) (hints []hint.Hint) {
	for text := range strings.SplitSeq(lines, ";") {
		hints = append(hints, hint.Hint{Number: uint64(len(hints) + 1), Command: line(text), Time: someTime + at})
	}
	return hints
}

func stream(n uint64) hint.Stream {
	return hint.Stream{Origin: ident.NodeID{byte(n)}, Boot: 1, Serial: n}
}

func (c *carts) merge(at int64, s hint.Stream, hints []hint.Hint) hint.Merged {
	c.t.Helper()
	c.now = at
	m := hint.Merge{Slots: c.state.slots, Run: hint.Run{Stream: s, Hints: hints}}
	merged, err := hint.ParseMerged(c.submit(m.Request(0).Commands...).Replies[0])
	if err != nil {
		c.t.Fatal(err)
	}
	return merged
}

func (c *carts) reading() *ReadContext {
	return &ReadContext{State: c.store, Time: someTime + c.now, MaxValue: 1 << 20, Databases: c.state.Databases, Sizes: &c.state.Sizes}
}

func (c *carts) read(cmd request.Command) []byte {
	replies, _ := c.machine.Read(c.reading(), []request.Command{cmd}, nil)
	return replies[0]
}

// show returns the value of a key in a short form: a string, sorted members, or sorted fields with their values. A TTL follows it.
func (c *carts) show(key string) string {
	c.t.Helper()
	texts := func(name string) (list []string) {
		for w := range strings.FieldsSeq(string(c.read(words(name, key)))) {
			if !strings.ContainsAny(w[:1], "$*~%") {
				list = append(list, w)
			}
		}
		return list
	}
	var list []string
	switch kind := texts("type")[0]; kind {
	case "+none":
		return "none"
	case "+string":
		list = texts("get")
	case "+set":
		list = texts("smembers")
	case "+hash":
		for pair := range slices.Chunk(texts("hgetall"), 2) {
			list = append(list, pair[0]+"="+pair[1])
		}
	default:
		return kind[1:]
	}
	slices.Sort(list)
	if at, _, _ := resp.IntAt(c.read(words("pexpiretime", key))); at > 0 {
		list = append(list, fmt.Sprint("until ", at-someTime))
	}
	return strings.Join(list, " ")
}

func (c *carts) want(key, want string) {
	c.t.Helper()
	if got := c.show(key); got != want {
		c.t.Errorf("%s is %q, want %q", key, got, want)
	}
}

func (c *carts) rejections() (all []hint.Rejection) {
	c.t.Helper()
	for after := uint64(0); ; after = all[len(all)-1].Serial {
		page, _, err := resp.BulkAt(c.read(hint.ListRejected(after)))
		list, err2 := hint.DecodeRejections(page)
		if err != nil || err2 != nil {
			c.t.Fatal(err, err2)
		}
		if len(list) == 0 {
			return all
		}
		all = append(all, list...)
	}
}

func many(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

// In each case the leader executes some commands at the time 10 and others at 30. Hints of the time 20 are merged afterwards.
func TestTheRulesOfMerging(t *testing.T) {
	for _, k := range []struct{ before, hints, after, want string }{
		{"set c old", "set c hint", "get c", "hint"},
		{"set c old", "set c hint", "set c new", "new"},
		{"set c 1", "set c hint", "incr c", "2"},
		{"set c old", "set c hint", "append c er", "older"},
		{"set c old", "set c hint", "del c", "none"},
		{"get c", "set c hint", "del c", "none"},
		{"set c old", "set c hint", "set c new nx", "hint"},
		{"set c old", "set c hint", "pexpire c 1000", "hint until 1030"},
		{"set c old px 1000", "psetex c 500 hint", "persist c", "hint"},
		{"set c old", "set c hint px 500", "getex c px 1000", "hint until 1030"},
		{"set c old", "set c hint px 500", "get c", "hint until 520"},
		{"set c old", "set c hint px 5", "get c", "none"},
		{"set c old", "del c", "get c", "none"},
		{"sadd c a", "del c", "sadd c b", "a b"},
		{"set c old", "del c", "pexpire c 1000", "none"},

		{"set c 1", "incrby c 10;decr c", "incrby c 100", "110"},
		{"set c 1", "incr c", "incrbyfloat c 2", "4"},
		{"set c 1", "incr c", "set c 5", "5"},
		{"set c 1", "incr c", "getset c 5", "5"},
		{"set c 1", "incr c", "del c", "none"},
		{"set c 1", "incr c", "pexpire c 1000", "2 until 1030"},
		{"set c 1", "set c 5;incr c", "get c", "6"},

		{"set c v", "pexpire c 500", "get c", "v until 520"},
		{"set c 1", "pexpire c 500", "incr c", "2 until 520"},
		{"set c v", "pexpire c 500", "pexpire c 900", "v until 930"},
		{"set c v", "pexpire c 500", "set c w", "w"},
		{"set c v", "pexpire c 0", "get c", "none"},

		{"hset c f 1", "hincrby c f 10", "hincrby c f 100", "f=111"},
		{"hset c f 1", "hincrby c f 10", "hincrbyfloat c f 100", "f=111"},
		{"hset c f 1", "hincrby c f 10", "hpexpire c 1000 fields 1 f", "f=11"},
		{"hset c f 1", "hincrby c f 10", "hset c f 5", "f=5"},
		{"hset c f 1", "hincrby c f 10;hincrby c g 1", "hdel c f", "g=1"},
		{"hset c f 1", "hincrby c f 10", "del c", "none"},
		{"hset c f 1", "hset c f 2 g 2 h 2", "hset c g 3;hincrby c h 3", "f=2 g=3 h=3"},
		{"hset c f 1 g 1", "hdel c f g", "hset c g 3", "g=3"},
		{"hset c f 1", "hset c g 2", "hdel c g", "f=1"},
		{"hset c f 1", "hset c g 2", "del c;hset c h 3", "h=3"},

		{"sadd c a", "sadd c b", "sadd c d", "a b d"},
		{"sadd c a", "sadd c b", "srem c a", "b"},
		{"sadd c a", "sadd c b d", "srem c b", "a d"},
		{"sadd c a b", "srem c a b", "sadd c a", "a"},
		{"sadd c a", "sadd c a b", "spop c", "b"},
		{"sadd c a", "sadd c a b", "smove c x a", "b"},
		{"sadd x a", "sadd c b", "smove x c a", "a b"},
		{"sadd c" + many(" m%d", 300), "sadd c m7 b", "spop c 299;spop c", "b"},
		{"sadd c" + many(" m%d", 128), "srem c" + many(" m%d", 128), "sadd c grows", "grows"},

		{"sadd x a", "sadd c b", "rename x c", "a"},
		{"sadd c a", "sadd c b", "rename c x", "none"},
		{"sadd x a", "sadd c b", "copy x c", "a"},
		{"sadd c a", "sadd c b", "move c 1", "none"},
		{"sadd x a", "sadd c b", "sunionstore c x", "a"},
		{"sadd c a", "sadd c b", "sinterstore c x", "none"},
		{"sadd x 1", "sadd c b", "sort x store c", "list"},
		{"set x 1", "incr c", "mset x 2 c 7", "7"},
		{"set c 1", "incr c", "_swap 0 1", "none"},
		{"set c 1", "incr c", "_swap 1 2", "2"},
		{"set c 1", "incr c", "_clear", "none"},
		{"set c 1;_clear", "incr c", "get c", "1"},
	} {
		c := newCarts(t)
		c.lead(10, k.before)
		c.lead(30, k.after)
		c.merge(40, stream(1), hintsAt(20, k.hints))
		if got := c.show("c"); got != k.want || c.state.Rejected().Kept > 0 {
			t.Errorf("%.40s | hints: %.40s | %.40s: got %q and the rejections %v, want %q", k.before, k.hints, k.after, got, c.rejections(), k.want)
		}
	}
}

func TestRestoreSupersedesEarlierHints(t *testing.T) {
	c := newCarts(t)
	c.lead(10, "sadd x a")
	payload, _, _ := resp.BulkAt(c.read(line("dump x")))
	c.now = 30
	c.submit(words("restore", "c", "0", string(payload)))
	c.merge(40, stream(1), hintsAt(20, "sadd c b"))
	c.want("c", "a")
}

// FLUSHALL passes over empty databases, whose keys may still have hints.
func TestFlushAllSupersedesEarlierHints(t *testing.T) {
	for _, before := range []string{"set c 1", "get c"} {
		c := newCarts(t)
		c.lead(10, before)
		c.lead(30, "_clearall")
		c.merge(40, stream(1), hintsAt(20, "set c 5"))
		c.want("c", "none")
		c.merge(40, stream(2), hintsAt(30, "incr c"))
		c.want("c", "1")
	}
}

func TestScriptsAndTransactionsSetStamps(t *testing.T) {
	c := newCarts(t)
	c.lead(30, "eval redis.call('incr','c1')redis.call('set','c1','script')redis.call('incr','c2') 0")
	c.submit(transaction("set c3 multi", "sadd c4 a"))
	c.merge(40, stream(1), hintsAt(20, "incr c1;incr c2;set c3 hint;srem c4 a;sadd c4 b"))
	for key, want := range map[string]string{"c1": "script", "c2": "2", "c3": "multi", "c4": "a b"} {
		c.want(key, want)
	}
	if list := c.rejections(); len(list) > 0 {
		t.Errorf("rejected: %v", list)
	}
}

func TestAnUndoneCommandSetsNoStamp(t *testing.T) {
	c := newCarts(t)
	c.applier.maxChanged, c.now = 10_000, 30
	if reply := c.submit(line("sadd c" + many(" m%d", 100))).Replies[0]; reply[0] != '-' {
		t.Fatalf("the command replies %q", reply)
	}
	c.merge(40, stream(1), hintsAt(20, "set c hint"))
	c.want("c", "hint")
}

func TestExpiryAndEvictionSetNoStamp(t *testing.T) {
	c := newCarts(t)
	c.lead(10, "set c1 v px 5;hset c2 f v;hpexpire c2 5 fields 1 f;set c3 v")
	var expired, evicted KeyList
	expired.add(0, []byte("c1"))
	expired.add(0, []byte("c2"))
	evicted.add(0, []byte("c3"))
	c.apply(Entry{Kind: Expiry, Time: someTime + 30, Commands: expired})
	c.apply(Entry{Kind: Eviction, Time: someTime + 30, Commands: EvictionCommands(evicted, c.index)})
	if n := c.state.Keys.Total(); n != 0 {
		t.Fatalf("%d keys are left", n)
	}
	c.merge(40, stream(1), hintsAt(12, "set c1 hint;hset c2 f hint;set c3 hint"))
	for key, want := range map[string]string{"c1": "hint", "c2": "f=hint", "c3": "hint"} {
		c.want(key, want)
	}
}

// A merged hint has its own time, whichever stream comes first.
func TestTheLaterOfTwoHintsStands(t *testing.T) {
	early, late := hintsAt(10, "set c1 early;del c2;sadd c3 a b;incr c4"), hintsAt(20, "set c1 late;set c2 late;srem c3 a;del c4")
	for _, order := range [][2][]hint.Hint{{early, late}, {late, early}} {
		c := newCarts(t)
		c.merge(30, stream(1), order[0])
		c.merge(40, stream(2), order[1])
		for key, want := range map[string]string{"c1": "late", "c2": "late", "c3": "b", "c4": "none"} {
			c.want(key, want)
		}
	}
}

func TestStampsNeverDecrease(t *testing.T) {
	c := newCarts(t)
	c.lead(30, "incr c")
	c.merge(40, stream(1), hintsAt(10, "incr c"))
	c.merge(40, stream(2), hintsAt(20, "set c hint"))
	c.want("c", "2")
}

// The second holder calculates other times than the first one.
func TestAStreamKeepsItsOrder(t *testing.T) {
	c := newCarts(t)
	c.merge(40, stream(1), hintsAt(20, "set c first"))
	c.merge(40, stream(1), hintsAt(15, "set c first;set c second"))
	c.want("c", "second")
}

func TestHintsThatExtendATTLInTimeKeepTheKey(t *testing.T) {
	c := newCarts(t)
	hints := hintsAt(0, "sadd c a;pexpire c 30;sadd c b;pexpire c 30")
	hints[2].Time, hints[3].Time = someTime+20, someTime+20
	c.merge(45, stream(1), hints)
	c.want("c", "a b until 50")
}

func TestBothHoldersMaySendAStream(t *testing.T) {
	c := newCarts(t)
	hints := hintsAt(10, "incr c;incr c;incr c;incr c")
	for _, part := range [][]hint.Hint{hints[:2], hints[:1], hints[:3], hints, hints} {
		c.merge(20, stream(1), part)
	}
	c.want("c", "4")
	if got, want := c.merge(30, stream(1), nil), (hint.Merged{Mark: 4, Time: someTime + 30}); got != want {
		t.Errorf("a merge without hints: %+v, want %+v", got, want)
	}
	c.merge(30, stream(2), hints)
	c.want("c", "8")
}

// keyIn returns an always-writable key of some slots.
func keyIn(slots slot.Range, prefix string) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(prefix, i); slots.Contains(slot.Of([]byte(key))) {
			return key
		}
	}
}

func TestASplitKeepsMarksAndStamps(t *testing.T) {
	c := newCarts(t)
	lower, upper := slot.All.Halves()
	low, high, replaced := keyIn(lower, "c"), keyIn(upper, "c"), keyIn(upper, "cr")
	c.lead(5, "_clear")
	c.lead(15, "set "+replaced+" new")
	hints := hintsAt(10, fmt.Sprintf("incr %s;incr %s;incr %[1]s;incr %[2]s;set %s hint", low, high, replaced))
	c.merge(20, stream(1), hints[:2])
	c.prepare()
	other := &carts{part: c.split(c.count())}
	whole := hint.Merge{Slots: slot.All, Run: hint.Run{Stream: stream(1), Hints: hints}}
	if o := c.submit(whole.Request(0).Commands...).Outcome; o != request.Moved {
		t.Errorf("a merge for the slots before the split ends with %v", o)
	}
	c.merge(30, stream(1), []hint.Hint{hints[0], hints[2]})
	other.merge(30, stream(1), []hint.Hint{hints[1], hints[3], hints[4]})
	other.merge(30, stream(2), hintsAt(1, "incr "+high)) // before the flush
	c.want(low, "2")
	other.want(high, "2")
	other.want(replaced, "new")
}

// A recovery may give some slots of a surviving replica to another tablet.
func TestARecoveredPartKeepsTheMarks(t *testing.T) {
	c := newCarts(t)
	_, upper := slot.All.Halves()
	key := keyIn(upper, "c")
	hints := hintsAt(10, "incr "+key+";incr "+key)
	c.merge(20, stream(1), hints[:1])
	state, copies, err := c.state.Part(c.store, 0, upper.Tablet(), upper)
	if err == nil {
		_, err = c.store.Apply(&kv.Write{State: copies}, false)
	}
	if err != nil {
		t.Fatal(err)
	}
	c.state, c.tablet = state, upper.Tablet()
	c.resume()
	c.merge(30, stream(1), hints)
	c.want(key, "2")
}

// A snapshot, a repair and the scrubber handle the keys within Ranges.
func TestAllStateAboutHintsIsInTheRangesOfTheTablet(t *testing.T) {
	c := newCarts(t)
	c.lead(10, "_clear;hset c f v;pexpire c 1000")
	c.merge(30, stream(1), hintsAt(20, "incr c;incr c2"))
	count := func(lower, upper []byte) (n int) {
		if err := c.store.Scan(lower, upper, func(key, value []byte) bool {
			n++
			return CheckPair(key, value) == nil
		}); err != nil {
			t.Fatal(err)
		}
		return n
	}
	left := count(nil, nil)
	for _, r := range Ranges(0, c.machine) {
		left -= count(r[0], r[1])
	}
	if left != 0 || len(c.rejections()) != 1 {
		t.Errorf("%d stored keys are damaged or outside the ranges; rejected: %v", left, c.rejections())
	}
}

func TestAMergeStopsAndContinues(t *testing.T) {
	c := newCarts(t)
	hints := hintsAt(10, "del c1;incr c1;incr c2;incr c1")
	step := func(want hint.Merged) {
		t.Helper()
		if got := c.merge(20, stream(1), hints); got.Mark != want.Mark || got.Stop != want.Stop {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	c.full = true
	step(hint.Merged{Mark: 1, Stop: hint.NoRoom})
	c.full, c.state.batch.locks = false, txn.NewLocks(&txn.Prepare{Checks: []txn.Check{{Key: txn.Key{Name: "c2"}}}}, 1)
	step(hint.Merged{Mark: 2, Stop: hint.Locked})
	c.state.batch.locks = nil
	step(hint.Merged{Mark: 4})
	c.want("c1", "2")
	c.want("c2", "1")

	long := hintsAt(10, strings.Repeat("set c3 v;", 19)+"set c3 v")
	for i := range long {
		long[i].Command = words("set", "c3", strings.Repeat("x", 1<<20))
	}
	if got := c.merge(20, stream(2), long); got.Stop != hint.EntryFull || got.Mark == 0 || got.Mark >= 20 {
		t.Errorf("20 MiB in one merge: %+v", got)
	}
}

func TestWatchersSeeAHintAtItsMerge(t *testing.T) {
	c := newCarts(t)
	c.lead(30, "set c2 new")
	var changed []string
	c.applier.changed = func(ch Change) { changed = append(changed, string(ch.Key)) }
	c.applier.Notify = eval.StringEvent
	versions := func() string {
		return string(c.read(line("_versions c1"))) + "|" + string(c.read(line("_versions c2")))
	}
	before := strings.Split(versions(), "|")
	m := hint.Merge{Slots: slot.All, Run: hint.Run{Stream: stream(1), Hints: hintsAt(20, "incr c1;set c2 superseded")}}
	r := c.submit(m.Request(0).Commands...)
	if after := strings.Split(versions(), "|"); after[0] == before[0] || after[1] != before[1] {
		t.Errorf("the versions were %q, and are %q", before, after)
	}
	if !slices.Equal(changed, []string{"c1"}) || len(r.Events) != 1 || r.Events[0].Name != "incrby" {
		t.Errorf("changed keys %q, events %v", changed, r.Events)
	}
}

func TestRejectedHintsAreKeptUntilTheyAreDropped(t *testing.T) {
	c := newCarts(t)
	c.lead(10, "lpush c1 a;set c2 9223372036854775807")
	hints := hintsAt(20, "incr c1;incr c2;set other v;lpush c3 v;incr c4")
	for range 2 {
		if got := c.merge(30, stream(1), hints); got.Mark != 5 {
			t.Errorf("the merge has stopped: %+v", got)
		}
	}
	c.want("c4", "1")
	list := c.rejections()
	reasons := []string{"WRONGTYPE", "overflow", "not always writable", "cannot be a hint"}
	if len(list) != len(reasons) || c.state.Rejected() != (Rejected{Kept: 4}) {
		t.Fatalf("%+v: %+v", c.state.Rejected(), list)
	}
	for i, j := range list {
		if !strings.Contains(j.Reason, reasons[i]) || j.Stream != stream(1) || string(j.Hint.Key()) != string(hints[i].Key()) || j.Time != someTime+30 {
			t.Errorf("rejection %d is %+v", i, j)
		}
	}
	for _, drop := range []struct{ last, left uint64 }{{list[0].Serial, 3}, {list[0].Serial, 3}, {list[3].Serial, 0}} {
		c.submit(hint.DropRejected(drop.last))
		if n := uint64(len(c.rejections())); n != drop.left || c.state.Rejected().Kept != n {
			t.Errorf("after the drop up to %d: %d are stored, %+v", drop.last, n, c.state.Rejected())
		}
	}
}

func TestRejectedHintsBeyondTheBoundAreCounted(t *testing.T) {
	for number, bound := range map[format.Number]uint64{3: 65_536, 4: 524_288} {
		c := newCarts(t)
		c.state.raised, c.state.hints.Kept = number, bound-1
		c.merge(30, stream(1), hintsAt(20, "incr x;incr x;incr x;incr c"))
		if got := c.state.Rejected(); got != (Rejected{Kept: bound, Lost: 2}) || len(c.rejections()) != 1 {
			t.Errorf("%+v, of which %d are new", got, len(c.rejections()))
		}
		c.want("c", "1")
	}
}

// Keys outside the keyspace get no stamps, so their writes change the same stored keys as in a tablet without one.
func TestOtherKeysCauseNoStamps(t *testing.T) {
	changes := func(c *carts) int {
		for _, text := range []string{"set x v", "incr n", "hset h f v", "sadd s a", "srem s b", "del y", "expire x 9", "rename x y"} {
			c.apply(Entry{Kind: Write, ID: RequestID{Number: c.index + 1}, Layout: c.state.layout.Number(), Commands: []request.Command{line(text)}})
		}
		return c.applier.PendingBytes()
	}
	if with, without := changes(newCarts(t)), changes(&carts{part: newPart(t)}); with != without || with == 0 {
		t.Errorf("%d bytes of changes beside an always-writable keyspace, and %d without one", with, without)
	}
}

func TestDamageToAStampOrMarkIsNoticed(t *testing.T) {
	for _, prefix := range []byte{prefixStamp, prefixHints} {
		for _, only := range []bool{false, true} {
			c := newCarts(t)
			c.merge(20, stream(1), hintsAt(10, "set c 1"))
			c.damage(prefix)
			m := hint.Merge{Slots: slot.All, Run: hint.Run{Stream: stream(1), Hints: hintsAt(10, "set c 1;incr c")}}
			e := Entry{Kind: Write, ID: RequestID{Number: 9}, Layout: 1, MaxValue: 100, Commands: m.Request(0).Commands}
			r, err := c.applier.Apply(9, &e, only)
			_, damage := c.applier.Flush(nil)
			if err != nil || (damage == nil) != only || (r.Corrupt > 0) != only {
				t.Errorf("%c, only replica %t: %v, %v, %d damaged values", prefix, only, err, damage, r.Corrupt)
			}
		}
	}
}

// A restore may find a key absent just before its hints are merged. The acknowledged write of a program must not yield to the old value.
func TestHintsOutlastTheRestoreOfAnAbsentKey(t *testing.T) {
	var b parts.Builder
	b.Begin(parts.Set, 0, 0)
	b.Text([]byte("old"))
	old, staging := string(b.End(true)), parts.StagingName("c")
	for name, story := range map[string]struct {
		commands []request.Command
		want     string
	}{
		"a small key":        {[]request.Command{words("quord.store", "c", "0", "nx", old)}, "new"},
		"a large key":        {[]request.Command{words("quord.store", staging, "0", old), words("renamenx", staging, "c")}, "new"},
		"--replace":          {[]request.Command{words("quord.store", "c", "0", old)}, "old"},
		"a program's rename": {[]request.Command{line("set c{c} old"), line("renamenx c{c} c")}, "old"},
		"a write after it":   {[]request.Command{words("quord.store", "c", "0", "nx", old), line("set c old")}, "old"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCarts(t)
			c.lead(10, "set c old; del c")
			c.now = 30
			c.submit(story.commands...)
			c.want("c", "old")
			c.merge(40, stream(1), hintsAt(20, "set c new"))
			c.want("c", story.want)
		})
	}
}
