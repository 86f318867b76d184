package feed_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/recorder"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/serving/feed"
	"github.com/quorddb/quord/internal/sim/mirror"
	"github.com/quorddb/quord/internal/storage/kv"
)

const start = int64(1_800_000_000_000)

// source is tablet 0 with history, and a reader.
type source struct {
	*mirror.Tablet
	t      *testing.T
	now    int64
	cursor history.Cursor
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newSource(t *testing.T, slots slot.Range) *source {
	s := &source{Tablet: mirror.New(slots), t: t, now: start}
	s.keep(backlog.Settings{ID: 7, Millis: 1 << 50, Bytes: backlog.MaxBytes})
	s.cursor = history.Cursor{History: 7, Tablets: []history.Position{{Index: s.Index}}}
	return s
}

func (s *source) apply(kind statemachine.Kind, commands ...request.Command) [][]byte {
	s.t.Helper()
	r, err := s.Apply(kind, s.now, commands...)
	must(s.t, err)
	return r.Replies
}

func (s *source) keep(wanted backlog.Settings) {
	s.apply(statemachine.SetHistory, request.NewCommand(wanted.Append(nil)))
}

func line(text string) request.Command { return request.NewCommand(bytes.Fields([]byte(text))...) }

func (s *source) do(text string) { s.apply(statemachine.Write, line(text)) }

// read makes one call of QUORD.CHANGES.
func (s *source) read(pattern []byte) (history.Reply, error) {
	r := feed.New(s.cursor, pattern)
	for reads := r.Requests(slot.Uniform(1)); len(reads) > 0; reads = r.Requests(slot.Uniform(1)) {
		reads[0].Replies, _ = statemachine.NewData(s.State.Slots()).Read(&statemachine.ReadContext{State: s.Store, Time: s.now}, reads[0].Commands, nil)
		r.Ended(reads)
	}
	reply, err := r.Reply()
	if err == nil {
		s.cursor, err = history.ParseCursor(reply.Cursor)
	}
	return reply, err
}

// replay replays all new changes, and returns their commands.
func (s *source) replay(into *mirror.Tablet) (lines []string) {
	s.t.Helper()
	for {
		reply, err := s.read(nil)
		must(s.t, err)
		if len(reply.Transactions) == 0 {
			return lines
		}
		for i := range reply.Transactions {
			for _, c := range reply.Transactions[i].Commands {
				lines = append(lines, fmt.Sprintf("%.100s", bytes.Join(c.Args, []byte(" "))))
			}
			must(s.t, into.Replay(&reply.Transactions[i]))
		}
	}
}

func (s *source) difference(replayed *mirror.Tablet) string {
	a, err := s.Keys()
	b, err2 := replayed.Keys()
	must(s.t, errors.Join(err, err2))
	return a.Difference(b)
}

func hasRecords(t *testing.T, store kv.Reader) (found bool) {
	all := backlog.Range(slot.All)
	must(t, store.Scan(all[0], all[1], func(_, _ []byte) bool { found = true; return false }))
	return found
}

// rare holds writes that the generator lacks, or seldom makes succeed.
var rare = []string{
	"sadd popped a b c", "spop popped 2", "xadd moved 1-1 f v", "xsetid moved 9-9",
	"cms.initbydim counts 16 2", "cms.loadchunk counts 3 ab",
	"cms.loadchunk counts -1 QC\x10\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00", // a new header
	"_clearall", "quord.put a 1", "quord.del a", "set a 1", "delifeq a 1", "set a 1", "_swap 0 1", "_clear", "flushall", "set a 1", "swapdb 0 2", "flushdb",
	"xadd s idmp p m * f v", "xadd s idmp p m * f v", "xadd s 99999999999999-1 f v", "xidmprecord s p n 99999999999999-1", "xcfgset s idmp-maxsize 5",
	"xgroup create s g 0", "xgroup createconsumer s g z", "xgroup delconsumer s g z", "xreadgroup group g c streams s >", "xnack s g fail ids 1 99999999999999-1", "xclaim s g d 0 99999999999999-1 idle 5",
	"xautoclaim s g e 0 0", "xack s g 99999999999999-1", "xgroup setid s g 0", "xreadgroup group g c streams s >", "xackdel s g ids 1 99999999999999-1",
	`json.set j $ {"a":[1,2,3],"b":true,"c":"x","d":2}`, "json.toggle j $.b", `json.strappend j $.c "y"`, "json.arrinsert j $.a 0 7", "json.arrtrim j $.a 0 2",
	"json.arrpop j $.a", "json.numpowby j $.d 2", "json.nummultby j $.d 2", "json.forget j $.b", "copy j k",
	"xadd s 99999999999999-2 f v", "xdel s 99999999999999-2", "xgroup destroy s g", "zadd z 1 a 2 b", "zremrangebyrank z 0 0",
	"geoadd p 13 38 m", "georadiusbymember p m 1 km store q", "georadius p 13 38 1 km store q", "_function flush",
}

// A write that is in the log twice, because its node has sent it again, is recorded once.
func TestARetryLeavesNoRecord(t *testing.T) {
	s := newSource(t, slot.All)
	id := statemachine.RequestID{Boot: 2, Number: 1, Low: 1}
	for range 2 {
		s.Index++
		r, err := s.Applier.Apply(s.Index, &statemachine.Entry{
			Kind: statemachine.Write, ID: id, Time: s.now, MaxValue: 1 << 20, Commands: []request.Command{line("rpush l a")},
		}, true)
		if must(t, errors.Join(err, s.Flush())); len(r.Replies) != 1 || string(r.Replies[0]) != ":1\r\n" {
			t.Fatalf("the replies are %q", r.Replies)
		}
	}
	if got := s.replay(mirror.New(slot.All)); len(got) != 1 {
		t.Errorf("a write and its retry are recorded as %q", got)
	}
}

// A reader replays in RESP2 what only RESP3 accepts.
func TestRecordsNeedNoProtocol(t *testing.T) {
	s, replayed := newSource(t, slot.All), mirror.New(slot.All)
	for _, c := range []struct{ document, write, want string }{
		{`[1,2]`, "json.arrpop d FORMAT EXPAND $", "JSON.ARRPOP d $"},
		{`[1,2]`, "json.arrpop d format EXPAND1 $ 0", "JSON.ARRPOP d $ 0"},
		{`[1,2]`, "json.arrpop d FORMAT STRINGS", "JSON.ARRPOP d"},
		{`{"format":[1,2]}`, "json.arrpop d format", "JSON.ARRPOP d format"},
		{`{"Format":[1,2]}`, "json.arrpop d FORMAT STRINGS Format 0", "JSON.ARRPOP d .Format 0"},
		{`{"a":1,"b":"x"}`, "json.numincrby d .* 1", "JSON.NUMINCRBY d .* 1"},
	} {
		s.do("json.set d $ " + c.document)
		s.replay(replayed)
		write := line(c.write)
		write.RESP3 = true
		s.apply(statemachine.Write, write)
		if got, d := s.replay(replayed), s.difference(replayed); !slices.Equal(got, []string{c.want}) || d != "" {
			t.Errorf("%s is recorded as %q, want %q. %s", c.write, got, c.want, d)
		}
	}
}

// A reader gets the keys of the cluster from its changes, whenever it replays them. History changes no reply, and stores nothing while it
// is off. A new write needs a form, and a generated or rare command that checks it.
func TestReplayedCommandsGiveEqualKeys(t *testing.T) {
	checked := map[*eval.Spec]bool{}
	for i, group := range gen.Groups() {
		s, replayed, off := newSource(t, slot.All), mirror.New(slot.All), mirror.New(slot.All)
		off.Index = s.Index
		chance, database := rand.New(rand.NewPCG(uint64(i), 0)), uint8(0)
		var recent []string
		apply := func(kind statemachine.Kind, c request.Command, inner ...request.Command) {
			want, err := off.Apply(kind, s.now, c)
			if got := s.apply(kind, c); err != nil || !slices.EqualFunc(got, want.Replies, bytes.Equal) {
				t.Fatalf("history changes the reply to %s: %.200q instead of %.200q, %v", gen.Format(c.Args), got, want.Replies, err)
			}
			lines := s.replay(replayed)
			for _, c := range append(inner, c) {
				checked[c.Spec] = checked[c.Spec] || len(lines) > 0
				recent = append(recent, fmt.Sprintf("%.150s", gen.Format(c.Args)))
			}
			recent = append(recent, fmt.Sprintf("    = %q", lines))
			if s.Index%16 != 0 {
				return
			}
			if d := s.difference(replayed); d != "" {
				t.Fatalf("group %q: %s, after\n%s", group, d, strings.Join(recent, "\n"))
			}
			recent = nil
		}
		write := func(c request.Command) {
			if c.Database, c.RESP3 = database, chance.IntN(2) == 0; c.Spec.Eval != nil && chance.IntN(4) > 0 {
				apply(statemachine.Write, c)
				return
			}
			exec := request.NewCommand((&eval.Transaction{Commands: []eval.Command{c}}).Encode(true)...)
			exec.RESP3 = c.RESP3
			apply(statemachine.Write, exec, c)
		}
		write(request.NewCommand([]byte("_function"), []byte("load"), []byte(gen.Library)))
		sequence := gen.New(gen.Config{
			Seed: uint64(i), Keys: 4, Group: group, Now: start, MaxValue: 100_000, Databases: true,
		})
		for range generated {
			if s.now += chance.Int64N(10); chance.IntN(100) == 0 {
				s.now += 1 << chance.IntN(32) // keys and fields expire
			}
			switch c := request.NewCommand(sequence.Next()...); {
			case c.Spec != nil && c.Spec.Name == "select":
				database = uint8(chance.IntN(2))
			case chance.IntN(30) == 0:
				key := gen.Key("", chance.IntN(4))
				write(request.NewCommand([]byte("pexpire"), key, []byte("20")))
			case chance.IntN(30) == 0:
				apply(statemachine.Expiry, request.Command{Args: [][]byte{gen.Key("", chance.IntN(4))}})
			case c.Spec != nil && c.Spec.IsWrite() && c.Spec.Evaluation() != nil && c.Spec.CheckArity(len(c.Args)):
				write(c)
			}
		}
		for _, text := range rare {
			write(line(text))
		}
		if d := s.difference(replayed); d != "" {
			t.Fatalf("group %q: %s, after\n%s", group, d, strings.Join(recent, "\n"))
		}
		if hasRecords(t, off.Store) || *off.State.History() != (backlog.State{}) {
			t.Fatal("a tablet stores history while it is off")
		}
	}
	for _, s := range command.All() {
		switch name := s.Public().FullName(); {
		case !s.IsWrite() || s.Evaluation() == nil:
		case !recorder.HasForm(s):
			t.Errorf("nobody has chosen how %s is recorded: add it to forms.go of package recorder", s.FullName())
		case !checked[s.Public()] && !slices.Contains(checkedElsewhere, name):
			t.Errorf("no change by %s was replayed", name)
		}
	}
}

// generated is the number of commands of each group.
const generated = 1200

// checkedElsewhere lists the writes that leave nothing, that have a test of their own, or that share the evaluation and the form of a
// checked one.
var checkedElsewhere = strings.Fields(`_move _loadscript _flushscripts _attempt _role _settime _split _merge _droprejected _prepare _commit _finish _repeat
	_setlibraries _rescue quord.store quord.writer quord.leaf quord.append bf.loadchunk function|load function|delete function|flush function|restore
	_index _dropindexes _adoptindexes ft.create ft.alter ft.dropindex ft.aliasadd ft.aliasupdate ft.aliasdel`)

// Programs rely on these forms, and on an expired key's DEL.
func TestForms(t *testing.T) {
	s, replayed := newSource(t, slot.All), mirror.New(slot.All)
	for _, c := range [][2]string{
		{"set k 1 px 1", "SET k 1 PXAT 1800000000002"},
		{"append k 2", "DEL k; APPEND k 2"},
		{"incr k", "SET k 3"},
		{"set k 4 nx", ""},
		{"sadd s m", "SADD s m"},
		{"spop s", "SREM s m"},
		{"xadd x * f v", "XADD x 1800000000007-0 f v"},
		{"hincrby h f 2", "HSET h f 2"},
		{"rpush l a", "RPUSH l a"},
		{"lmove l m left right", "RPUSH m a; LPOP l"},
		{"rpush m b c", "RPUSH m b c"},
		{"lmovem m l right left count 2 bulk", "LPUSH l c b; RPOP m 2"},
		{"pexpireat l 1900000000000", "PEXPIREAT l 1900000000000"},
		{"lmovem l l left left count 9 obo", "LPOP l 2; LPUSH l b c; PEXPIREAT l 1900000000000"},
		{"eval redis.call('set','u',1);redis.call('hset','h','g',1) 0", "SET u 1; HSET h g 1"},
		{"eval redis.call('set','u',2);while(1)do(function()end)();end 0", ""},
	} {
		s.now++
		s.do(c[0])
		if got := strings.Join(s.replay(replayed), "; "); got != c[1] {
			t.Errorf("%s is recorded as %q, want %q", c[0], got, c[1])
		}
	}
}

// A restore stores a large key in parts, and a backup may lie between them. So the key appears whole with its last part.
func TestARestoredKeyAppearsWhole(t *testing.T) {
	s, replayed := newSource(t, slot.All), mirror.New(slot.All)
	for n, want := range []string{"DEL l", "DEL l; RPUSH l a a"} {
		var b parts.Builder
		b.Begin(parts.List, uint64(n), 0)
		b.Text([]byte("a"))
		s.apply(statemachine.Write, request.NewCommand([]byte("quord.store"), []byte("l"), []byte("0"), b.End(n == 1)))
		if got := strings.Join(s.replay(replayed), "; "); got != want {
			t.Errorf("part %d is recorded as %q, want %q", n, got, want)
		}
	}
}

// A ledger is restored with the same leaves, so its receipts stay valid.
func TestLedgersAreRecordedAsLeaves(t *testing.T) {
	layout := statemachine.LayoutCommands(&slot.Layout{Version: 1, Kept: []slot.Keyspace{{Prefix: "l:"}}, Ledgers: []slot.Ledger{{Prefix: "l:"}}})
	s, restored := newSource(t, slot.All), newSource(t, slot.All)
	s.apply(statemachine.SetLayout, layout...)
	restored.apply(statemachine.SetLayout, layout...)
	s.do("quord.writer l: allow " + strings.Repeat("w", 32))
	s.do("quord.writer l: revoke " + strings.Repeat("w", 32))
	reply, err := s.read(nil)
	must(t, err)
	first := &reply.Transactions[0]
	if string(first.Commands[0].Args[0]) != "QUORD.LEDGER" {
		t.Fatalf("the ledger begins with %q", first.Commands[0].Args)
	}
	first.Commands = first.Commands[1:]
	for i := range reply.Transactions {
		must(t, restored.Replay(&reply.Transactions[i]))
	}
	again, err := restored.read(nil)
	if d := s.difference(restored.Tablet); d != "" || err != nil || !strings.HasSuffix(names(again), names(reply)) {
		t.Errorf("%s; the restore is recorded as %q, %v", d, names(again), err)
	}
}

// A cluster client flushes one master after the other. A reader must not lose the keys of the others.
func TestTheFlushOfOneTabletDeletesItsKeys(t *testing.T) {
	s := newSource(t, slot.Range{End: slot.Count / 2})
	s.do("set b 1")
	s.do("_clearall")
	if got := s.replay(mirror.New(slot.All)); !slices.Equal(got, []string{"SET b 1", "DEL b"}) {
		t.Errorf("the flush is recorded as %q", got)
	}
}

// A hint may extend an expiry that has passed. So a backup with a cursor needs the keys that no entry has deleted yet.
func TestABackupHasExpiredKeys(t *testing.T) {
	s := newSource(t, slot.All)
	s.do("set k v px 1")
	s.now += 10
	s.do("set other v")
	keys := mirror.Keys{}
	items, _, err := s.Applier.Freeze().Page(s.Store, parts.Cursor{}, nil)
	must(t, errors.Join(err, keys.AddItems(items)))
	if len(keys) != 2 {
		t.Errorf("the backup lacks the expired key: it has %q", slices.Collect(maps.Keys(keys)))
	}
}

// A snapshot, a repair and the comparison of replicas use the ranges of a tablet.
func TestRecordsAreStateOfTheTablet(t *testing.T) {
	s, copied := newSource(t, slot.All), newSource(t, slot.All)
	s.do("set k v")
	var w kv.Write
	for _, r := range statemachine.Ranges(0, statemachine.NewData(slot.All)) {
		must(t, s.Store.Scan(r[0], r[1], func(k, v []byte) bool {
			must(t, statemachine.CheckPair(k, v))
			w.State = append(w.State, kv.Op{Kind: kv.Set, Key: bytes.Clone(k), Value: bytes.Clone(v)})
			return true
		}))
	}
	_, err := copied.Store.Apply(&w, false)
	must(t, err)
	if got := copied.replay(mirror.New(slot.All)); len(got) != 1 {
		t.Errorf("a copy of the tablet has the changes %q", got)
	}
}

// A slow reader fills no disk, and learns that it has missed changes. One that keeps up never does.
func TestTrimming(t *testing.T) {
	for name, settings := range map[string]backlog.Settings{"age": {ID: 7, Millis: 2000, Bytes: 1 << 30}, "size": {ID: 7, Millis: 1 << 50, Bytes: 4000}} {
		s := newSource(t, slot.All)
		s.keep(settings)
		slow := s.cursor
		for range 300 {
			s.now += 100
			s.do("set k " + strings.Repeat("v", 50))
			if reply, err := s.read(nil); err != nil || len(reply.Transactions) != 1 {
				t.Fatalf("%s: a reader that keeps up gets %+v, %v", name, reply, err)
			}
		}
		all, stored := backlog.Range(slot.All), 0
		must(t, s.Store.Scan(all[0], all[1], func(k, v []byte) bool { stored += len(k) + len(v); return true }))
		if size := int(s.State.History().Size()); size < 1500 || size > 4000 || stored > size+50 {
			t.Errorf("%s: the records take %d bytes, and count as %d", name, stored, size)
		}
		s.cursor = slow
		if _, err := s.read(nil); err == nil || !history.IsGap(err.Error()) {
			t.Errorf("%s: a trimmed cursor is accepted: %v", name, err)
		}
	}
}

// After history was off, or after a recovery, changes are missing. A leader with an old registry must not end the new history.
func TestAnotherHistoryEndsCursors(t *testing.T) {
	s := newSource(t, slot.All)
	s.cursor.Tablets[0].Index = 100 // the log has lost entries
	s.keep(backlog.Settings{ID: 8, Millis: 1000, Bytes: 1000, Revision: 5})
	if _, err := s.read(nil); err == nil || !history.IsGap(err.Error()) {
		t.Errorf("a cursor of another history is accepted: %v", err)
	}
	if s.keep(backlog.Settings{Revision: 4}); s.State.History().ID != 8 {
		t.Error("an older registry has switched history off")
	}
	if s.keep(backlog.Settings{Revision: 6}); hasRecords(t, s.Store) {
		t.Error("records stay while history is off")
	}
	if s.do("set a 1"); hasRecords(t, s.Store) {
		t.Error("a write leaves a record while history is off")
	}
}

// A transaction of any size arrives whole, in replies of a bounded size. MATCH leaves out other keys, but no flush.
func TestLargeTransactionsAndPatterns(t *testing.T) {
	s, replayed := newSource(t, slot.All), mirror.New(slot.All)
	s.do("set big " + strings.Repeat("x", 10000001))
	s.replay(replayed)
	s.do("copy big copied")
	reply, err := s.read(nil)
	must(t, err)
	if size := len(reply.Append(nil)); !reply.Transactions[0].More || s.cursor.Whole() || size > feed.MaxReplyBytes+2<<20 {
		t.Fatalf("the first reply has %d bytes, and the cursor %+v", size, s.cursor)
	}
	must(t, replayed.Replay(&reply.Transactions[0]))
	s.do("del big")
	s.replay(replayed)
	for _, tablet := range []*mirror.Tablet{s.Tablet, replayed} {
		if r, err := tablet.Apply(statemachine.Write, s.now, line("append copied y")); err != nil || string(r.Replies[0]) != ":10000002\r\n" {
			t.Errorf("the copy has the length %q, %v", r.Replies, err)
		}
	}
	s.do("mset a:1 x b:1 y")
	s.do("rename b:1 a:2")
	s.do("_clearall")
	reply, err = s.read([]byte("a:*"))
	if got := names(reply); err != nil || got != "SET a:1 x; SET a:2 y; FLUSHALL" {
		t.Errorf("the pattern matches %q, %v", got, err)
	}
}

// A replay has no clock, so it still knows a message that the source has forgotten when its name comes again.
func TestAProducerUsesANameAgain(t *testing.T) {
	s, replayed := newSource(t, slot.All), mirror.New(slot.All)
	s.do("xadd s idmp p m * f 1")
	s.now += 200_000
	second := s.apply(statemachine.Write, line("xadd s idmp p m * f 1"))[0]
	s.replay(replayed)
	if r, err := replayed.Apply(statemachine.Write, s.now, line("xadd s idmp p m * f 1")); err != nil || !bytes.Equal(r.Replies[0], second) {
		t.Errorf("a retry after the replay gets %q, want %q; %v", r.Replies, second, err)
	}
	if got := s.apply(statemachine.Write, line(fmt.Sprintf("xidmprecord s p m %d-0", start)))[0]; !bytes.HasPrefix(got, []byte("-ERR IID")) {
		t.Errorf("a tablet with a clock replaces a message that it knows: %q", got)
	}
}

// A reader with a pattern has no other keys, and must get none.
func TestKeysAreRenamedAcrossThePattern(t *testing.T) {
	s := newSource(t, slot.All)
	s.do("hset tmp f 1")
	s.do("pexpire tmp 5")
	s.do("setrange large 1100000 x")
	s.replay(mirror.New(slot.All))
	for _, c := range [][2]string{
		{"rename tmp user:1", "DEL user:1; HSET user:1 f 1; PEXPIREAT user:1 1800000000005"},
		{"renamenx user:1 old", "DEL user:1"},
		{"rename large user:2", "RENAME large user:2"},
		{"rename user:2 user:3", "RENAME user:2 user:3"},
		{"rename user:3 large", "DEL user:3"},
		{"rename large other", ""},
	} {
		s.do(c[0])
		if reply, err := s.read([]byte("user:*")); err != nil || names(reply) != c[1] {
			t.Errorf("%s appears as %.200q, want %q; %v", c[0], names(reply), c[1], err)
		}
	}
}

// The last part of a restored key is small, and its record is not. Several of them must not add up to a gap.
func TestLargeRecordsEndTheirEntry(t *testing.T) {
	s := newSource(t, slot.All)
	store := func(n uint64, size int, last bool) request.Command {
		var b parts.Builder
		b.Begin(parts.List, n, 0)
		b.Text(make([]byte, size))
		return request.NewCommand([]byte("quord.store"), []byte("l"), []byte("0"), b.End(last))
	}
	for n := range uint64(9) {
		s.apply(statemachine.Write, store(n, 1<<20, false))
	}
	if replies := s.apply(statemachine.Write, store(9, 1, true), line("set k v")); len(replies) != 1 || replies[0][0] == '-' {
		t.Errorf("the entry has the replies %q", replies)
	}
}

// A change that is too large for a record succeeds, and no reader passes it unawares.
func TestTooLargeChangesAreGaps(t *testing.T) {
	wantGap := func(s *source, c request.Command) {
		t.Helper()
		s.cursor.Tablets[0].Index = s.Index
		if reply := s.apply(statemachine.Write, c)[0]; bytes.Contains(reply, []byte("-ERR")) {
			t.Fatalf("%s fails: %q", c.Args[0], reply)
		}
		if _, err := s.read(nil); err == nil || !history.IsGap(err.Error()) || !strings.Contains(err.Error(), "too large") {
			t.Errorf("a reader passes %s: %v", c.Args[0], err)
		}
	}
	s := newSource(t, slot.All)
	s.do("bf.reserve big 0.01 700000") // its copies are recorded with their zeros
	copies := eval.Transaction{Commands: slices.Repeat([]eval.Command{line("copy big copied replace")}, 170)}
	wantGap(s, request.NewCommand(copies.Encode(true)...))

	s = newSource(t, slot.Range{End: slot.Count / 2})
	s.keep(backlog.Settings{})
	value := make([]byte, 16<<10)
	for i := range recorder.MaxBytes / len(value) {
		s.apply(statemachine.Write, request.NewCommand([]byte("set"), fmt.Appendf(nil, "{b}%d", i), value))
	}
	s.keep(backlog.Settings{ID: 7, Millis: 1 << 50, Bytes: backlog.MaxBytes})
	wantGap(s, line("_clearall"))
}

func names(r history.Reply) string {
	var all []string
	for _, t := range r.Transactions {
		for _, c := range t.Commands {
			all = append(all, string(bytes.Join(c.Args, []byte(" "))))
		}
	}
	return strings.Join(all, "; ")
}
