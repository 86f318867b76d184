package e2e

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
)

// wantChanges checks that the keys of a cluster are those of before, with some of them changed. Both maps are results of allValues.
func wantChanges(ctx context.Context, t *testing.T, db *redis.Client, before, changed map[string]string) {
	t.Helper()
	maps.Copy(before, changed)
	got := allValues(ctx, t, db)
	all := maps.Clone(got)
	maps.Copy(all, before)
	for key := range all {
		if got[key] != before[key] {
			t.Fatalf("%s is %.200q, want %.200q", key, got[key], before[key])
		}
	}
}

// renamed returns the keys of allValues with one beginning, such as `1 "`, under another one.
func renamed(values map[string]string, from, to string) map[string]string {
	some := map[string]string{}
	for key, value := range values {
		if rest, found := strings.CutPrefix(key, from); found {
			some[to+rest] = value
		}
	}
	return some
}

// One team gets its flushed database back, in place or beside its live keys. Another team loses no write, and gets no error.
func TestUndoForOneTeam(t *testing.T) {
	t.Parallel()
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 4}).Nodes[0]
	ctx, s := within(t, 5*time.Minute, "the restores"), site{n, client(t, n), t.TempDir()}
	team := site{n, redis.NewClient(&redis.Options{Addr: n.Addr, DB: 1, ReadTimeout: time.Minute, WriteTimeout: time.Minute}), ""}
	defer team.db.Close()
	large := strings.Repeat("x", 3<<19) // in two parts
	s.do(ctx, t, "SET a other", "FT.CREATE changed PREFIX 1 doc: SCHEMA t TAG", "FT.CREATE dropped PREFIX 1 doc: SCHEMA t TAG", "QUORD.LEDGER ADD audit:")
	team.do(ctx, t, "MSET a 1 b 2 large "+large+" {t}large "+large, "HSET {t}hash f v", "EXPIRE b 5000")
	s.archive(ctx, t)
	team.do(ctx, t, "RPUSH late 1")
	old := renamed(allValues(ctx, t, s.db), `1 "`, `1 "`)
	team.do(ctx, t, "FLUSHDB")
	s.do(ctx, t, "SET a newer", "FT.DROPINDEX changed", "FT.DROPINDEX dropped", "FT.CREATE changed PREFIX 1 doc: SCHEMA t TAG u TAG")
	at, indexes := awaitChange(ctx, t, s.dest, "--command", "flushdb").Position, s.definitions(ctx, t)
	keys := allValues(ctx, t, s.db)
	restore := func(code int, text string, changed map[string]string, flags ...string) {
		t.Helper()
		expect(ctx, t, n, code, text, append([]string{"restore", s.dest, "--at", at}, flags...)...)
		wantChanges(ctx, t, s.db, keys, changed)
	}

	// The other team deletes its key at once, so allValues does not see it.
	writing, stop := context.WithCancel(ctx)
	var other sync.WaitGroup
	defer other.Wait()
	defer stop()
	other.Go(func() {
		db := redis.NewClient(&redis.Options{Addr: n.Addr, MaxRetries: -1, ReadTimeout: time.Minute})
		defer db.Close()
		for writing.Err() == nil {
			if got, err := db.Eval(ctx, "redis.call('INCR', 'n') return redis.call('GETDEL', 'n')", []string{"n"}).Result(); got != "1" {
				t.Errorf("the other team gets %v, %v", got, err)
				return
			}
			_ = db.Do(ctx, "BLPOP", "never", "0.02") // it leaves the processor to the restores
		}
	})

	restore(0, "restored 6 keys", old, "--db", "1")
	team.do(ctx, t, "DEL a large", "SET b new", "SET {t}large new")
	keys = allValues(ctx, t, s.db)
	restore(1, "the selection is not empty", nil, "--db", "1")
	restore(0, "  large in database 1\n", nil, "--db", "1", "--missing-only", "--dry-run")
	restore(0, "; 4 keys existed", map[string]string{`1 "a"`: old[`1 "a"`], `1 "large"`: old[`1 "large"`]}, "--db", "1", "--missing-only")

	restore(1, "--into-db wants the keys of one database", nil, "--into-db", "9")
	restore(0, "restored 6 keys", renamed(old, `1 "`, `9 "`), "--db", "1", "--into-db", "9")
	restore(1, "in database 9", nil, "--db", "1", "--into-db", "9")
	restore(1, "would belong to the ledger", nil, "--db", "1", "--into-prefix", "audit:")
	s.do(ctx, t, "QUORD.KEYSPACE SET PREFIX [old]: TOGETHER", "QUORD.KEYSPACE SET PREFIX [old]: MAXMEMORY 2mb")
	restore(1, "its maxmemory leaves room for", nil, "--db", "1", "--into-prefix", "[old]:")
	s.do(ctx, t, "QUORD.KEYSPACE SET PREFIX [old]: MAXMEMORY 4mb")
	restore(0, "restored 6 keys", renamed(old, `1 "`, `1 "[old]:`), "--db", "1", "--into-prefix", "[old]:")
	restore(1, `the cluster has the key "[old]:`, nil, "--into-prefix", "[old]:")
	if got := s.definitions(ctx, t); got != indexes {
		t.Errorf("the indexes are %s, want %s", got, indexes)
	}

	restore(0, `the index "changed" is not restored`, nil, "--missing-only")
	if got := s.definitions(ctx, t); !strings.Contains(got, "dropped") || !strings.Contains(got, "u TAG") {
		t.Errorf("the indexes are %s", got)
	}
}

// Teams move one by one. An import changes nothing of another team, and its dry run names the keys that differ.
func TestImportsOfTeams(t *testing.T) {
	t.Parallel()
	from, to, ctx := newSite(t), newSite(t), within(t, 3*time.Minute, "the imports")
	const library = "#!lua name=l\nredis.register_function('f', function() return '%s' end)"
	must(t, from.db.FunctionLoad(ctx, fmt.Sprintf(library, "source")).Err())
	must(t, to.db.FunctionLoad(ctx, fmt.Sprintf(library, "target")).Err())
	from.do(ctx, t, "MSET a:1 v a:2 v a:3 v b:1 v b:2 v", "RPUSH a:list"+strings.Repeat(" e", 3000), "COPY a:1 a:1 DB 2")
	to.do(ctx, t, "SET c:1 v", "ACL SETUSER a on >secret ~a:* ~quord:imported:* +@all -@admin")
	source, keys := allValues(ctx, t, from.db), allValues(ctx, t, to.db)
	run := func(code int, text string, changed map[string]string, flags ...string) {
		t.Helper()
		expect(ctx, t, to.Node, code, text, append([]string{"import"}, flags...)...)
		wantChanges(ctx, t, to.db, keys, changed)
	}
	a := []string{"--from", from.Addr, "--match", "a:*", "--user", "a", "--password", "secret"}
	b := []string{"--from", from.Addr, "--match", "b:*"}

	// The end of one team's import does not keep another team's from continuing.
	file := filepath.Join(t.TempDir(), "keys")
	must(t, os.WriteFile(file, []byte(`{"key":"1","value":"v"}`+"\n"+`{"key":"2","value":"v"}`+"\ndamaged\n"), 0o600))
	run(1, "line 3", renamed(source, `0 "b:`, `0 "d:`), file, "--into-prefix", "d:")
	run(0, "imported 2 keys", renamed(source, `0 "b:`, `0 "b:`), b...)
	must(t, os.WriteFile(file, []byte(`{"key":"1","value":"v"}`+"\n"+`{"key":"2","value":"v"}`), 0o600))
	run(0, "imported 2 keys", nil, file, "--into-prefix", "d:")

	maps.Copy(keys, renamed(source, `2 "`, `2 "`))
	run(0, "imported 5 keys", renamed(source, `0 "a:`, `0 "a:`), a...)
	run(1, `such as "b:`, nil, b...)
	expect(ctx, t, from.Node, 0, "", "export", file, "--format", "rdb")
	run(0, "imported 4 keys", renamed(source, `0 "a:`, `5 "e:a:`), file, "--match", "a:*", "--db", "0", "--into-db", "5", "--into-prefix", "e:")

	from.do(ctx, t, "DEL b:1 a:1", "SET a:2 changed", "SET a:4 v", "LSET a:list 1500 changed")
	expect(ctx, t, from.Node, 0, "", "export", file, "--format", "rdb")
	for _, flags := range [][]string{a, {file, "--match", "a:*"}} {
		out := expect(ctx, t, to.Node, 0, "would have imported 3 keys; 2 keys had the same value", append([]string{"import", "--dry-run"}, flags...)...)
		if !strings.Contains(out, "different  a:2 in") || !strings.Contains(out, "different  a:list in") || !strings.Contains(out, "missing    a:4 in") ||
			strings.Contains(out, "gone       a:1 in database 0") != (flags[0] == "--from") || strings.Contains(out, "b:1") {
			t.Errorf("the dry run with %v prints:\n%s", flags, out)
		}
	}
	delete(keys, `0 "a:1"`)
	run(0, "deleted 1 key", renamed(allValues(ctx, t, from.db), `0 "a:`, `0 "a:`), append(a, "--replace")...)
	if got := to.db.FCall(ctx, "f", nil).Val(); got != "target" {
		t.Errorf("the function answers %v", got)
	}

	// A dry run names a hundred keys, and counts the others.
	for i := range 130 {
		must(t, from.db.Set(ctx, fmt.Sprint("many:", i), "v", 0).Err())
	}
	many := []string{"import", "--from", from.Addr, "--match", "many:*", "--dry-run"}
	for text, flags := range map[string][]string{"and 30 more": nil, `"differing"`: {"--json"}} {
		if out := expect(ctx, t, to.Node, 0, text, slices.Concat(many, flags)...); strings.Count(out, "missing") != 100 {
			t.Errorf("the dry run with %v prints:\n%s", flags, out)
		}
	}

	// Within one cluster, an import must not choose its own copies.
	run(1, "would copy its own copies", nil, "--from", to.Addr, "--into-prefix", "g:")
	run(0, "imported 1 key", nil, "--from", to.Addr, "--match", "c:*", "--into-prefix", "g:", "--dry-run")

	// The evictions of another team's cache are no loss of the import.
	to.do(ctx, t, "QUORD.KEYSPACE SET PREFIX cache: MAXMEMORY 100kb MAXMEMORY-POLICY allkeys-random")
	follower := startFollowing(ctx, t, "import", "--from", from.Addr, "--into-prefix", "f:", "--addr", to.Addr)
	follower.await(ctx, "changes are followed", 1)
	fillBlobs(ctx, t, to.db, "cache:", 1)
	until(ctx, t, func() bool { return !strings.Contains(to.db.Info(ctx, "stats").Val(), "evicted_keys:0") }, func() string { return "no key is evicted" })
	follower.interrupt()
}
