package e2e

import (
	"context"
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
	expect(ctx, t, spare.Node, 0, `"job" in database 0`, "standby", "follow", source.dest, "--discard-writes", "--dry-run")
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

// A standby that was paused is one moment without the archive. A follower that has stalled during a forced promotion changes nothing.
func TestAPromotionWithoutTheArchive(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "promotions without the archive")
	source, spare := newSite(t), newSite(t)
	source.do(ctx, t, "SET a 1")
	source.archive(ctx, t)
	spare.do(ctx, t, "SET own 1")
	expect(ctx, t, spare.Node, 1, "not empty", "standby", "follow", source.dest)
	spare.do(ctx, t, "DEL own")

	f := spare.startFollower(ctx, t, source)
	must(t, f.Process.Signal(syscall.SIGTERM))
	must(t, f.Wait())
	expect(ctx, t, spare.Node, 0, "It has the keys as of", "standby", "promote")

	f = spare.startFollower(ctx, t, source, "--discard-writes")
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
