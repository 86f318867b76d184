package e2e

import (
	"bytes"
	"context"
	"fmt"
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

// usedKey is a key that each copy stores in several parts.
type usedKey struct {
	name string
	// fill is a script, in which v is a text of 10 kB. It leaves the length whole.
	fill  string
	whole int64
	// use is a script of a program. It writes, and returns the length, which is 0 or 1 without the data of fill.
	use string
}

var usedKeys = []usedKey{
	{
		"used:stream", `for i = 1, 500 do redis.call('XADD', k, i, 'f', v) end`, 500,
		`local id = redis.call('XADD', k, '*', 'f', 'new') redis.call('XDEL', k, id) return redis.call('XLEN', k)`,
	},
	{
		"used:list", `for i = 1, 1500 do redis.call('RPUSH', k, v:sub(9000)) end`, 1500,
		`redis.call('LREM', k, 1, 'new') redis.call('LPUSH', k, 'new') return redis.call('LLEN', k)`,
	},
	{"used:set", `for i = 1, 1500 do redis.call('SADD', k, i .. v:sub(9000)) end`, 1500, `redis.call('SADD', k, 'new') return redis.call('SCARD', k)`},
	{"used:zset", `for i = 1, 1500 do redis.call('ZADD', k, i, i .. v:sub(9000)) end`, 1500, `redis.call('ZINCRBY', k, 1, 'new') return redis.call('ZCARD', k)`},
	{"used:hash", `for i = 1, 1500 do redis.call('HSET', k, i, v:sub(9000)) end`, 1500, `redis.call('HINCRBY', k, 'new', 1) return redis.call('HLEN', k)`},
	{"used:string", `redis.call('SET', k, v:rep(300))`, 3e6, `return redis.call('SETRANGE', k, 0, 'x')`},
	{
		"used:bitmap", `redis.call('SETBIT', k, 4e8 - 1, 1) for i = 0, 2 do redis.call('SETRANGE', k, i * 2e7, v:rep(60)) end`, 5e7,
		`return redis.call('SETRANGE', k, 0, 'x')`,
	},
	{
		"used:bloom", `redis.call('BF.RESERVE', k, 0.01, 4e6) for i = 1, 1000 do redis.call('BF.ADD', k, i) end`, 1000,
		`redis.call('BF.ADD', k, 'new') local n = 0 for i = 1, 1000, 100 do n = n + 100 * redis.call('BF.EXISTS', k, i) end return n`,
	},
}

func (k usedKey) run(ctx context.Context, db *redis.Client, script string) (int64, error) {
	return db.Eval(ctx, "local k, v = KEYS[1], string.rep('x', 10000) "+script, []string{k.name}).Int64()
}

func fillUsedKeys(ctx context.Context, t *testing.T, db *redis.Client) {
	t.Helper()
	for _, k := range usedKeys {
		_, err := k.run(ctx, db, k.fill+" return 0")
		must(t, err)
	}
}

// useKeys runs the program until stop is called. The test fails if the program finds a part of a key, or at the end no whole one.
func useKeys(ctx context.Context, t *testing.T, db *redis.Client, verb string) (stop func()) {
	t.Helper()
	round := func(mayBeNew bool) bool {
		return !slices.ContainsFunc(usedKeys, func(k usedKey) bool {
			n, err := k.run(ctx, db, k.use)
			wrong := err != nil || n < k.whole && (n > 1 || !mayBeNew)
			if wrong && ctx.Err() == nil {
				t.Errorf("%s: a program finds %s with the length %d of %d: %v", verb, k.name, n, k.whole, err)
			}
			return wrong
		})
	}
	round(true)
	using, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for using.Err() == nil && round(true) {
		}
	})
	t.Cleanup(func() { cancel(); running.Wait() })
	return func() {
		t.Helper()
		cancel()
		running.Wait()
		round(false)
	}
}

// "Bring back one key" of doc/backup.md, and the imports: a large key of any type is replaced whole while a program writes to it.
func TestAKeyInUseIsReplacedWhole(t *testing.T) {
	t.Parallel()
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 4, Flags: []string{"--request-timeout", "60s"}}).Nodes[0]
	s, files := site{n, client(t, n), t.TempDir()}, t.TempDir()
	ctx := within(t, 5*time.Minute, "the copies")
	s.do(ctx, t, "QUORD.KEYSPACE SET PREFIX used:s WRITABLE ALWAYS")
	fillUsedKeys(ctx, t, s.db)
	want := readData(ctx, t, s.db.WithTimeout(time.Minute))
	s.archive(ctx, t)
	expect(ctx, t, n, 0, "exported", "export", files+"/keys.jsonl")
	expect(ctx, t, n, 0, "exported", "export", files+"/dump.rdb", "--format", "rdb")
	remove := "DEL"
	for _, k := range usedKeys {
		remove += " " + k.name
	}
	before := mark(ctx, t, s.db, s.dest, "mark")
	for _, verb := range [][]string{
		{"restore", s.dest, "--at", before.Position, "--match", "used:*", "--db", "0", "--replace"},
		{"import", files + "/keys.jsonl", "--replace"},
		{"import", files + "/dump.rdb", "--replace"},
	} {
		s.do(ctx, t, remove)
		stop := useKeys(ctx, t, s.db, fmt.Sprint(verb[:2]))
		expect(ctx, t, n, 0, " 8 keys", verb...)
		stop()
	}

	// The archive has the keys under their own names, so that they can be brought back again.
	s.do(ctx, t, remove)
	expect(ctx, t, n, 0, " 8 keys", "restore", s.dest, "--at", before.Position, "--match", "used:*", "--replace")
	after := mark(ctx, t, s.db, s.dest, "after")
	s.do(ctx, t, remove+" mark after")
	again := []string{"restore", s.dest, "--at", after.Position, "--replace"}
	for _, k := range usedKeys {
		again = append(again, "--match", k.name)
	}
	expect(ctx, t, n, 0, " 8 keys", again...)
	want.compare(ctx, t, "the restored cluster", s.db)
}

// A restore or an import that fails in the middle of a large key leaves the key as it was, and none of its parts.
func TestAKeyStaysIfItsCopyFails(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), within(t, 3*time.Minute, "the copies")
	file := filepath.Join(t.TempDir(), "keys.jsonl")
	_, err := usedKeys[1].run(ctx, s.db, usedKeys[1].fill+" return 0")
	must(t, err)
	expect(ctx, t, s.Node, 0, " as of ", "backup", s.dest)
	expect(ctx, t, s.Node, 0, "exported", "export", file)
	s.do(ctx, t, "SET used:list earlier", "ACL SETUSER limited on >secret ~* +@all -rename")
	want := readData(ctx, t, s.db)
	fails := func(text string, args ...string) {
		t.Helper()
		expect(ctx, t, s.Node, 1, text, args...)
		want.compare(ctx, t, fmt.Sprint("the cluster after ", args), s.db)
	}
	fails("NOPERM", "restore", s.dest, "--match", "used:*", "--replace", "--user", "limited", "--password", "secret")
	fails("NOPERM", "import", file, "--replace", "--user", "limited", "--password", "secret")
	lines, err := os.ReadFile(file)
	must(t, err)
	must(t, os.WriteFile(file, lines[:len(lines)-100], 0o600))
	fails(fmt.Sprint("line ", bytes.Count(lines, []byte("\n"))), "import", file, "--replace")
	first, _, _ := bytes.Cut(lines, []byte("\n"))
	must(t, os.WriteFile(file, fmt.Appendf(first, "\n"+`{"key":"used:list","type":"list","more":true,"value":[%q]}`, strings.Repeat("x", 32<<20+1)), 0o600))
	fails("1 key cannot be copied", "import", file, "--replace")
}

// A large key that has expired since its backup deletes the present one, as a small key does. A hash expires with its last field.
func TestAnExpiredKeyIsNotBroughtBack(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), within(t, 3*time.Minute, "the restore")
	const fill = `for i = 1, 4 do redis.call('RPUSH', 'list', v:rep(20)) redis.call('HSET', 'hash', i, v:rep(20)) end
		redis.call('PEXPIRE', 'list', ARGV[1]) redis.call('HPEXPIRE', 'hash', ARGV[1], 'FIELDS', 4, 1, 2, 3, 4) return 0`
	for life := 1000; ; life *= 2 { // until the backup is in time
		must(t, s.db.Eval(ctx, "local v = string.rep('x', 10000) "+fill, []string{"list", "hash"}, life).Err())
		if strings.Contains(expect(ctx, t, s.Node, 0, " as of ", "backup", s.dest), "has 2 keys") {
			break
		}
	}
	awaitReply(ctx, t, s.db, 0, "EXISTS", "list", "hash")
	s.do(ctx, t, "MSET list earlier hash earlier")
	expect(ctx, t, s.Node, 0, "had expired", "restore", s.dest, "--replace")
	awaitReply(ctx, t, s.db, "[]", "KEYS", "*")
}
