package e2e

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/links"
	"github.com/redis/go-redis/v9"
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

// Redis shows its limit and its evictions only in INFO.
func TestAnImportIntoRedisNeedsINFO(t *testing.T) {
	t.Parallel()
	ctx, file := within(t, 3*time.Minute, "the imports"), cacheFile(t, 256, 16<<10)
	addr, err := freeport.Addr()
	must(t, err)
	server, err := cluster.StartRedis(ctx, addr, t.TempDir(), "--maxmemory", "3mb", "--maxmemory-policy", "allkeys-lru")
	must(t, err)
	t.Cleanup(func() { must(t, server.Kill()) })
	db := redis.NewClient(&redis.Options{Addr: addr})
	defer db.Close()
	must(t, db.Do(ctx, "ACL", "SETUSER", "team", "on", ">secret", "~*", "+@all", "-@dangerous").Err())
	args := []string{"import", file, "--addr", "redis://team:secret@" + addr}
	expect(ctx, t, nil, 1, "give it +info", args...)
	if n, err := db.DBSize(ctx).Result(); n > 0 || err != nil {
		t.Errorf("the refused import has stored %d keys: %v", n, err)
	}
	must(t, db.Do(ctx, "ACL", "SETUSER", "team", "+info").Err())
	expect(ctx, t, nil, 1, "has evicted", args...)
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

// importThroughPipe starts an import, and gives it 4 MiB of keys. ends expects a failure with a text, or success if that is empty.
func importThroughPipe(ctx context.Context, t *testing.T, via *cluster.Node, args ...string) (in io.WriteCloser, ends func(text string)) {
	binary, err := cluster.Binary()
	must(t, err)
	var said strings.Builder
	piped := exec.CommandContext(ctx, binary, append([]string{"import", "-", "--addr", via.Addr}, args...)...)
	piped.Stdout, piped.Stderr = &said, &said
	in, err = piped.StdinPipe()
	must(t, err)
	must(t, piped.Start())
	lines, err := os.ReadFile(cacheFile(t, 256, 16<<10))
	must(t, err)
	_, err = in.Write(lines)
	must(t, err)
	return in, func(text string) {
		t.Helper()
		if err := piped.Wait(); (err == nil) != (text == "") || !strings.Contains(said.String(), text) {
			t.Errorf("%v: %s", err, &said)
		}
	}
}

// An import from a pipe looks at the target only at its start and its end. In between, another node evicts keys, and the traces vanish.
func TestAnImportNoticesEvictionsWhoseTracesHaveGone(t *testing.T) {
	t.Parallel()
	const whole, cache = "CONFIG SET maxmemory 300kb maxmemory-policy allkeys-lru", "QUORD.KEYSPACE SET PREFIX cache: MAXMEMORY 300kb MAXMEMORY-POLICY allkeys-lru"
	for name, c := range map[string]struct {
		before, on, off string
		restarts        bool
		args            []string
		text            string // empty if nothing is evicted
	}{
		"on and off": {on: whole, off: "CONFIG SET maxmemory-policy noeviction", text: "a policy of eviction was set meanwhile"},
		"on and off for the selection": {
			on: cache, off: "QUORD.KEYSPACE DELETE PREFIX cache:", args: []string{"--match", "cache:*"}, text: "a policy of eviction was set meanwhile",
		},
		"on and off for a team": {
			on: cache, off: "QUORD.KEYSPACE DELETE PREFIX cache:", args: []string{"--user", "team", "--password", "secret"}, text: "a policy of eviction was set meanwhile",
		},
		"on and off beside another cache": {
			before: "QUORD.KEYSPACE SET PREFIX other: MAXMEMORY 1gb MAXMEMORY-POLICY allkeys-lru",
			on:     cache, off: "QUORD.KEYSPACE DELETE PREFIX cache:", args: []string{"--match", "cache:*"}, text: "may have covered the copied ones",
		},
		"raised after a restart": {before: "CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru", on: whole, off: "CONFIG SET maxmemory 1gb", restarts: true, text: "evicted"},
		"a reset of the counts":  {before: whole, off: "CONFIG RESETSTAT", text: "has evicted"},
		"raised in time":         {before: "CONFIG SET maxmemory 5mb maxmemory-policy allkeys-lru", off: "CONFIG SET maxmemory 1gb"},
		"ended in time":          {before: "CONFIG SET maxmemory 5mb maxmemory-policy allkeys-lru", off: "CONFIG SET maxmemory 0"},
		"set with much room":     {on: "CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			to, ctx := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1}), within(t, 3*time.Minute, "the import")
			leader, other, err := to.Leader(ctx, "cache:0")
			must(t, err)
			db := client(t, leader)
			send := func(command string) {
				t.Helper()
				var words []any
				for word := range strings.FieldsSeq(command) {
					words = append(words, word)
				}
				if len(words) > 0 {
					must(t, db.Do(ctx, words...).Err())
				}
			}
			send("ACL SETUSER team on >secret ~* +@all -@dangerous")
			send(c.before)
			in, ends := importThroughPipe(ctx, t, other, c.args...)
			send(c.on)
			if c.text != "" {
				awaitEvictions(ctx, t, db)
			}
			send(c.off)
			if c.restarts {
				must(t, leader.Kill())
				must(t, leader.Start())
				must(t, leader.WaitReady(ctx))
			}
			must(t, in.Close())
			ends(c.text)
		})
	}
}

// awaitEvictions waits until a node has evicted a key.
func awaitEvictions(ctx context.Context, t *testing.T, db *redis.Client) {
	t.Helper()
	until(ctx, t, func() bool { return db.InfoMap(ctx, "stats").Item("Stats", "evicted_keys") > "0" }, func() string { return "no evictions" })
}

// The size of the data lacks the tablets without a leader. So it proves nothing until the node that has evicted keys has a successor.
func TestAnImportWaitsForTheSuccessorOfALeader(t *testing.T) {
	t.Parallel()
	to, ctx := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1}), within(t, 3*time.Minute, "the import")
	leader, other, err := to.Leader(ctx, "cache:0")
	must(t, err)
	db := client(t, leader)
	must(t, db.Do(ctx, "CONFIG", "SET", "maxmemory", "700kb", "maxmemory-policy", "allkeys-lru").Err())
	in, ends := importThroughPipe(ctx, t, other)
	awaitEvictions(ctx, t, db)
	_, err = io.WriteString(in, `{"key":"last","value":"v"}`)
	must(t, err)
	must(t, in.Close())
	awaitReply(ctx, t, db, "v", "GET", "last")
	time.Sleep(target.ReportDelay / 5) // so that the import most likely has its last replies
	killed := slices.DeleteFunc(slices.Clone(to.Nodes), func(n *cluster.Node) bool { return n == other })
	for _, n := range killed {
		must(t, n.Kill())
	}
	_, err = to.WaitStatus(ctx, other, func(s admin.Status) bool { return s.Tablets.Unreported == 1 })
	must(t, err)
	time.Sleep(2 * target.ReportDelay) // the import now asks for the size
	for _, n := range killed {
		must(t, n.Start())
	}
	ends("evict") // in the past, or still if the data exceeds the limit
}

// A node that is down at both ends of an import may have returned in between, led the tablet, and evicted keys.
func TestAnImportAllowsForTheEvictionsOfADeadNode(t *testing.T) {
	t.Parallel()
	to, ctx := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1}), within(t, 3*time.Minute, "the import")
	_, other, err := to.Leader(ctx, "cache:0")
	must(t, err)
	must(t, client(t, other).Do(ctx, "CONFIG", "SET", "maxmemory", "5mb", "maxmemory-policy", "allkeys-lru").Err())
	absent := to.Nodes[slices.IndexFunc(to.Nodes, func(n *cluster.Node) bool { return n != other })]
	must(t, absent.Kill())
	_, err = to.WaitStatus(ctx, other, func(s admin.Status) bool { return s.Nodes.Up == 2 })
	must(t, err)
	in, ends := importThroughPipe(ctx, t, other)
	must(t, in.Close())
	ends("may have evicted copied keys")
}

// A large key is changed in place. If it is evicted between two commands, the later ones begin it again.
func TestAStandbyThatEvictsNamesAnIncompleteKey(t *testing.T) {
	t.Parallel()
	for _, whole := range []bool{true, false} {
		t.Run(fmt.Sprint("whole=", whole), func(t *testing.T) {
			t.Parallel()
			from, to := newSite(t), newSite(t, "--maxmemory", "30mb", "--maxmemory-policy", "volatile-lru")
			ctx := within(t, 3*time.Minute, "the standby")
			for i := range 20_000 / 100 {
				var hash, list []any
				for n := 100 * i; n < 100*(i+1); n++ {
					hash, list = append(hash, n, strings.Repeat("v", 100)), append(list, fmt.Sprintf("%0100d", n))
				}
				must(t, from.db.HSet(ctx, "hash", hash...).Err())
				must(t, from.db.RPush(ctx, "list", list...).Err())
				must(t, from.db.SAdd(ctx, "set", list...).Err())
				must(t, from.db.XAdd(ctx, &redis.XAddArgs{Stream: "stream", Values: slices.Repeat(hash, 3)}).Err())
			}
			from.do(ctx, t, "SETBIT bitmap 7 1", "SETBIT bitmap 600000000 1", "XGROUP CREATE stream g 0", "XREADGROUP GROUP g c COUNT 5 STREAMS stream >")
			from.do(ctx, t, "BF.RESERVE filter 0.001 1000000", "BF.ADD filter a", "SET small v")
			archive := from.archive(ctx, t)
			standby := to.follow(ctx, t, from, "--db", "0")
			for i := range 30 {
				awaitReply(ctx, t, to.db, "OK", "SET", fmt.Sprint("foreign:", i), strings.Repeat("v", 1<<20), "EX", 3600)
			}
			awaitEvictions(ctx, t, to.db)
			must(t, to.db.ConfigSet(ctx, "maxmemory", "1gb").Err())
			if whole {
				from.do(ctx, t, "HPEXPIRE hash 3000 FIELDS 1 7")
				awaitReply(ctx, t, to.db, 1, "EVAL", "return redis.call('HPTTL', KEYS[1], 'FIELDS', 1, 7)[1] ~= -1", 1, "hash")
				archive.interrupt() // so the field stays in the archive, and expires at the target
				awaitReply(ctx, t, to.db, 0, "HEXISTS", "hash", 7)
				standby.interrupt()
				return
			}
			to.do(ctx, t, "HDEL hash 0", "LPOP list", fmt.Sprintf("SREM set %0100d", 0), "XTRIM stream MAXLEN 190", "SETBIT bitmap 7 0")
			standby.failsAtInterrupt("the target has evicted or changed a part of it")
			for _, name := range []string{"hash", "list", "set", "stream", "bitmap"} {
				if !strings.Contains(standby.output(), `"`+name+`"`) {
					t.Errorf("the key %s is not named:\n%s", name, standby.output())
				}
			}
		})
	}
}

// A single node was asked at the start, so its count proves that it has evicted nothing.
func TestASingleNodeMayGetItsPolicyDuringAnImport(t *testing.T) {
	t.Parallel()
	from, to, ctx := newSite(t), newSite(t), within(t, 3*time.Minute, "the import")
	expect(ctx, t, from.Node, 0, "imported 32 keys", "import", cacheFile(t, 32, 16<<10))
	follower := startFollowing(ctx, t, "import", "--from", from.Addr, "--addr", to.Addr)
	follower.await(ctx, "changes are followed", 1)
	to.do(ctx, t, "CONFIG SET maxmemory 700kb maxmemory-policy allkeys-lru")
	follower.interrupt()
}

// The node that answers at --addr is not asked again at its advertised address, which a tunnel may not lead to.
func TestAnImportNeedsNoAdvertisedAddressOfItsOwnNode(t *testing.T) {
	t.Parallel()
	to, ctx := newSite(t, "--advertise", "127.0.0.2"), within(t, 3*time.Minute, "the import")
	to.do(ctx, t, "CONFIG SET maxmemory 700kb maxmemory-policy allkeys-lru")
	expect(ctx, t, to.Node, 0, "imported 32 keys", "import", cacheFile(t, 32, 16<<10))
}

// A small key is written whole, also in place of a large one, so that no eviction can leave a part of it.
func TestASmallKeyReplacesALargeOneWhole(t *testing.T) {
	t.Parallel()
	from, to, ctx := newSite(t), newSite(t), within(t, 3*time.Minute, "the import")
	from.do(ctx, t, "HSET hash 0 v new v")
	for i := range 10 {
		var fields []any
		for n := 2000 * i; n < 2000*(i+1); n++ {
			fields = append(fields, n, "v")
		}
		must(t, to.db.HSet(ctx, "hash", fields...).Err())
	}
	expect(ctx, t, to.Node, 0, "", "import", "--from", from.Addr, "--replace")
	if got, err := to.db.HGetAll(ctx, "hash").Result(); err != nil || len(got) != 2 || got["new"] != "v" {
		t.Errorf("the hash has %d fields: %v", len(got), err)
	}
	if stats := to.db.Info(ctx, "commandstats").Val(); strings.Contains(stats, "cmdstat_hdel") || !strings.Contains(stats, "cmdstat_hset") {
		t.Errorf("the hash was changed in place:\n%s", stats)
	}
}
