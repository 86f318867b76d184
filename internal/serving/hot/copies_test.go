package hot

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

const (
	ms  = time.Millisecond
	old = "$3\r\nold\r\n"
)

// A write may be acknowledged while the reply to a fetch is on its way.
func TestTheAgeCountsFromTheFetch(t *testing.T) {
	n := newNode(t)
	n.do("SET k old")
	n.heat("GET k", time.Second)
	n.arrive()
	n.do("SET k new")
	n.pass(900 * ms)
	n.deliver()
	n.pass(100 * ms)
	n.want(old, "GET k", time.Second, "at its age")
	n.want("", "GET k", 999*ms, "for a client with a shorter age")
	n.pass(ms)
	n.want("", "GET k", time.Second, "older than its age")
}

func TestACopyEndsBeforeItsExpiry(t *testing.T) {
	for _, c := range []struct{ write, read string }{
		{"SET k old PX 1200", "GET k"},
		{"HSETEX k PX 1200 FIELDS 1 f old", "HGET k f"},
	} {
		n := newNode(t)
		n.do("HSET k other field")
		n.do(c.write)
		n.heat(c.read, time.Hour)
		n.arrive()
		n.pass(900 * ms) // the reply is slow
		n.deliver()
		n.want(old, c.read, time.Hour, "before the expiry")
		n.pass(140 * ms) // 1,200 ms have passed at the leader, if its time runs as fast as it may
		n.want("", c.read, time.Hour, "after the expiry")
	}
}

func TestTheTimeOfACopyGoesOn(t *testing.T) {
	n := newNode(t)
	n.do("SET k v EX 100")
	n.do("SET far v PXAT 9223372036854775807")
	n.copy("GET k")
	n.copy("GET far")
	n.pass(700 * ms)
	n.want(":99300\r\n", "PTTL k", time.Second, "after 700 ms")
	n.want(":1\r\n", "STRLEN far", time.Second, "with the latest expiry")
}

// Steady readers never miss the copy, and see a change within about a second, however old a value they accept. A flush and an
// exchange of databases are changes like any other.
func TestACopyIsRefreshedInTime(t *testing.T) {
	for _, age := range []time.Duration{200 * ms, time.Hour} {
		n := newNode(t)
		n.copy("GET k")
		for _, change := range []string{"SET k 1", "_swap 0 1", "_swap 0 1", "_clearall"} {
			n.do(change)
			got := ""
			for range min(age, 1100*ms) / (10 * ms) {
				n.deliver()
				n.pass(10 * ms)
				if got = n.read("GET k", age); got == "" {
					t.Fatalf("age %v: a read goes to the leader", age)
				}
			}
			if want := n.do("GET k"); got != want {
				t.Errorf("age %v: after %s the copy answers %q, want %q", age, change, got, want)
			}
		}
	}
}

func TestFetchesAreFew(t *testing.T) {
	n := newNode(t)
	for range 10 {
		n.heat("GET k", time.Second)
		n.pass(300 * ms)
	}
	if len(n.sent) != 1 {
		t.Fatalf("%d fetches of one key are under way", len(n.sent))
	}
	n.sent[0].End(nil, &request.Failure{Outcome: request.NoMajority})
	n.sent = nil
	for range 800 { // each copy is too old for the next read
		n.read("GET k", ms)
		n.deliver()
		n.pass(2 * ms)
	}
	if got := n.Metrics().Fetches; got != 1+800/readsPerFetch {
		t.Errorf("%d fetches for 800 reads", got)
	}
	for i := range 3 * maxFetches {
		n.heat(fmt.Sprint("GET key", i), time.Second)
	}
	if len(n.sent) != maxFetches {
		t.Errorf("%d fetches are under way, want %d", len(n.sent), maxFetches)
	}
}

func TestWhoKeepsNoCopy(t *testing.T) {
	for name, change := range map[string]func(*node){
		"a node with a replica": func(n *node) { n.replica = true },
		"a cluster of format 1": func(n *node) { n.format = format.Oldest },
	} {
		n := newNode(t)
		change(n)
		n.heat("GET k", time.Second)
		if len(n.sent) > 0 {
			t.Errorf("%s fetches a copy", name)
		}
	}
	n := newNode(t)
	for range 50 {
		n.read("GET k", time.Hour)
		n.pass(2 * time.Second)
	}
	if len(n.sent) > 0 {
		t.Error("a key that is seldom read is fetched")
	}
	n.copy("GET k")
	n.pass(2 * period)
	if m := n.Metrics(); m.Copies != 0 || m.Bytes != 0 || m.Fetches != 1 {
		t.Errorf("a key has cooled down: %+v", m)
	}
}

func TestEachDatabaseHasItsCopy(t *testing.T) {
	n := newNode(t)
	in := func(database uint8, line string) request.Command {
		cmd := parse(line)
		cmd.Database = database
		return cmd
	}
	n.evaluate(in(0, "SET k 0"))
	n.evaluate(in(7, "SET k 7"))
	n.copy("GET k")
	for range 100 {
		if got := n.offer(in(7, "GET k"), time.Second); got != "" {
			t.Fatalf("the copy of database 0 answers in database 7: %q", got)
		}
	}
	n.deliver()
	if got := n.offer(in(7, "GET k"), time.Second); got != "$1\r\n7\r\n" {
		t.Errorf("database 7 has %q", got)
	}
}

func TestCopiesAnswerOnlyReadsOfOneKey(t *testing.T) {
	n := newNode(t)
	n.do("SET k old")
	n.copy("GET k")
	n.copy("GET other")
	for _, line := range []string{
		"MGET k other", "MGET k k", "EXISTS k other", "LCS k other", "SUNION k other", "SET k v", "GETDEL k", "GETEX k", "TOUCH k", "OBJECT FREQ k",
		"OBJECT IDLETIME k", "SORT_RO k BY other", "EVAL_RO return 1 k", "XREAD STREAMS k 0", "QUORD.HISTORY k", "WATCH k", "DBSIZE",
	} {
		n.want("", line, time.Second, "for more than a value")
	}
	n.want("*1\r\n"+old, "MGET k", time.Second, "with one key")
	n.want(":0\r\n", "EXISTS other", time.Second, "for an absent key")
}

func TestTheMemoryOfCopiesIsBounded(t *testing.T) {
	n := newNode(t)
	value := strings.Repeat("v", command.MaxFetched*9/10)
	for i := range 8 {
		n.do(fmt.Sprintf("SET key%d %s", i, value))
		n.copy(fmt.Sprint("STRLEN key", i))
	}
	if m := n.Metrics(); m.Copies != 4 || m.Bytes > m.MaxBytes || m.Bytes < 4*int64(len(value)) {
		t.Errorf("%d copies take %d of %d bytes", m.Copies, m.Bytes, m.MaxBytes)
	}
	n.do("SET hottest " + value)
	for range 3 {
		n.heat("STRLEN hottest", time.Minute)
	}
	n.deliver()
	n.want(n.do("STRLEN hottest"), "STRLEN hottest", time.Minute, "in place of a colder key")
	if m := n.Metrics(); m.Copies != 4 {
		t.Errorf("%d copies take %d of %d bytes", m.Copies, m.Bytes, m.MaxBytes)
	}
}

func TestLargeWorkStaysAtTheLeader(t *testing.T) {
	n := newNode(t)
	n.do("SET large " + strings.Repeat("v", command.MaxFetched+1))
	for range 9 {
		n.copy("STRLEN large")
		n.pass(time.Second)
	}
	if m := n.Metrics(); m.Copies != 0 || m.Fetches != 1 {
		t.Errorf("a value that is too large has %d copies after %d fetches", m.Copies, m.Fetches)
	}
	n.do("SETBIT sparse 200000000 1")
	n.copy("STRLEN sparse")
	n.want(":1\r\n", "GETBIT sparse 200000000", time.Second, "for a part of a sparse string")
	n.want("", "GET sparse", time.Second, "for 25 MB")
}

// For random values of all types, a copy gives the reply of the leader to each random read of one key.
func TestCopiesReplyLikeTheLeader(t *testing.T) {
	answered := map[string]bool{}
	for i, group := range slices.Concat(gen.Collections(), []string{""}, gen.Groups()) {
		n := newNode(t)
		n.leader.Rules = []format.Number{format.Number(2), format.Oldest}[i%2]
		upTo := gen.Limit(2)
		if i > len(gen.Collections()) { // once more, with all commands
			n.leader.Rules, upTo = format.Newest, 0
		}
		commands := gen.New(gen.Config{Seed: uint64(i), Group: group, Large: group != "", UpTo: upTo, Now: n.leader.Time, MaxValue: 100_000})
		for step := range 1500 {
			cmd := request.NewCommand(commands.Next()...)
			if step == 300 { // large collections of format 1 stay as they are
				n.leader.Rules = max(n.leader.Rules, format.Number(2))
			}
			if cmd.Spec == nil || cmd.Spec.Eval == nil || !cmd.Spec.CheckArity(len(cmd.Args)) {
				continue
			}
			cmd.RESP3 = step%2 == 0
			rules := n.leader.Rules
			if !cmd.Spec.IsWrite() {
				n.leader.Rules = format.Newest // as in all reads outside the log
			}
			want := string(n.evaluate(cmd))
			n.leader.Rules = rules
			key, ok := onlyKey(&cmd)
			if !ok || n.leader.Rules == format.Oldest {
				continue
			}
			v, ok := decodeValue(n.evaluate(request.NewCommand([]byte("_value"), key)))
			if !ok {
				continue // too large
			}
			got, ok := v.evaluate(nil, &cmd, key, 0, n.cfg.MaxValue)
			if random := strings.Contains(cmd.Spec.Name, "rand"); !random && (!ok || string(got) != want) {
				t.Fatalf("%.60q: the copy replies %.200q (%v), and the leader %.200q", cmd.Args, got, ok, want)
			}
			answered[cmd.Spec.FullName()] = answered[cmd.Spec.FullName()] || ok
		}
	}
	for _, name := range strings.Fields("get getrange ttl type hgetall hrandfield lrange smembers srandmember zrange zscore xrange pfcount bitcount geopos json.get bf.exists") {
		if !answered[name] {
			t.Errorf("no copy has answered %s", name)
		}
	}
}

// A read that needs more than the copy goes to the leader. A fault in a command must not look the same, or nobody would find it.
func TestACopyRefusesButHidesNoFault(t *testing.T) {
	read := func(f eval.Func) (string, bool) {
		cmd := request.Command{Args: [][]byte{[]byte("read")}, Spec: &eval.Spec{Arity: 1, Flags: eval.ReadOnly, Eval: f}}
		reply, ok := new(value).evaluate([]byte("before"), &cmd, []byte("k"), 0, 0)
		return string(reply), ok
	}
	for name, step := range map[string]func(eval.View){
		"another key":   func(v eval.View) { v.Get([]byte("other")) },
		"too much work": func(v eval.View) { v.Spend(maxWork + 1) },
		"all keys":      func(v eval.View) { v.Len() },
	} {
		if reply, ok := read(func(v eval.View, _ [][]byte, out []byte) []byte { step(v); return append(out, '!') }); ok || reply != "before" {
			t.Errorf("a read with %s gives %q, %v", name, reply, ok)
		}
	}
	defer func() {
		if cause := recover(); cause != "fault" {
			t.Errorf("the panic of a command has become %v", cause)
		}
	}()
	read(func(eval.View, [][]byte, []byte) []byte { panic("fault") })
}

func FuzzDecodeValue(f *testing.F) {
	n := newNode(f)
	n.do("SETRANGE k 3000 v")
	f.Add([]byte(n.do("_value k")))
	f.Fuzz(func(t *testing.T, reply []byte) {
		if v, ok := decodeValue(reply); ok && (v.size < int64(len(reply)) || v.life > forever) {
			t.Errorf("%q takes %d bytes, and lives for %v", reply, v.size, v.life)
		}
	})
}

func BenchmarkReadOfACopy(b *testing.B) {
	n := newNode(b)
	n.do("SET k " + strings.Repeat("v", 100))
	n.copy("GET k")
	cmd, out := parse("GET k"), make([]byte, 0, 200)
	for b.Loop() {
		if _, ok := n.Read(out, &cmd, time.Second); !ok {
			b.Fatal("the copy does not answer")
		}
	}
}
