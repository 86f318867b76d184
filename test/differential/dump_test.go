package differential

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/command/gen"
)

// writeEverything sends random commands of all groups to the databases 0 and 3, and builds values that take several parts.
func writeEverything(t *testing.T, r *Redis, seed uint64) {
	t.Helper()
	for i, group := range gen.Collections() {
		must(t, r, "SELECT %d", i%2*3)
		s := gen.New(gen.Config{Seed: seed, UpTo: gen.Redis70, Keys: 10, Tag: group, Group: group, Now: time.Now().UnixMilli(), MaxValue: 10_000})
		for range 100 {
			args := s.Next()
			if name := strings.ToLower(string(args[0])); !strings.HasPrefix(name, "flush") && name != "swapdb" && name != "select" {
				do(t, r, words(args)...)
			}
		}
	}
	for _, database := range []int{3, 0} {
		must(t, r, "SELECT %d", database)
		// A short TTL would end between the comparisons of two servers.
		do(t, r, "EVAL", `for _, k in ipairs(redis.call('KEYS', '*')) do redis.call('EXPIRE', k, 5000, 'GT') end`, "0")
	}
	do(t, r, "EVAL", `for i = 1, 2100 do
		local e = ARGV[1] .. i
		redis.call('RPUSH', 'list', e); redis.call('SADD', 'set', e); redis.call('HSET', 'hash', e, i); redis.call('ZADD', 'zset', i / 7, e)
		if i <= 300 then redis.call('XADD', 'stream', '*', 'f', string.rep(e, 3000)) end
	end`, "0", fmt.Sprint(seed, "\xff"))
	must(t, r, "ZADD zset inf top -inf bottom")
	must(t, r, "XGROUP CREATE stream g%d 0", seed)
	must(t, r, "XREADGROUP GROUP g%d worker COUNT 3 STREAMS stream >", seed)
	do(t, r, "FUNCTION", "LOAD", "REPLACE", testLibrary)
}

// sameData compares two servers by a dry run of an import in each direction, and by other means than the import's.
func sameData(t *testing.T, want, got *Redis) {
	t.Helper()
	verb(t, 0, "would have imported 0 keys;", "import", "--from", addrOf(want), "--addr", addrOf(got), "--dry-run")
	for _, database := range []int{3, 0} {
		must(t, want, "SELECT %d", database)
		must(t, got, "SELECT %d", database)
		if a, b := keysOf(t, want), keysOf(t, got); !slices.Equal(a, b) {
			t.Errorf("database %d has the keys %q, want %q", database, b, a)
		}
	}
	for _, command := range []string{"LRANGE list 0 -1", "SCARD set", "HLEN hash", "ZRANGE zset 0 -1", "XLEN stream", "XPENDING stream g1", "FCALL hello 0"} {
		if a, b := do(t, want, strings.Fields(command)...), do(t, got, strings.Fields(command)...); !bytes.Equal(a, b) {
			t.Errorf("%s\nwant: %s\ngot:  %s", command, shorten(a), shorten(b))
		}
	}
}

func (p *process) file(name string) string { return filepath.Join(filepath.Dir(p.command[1]), name) }

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func tempFile(t *testing.T, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func compressed(t *testing.T, content []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if _, err := z.Write(content); err != nil || z.Close() != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// The RDB files of Redis and Valkey are imported, and both load one that export has written. A damaged file stores nothing.
func TestRDBFiles(t *testing.T) {
	withBothServers(t, func(t *testing.T, program string) {
		from, to := startProcess(t, program, ""), newTestServer(t, program)
		writeEverything(t, from.Redis, 1)
		must(t, from.Redis, "SAVE")
		dump, at := readFile(t, from.file("dump.rdb")), "--addr="+addrOf(to)

		verb(t, 1, "cut off", "import", tempFile(t, dump[:len(dump)/2]), at)
		damaged := slices.Clone(dump)
		damaged[len(damaged)-1]++
		verb(t, 1, "checksum of the RDB file is wrong", "import", tempFile(t, damaged), at)
		verb(t, 1, "unknown type 99", "import", tempFile(t, append(slices.Clone(dump[:len(dump)-9]), 99)), at)
		wantKeys(t, to, "*", 0)

		verb(t, 0, "1 library", "import", tempFile(t, compressed(t, dump)), at)
		sameData(t, from.Redis, to)

		dir := t.TempDir()
		verb(t, 0, "1 library", "export", filepath.Join(dir, "dump.rdb"), "--format", "rdb", at)
		back := startProcess(t, program, "dir "+dir)
		untilReply(t, back.Redis, "DBSIZE", ":")
		sameData(t, from.Redis, back.Redis)
	})
}

// Fields keep their expiries from a file of Valkey, and in the file for one kind of server. That for all has the fields, and says what
// they lose.
func TestFieldsThatExpireInRDBFiles(t *testing.T) {
	t.Parallel()
	to := newTestValkey(t)
	from := startProcess(t, to.cmd.Path, "")
	must(t, from.Redis, "HSET session a 1 b 2")
	must(t, from.Redis, "HPEXPIREAT session 4000000000123 FIELDS 1 a")
	do(t, from.Redis, "EVAL", "for i = 1, 3000 do redis.call('HSET', 'large', i, i) end", "0")
	must(t, from.Redis, "HPEXPIREAT large 4000000000456 FIELDS 2 7 2999")
	must(t, from.Redis, "SAVE")
	expire := func(r *Redis, small, large string) {
		t.Helper()
		untilReply(t, r, "HPEXPIRETIME session FIELDS 2 a b", small+"\r\n:-1")
		untilReply(t, r, "HPEXPIRETIME large FIELDS 3 7 8 2999", large+"\r\n:-1\r\n"+large)
		untilReply(t, r, "HLEN large", ":3000")
	}
	verb(t, 0, "imported 2 keys", "import", from.file("dump.rdb"), "--addr", addrOf(to))
	expire(to, ":4000000000123", ":4000000000456")

	dir := t.TempDir()
	export := []string{"export", filepath.Join(dir, "dump.rdb"), "--format", "rdb", "--addr", addrOf(to)}
	verb(t, 1, "3 fields will never expire", export...)
	expire(startProcess(t, to.cmd.Path, "dir "+dir).Redis, ":-1", ":-1")
	verb(t, 0, "exported 2 keys", append(export, "--field-ttl", "drop")...)
	untilReply(t, startProcess(t, "redis-server", "dir "+dir).Redis, "HLEN large", ":3000")
	verb(t, 0, "exported 2 keys", append(export, "--field-ttl", "valkey")...)
	expire(startProcess(t, to.cmd.Path, "dir "+dir).Redis, ":4000000000123", ":4000000000456")
	verb(t, 0, "exported 2 keys", append(export, "--field-ttl", "redis")...) // which Debian's Redis is too old for
	must(t, to, "FLUSHALL")
	verb(t, 0, "imported 2 keys", "import", export[1], "--addr", addrOf(to))
	expire(to, ":4000000000123", ":4000000000456")
}

// An append-only file gives the keys that its server has, whatever the target has: its commands do not run there, and an
// expiry that was lifted in time does not count.
func TestAppendOnlyFiles(t *testing.T) {
	withBothServers(t, func(t *testing.T, program string) {
		preamble := map[bool]string{true: "no", false: "yes"}[program == "redis-server"]
		from, to := startProcess(t, program, "appendonly yes\naof-timestamp-enabled yes\naof-use-rdb-preamble "+preamble), newTestServer(t, program)
		writeEverything(t, from.Redis, 1)
		must(t, from.Redis, "BGREWRITEAOF")
		untilReply(t, from.Redis, "INFO persistence", "aof_rewrite_in_progress:0")
		writeEverything(t, from.Redis, 2)
		for _, command := range []string{
			"SELECT 5", "FLUSHDB", "SET swapped 1", "SWAPDB 5 6", "SELECT 0",
			"MULTI", "SET saved 1 PX 1", "PERSIST saved", "SET gone 1 PX 1", "INCR gone", "INCR counter", "EXEC",
		} {
			must(t, from.Redis, "%s", command)
		}
		must(t, from.Redis, "CONFIG SET appendonly no") // writes all commands to the file
		from.kill()                                     // the file of Redis 7.0 lacks a counter of consumer groups, so the server has to load it, too
		from.start(t)
		untilReply(t, from.Redis, "EXISTS saved", ":1")
		for _, command := range []string{"SET counter 100", "SELECT 5", "SET own 1"} {
			must(t, to, "%s", command)
		}
		dir, at := from.file("appendonlydir"), "--addr="+addrOf(to)
		verb(t, 0, "1 library", "import", dir, at, "--replace")
		wantKeys(t, to, "own", 1)
		for _, r := range []*Redis{from.Redis, to} { // an outdated count in a HyperLogLog may have any value
			for _, database := range []int{0, 3} {
				must(t, r, "SELECT %d", database)
				do(t, r, "EVAL", `for _, k in ipairs(redis.call('KEYS', '{hyperloglog}*')) do redis.pcall('PFCOUNT', k) end`, "0")
			}
		}
		sameData(t, from.Redis, to)

		increments, err := filepath.Glob(filepath.Join(dir, "*.incr.aof"))
		if err != nil || len(increments) == 0 {
			t.Fatalf("no increment: %v", err)
		}
		last := increments[len(increments)-1]
		verb(t, 1, "want its directory", "import", last, at, "--replace")
		if err := os.Truncate(last, int64(len(readFile(t, last))-3)); err != nil {
			t.Fatal(err)
		}
		verb(t, 1, "cut off", "import", dir, at, "--replace")
	})
}
