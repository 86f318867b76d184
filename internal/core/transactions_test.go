package core_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/sim"
)

// line returns a command in database 0.
func line(args ...string) request.Command {
	c := sim.Command(append(args, "")...)
	c.Args, c.Database = c.Args[:len(args)], 0
	c.Spec = command.Resolve(c.Args)
	return c
}

// multi returns the command for a transaction of some lines.
func multi(watched []eval.WatchedKey, lines ...string) request.Command {
	t := eval.Transaction{Watched: watched}
	for _, l := range lines {
		t.Commands = append(t.Commands, eval.Command{Args: line(strings.Fields(l)...).Args})
	}
	return request.NewCommand(t.Encode(true)...)
}

// direct sends a command to the tablet of its first key.
func direct(n *sim.Machine, level request.Level, c request.Command) *sim.Call {
	slots, t := n.Core().Slots(), uint32(0)
	c.EachKey(func(db uint8, key []byte) bool { t = slots.TabletOf(db, key); return false })
	return n.Submit(&request.Request{
		Tablet: t, TabletEnd: slots.Range(t).End, Layout: slots.Layout().Number(), Write: c.Spec.IsWrite(), Level: level, Commands: []request.Command{c},
	})
}

// reply waits for the end of a call.
func (w *world) reply(c *sim.Call) string {
	w.t.Helper()
	w.answered(6*time.Second, c)
	return c.Reply()
}

// plain is like must for a command in database 0, which may fail.
func (w *world) plain(n *sim.Machine, args ...string) string {
	w.t.Helper()
	return w.reply(direct(n, request.Level{}, line(args...)))
}

func (w *world) coordinated(n *sim.Machine, args ...string) string {
	w.t.Helper()
	return w.reply(n.Coordinate(line(args...)))
}

func (w *world) want(what, got, want string) {
	w.t.Helper()
	if got != want {
		w.t.Fatalf("%s: %.300q, want %.300q", what, got, want)
	}
}

func bulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }

// The coordinator of sixteen tablets answers generated commands like one tablet, in batches of any size.
func TestTheCoordinatorAnswersAsOneTablet(t *testing.T) {
	for _, group := range gen.Groups() {
		t.Run(group, func(t *testing.T) {
			s := seed.Rand.Uint64() >> 40
			one, many := newCluster(t, sim.Config{Seed: s, Tablets: 1, Quiet: true}, 1), newCluster(t, sim.Config{Seed: s, Quiet: true}, 1)
			commands := gen.New(gen.Config{Seed: s, Now: one.Wall(), Group: group, Large: true, MaxValue: 1 << 16})
			for range 60 {
				var batch []request.Command
				for size := 1 + one.rng.IntN(20); len(batch) < size; {
					c := request.NewCommand(commands.Next()...)
					if c.Spec != nil && c.Spec.Eval != nil && c.Spec.CheckArity(len(c.Args)) {
						c.Database = uint8(one.rng.IntN(8) / 7)
						batch = append(batch, c)
					}
				}
				for len(batch) > 0 {
					call := many.nodes[0].Coordinate(slices.Clone(batch)...)
					if many.reply(call); !call.OK() {
						t.Fatalf("%s: %s", gen.Format(batch[0].Args), call.Reply())
					}
					for j := 0; ; j, batch = j+1, batch[1:] {
						got, ok := call.ReplyTo(j)
						if !ok {
							break
						}
						want := one.reply(direct(one.nodes[0], request.Level{}, batch[0]))
						if !gen.Same(batch[0].Args, []byte(want), []byte(got)) && want != got {
							t.Fatalf("%s: %.300q, want %.300q", gen.Format(batch[0].Args), got, want)
						}
					}
				}
			}
			one.run(2 * time.Second)
			many.run(2 * time.Second)
			if got, want := many.nodes[0].Core().Metrics().Keys, one.nodes[0].Core().Metrics().Keys; got != want {
				t.Errorf("%d keys, want %d", got, want)
			}
		})
	}
}

// A script finds its keys one after the other. Each is first guessed to be absent.
func TestAScriptFollowsUndeclaredKeys(t *testing.T) {
	w := newRing(t, 1, 3)
	n := w.nodes[1]
	for i := range 30 {
		w.plain(n, "SET", fmt.Sprint("link", i), fmt.Sprint("link", i+1))
	}
	const follow = `local k = 'link0' while redis.call('exists', k) == 1 do k = redis.call('getdel', k) end redis.call('set', 'end', k) return k`
	slow, quick := n.Coordinate(line("EVAL", follow, "0")), n.Coordinate(line("MSET", "a", "1", "b", "2"))
	w.want("the script", w.reply(slow), bulk("link30"))
	w.want("MSET", w.reply(quick), "+OK\r\n")
	w.want("its write", w.plain(n, "GET", "end"), bulk("link30"))
	w.want("its deletion", w.plain(n, "EXISTS", "link17"), ":0\r\n")
}

// A wrong guess makes this script loop, and a right one makes the other search without end.
func TestGuessesEnd(t *testing.T) {
	short.Skip(t, short.Size)
	w := newRing(t, 2, 1)
	n := w.nodes[0]
	w.plain(n, "SET", "flag", "up")
	w.want("a loop", w.coordinated(n, "EVAL", `while not redis.call('get', 'flag') do end return 1`, "0"), ":1\r\n")
	got := w.coordinated(n, "EVAL", `redis.call('del', 'flag') for i = 1, 1e9 do redis.call('get', 'k' .. i) end`, "0")
	if !strings.HasPrefix(got, "-ERR") {
		t.Errorf("a search without end: %q", got)
	}
	w.want("its effect", w.plain(n, "GET", "flag"), bulk("up"))
}

// Large collections are renamed, and changed through the cache, while direct writes change them too.
func TestLargeCollectionsAcrossTablets(t *testing.T) {
	w := newRing(t, 3, 3)
	n, a, b := w.nodes[2], key(tabletSlots), key(5*tabletSlots)
	for i := range 10 {
		args := []string{"RPUSH", a}
		for j := range 2000 {
			args = append(args, fmt.Sprintf("%0300d", 2000*i+j))
		}
		w.plain(n, args...)
	}
	w.want("RENAME", w.coordinated(n, "RENAME", a, b), "+OK\r\n") // more than one part
	w.want("the old key", w.plain(n, "EXISTS", a), ":0\r\n")
	for i := 0; i < 40; i += 2 {
		w.want("LMOVE", w.coordinated(n, "LMOVE", b, a, "LEFT", "RIGHT"), bulk(fmt.Sprintf("%0300d", i)))
		w.plain(n, "LSET", b, "0", fmt.Sprint("direct", i))
		w.want("LMOVE after a direct write", w.coordinated(n, "LMOVE", b, a, "LEFT", "RIGHT"), bulk(fmt.Sprint("direct", i)))
	}
	w.want("the last element", w.plain(n, "LINDEX", b, "-1"), bulk(fmt.Sprintf("%0300d", 19999)))
	w.want("the length", w.plain(n, "LLEN", b), ":19960\r\n")
	w.repaired(time.Minute)
}

// Flushes, exchanges and functions reach all tablets, and scans see all of them with the changes of their batch.
func TestCommandsOnAllTablets(t *testing.T) {
	w := newRing(t, 4, 3)
	n := w.nodes[1]
	for i := range 500 {
		w.plain(n, "SET", fmt.Sprint("k", i), "v")
	}
	got := w.reply(n.Coordinate(multi(nil, "DEL k1", "SET other 1", "DBSIZE", "KEYS other*", "SWAPDB 0 3", "DBSIZE", "SET k2 new", "KEYS *")))
	w.want("the transaction", got, "*8\r\n:1\r\n+OK\r\n:500\r\n*1\r\n"+bulk("other")+"+OK\r\n:0\r\n+OK\r\n*1\r\n"+bulk("k2"))
	w.want("an exchanged key", w.plain(n, "EXISTS", "k3"), ":0\r\n")
	w.want("a new key", w.plain(n, "GET", "k2"), bulk("new"))
	w.coordinated(n, "_swap", "3", "0")
	w.want("the key is back", w.plain(n, "GET", "k2"), bulk("v"))
	w.want("a flush", w.reply(n.Coordinate(multi(nil, "SET k7 1", "FLUSHALL", "SET k8 2", "DBSIZE"))), "*4\r\n+OK\r\n+OK\r\n+OK\r\n:1\r\n")
	w.want("the keys afterwards", w.coordinated(n, "MGET", "k7", "k8", "k9"), "*3\r\n_\r\n"+bulk("2")+"_\r\n")

	const library = "#!lua name=lib\nredis.register_function('echo', function(keys) return keys[1] end)"
	load, call := n.Coordinate(line("_function", "LOAD", library)), n.Coordinate(line("FCALL", "echo", "2", "a", "b"))
	w.want("FUNCTION LOAD", w.reply(load), bulk("lib"))
	w.want("FCALL", w.reply(call), bulk("a"))
	for tab := range slots.Tablets() {
		w.want("FCALL in a tablet", w.plain(n, "FCALL", "echo", "1", key(tab)), bulk(key(tab)))
	}
	w.repaired(time.Minute)
}

// WATCH notices an earlier change in the same batch, and a key that was created and deleted by one.
func TestWatchAcrossTablets(t *testing.T) {
	w := newRing(t, 5, 3)
	n := w.nodes[0]
	watch := func(k string) []eval.WatchedKey {
		return []eval.WatchedKey{{Key: []byte(k), Version: uint64(numberIn(w.plain(n, "_versions", k)[len("*1\r\n"):]))}}
	}
	watched := watch("a")
	call := n.Coordinate(multi(watched, "SET a 1", "SET b 1"), multi(watched, "SET a 2", "SET b 2"))
	w.want("the first EXEC", w.reply(call), "*2\r\n+OK\r\n+OK\r\n")
	second, _ := call.ReplyTo(1)
	w.want("the second EXEC", second, "*-1\r\n")
	watched = watch("fleeting")
	w.reply(n.Coordinate(multi(nil, "SET fleeting 1", "DEL fleeting b")))
	w.want("EXEC", w.reply(direct(n, request.Level{}, multi(watched, "SET fleeting 2"))), "*-1\r\n")
}

// A retry gets the first reply, also if that was an empty pop. Otherwise it would take a job that nobody waits for.
func TestARetryOfAnEmptyPopTakesNothing(t *testing.T) {
	w := newRing(t, 6, 3)
	leader, others := w.nodesOf(0)
	pop := &wire.Request{
		ID: 1, Known: request.Known{Layout: request.AnyLayout, Coordinated: true}, Write: true, Boot: 1 << 30, Number: 1, Low: 1,
		Commands: statemachine.AppendCommands(nil, []request.Command{line("LMPOP", "2", "a", "b", "LEFT")}),
	}
	w.tell(leader, others[0].Node(), pop)
	w.run(100 * time.Millisecond)
	w.plain(leader, "RPUSH", "b", "job")
	w.tell(leader, others[0].Node(), pop)
	w.run(100 * time.Millisecond)
	w.want("the queue", w.plain(leader, "LLEN", "b"), ":1\r\n")
}

// A session read at any node sees what the coordinator has answered to this node.
func TestSessionReadsSeeTransactions(t *testing.T) {
	w := newRing(t, 7, 3)
	a, b := key(3*tabletSlots), key(9*tabletSlots)
	leader, _ := w.nodesOf(3 * tabletSlots)
	coordinator, _ := w.nodesOf(0)
	n := w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return n != leader && n != coordinator })]
	session := request.Level{Kind: request.Session}
	w.plain(n, "GET", a)
	w.run(time.Second)
	n.SlowDisk(50 * time.Millisecond)
	for i := range 20 {
		if i == 10 {
			w.Sever(n, leader) // its replica falls behind
		}
		w.want("MSET", w.coordinated(n, "MSET", a, fmt.Sprint(i), b, fmt.Sprint(i)), "+OK\r\n")
		w.want("a session read", w.reply(direct(n, session, line("GET", a))), bulk(fmt.Sprint(i)))
	}
}

// A tablet without a leader stops only the commands that need it.
func TestASilentTabletStopsNoOthers(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 8, Replicas: 1}, 3)
	n := w.Leader(0)
	var dead *sim.Machine
	var lost string
	var kept []string
	for tab := range slots.Tablets() {
		if l := w.Leader(tab); l == n {
			kept = append(kept, key(tab))
		} else if l != w.Leader(core.System) || dead == nil {
			dead, lost = l, key(tab)
		}
	}
	dead.Kill()
	stuck := n.Coordinate(line("MSET", kept[0], "lost", lost, "lost"))
	for i := range 20 {
		var many []*sim.Call // together more than the writes that may follow an unfinished one
		for range 100 * min(i, 1) {
			many = append(many, n.Coordinate(line("MSET", kept[0], "x", kept[1], "x")))
		}
		for _, call := range many {
			w.want("one of many MSETs", w.reply(call), "+OK\r\n")
		}
		call := n.Coordinate(line("MSET", kept[0], fmt.Sprint(i), kept[1], fmt.Sprint(i)))
		w.want("MSET", w.reply(call), "+OK\r\n")
		if limit := 20 * time.Millisecond; i > 0 && call.Took > limit {
			t.Errorf("MSET number %d took %v, want at most %v", i, call.Took, limit)
		}
		w.run(50 * time.Millisecond)
	}
	if got := w.reply(stuck); !strings.HasPrefix(got, "-TRYAGAIN") {
		t.Errorf("MSET with a key in the silent tablet: %q, want TRYAGAIN", got)
	}
	w.want("its effect", w.plain(n, "GET", kept[0]), bulk("19"))
	dead.Start()
	w.want("MSET afterwards", w.coordinated(n, "MSET", kept[0], "1", lost, "1"), "+OK\r\n")
}

// Batches on hot keys, plain writes, reads and splits all get their turn.
func TestNobodyStarvesOnHotKeys(t *testing.T) {
	w := newRing(t, 9, 3)
	a, b := key(2*tabletSlots), key(7*tabletSlots)
	var calls []*sim.Call
	split := false
	w.nodes[0].Do(func(c *core.Core) {
		c.Split(2*tabletSlots, false, func(_ admin.Split, err error) { split = err == nil })
	})
	for i := range 600 {
		n := w.nodes[i%3]
		calls = append(calls, n.Coordinate(multi(nil, "INCR "+a, "INCR "+b)))
		if i%10 == 0 {
			calls = append(calls, direct(n, request.Level{}, line("INCR", b)), direct(n, request.Level{}, line("GET", b)),
				direct(n, request.Level{}, line("EVAL", "return redis.call('incr', ARGV[1])", "1", "{"+b+"}x", b)))
		}
		w.run(time.Millisecond)
	}
	if !split {
		t.Error("the tablet was not split meanwhile")
	}
	w.answered(time.Second, calls...)
	for _, c := range calls {
		if !c.OK() || c.Took > 200*time.Millisecond {
			t.Fatalf("%q after %v", c.Reply(), c.Took)
		}
	}
	w.want("the counts", w.coordinated(w.nodes[0], "MGET", a, b), "*2\r\n"+bulk("600")+bulk("720"))
}

// W counts for all tablets of a transaction.
func TestTransactionsWaitForReplicas(t *testing.T) {
	w := newRing(t, 10, 3)
	n, others := w.nodesOf(0)
	mset := func() string {
		return w.reply(n.Submit(&request.Request{
			Layout: request.AnyLayout, Write: true, Coordinated: true, Copies: 3, Commands: []request.Command{line("MSET", "a", "1", "b", "2")},
		}))
	}
	w.want("with all nodes", mset(), "+OK\r\n")
	others[0].Kill()
	w.want("without one", mset(), "-NOQUORUM 2 of 3 replicas have the write; it stands\r\n")
}

// Without room, single commands are refused, and those that make room are committed.
func TestTransactionsWithoutRoom(t *testing.T) {
	w := newRing(t, 11, 3)
	n := w.nodes[0]
	w.coordinated(n, "MSET", "a", strings.Repeat("v", 1<<16), "b", "2", "c", strings.Repeat("v", 1<<16))
	w.limit(1<<10, "noeviction")
	w.run(2 * time.Second)
	call := n.Coordinate(line("MSET", "a", "1", "d", "2"), line("DEL", "a", "b"))
	w.want("MSET", w.reply(call), "-OOM command not allowed when used memory > 'maxmemory'.\r\n")
	deleted, _ := call.ReplyTo(1)
	w.want("DEL", deleted, ":2\r\n")
	w.want("the deleted key", w.plain(n, "EXISTS", "a"), ":0\r\n")
}

// The status of any node shows the work of the coordinator, and locks that do not end.
func TestStatusOfTransactions(t *testing.T) {
	w := newRing(t, 12, 3)
	_, others := w.nodesOf(0)
	for i := range 120 {
		others[0].Coordinate(line("MSET", fmt.Sprint("job:", i), "1", "b", "2"), line("DEL", fmt.Sprint("job:", i), "b"), line("DEL", "queue", "b"))
		w.run(100 * time.Millisecond)
	}
	got := others[1].Core().StatusInfo().Transactions
	if p := got.BusiestPrefixes; math.Abs(got.CommandsPerSecond-30) > 1 || len(p) != 2 || p[0].Prefix != "job:" || math.Abs(p[0].CommandsPerSecond-20) > 1 || p[1].Prefix != "queue" {
		t.Errorf("%+v, want 30 commands a second, 20 of them on job:", got)
	}
	b, coordinator := lonelyLock(t, 12, func(*world, *sim.Machine, string) {})
	b.run(4*time.Second + 100*time.Millisecond) // the age counts from the next tick
	if s := b.via.Core().StatusInfo(); s.Transactions.OldestLockMillis < 4000 || !strings.Contains(strings.Join(s.Why, "\n"), "a transaction has locked keys") {
		t.Errorf("the oldest lock has %d ms, and the reasons are %q", s.Transactions.OldestLockMillis, s.Why)
	}
	coordinator.Start()
}

// While every tablet has a majority, no death leaves a key locked for more than 2 s, and no transfer is half done.
func TestADeathEndsLocksSoon(t *testing.T) {
	a, b := key(4*tabletSlots), key(11*tabletSlots)
	for after := time.Duration(0); after < 12*time.Millisecond; after += short.Choose(500*time.Microsecond, 3*time.Millisecond) {
		w := newCluster(t, sim.Config{Seed: 13, Quiet: true}, 3)
		coordinator, others := w.nodesOf(0)
		call := others[0].Coordinate(multi(nil, "DECR "+a, "INCR "+b))
		w.run(after)
		coordinator.Kill()
		read := direct(others[1], request.Level{}, line("GET", b))
		if w.reply(read); !read.OK() || read.Took > 2*time.Second {
			t.Errorf("a death after %v: GET answers %q after %v", after, read.Reply(), read.Took)
		}
		w.want("the transfer", w.reply(call), "*2\r\n:-1\r\n:1\r\n")
		w.want("its keys", w.coordinated(others[1], "MGET", a, b), "*2\r\n"+bulk("-1")+bulk("1"))
	}
}

// The steps of a batch do not compete with its requests for the writes that a node may have under way.
func TestAFullQueueIsCommitted(t *testing.T) {
	w := newRing(t, 14, 1)
	var calls []*sim.Call
	for range 1024 {
		calls = append(calls, w.nodes[0].Coordinate(multi(nil, "INCR "+key(0), "INCR "+key(tabletSlots))))
	}
	w.answered(200*time.Millisecond, calls...)
	w.want("the count", w.plain(w.nodes[0], "GET", key(0)), bulk("1024"))
}

// A batch ends after a slow script, so that a pipeline of them gets its first replies before the timeout.
func TestABatchEndsAfterASlowScript(t *testing.T) {
	w := newRing(t, 15, 1)
	n := w.nodes[0]
	slow := line("EVAL", "for i = 1, 3e7 do end return redis.call('incr', 'a')", "0")
	call := n.Coordinate(line("INCR", "a"), slow, slow)
	w.want("the first command", w.reply(call), ":1\r\n")
	second, _ := call.ReplyTo(1)
	w.want("the first script", second, ":2\r\n")
	if third, answered := call.ReplyTo(2); answered {
		t.Errorf("the same batch has executed the second script: %q", third)
	}
	w.want("the count", w.plain(n, "GET", "a"), bulk("2"))
}

// The load of a tablet has each write of its shares, although they take only two log entries.
func TestSharesCountAsWrites(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 13, Tablets: 4}, 3)
	for range 80 {
		var pipeline []request.Command
		for i := range 100 {
			pipeline = append(pipeline, line("SET", fmt.Sprint("k", i), "1"))
		}
		w.nodes[0].Coordinate(pipeline...)
		w.run(100 * time.Millisecond)
	}
	var sum int64
	for _, tablet := range w.nodes[0].Core().StatusInfo().LargestTablets {
		sum += tablet.WritesPerSec
	}
	if sum < 900 || sum > 1300 {
		t.Errorf("the tablets have %d writes a second, want 1,000 and a few steps of the commits", sum)
	}
}
