package e2e

import (
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// A restore of some keys touches nothing else, a dry run nothing at all, and a whole one names the settings that it leaves.
func TestARestoreOfSomeKeys(t *testing.T) {
	t.Parallel()
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2}).Nodes[0]
	ctx, dest, db := within(t, 5*time.Minute, "the restores"), t.TempDir(), client(t, n).Conn()
	defer db.Close()
	do := func(commands ...[]any) {
		t.Helper()
		for _, command := range commands {
			must(t, db.Do(ctx, command...).Err())
		}
	}
	values := func(want string) {
		t.Helper()
		if got := db.Eval(ctx, `local all = redis.call('MGET', 'user:7', 'user:8'); redis.call('SELECT', 3)
			return table.concat(all, ' ') .. ' ' .. redis.call('GET', 'user:7')`, []string{"user:7", "user:8"}).Val(); got != want {
			t.Fatalf("the values are %v, want %s", got, want)
		}
	}
	fill := func(value string) {
		do([]any{"SELECT", 3}, []any{"SET", "user:7", value}, []any{"SELECT", 0}, []any{"MSET", "user:7", value, "user:8", value, "\x1b[2J", value},
			[]any{"FUNCTION", "LOAD", "REPLACE", "#!lua name=l\nredis.register_function('f', function() return '" + value + "' end)"})
	}
	fill("old")
	do([]any{"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"}, []any{"QUORD.SETTING", "multi-key", "split"})
	expect(ctx, t, n, 0, "4 keys", "backup", dest)
	fill("new")
	do([]any{"CONFIG", "SET", "maxmemory-policy", "noeviction"}, []any{"QUORD.SETTING", "multi-key", "atomic"})

	expect(ctx, t, n, 1, "not empty", "restore", dest, "--match", "user:7")
	expect(ctx, t, n, 0, "would have restored 4 keys, 1 library", "restore", dest, "--replace", "--dry-run")
	expect(ctx, t, n, 0, `  "\x1b[2J" in database 0`, "restore", dest, "--replace", "--dry-run")
	values("new new new")
	expect(ctx, t, n, 0, "restored 1 key from", "restore", dest, "--replace", "--match", "user:7", "--db", "0")
	values("old new new")
	expect(ctx, t, n, 0, "restored 1 key from", "restore", dest, "--replace", "--db", "3")
	values("old new old")
	if got := db.FCall(ctx, "f", nil).Val(); got != "new" {
		t.Errorf("the function answers %v", got)
	}
	expect(ctx, t, n, 0, "backup:\n  redis-cli CONFIG SET maxmemory-policy allkeys-lru  # now noeviction\n  quord set multi-key split  # now atomic\n",
		"restore", dest, "--replace")
	values("old old old")
	expect(ctx, t, n, 0, "brings back no settings of", "restore", "testdata/backup-format-1", "--replace", "--dry-run")
}

// All patterns of --match count, and one that matches no key is named.
func TestSeveralPatterns(t *testing.T) {
	t.Parallel()
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2}).Nodes[0]
	ctx, some, all, db := within(t, 5*time.Minute, "the copies"), t.TempDir(), t.TempDir(), client(t, n)
	must(t, db.MSet(ctx, "user:1", "a", "order:1", "b", "orders", "c", "lock", "d").Err())
	expect(ctx, t, n, 0, "4 keys", "backup", all)
	for want, verb := range map[string][]string{
		`2 keys that match "crat:*" or "order:*" or "user:*"`: {"backup", some},
		"restored 2 keys": {"restore", all, "--replace"},
		"exported 2 keys": {"export", some + "/keys.jsonl"},
	} {
		args := append(verb, "--match", "user:*", "--match", "order:*", "--match", "crat:*")
		expect(ctx, t, n, 0, want, args...)
		expect(ctx, t, n, 0, `no key matches --match "crat:*"`, args...)
	}
}
