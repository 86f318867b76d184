package core_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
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
	} {
		for changer, change := range ways {
			for executor, execute := range ways {
				w.plain(n, "EVAL", scriptOf("flushall; xadd s 1-1 a b; xadd s 2-1 a b; xgroup create s g 0"), "0")
				w.plain(n, "XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "s", ">")
				watched := w.watch(n, c.key)
				if got := w.reply(change(line("EVAL", scriptOf(c.calls), "0"))); !strings.HasSuffix(got, "_\r\n") {
					t.Fatalf("%s: %q", c.calls, got)
				}
				if got := w.reply(execute(multi(watched, "SET done 1"))); (got == "*-1\r\n") != c.noticed {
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

// watch returns a key with its version.
func (w *world) watch(n *sim.Machine, key string) []eval.WatchedKey {
	w.t.Helper()
	watched := eval.WatchedKey{Key: []byte(key)}
	if _, err := fmt.Sscanf(w.plain(n, "_versions", key), "*1\r\n:%d", &watched.Version); err != nil {
		w.t.Fatal(err)
	}
	return []eval.WatchedKey{watched}
}

// scriptOf returns a script with the commands between the semicolons.
func scriptOf(calls string) (text string) {
	for call := range strings.SplitSeq(calls, ";") {
		text += "redis.call('" + strings.Join(strings.Fields(call), "', '") + "') "
	}
	return text
}
