package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
)

// wantAt waits until a key has a value.
func (s site) wantAt(ctx context.Context, t *testing.T, key, want string) {
	t.Helper()
	until(ctx, t, func() bool { return s.db.Get(ctx, key).Val() == want }, func() string { return key + " is not " + want })
}

func (s site) startFollower(ctx context.Context, t *testing.T, source site, flags ...string) *following {
	t.Helper()
	f := startCommand(ctx, t, nil, append([]string{"standby", "follow", source.dest, "--addr", s.Addr}, flags...)...)
	f.await(ctx, "changes are followed", 1)
	return f
}

// A standby takes no stray write, a signal or a crash does not promote it, and no follower undoes the writes after its promotion.
func TestAStandbyIsARole(t *testing.T) {
	t.Parallel()
	ctx := within(t, 4*time.Minute, "the life of a standby")
	source, c := newSite(t), newCluster(t, cluster.Config{Nodes: 3, Tablets: 4})
	spare := site{c.Nodes[0], client(t, c.Nodes[0]), ""}
	source.do(ctx, t, "SET a 1", "SET b 1", "ACL SETUSER default -lolwut")
	expect(ctx, t, source.Node, 0, "", "keyspace", "set", "cache:", "--maxmemory", "1GiB")
	source.archive(ctx, t)
	refusesWrites := func() {
		t.Helper()
		other := client(t, c.Nodes[1])
		_, inTransaction := other.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Set(ctx, "a", "stray", 0).Err() })
		errs := []error{inTransaction, other.MSet(ctx, "a", 0, "b", 0).Err(), other.FlushAll(ctx).Err(), other.Do(ctx, "FT.CREATE", "i", "SCHEMA", "f", "TAG").Err()}
		errs = append(errs, spare.db.Do(ctx, "QUORD.LEDGER", "ADD", "audit:").Err())
		for key := range strings.SplitSeq("abcdefghijklmnopqrstuvwxyz", "") {
			errs = append(errs, other.Do(ctx, "SET", key, "stray").Err())
		}
		for i, err := range errs {
			if err == nil || !strings.HasPrefix(err.Error(), "READONLY") {
				t.Fatalf("write %d answers %v", i, err)
			}
		}
	}

	f := spare.startFollower(ctx, t, source, "--keyspaces")
	refusesWrites()
	expect(ctx, t, spare.Node, 0, "", "split", "0")
	must(t, f.Process.Signal(syscall.SIGTERM))
	must(t, f.Wait())
	must(t, c.Nodes[1].Kill())
	must(t, c.Nodes[1].Start())
	must(t, c.Nodes[1].WaitReady(ctx))
	source.do(ctx, t, "SET a 2")
	f = spare.startFollower(ctx, t, source, "--keyspaces", "--users")
	spare.wantAt(ctx, t, "a", "2")
	refusesWrites()
	replaced := f
	must(t, replaced.Process.Signal(syscall.SIGSTOP)) // otherwise it might copy a later moment than the new one has found
	f = spare.startFollower(ctx, t, source, "--keyspaces", "--users")
	must(t, replaced.Process.Signal(syscall.SIGCONT))
	replaced.await(ctx, "only one follower may run", 1)

	source.do(ctx, t, "SET a 3")
	spare.wantAt(ctx, t, "a", "3")
	expect(ctx, t, spare.Node, 0, "is promoted, and takes writes. It has the keys as of", "standby", "promote")
	must(t, f.Wait())
	if err := spare.db.Do(ctx, "LOLWUT").Err(); err == nil || !strings.HasPrefix(err.Error(), "NOPERM") {
		t.Errorf("the user of the follower lacks the rights of the source: LOLWUT answers %v", err)
	}
	spare.do(ctx, t, "SET a new", "SET job 1")
	expect(ctx, t, spare.Node, 0, "is promoted", "standby", "promote")
	expect(ctx, t, spare.Node, 1, "want --discard-writes", "standby", "follow", source.dest)
	expect(ctx, t, spare.Node, 1, "no longer a standby", "restore", source.dest, "--follow", "--replace", "--delete-surplus")
	const lost = "  \"job\" in database 0\nquord: the target has other values of these, and would lose them:\n  \"a\" in database 0\n"
	expect(ctx, t, spare.Node, 0, lost, "standby", "follow", source.dest, "--discard-writes", "--dry-run")
	spare.wantAt(ctx, t, "a", "new")

	// The follower dies, so the promotion needs the archive.
	f = spare.startFollower(ctx, t, source, "--discard-writes")
	spare.wantAt(ctx, t, "job", "")
	must(t, f.Process.Kill())
	_ = f.Wait() // it was killed
	expect(ctx, t, spare.Node, 1, "not one whole moment", "standby", "promote")
	refusesWrites()
	expect(ctx, t, spare.Node, 0, "It has the keys as of", "standby", "promote", source.dest)
	spare.do(ctx, t, "SET a newer")
	expect(ctx, t, spare.Node, 1, "want --discard-writes=2", "standby", "follow", source.dest, "--discard-writes")
	spare.wantAt(ctx, t, "a", "newer")
}

// A paused standby needs the archive, which has later writes. A follower that has stalled during a forced promotion changes nothing.
func TestAPromotionWithoutTheFollower(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "promotions without the follower")
	source, spare := newSite(t), newSite(t)
	source.do(ctx, t, "SET a 1")
	source.archive(ctx, t)
	spare.do(ctx, t, "SET own 1")
	expect(ctx, t, spare.Node, 1, "not empty", "standby", "follow", source.dest)
	expect(ctx, t, spare.Node, 1, "the next one needs --discard-writes=2", "standby", "follow", t.TempDir(), "--discard-writes")
	expect(ctx, t, spare.Node, 1, "want --discard-writes=2", "standby", "follow", source.dest, "--discard-writes") // as a supervisor would
	spare.wantAt(ctx, t, "own", "1")
	spare.do(ctx, t, "DEL own")

	f := spare.startFollower(ctx, t, source)
	must(t, f.Process.Signal(syscall.SIGTERM))
	must(t, f.Wait())
	source.do(ctx, t, "SET later 1")
	mark(ctx, t, source.db, source.dest, "end")
	expect(ctx, t, spare.Node, 1, "only the archive can tell what the cluster lacks: want SOURCE", "standby", "promote")
	expect(ctx, t, spare.Node, 0, "It has the keys as of", "standby", "promote", source.dest)
	spare.wantAt(ctx, t, "later", "1")

	f = spare.startFollower(ctx, t, source, "--discard-writes=2")
	must(t, f.Process.Signal(syscall.SIGSTOP))
	source.do(ctx, t, "SET a 2")
	expect(ctx, t, spare.Node, 0, "may not be one whole moment", "standby", "promote", "--force")
	spare.do(ctx, t, "SET a new")
	must(t, f.Process.Signal(syscall.SIGCONT))
	if err := f.Wait(); f.ProcessState.ExitCode() != 1 {
		t.Errorf("the follower ends with %v:\n%s", err, f.output())
	}
	spare.wantAt(ctx, t, "a", "new")
}

// A standby copies all keys, even beyond its limits. It is not promoted while one of them would evict the copies.
func TestAStandbyAboveItsLimits(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "the promotions")
	source, spare := newSite(t), newSite(t)
	const keys = 40
	for i := range keys {
		source.do(ctx, t, fmt.Sprint("SET cache:", i, " ", strings.Repeat("v", 1000)))
	}
	source.archive(ctx, t)
	spare.do(ctx, t, "CONFIG SET maxmemory 10000 maxmemory-policy allkeys-lru", "ACL SETUSER follower on >secret ~* &* +@all -info",
		"ACL SETUSER blind on >secret ~* &* +@all -config +quord.attempt +quord.standby +quord.backup +quord.keyspace +quord.users +quord.clients")
	const evicts = "so it would evict copied keys after the promotion: raise that limit"
	f := spare.startFollower(ctx, t, source, "--user", "blind", "--password", "secret")
	expect(ctx, t, spare.Node, 0, "the follower cannot read the limits", "status")
	f.interrupt()
	f = spare.startFollower(ctx, t, source, "--user", "follower", "--password", "secret")
	expect(ctx, t, spare.Node, 0, "a limit may evict copied keys", "status")
	expect(ctx, t, spare.Node, 0, evicts, "standby", "promote", "--dry-run")
	expect(ctx, t, spare.Node, 1, evicts, "standby", "promote")
	expect(ctx, t, spare.Node, 1, "NOPERM", "standby", "promote", "--user", "blind", "--password", "secret")
	source.do(ctx, t, "DEL cache:0")
	spare.wantAt(ctx, t, "cache:0", "") // the follower still runs
	if got := spare.db.DBSize(ctx).Val(); got != keys-1 {
		t.Fatalf("the standby has %d keys", got)
	}

	// Only the follower knows that the source lacks this limit, which is a little too low.
	spare.do(ctx, t, "CONFIG SET maxmemory 36000")
	expect(ctx, t, spare.Node, 1, "a limit may evict copied keys after the promotion: the output of the follower", "standby", "promote")
	_ = f.Wait() // it has failed
	spare.do(ctx, t, "CONFIG SET maxmemory-policy noeviction")
	expect(ctx, t, spare.Node, 0, "", "keyspace", "set", "cache:", "--maxmemory", "36000", "--maxmemory-policy", "allkeys-lru")
	expect(ctx, t, spare.Node, 1, `"cache:" has more than its maxmemory of 36000 bytes, `+evicts, "standby", "promote", source.dest)
	expect(ctx, t, spare.Node, 0, "", "keyspace", "delete", "cache:")
	expect(ctx, t, spare.Node, 0, "answer OOM after the promotion", "standby", "promote", source.dest)
	awaitReply(ctx, t, spare.db, "OOM", "SET", "cache:0", "new")
}

// A standby with the limit of its source has room for all keys. It also gets the source's deletions from the time without a follower.
func TestAStandbyNeedsNoMoreRoomThanItsSource(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "the promotion")
	source, spare := newSite(t), newSite(t)
	var keys []any
	for i := range 2000 {
		keys = append(keys, fmt.Sprint("key:", i), i)
	}
	must(t, source.db.MSet(ctx, keys...).Err())
	var size int64
	_, err := fmt.Sscan(source.db.InfoMap(ctx, "memory").Item("Memory", "used_memory_dataset"), &size)
	must(t, err)
	source.archive(ctx, t)
	spare.do(ctx, t, fmt.Sprint("CONFIG SET maxmemory-policy allkeys-lru maxmemory ", size+1000))
	spare.startFollower(ctx, t, source).interrupt()
	source.do(ctx, t, "DEL key:0", "SET key:1 new")
	mark(ctx, t, source.db, source.dest, "end")
	f := spare.startFollower(ctx, t, source)
	spare.wantAt(ctx, t, "key:1", "new")
	if strings.Contains(f.output(), "surplus") {
		t.Errorf("the follower takes a deleted copy for a foreign key:\n%s", f.output())
	}
	expect(ctx, t, spare.Node, 0, "It has the keys as of", "standby", "promote")
	if got := spare.db.DBSize(ctx).Val(); got != 2000 { // with the mark
		t.Errorf("the promoted cluster has %d keys", got)
	}
}

// Programs have changed what the follower had copied, and the source has deleted some of it since.
func TestADryRunNamesTheLossOfEarlierCopies(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "the dry run")
	source, spare := newSite(t), newSite(t)
	load := func(s site, name string, result int) {
		code := fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return %d end)", name, result)
		must(t, s.db.FunctionLoadReplace(ctx, code).Err())
	}
	source.do(ctx, t, "RPUSH jobs done", "SET same 1")
	for _, name := range []string{"same", "changed", "deleted"} {
		load(source, name, 1)
	}
	source.archive(ctx, t)
	spare.startFollower(ctx, t, source)
	expect(ctx, t, spare.Node, 0, "is promoted", "standby", "promote")
	spare.do(ctx, t, "RPUSH jobs precious")
	load(spare, "changed", 2)
	source.do(ctx, t, "LPOP jobs", "FUNCTION DELETE deleted")
	mark(ctx, t, source.db, source.dest, "end")

	out, log, code, err := cluster.Run(ctx, "standby", "follow", source.dest, "--discard-writes", "--dry-run", "--addr", spare.Addr)
	if err != nil || code != 0 || !strings.Contains(string(out), "would have deleted 1 key") {
		t.Fatalf("exit code %d, %v:\n%s%s", code, err, out, log)
	}
	for name, want := range map[string]int{`"jobs"`: 1, `"changed"`: 1, `"deleted"`: 1, `"same"`: 0} {
		if strings.Count(string(log), name) != want {
			t.Errorf("want %s %d times in:\n%s", name, want, log)
		}
	}
}

// The follower is killed right after a copy, and the archive then loses the file with that change. The standby has its only copy.
func TestAShortArchiveDoesNotSetAStandbyBackAfterACrash(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "the refusals")
	source, spare := newSite(t), newSite(t)
	source.do(ctx, t, "SET a 1")
	archiver := source.archive(ctx, t)
	f := spare.startFollower(ctx, t, source)
	files := filepath.Join(source.dest, "changes-*", "*", "*.changes")
	earlier, err := filepath.Glob(files)
	must(t, err)
	source.do(ctx, t, "SET a 2")
	spare.wantAt(ctx, t, "a", "2")
	f.kill()
	archiver.kill()
	all, err := filepath.Glob(files)
	must(t, err)
	for _, file := range all[len(earlier):] {
		must(t, os.Remove(file))
	}
	expect(ctx, t, spare.Node, 1, "want a complete archive", "standby", "follow", source.dest)
	expect(ctx, t, spare.Node, 1, "want a complete archive", "standby", "promote", source.dest)
	spare.wantAt(ctx, t, "a", "2")
}

// A user without any command of Quord can follow into an ordinary cluster. After a promotion its commands change nothing: neither the one
// that has stalled meanwhile, nor a new one.
func TestAUserWithFewRightsCannotFollowAfterAPromotion(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "the followers")
	source, spare := newSite(t), newSite(t)
	source.do(ctx, t, "SET a 1")
	source.archive(ctx, t)
	spare.do(ctx, t, "ACL SETUSER plain on >secret ~* +@all -quord.attempt -quord.ring -quord.status -quord.backup")
	login := []string{"--user", "plain", "--password", "secret"}
	stalled := spare.follow(ctx, t, source, login...)
	source.do(ctx, t, "SET a 2")
	spare.wantAt(ctx, t, "a", "2")
	must(t, stalled.Process.Signal(syscall.SIGSTOP))

	f := spare.startFollower(ctx, t, source, "--discard-writes")
	expect(ctx, t, spare.Node, 0, "is promoted", "standby", "promote")
	must(t, f.Wait())
	spare.do(ctx, t, "SET a new")
	source.do(ctx, t, "SET a 3")
	must(t, stalled.Process.Signal(syscall.SIGCONT))
	stalled.await(ctx, "no longer a standby", 1)
	expect(ctx, t, spare.Node, 1, "no longer a standby", append([]string{"restore", source.dest, "--follow", "--replace"}, login...)...)
	spare.wantAt(ctx, t, "a", "new")
}

// A node that has missed the start of the follower must not take the standby for one without a follower, and advise --force.
func TestAPromotionAtANodeThatHasBeenAway(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "the standby")
	source, c := newSite(t), newCluster(t, cluster.Config{Nodes: 3})
	spare, away := site{c.Nodes[1], client(t, c.Nodes[1]), ""}, c.Nodes[0]
	source.do(ctx, t, "SET a 1")
	source.archive(ctx, t)
	must(t, away.Pause())
	f := spare.startFollower(ctx, t, source)
	must(t, away.Resume())
	expect(ctx, t, away, 0, "It has the keys as of", "standby", "promote")
	must(t, f.Wait())
	spare.wantAt(ctx, t, "a", "1")
}

// An import that follows changes nothing after a promotion: neither the one that has stalled meanwhile, nor a new one.
func TestAnImportCannotFollowAfterAPromotion(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "the imports")
	source, spare := newSite(t), newSite(t)
	source.do(ctx, t, "SET a 1")
	source.archive(ctx, t)
	stalled := startFollowing(ctx, t, "import", "--from", source.Addr, "--addr", spare.Addr)
	stalled.await(ctx, "changes are followed", 1)
	must(t, stalled.Process.Signal(syscall.SIGSTOP))

	f := spare.startFollower(ctx, t, source, "--discard-writes")
	must(t, f.Process.Signal(syscall.SIGTERM))
	must(t, f.Wait())
	expect(ctx, t, spare.Node, 0, "is promoted", "standby", "promote", "--force")
	spare.do(ctx, t, "SET a new")
	source.do(ctx, t, "SET a 2")
	must(t, stalled.Process.Signal(syscall.SIGCONT))
	stalled.await(ctx, "no longer a standby", 1)
	expect(ctx, t, spare.Node, 1, "An import without it still works", "import", "--from", source.Addr, "--follow", "--replace")
	spare.wantAt(ctx, t, "a", "new")
	expect(ctx, t, spare.Node, 0, "imported 1 key", "import", "--replace", "--from", source.Addr)
}

// An import or a restore without --follow stalls while its cluster becomes a standby and is promoted. It changes nothing afterwards, also in
// a cluster that was promoted before.
func TestAStalledCopyEndsAtAPromotion(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "the copies")
	source, spare := newSite(t), newSite(t)
	source.do(ctx, t, "SET a 1")
	source.archive(ctx, t)
	file := filepath.Join(t.TempDir(), "keys.jsonl")
	expect(ctx, t, source.Node, 0, "", "export", file)
	spare.do(ctx, t, "ACL SETUSER plain on >secret ~* +@all -quord.attempt")
	for _, discard := range []string{"--discard-writes", "--discard-writes=2"} {
		spare.do(ctx, t, "FLUSHALL")
		var stalled []*following
		var gates []*cluster.Gate
		stall := func(word string, args ...string) {
			gate, err := cluster.NewGate(spare.Addr, word)
			must(t, err)
			t.Cleanup(func() { gate.Open(); _ = gate.Close() })
			f := startCommand(ctx, t, nil, append(args, "--addr", gate.Addr().String())...)
			select {
			case <-gate.Reached:
			case <-ctx.Done():
				t.Fatalf("%s does not send %s:\n%s", f, word, f.output())
			}
			stalled, gates = append(stalled, f), append(gates, gate)
		}
		stall("QUORD.STORE", "restore", source.dest, "--db", "0") // no import begins during a restore of all keys
		stall("\nSET\r", "import", "--from", source.Addr)
		stall("\nSET\r", "import", file, "--user", "plain", "--password", "secret")

		f := spare.startFollower(ctx, t, source, discard)
		f.await(ctx, "gives up the unfinished restore", 1)
		f.await(ctx, "changes are followed", 1)
		f.interrupt()
		expect(ctx, t, spare.Node, 0, "is promoted", "standby", "promote", "--force")
		spare.do(ctx, t, "SET a new")
		for i, f := range stalled {
			gates[i].Open()
			if err := f.Wait(); f.ProcessState.ExitCode() != 1 || !strings.Contains(f.output(), "no longer a standby") {
				t.Errorf("%s ends with %v:\n%s", f, err, f.output())
			}
		}
		expect(ctx, t, spare.Node, 1, "not empty", "restore", source.dest)
		spare.wantAt(ctx, t, "a", "new")
	}
	expect(ctx, t, spare.Node, 0, "imported 1 key", "import", "--replace", "--from", source.Addr, "--user", "plain", "--password", "secret")
}

// A promoted cluster refuses a copy without a mark. So each kind of copy must have one, however it connects.
func TestEachCopyWorksAfterAPromotion(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "the copies")
	source := newSite(t)
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1, Sentinel: true}).Nodes[0]
	spare := site{n, client(t, n), t.TempDir()}
	source.do(ctx, t, "SET a 1")
	source.archive(ctx, t)
	file := filepath.Join(t.TempDir(), "keys.jsonl")
	expect(ctx, t, source.Node, 0, "", "export", file)
	spare.do(ctx, t, "ACL SETUSER plain on >secret ~* +@all -quord.attempt", "ACL SETUSER shop on >secret ~* +@all -@dangerous")
	spare.startFollower(ctx, t, source).interrupt()
	expect(ctx, t, n, 0, "is promoted", "standby", "promote", "--force")

	usual, sentinel := []string{"--addr", n.Addr}, []string{"--addr", n.SentinelAddr}
	plain, shop := []string{"--addr", "redis://plain:secret@" + n.Addr}, []string{"--addr", "redis://shop:secret@" + n.Addr}
	copies := func(args []string, logins ...[]string) {
		for _, login := range logins {
			spare.do(ctx, t, "SET a new")
			expect(ctx, t, nil, 0, "", slices.Concat(args, []string{"--dry-run"}, login)...)
			spare.wantAt(ctx, t, "a", "new")
			expect(ctx, t, nil, 0, "", slices.Concat(args, login)...)
			spare.wantAt(ctx, t, "a", "1")
		}
	}
	copies([]string{"import", file, "--replace"}, usual, sentinel, plain, shop)
	spare.do(ctx, t, "FLUSHALL")
	expect(ctx, t, n, 0, "", "restore", source.dest, "--at", "latest")
	spare.wantAt(ctx, t, "a", "1")
	folders, err := filepath.Glob(filepath.Join(source.dest, "*Z-*"))
	must(t, err)
	copies([]string{"restore", folders[0], "--replace"}, usual, plain)
	copies([]string{"import", "--from", source.Addr, "--replace"}, usual, sentinel, plain, shop)
	expect(ctx, t, n, 0, "would have", "standby", "follow", source.dest, "--discard-writes", "--dry-run")

	gate, err := cluster.NewGate(n.Addr, "QUORD.STORE")
	must(t, err)
	t.Cleanup(func() { gate.Open(); _ = gate.Close() })
	restore := startCommand(ctx, t, nil, "restore", folders[0], "--replace", "--addr", gate.Addr().String())
	select {
	case <-gate.Reached:
	case <-ctx.Done():
		t.Fatalf("the restore stores nothing:\n%s", restore.output())
	}
	expect(ctx, t, n, 0, "is given up", "restore", "--abandon")
}

// A promotion with the archive keeps the names of the copied users. So a user that the source deletes later is gone when the cluster
// follows again, however long that takes.
func TestAPromotionKeepsTheNamesOfTheCopies(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "both periods")
	source, spare := newSite(t), newSite(t)
	source.do(ctx, t, "ACL SETUSER former on >secret")
	source.archive(ctx, t)
	f := spare.startFollower(ctx, t, source, "--users")
	must(t, f.Process.Signal(syscall.SIGTERM))
	must(t, f.Wait())
	out, log, code, err := cluster.Run(ctx, "standby", "promote", source.dest, "--addr", spare.Addr)
	if err != nil || code != 0 || strings.Contains(string(log), "changes are followed") {
		t.Fatalf("the promotion ends with %d, %v:\n%s%s", code, err, log, out)
	}
	awaitReply(ctx, t, spare.db, "former", "ACL", "USERS")
	last := redis.NewClient(&redis.Options{Addr: spare.Addr, DB: 15})
	defer last.Close()
	if sets := last.Keys(ctx, "quord:imported:*").Val(); len(sets) != 1 || last.TTL(ctx, sets[0]).Val() != -1 {
		t.Errorf("the names are in %q, want one set without an expiry", sets)
	}

	source.do(ctx, t, "ACL DELUSER former")
	f = spare.startFollower(ctx, t, source, "--users", "--discard-writes")
	until(ctx, t, func() bool { return len(spare.db.ACLUsers(ctx).Val()) == 1 }, f.output)
}

// A standby of three outlasts the node that its follower was given. When the archiver dies too, the user learns how old the keys are.
func TestAStandbyLosesItsNodeAndItsArchiver(t *testing.T) {
	t.Parallel()
	ctx := within(t, 4*time.Minute, "the standby")
	source, c := newSite(t), newCluster(t, cluster.Config{Nodes: 3, Tablets: 2})
	other := site{c.Nodes[1], client(t, c.Nodes[1]), ""}
	source.do(ctx, t, "SET a 1")
	archiver := source.archive(ctx, t)
	f := site{Node: c.Nodes[0]}.startFollower(ctx, t, source, "--users")
	must(t, c.Nodes[0].Kill())
	source.do(ctx, t, "SET a 2")
	other.wantAt(ctx, t, "a", "2")

	archiver.kill()
	waits := regexp.MustCompile(`waiting_ms:[1-9]`)
	until(ctx, t, func() bool { return waits.MatchString(fmt.Sprint(other.db.Do(ctx, "QUORD.STATUS").Val())) }, f.output)
	const blame = "the archive has no later moment: check `quord backup --follow`"
	expect(ctx, t, other.Node, 0, blame, "status")
	expect(ctx, t, other.Node, 0, "s ago\nquord: all later writes would be missing, because "+blame, "standby", "promote", "--dry-run")
	out, log, code, err := cluster.Run(ctx, "standby", "promote", "--json", "--addr", other.Addr)
	var result struct {
		Whole bool
		Age   int64 `json:"age_ms"`
	}
	if err := errors.Join(err, json.Unmarshal(out, &result)); err != nil || code != 0 || !result.Whole || result.Age < 15_000 {
		t.Errorf("the promotion ends with %d, %v:\n%s%s%s", code, err, log, out, f.output())
	}
	must(t, f.Wait())
}
