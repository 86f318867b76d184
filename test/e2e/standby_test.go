package e2e

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
)

// site is a cluster of one node, with the place of its archive.
type site struct {
	*cluster.Node
	db   *redis.Client
	dest string
}

func newSite(t *testing.T, flags ...string) site {
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1, Flags: flags}).Nodes[0]
	return site{n, client(t, n), t.TempDir()}
}

// do executes commands whose words are divided by spaces.
func (s site) do(ctx context.Context, t *testing.T, commands ...string) {
	t.Helper()
	for _, command := range commands {
		var words []any
		for word := range strings.SplitSeq(command, " ") {
			words = append(words, word)
		}
		if err := s.db.Do(ctx, words...).Err(); err != nil {
			t.Fatalf("%.80s: %v", command, err)
		}
	}
}

// archive starts the site's follower, and waits for a file after its backup.
func (s site) archive(ctx context.Context, t *testing.T) *following {
	t.Helper()
	expect(ctx, t, s.Node, 0, "", "set", "history", "1h")
	f := startFollowing(ctx, t, "backup", s.dest, "--addr", s.Addr)
	f.await(ctx, " as of ", 1)
	awaitReply(ctx, t, s.db, "gap_ms", "QUORD.STATUS")
	return f
}

// follow makes the site a standby, and waits for its first copy.
func (s site) follow(ctx context.Context, t *testing.T, source site, flags ...string) *following {
	t.Helper()
	f := startFollowing(ctx, t, append([]string{"restore", source.dest, "--addr", s.Addr}, flags...)...)
	f.await(ctx, "changes are followed", 1)
	return f
}

// failsAtInterrupt presses Ctrl-C, and expects exit code 1 with a text.
func (f *following) failsAtInterrupt(text string) {
	f.t.Helper()
	_ = f.Process.Signal(os.Interrupt) // it may have ended by itself
	err := f.Wait()
	if f.ProcessState.ExitCode() != 1 || !strings.Contains(f.output(), text) {
		f.t.Fatalf("%v; want exit code 1 and %q:\n%.4000s", err, text, f.output())
	}
}

// The way back of doc/standby.md: a job that was done and a lock that was freed at the standby do not return.
func TestTheWayBack(t *testing.T) {
	t.Parallel()
	home, away := newSite(t), newSite(t)
	ctx := within(t, 3*time.Minute, "both switch-overs")
	home.do(ctx, t, "RPUSH jobs j", "SET lock:1 v", "SET lock:2 v", "COPY lock:1 lock:1 DB 1", "SET kept v")
	must(t, home.db.FunctionLoad(ctx, "#!lua name=old\nredis.register_function('f', function() return 1 end)").Err())
	home.archive(ctx, t)
	away.follow(ctx, t, home).interrupt()
	expect(ctx, t, away.Node, 1, "is not empty", "restore", home.dest, "--follow")
	away.do(ctx, t, "FLUSHALL", "MSET kept new lock:2 v", "FUNCTION FLUSH", "SADD quord:imported:archive:0 0:kept")
	away.archive(ctx, t)

	expect(ctx, t, home.Node, 0, "would have deleted 3 keys", "restore", away.dest, "--follow", "--replace", "--delete-surplus", "--dry-run")
	back := home.follow(ctx, t, away, "--replace")
	for _, named := range []string{`"jobs" in database 0`, `"lock:1" in database 0`, `"lock:1" in database 1`, `the library "old"`, "at the target: 4."} {
		back.await(ctx, named, 1)
	}
	back.interrupt()
	awaitReply(ctx, t, home.db, 4, "DBSIZE")

	home.follow(ctx, t, away, "--replace", "--delete-surplus", "--match", "lock:*", "--db", "0").interrupt()
	awaitReply(ctx, t, home.db, "[<nil> v new]", "MGET", "lock:1", "lock:2", "kept")
	back = home.follow(ctx, t, away, "--replace", "--delete-surplus")
	back.await(ctx, "that were deleted: 3\n", 1)
	back.interrupt()
	awaitReply(ctx, t, home.db, 2, "DBSIZE")
	awaitReply(ctx, t, home.db, "Function not found", "FCALL", "f", 0)
}

// Programs find their users and keyspaces at the standby, also those that have changed since its start.
func TestAStandbyGetsUsersAndKeyspaces(t *testing.T) {
	t.Parallel()
	from, to := newSite(t), newSite(t)
	ctx := within(t, 3*time.Minute, "the standby")
	fillBlobs(ctx, t, from.db, "job:", 3)
	from.do(ctx, t, "QUORD.KEYSPACE SET PREFIX job: MAXMEMORY 1mb TOGETHER", "QUORD.KEYSPACE SET PREFIX old: READ stale=5s",
		"ACL SETUSER former on nopass", "ACL SETUSER copier off", "QUORD.USERS LIMIT former MAXCLIENTS 7")
	to.do(ctx, t, "ACL SETUSER copier on >own ~* +@all", "ACL SETUSER local off")
	from.archive(ctx, t)
	standby := to.follow(ctx, t, from, "--users", "--keyspaces", "--user", "copier", "--password", "own")
	awaitReply(ctx, t, to.db, 96, "DBSIZE")
	awaitReply(ctx, t, to.db, "[copier default former local]", "ACL", "USERS")
	awaitReply(ctx, t, to.db, "limit former maxclients 7 ", "QUORD.USERS", "DUMP")
	from.do(ctx, t, "QUORD.USERS LIMIT former MAXCLIENTS 0")
	ended := func() bool { return !strings.Contains(to.db.Do(ctx, "QUORD.USERS", "DUMP").String(), "limit former") }
	until(ctx, t, ended, func() string { return "the standby keeps a limit that has ended" })
	expect(ctx, t, to.Node, 0, `"old:"`, "keyspace", "list", "--json")
	expect(ctx, t, to.Node, 0, "s behind the cluster ", "status")

	from.do(ctx, t, "QUORD.KEYSPACE DELETE PREFIX old:", "QUORD.KEYSPACE SET DB 2 W 2", "QUORD.KEYSPACE SET PREFIX cart: READ session",
		"ACL DELUSER former", "ACL SETUSER shop on >secret ~* +@all")
	awaitReply(ctx, t, to.db, "[copier default local shop]", "ACL", "USERS")
	awaitReply(ctx, t, to.db, "cart:", "QUORD.KEYSPACE", "LIST")
	standby.interrupt()
	policies := func(s site) (all []string) {
		for _, k := range s.db.Do(ctx, "QUORD.KEYSPACE", "LIST").Val().(map[any]any)["keyspaces"].([]any) {
			k := k.(map[any]any)
			all = append(all, fmt.Sprintln(k["prefix"], k["db"], k["together"], k["read"], k["w"], k["promise"]))
		}
		return all
	}
	if got, want := policies(to), policies(from); fmt.Sprint(got) != fmt.Sprint(want) || len(got) != 3 {
		t.Errorf("the standby has the keyspaces\n%v, want\n%v", got, want)
	}
	awaitReply(ctx, t, to.db, "OOM", "APPEND", "job:0:0", "")
	awaitReply(ctx, t, to.db, "user copier off", "ACL", "LIST")
	to.do(ctx, t, "AUTH shop secret")
	if status := expect(ctx, t, to.Node, 0, "", "status"); strings.Contains(status, "standby ") {
		t.Errorf("after the switch-over: %s", status)
	}
}

// A standby follows the deletions of its source, even after evictions. It names the evicted keys at the end.
func TestAStandbyThatEvicts(t *testing.T) {
	t.Parallel()
	from, to := newSite(t), newSite(t, "--maxmemory", "1mb", "--maxmemory-policy", "volatile-lru")
	ctx, last := within(t, 3*time.Minute, "the standby"), redis.NewClient(&redis.Options{Addr: to.Addr, DB: 15})
	defer last.Close()
	from.do(ctx, t, "MSET a v b v")
	from.archive(ctx, t)
	standby := to.follow(ctx, t, from)
	awaitReply(ctx, t, last, -1, "TTL", last.RandomKey(ctx).Val())
	must(t, last.FlushDB(ctx).Err()) // as allkeys-lru may
	to.do(ctx, t, "SET foreign v")
	from.do(ctx, t, "DEL a")
	awaitReply(ctx, t, to.db, "[<nil> v v]", "MGET", "a", "b", "foreign")
	from.do(ctx, t, "FLUSHALL")
	for i := range 64 {
		from.do(ctx, t, fmt.Sprintf("SET cache:%d %s EX 3600", i, strings.Repeat("v", 64<<10)))
	}
	mark(ctx, t, from.db, from.dest, "end")
	awaitReply(ctx, t, to.db, "[<nil> v v]", "MGET", "b", "foreign", "end")
	standby.failsAtInterrupt("in database 0: the target has evicted it")
	awaitReply(ctx, t, last, -1, "TTL", last.RandomKey(ctx).Val())
	expect(ctx, t, to.Node, 0, "keys were evicted; its command has failed", "status")
	expect(ctx, t, to.Node, 0, "no longer a standby", "restore", "--abandon")
	expect(ctx, t, to.Node, 1, "is no standby", "restore", "--abandon")
}

// With --keyspaces no keyspace evicts before Ctrl-C. If one of the target's own is too small, the command does not succeed in silence.
func TestAStandbyWithATooSmallKeyspace(t *testing.T) {
	t.Parallel()
	from, to, ctx := newSite(t), newSite(t), within(t, 3*time.Minute, "the standby")
	const limit = "QUORD.KEYSPACE SET PREFIX cache: MAXMEMORY-POLICY allkeys-lru MAXMEMORY "
	to.do(ctx, t, limit+"1mb")
	for i := range 64 {
		from.do(ctx, t, fmt.Sprintf("SET cache:%d %s", i, strings.Repeat("v", 64<<10)))
	}
	from.archive(ctx, t)
	standby := to.follow(ctx, t, from, "--keyspaces")
	standby.await(ctx, `"cache:" has more than its limit of 1048576 bytes, so it may evict copied keys after Ctrl-C`, 1)
	standby.failsAtInterrupt("raise the limit, and repeat the command with --replace")

	to.do(ctx, t, limit+"100mb")
	standby = to.follow(ctx, t, from, "--keyspaces", "--replace")
	must(t, standby.Process.Signal(os.Interrupt))
	must(t, standby.Wait())
	if keys := to.db.Keys(ctx, "cache:*").Val(); len(keys) != 64 {
		t.Errorf("%d of 64 keys are at the target:\n%s", len(keys), standby.output())
	}

	// The source gets a limit that fits its keys, but the target has as many of its own.
	from.do(ctx, t, limit+"5mb")
	mark(ctx, t, from.db, from.dest, "end")
	for i := range 64 {
		to.do(ctx, t, fmt.Sprintf("SET cache:own:%d %s", i, strings.Repeat("v", 64<<10)))
	}
	standby = to.follow(ctx, t, from, "--keyspaces", "--replace")
	standby.await(ctx, "delete its surplus keys first", 1)
	standby.failsAtInterrupt("delete its surplus keys, and repeat the command")
}

// A standby tells of trouble when it happens, and fails only for what is missing at its end.
func TestAStandbyInTrouble(t *testing.T) {
	t.Parallel()
	from, to := newSite(t), newSite(t, "--max-value", "64KiB", "--maxmemory", "1mb")
	ctx, long := within(t, 3*time.Minute, "the standby"), strings.Repeat("n", 64<<10)
	fillBlobs(ctx, t, from.db, "blob:", 3)
	from.do(ctx, t, "SET early v"+long)
	follower := from.archive(ctx, t)
	expect(ctx, t, to.Node, 1, "the same command continues", "restore", from.dest, "--follow")
	expect(ctx, t, to.Node, 0, "is unfinished; its command has failed", "status")
	to.do(ctx, t, "CONFIG SET maxmemory 0")
	standby := to.follow(ctx, t, from)
	standby.await(ctx, `the key "early" in database 0 cannot be copied`, 1)
	standby.await(ctx, "is incomplete: 1 key cannot be copied", 1)
	from.do(ctx, t, "SET late v"+long, "SET "+long+" v")
	standby.await(ctx, `the key "late" in database 0 cannot be copied`, 1)
	awaitReply(ctx, t, to.db, "2 keys cannot be copied", "QUORD.STATUS")
	awaitReply(ctx, t, to.db, 1, "EXISTS", long) // too long for the target's set of names
	from.do(ctx, t, "DEL late "+long, "SET early short")
	standby.await(ctx, "no refused key is missing any more", 1)
	standby.interrupt()
	awaitReply(ctx, t, to.db, 97, "DBSIZE")

	standby = to.follow(ctx, t, from, "--replace")
	follower.interrupt()
	rebuilt := newSite(t)
	rebuilt.dest = from.dest
	rebuilt.archive(ctx, t)
	standby.failsAtInterrupt("another cluster has begun an archive")
	awaitReply(ctx, t, to.db, 97, "DBSIZE")
}
