package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/links"
)

// cacheFile returns a file with keys cache:N of a size.
func cacheFile(t *testing.T, keys, size int) string {
	var lines strings.Builder
	for i := range keys {
		fmt.Fprintf(&lines, `{"key":"cache:%d","value":"%s"}`+"\n", i, strings.Repeat("v", size))
	}
	file := filepath.Join(t.TempDir(), "keys.jsonl")
	must(t, os.WriteFile(file, []byte(lines.String()), 0o600))
	return file
}

// The user of a team may run neither INFO nor QUORD.KEYSPACE. It needs them only in a cluster that can evict keys.
func TestAnImportNeedsTheRightsToSeeEvictions(t *testing.T) {
	t.Parallel()
	to, ctx, file := newSite(t), within(t, 3*time.Minute, "the imports"), cacheFile(t, 32, 16<<10)
	run := func(rights string, code int, text string) {
		t.Helper()
		to.do(ctx, t, "FLUSHALL", "ACL SETUSER team reset on >secret ~* +@all -@dangerous"+rights)
		expect(ctx, t, to.Node, code, text, "import", file, "--user", "team", "--password", "secret")
		if n := to.db.DBSize(ctx).Val(); strings.HasPrefix(text, "give it") && n > 0 {
			t.Errorf("the refused import has stored %d keys", n)
		}
	}
	run(" -quord.ring", 1, "give it +quord.ring")
	to.do(ctx, t, "QUORD.KEYSPACE SET PREFIX cache: MAXMEMORY 1gb")
	run("", 0, "imported 32 keys")
	to.do(ctx, t, "QUORD.KEYSPACE SET PREFIX cache: MAXMEMORY 500kb MAXMEMORY-POLICY allkeys-lru")
	for _, rights := range []string{"", " +info", " +quord.keyspace|list"} {
		run(rights, 1, "give it +info +quord.keyspace|list")
	}
	run(" +info +quord.keyspace|list", 1, "has evicted")
	to.do(ctx, t, "QUORD.KEYSPACE DELETE PREFIX cache:", "CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru")
	run("", 1, "give it +info +quord.keyspace|list")
	run(" +info +quord.keyspace|list", 0, "imported 32 keys")
}

// A volatile policy finds no key to evict, so the data stays above the limit. The import cannot tell that from evictions that begin late.
func TestAnImportFailsWhileTheDataExceedsALimitThatEvicts(t *testing.T) {
	t.Parallel()
	to, ctx := newSite(t), within(t, 3*time.Minute, "the import")
	to.do(ctx, t, "QUORD.KEYSPACE SET PREFIX cache: MAXMEMORY 500kb MAXMEMORY-POLICY volatile-lru")
	expect(ctx, t, to.Node, 1, "may still evict copied keys: it has", "import", cacheFile(t, 1, 550<<10))
}

// A node that restarts or dies takes its count of evictions along. That matters only near a limit.
func TestAnImportFailsIfANodeHasLostItsCountNearALimit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		limit           string
		restarts, fails bool
	}{{"700kb", true, true}, {"700kb", false, true}, {"100mb", true, false}, {"100mb", false, false}} {
		t.Run(fmt.Sprintf("%s/restarts=%t", c.limit, c.restarts), func(t *testing.T) {
			t.Parallel()
			from, to, ctx := newSite(t), newCluster(t, cluster.Config{Nodes: 3, Tablets: 1}), within(t, 3*time.Minute, "the import")
			expect(ctx, t, from.Node, 0, "imported 32 keys", "import", cacheFile(t, 32, 16<<10))
			leader, other, err := to.Leader(ctx, "cache:0")
			must(t, err)
			must(t, client(t, leader).Do(ctx, "CONFIG", "SET", "maxmemory", c.limit, "maxmemory-policy", "allkeys-lru").Err())
			follower := startFollowing(ctx, t, "import", "--from", from.Addr, "--addr", leader.Addr)
			follower.await(ctx, "changes are followed", 1)
			must(t, other.Kill())
			if c.restarts {
				must(t, other.Start())
				must(t, other.WaitReady(ctx))
			}
			if c.fails {
				follower.failsAtInterrupt("may have evicted copied keys")
			} else {
				follower.interrupt()
			}
		})
	}
}

// The node of the import hears late of the data that a far leader has.
func TestAnImportSeesTheEvictionsOfAFarNode(t *testing.T) {
	t.Parallel()
	to := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1, Paths: func(int, int) links.Link { return links.Link{Delay: 150 * time.Millisecond} }})
	ctx := within(t, 3*time.Minute, "the import")
	leader, other, err := to.Leader(ctx, "cache:0")
	must(t, err)
	must(t, client(t, leader).Do(ctx, "QUORD.KEYSPACE", "SET", "PREFIX", "cache:", "MAXMEMORY", "500kb", "MAXMEMORY-POLICY", "allkeys-lru").Err())
	expect(ctx, t, other, 1, "evict", "import", cacheFile(t, 32, 16<<10))
}

// Ending the policy does not bring back the keys that another node has evicted.
func TestAnImportRemembersEvictionsAfterThePolicyHasEnded(t *testing.T) {
	t.Parallel()
	from, to, ctx := newSite(t), newCluster(t, cluster.Config{Nodes: 3, Tablets: 1}), within(t, 3*time.Minute, "the import")
	leader, other, err := to.Leader(ctx, "cache:0")
	must(t, err)
	db := client(t, leader)
	must(t, db.Do(ctx, "CONFIG", "SET", "maxmemory", "300kb", "maxmemory-policy", "allkeys-lru").Err())
	follower := startFollowing(ctx, t, "import", "--from", from.Addr, "--addr", other.Addr)
	follower.await(ctx, "changes are followed", 1)
	expect(ctx, t, from.Node, 0, "imported 32 keys", "import", cacheFile(t, 32, 16<<10))
	until(ctx, t, func() bool { return !strings.Contains(db.Info(ctx, "stats").Val(), "evicted_keys:0") }, follower.output)
	must(t, db.Do(ctx, "CONFIG", "SET", "maxmemory", "0", "maxmemory-policy", "noeviction").Err())
	follower.failsAtInterrupt("has evicted")
}

// The node that answers at --addr is not asked again at its advertised address, which a tunnel may not lead to.
func TestAnImportNeedsNoAdvertisedAddressOfItsOwnNode(t *testing.T) {
	t.Parallel()
	to, ctx := newSite(t, "--advertise", "127.0.0.2"), within(t, 3*time.Minute, "the import")
	to.do(ctx, t, "CONFIG SET maxmemory 700kb maxmemory-policy allkeys-lru")
	expect(ctx, t, to.Node, 0, "imported 32 keys", "import", cacheFile(t, 32, 16<<10))
}
