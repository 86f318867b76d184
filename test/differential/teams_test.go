package differential

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// Three imports follow at once: two teams of one server, and another server with the same names. Each has its own keys after any kind of
// change, and ends while the others go on. They read as the user of doc/migrating.md.
func TestTeamsFollowAtOnce(t *testing.T) {
	t.Parallel()
	shared, own, to := startProcess(t, "redis-server", ""), startProcess(t, "redis-server", ""), newTestRedis(t)
	const large = "for i = 1, 3000 do redis.call('SADD', KEYS[1], i) end"
	both := func(commands ...string) {
		t.Helper()
		for _, command := range commands {
			must(t, shared.Redis, "%s", command)
			must(t, own.Redis, "%s", command)
		}
	}
	both("MSET a:1 v a:2 v b:1 v c:1 v", "XADD a:jobs 1-1 n 1", "XGROUP CREATE a:jobs g 0", "XREADGROUP GROUP g one STREAMS a:jobs >")
	must(t, to, "SET c:1 live")
	page, err := os.ReadFile("../../doc/migrating.md")
	if err != nil {
		t.Fatal(err)
	}
	both(string(regexp.MustCompile(`ACL SETUSER import .*`).Find(page)))
	follow := func(from *process, flags ...string) *running {
		t.Helper()
		return startVerb(t, "the changes are followed", append([]string{"import", "--from", "redis://import:PASSWORD@" + from.addr, "--addr", addrOf(to), "--follow"}, flags...)...)
	}
	a, b, m := follow(shared, "--match", "a:*"), follow(shared, "--match", "b:*"), follow(own, "--into-prefix", "m:")
	want := func(names string) {
		t.Helper()
		eventually(t, "the keys "+names, func() bool { return strings.Join(keysOf(t, to), " ") == names })
	}

	both("MULTI", "RENAME a:1 b:2", "RENAME c:1 a:3", "RENAME a:2 c:2", "EXEC")
	do(t, shared.Redis, "EVAL", large, "1", "a:set")
	do(t, own.Redis, "EVAL", large, "1", "a:set")
	want("a:3 a:jobs a:set b:1 b:2 c:1 m:a:3 m:a:jobs m:a:set m:b:1 m:b:2 m:c:2")
	both("SELECT 1", "MSET a:4 v b:4 v", "SWAPDB 0 1", "SELECT 0")
	want("a:4 b:4 c:1 m:a:4 m:b:4")
	both("FLUSHDB", "SWAPDB 0 1")
	want("a:3 a:jobs a:set b:1 b:2 c:1 m:a:3 m:a:jobs m:a:set m:b:1 m:b:2 m:c:2")

	// XACK has no notification. Team b writes during the cut-over of team a, which ends the notifications that it has switched on.
	both("XACK a:jobs g 1-1")
	if m.interrupt(t, 0, "imported 6 keys"); strings.Count(m.String(), "\n") != 3 {
		t.Errorf("the user of the manual lacks a right, or all keys were compared:\n%s", m)
	}
	if err := a.cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the end of the import of team a", func() bool {
		must(t, shared.Redis, "INCR b:count")
		return strings.Contains(a.String(), "imported ") || strings.Contains(a.String(), "has changed")
	})
	a.wait(t, 0, "imported 3 keys")
	for _, key := range []string{"a:jobs", "m:a:jobs"} {
		untilReply(t, to, "XPENDING "+key+" g", "*4\r\n:0")
	}
	for _, command := range []string{"MULTI", "FLUSHALL", "SET b:5 v", "EXEC"} {
		must(t, shared.Redis, "%s", command)
	}
	b.interrupt(t, 0, "imported 1 key")
	want("a:3 a:jobs a:set b:5 c:1 m:a:3 m:a:jobs m:a:set m:b:1 m:b:2 m:c:2")
	untilReply(t, to, "GET c:1", "live")
	untilReply(t, to, "SCARD m:a:set", ":3000")
}
