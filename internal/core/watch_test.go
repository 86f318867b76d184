package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/sim"
)

// EXEC fails after exactly the commands after which it does in Redis, whether a tablet or the coordinator executes them.
func TestWhatWatchNotices(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 370, Tablets: 1, Quiet: true}, 1)
	n := w.nodes[0]
	ways := map[string]func(request.Command) *sim.Call{
		"a tablet":        func(c request.Command) *sim.Call { return direct(n, request.Level{}, c) },
		"the coordinator": func(c request.Command) *sim.Call { return n.Coordinate(c) },
	}
	for _, c := range []struct {
		key, calls string
		noticed    bool
	}{
		{"s", "xreadgroup group g c streams s >", false},
		{"s", "xack s g 1-1; xgroup createconsumer s g d; xgroup setid s g 0; xgroup destroy s g", false},
		{"s", "xclaim s g d 0 1-1; xautoclaim s g e 0 0; xgroup delconsumer s g e; xgroup create s h 0; xsetid s 9-9", false},
		{"s", "xadd s 3-1 a b; xack s g 1-1", true},
		{"s", "xack s g 1-1; xdel s 2-1", true},
		{"s", "xack s g 1-1; expire s 100", true},
		{"s", "xack s g 1-1; rename s t; rename t s; xgroup destroy s g", true},
		{"s", "xack s g 1-1; swapdb 0 1; swapdb 0 1; xgroup destroy s g", true},
		{"absent", "xgroup create absent g 0 mkstream", true},
		{"absent", "select 1; set absent 1; flushdb", false},
		{"absent", "swapdb 1 2", false},
		{"absent", "set absent 1; flushdb", true},
		{"absent", "set absent 1; swapdb 0 2", true},
		{"s", "flushall", true},
		{"s", "swapdb 0 1; swapdb 0 1", true},
		{"s", "swapdb 0 0", false},
		{"absent", "flushall", false},
		{"absent", "swapdb 0 1", false},
		{"absent", "set absent 1; del absent", true},
	} {
		for changer, change := range ways {
			for executor, execute := range ways {
				w.plain(n, "EVAL", scriptOf("flushall; xadd s 1-1 a b; xadd s 2-1 a b; xgroup create s g 0"), "0")
				w.plain(n, "XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "s", ">")
				watched := w.watch(n, c.key)
				if got := w.reply(change(line("EVAL", scriptOf(c.calls), "0"))); !strings.HasSuffix(got, "_\r\n") {
					t.Fatalf("%s: %q", c.calls, got)
				}
				if got := w.reply(execute(multi(watched, "SET done 1"))); (got == "*-1\r\n") != c.noticed || got[0] == '-' {
					t.Errorf("after %q at %s, EXEC at %s replies %q", c.calls, changer, executor, got)
				}
			}
		}
	}
}

// A change of a group is hidden from a WATCH in the same batch too.
func TestWatchIgnoresGroupsWithinABatch(t *testing.T) {
	w := newRing(t, 371, 1)
	n := w.nodes[0]
	w.plain(n, "XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	watched := w.watch(n, "s")
	call := n.Coordinate(multi(nil, "XGROUP CREATE s h 0"), multi(watched, "XADD s 1-1 a b", "XGROUP DESTROY s h"), multi(watched, "SET done 1"))
	w.reply(call)
	for i, want := range []string{"*1\r\n+OK\r\n", "*2\r\n" + bulk("1-1") + ":1\r\n", "*-1\r\n"} {
		got, _ := call.ReplyTo(i)
		w.want("EXEC", got, want)
	}
}

// EXEC judges the earlier commands of its own batch like those of an earlier batch.
func TestWatchWithinABatch(t *testing.T) {
	w := newRing(t, 374, 1)
	n := w.nodes[0]
	const done, null, unknown = "*0\r\n", "*-1\r\n", "-" + command.ErrWatchUnknown + "\r\n"
	for _, c := range []struct{ key, calls, want string }{
		{"absent", "del absent present; flushdb", done},
		{"absent", "set absent 1; del absent", null},
		{"absent", "set absent 1; flushdb", null},
		{"absent", "swapdb 0 1; set absent 1; swapdb 0 1", unknown},
		{"absent", "swapdb 0 1; set absent 1; del absent", unknown},
		{"present", "set absent 1; swapdb 1 2", done},
		{"present", "set present 1", null},
		{"present", "flushdb", null},
		{"present", "swapdb 0 1; swapdb 0 1", null},
	} {
		w.reply(n.Coordinate(multi(nil, "flushall", "set present 1")))
		exec := multi(w.watch(n, c.key))
		call := n.Coordinate(multi(nil, "dbsize"), multi(nil, strings.Split(c.calls, "; ")...), exec)
		w.reply(call)
		got, _ := call.ReplyTo(2)
		w.want("EXEC in the batch of "+c.calls, got, c.want)
		w.want("EXEC after the batch of "+c.calls, w.reply(n.Coordinate(exec)), c.want)
	}
}

// The coordinator may find a record that has expired and is not deleted yet. Its deletion is no change.
func TestWatchOfAnExpiredKeyAtTheCoordinator(t *testing.T) {
	w := newRing(t, 375, 1)
	n := w.nodes[0]
	w.plain(n, "SET", "k", "1", "PX", "2")
	w.run(3 * time.Millisecond)
	exec := multi(w.watchedIn(w.reply(n.Coordinate(line("_watch", "k"))), "k"))
	w.want("EXEC", w.reply(n.Coordinate(exec)), "*0\r\n")
	w.plain(n, "SET", "k", "1", "PX", "2")
	w.run(3 * time.Millisecond)
	w.want("EXEC after another expiry", w.reply(n.Coordinate(exec)), "*-1\r\n")
}

// Damaged deletions that only the coordinator meets are repaired, and EXEC gets its answer from another replica. The only replica
// answers without them, and reports the damage.
func TestTheCoordinatorMeetsDamagedDeletions(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		w := newRing(t, 376, nodes)
		const tab = 5 * tabletSlots
		n, k := w.nodes[0], key(tab)
		exec := multi(w.watchedIn(w.coordinated(n, "_watch", k), k))
		w.plain(n, "SET", k, "1")
		w.plain(n, "DEL", k)
		w.run(time.Second)
		leader := w.Leader(tab)
		w.flip(leader, []byte{'k', tab >> 8, tab & 0xff, 'e'}, 7) // the latest deletions
		if nodes == 1 {
			w.watchedIn(w.coordinated(n, "_watch", k), k)
		} else {
			w.want("EXEC", w.reply(n.Coordinate(exec)), "*-1\r\n")
			w.repaired(30 * time.Second)
		}
		w.run(time.Millisecond)
		if m := leader.Core().Metrics(); m.CorruptFound == 0 || nodes > 1 && m.Repaired != 1 {
			t.Errorf("with %d nodes, the leader has found damage %d times, and repaired %d replicas", nodes, m.CorruptFound, m.Repaired)
		}
	}
}

// watch returns a key with its token.
func (w *world) watch(n *sim.Machine, key string) []eval.WatchedKey {
	w.t.Helper()
	return w.watchedIn(w.client(n, "_watch", key), key)
}

// watchedIn returns a key with the token in a reply to _watch.
func (w *world) watchedIn(reply, key string) []eval.WatchedKey {
	w.t.Helper()
	v, _, err := resp.Parse([]byte(reply))
	if err != nil || len(v.Elems) != 1 {
		w.t.Fatalf("WATCH: %q", reply)
	}
	return []eval.WatchedKey{{Key: []byte(key), Token: v.Elems[0].Text}}
}

// scriptOf returns a script with the commands between the semicolons.
func scriptOf(calls string) (text string) {
	for call := range strings.SplitSeq(calls, ";") {
		text += "redis.call('" + strings.Join(strings.Fields(call), "', '") + "') "
	}
	return text
}
