package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	shorttest "github.com/quorddb/quord/internal/base/short"
)

// Backup scripts call redis-cli --rdb, often with the name of the last file. Redis loads the result.
func TestRedisCLIGetsAnRDBFile(t *testing.T) {
	shorttest.Skip(t, shorttest.Program)
	for name, c := range map[string]struct{ bin, write, read string }{
		"Redis 7": {"/usr/bin", "PEXPIREAT h 4102444800123", "PEXPIRETIME h"},
		"Redis 8": {"../../bin/tools/redis/bin", "HPEXPIREAT h 4102444800123 FIELDS 1 f", "HPEXPIRETIME h FIELDS 1 f"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			bin, err := filepath.Abs(c.bin)
			f.must(err)
			if _, err := os.Stat(bin + "/redis-server"); err != nil {
				t.Skip("needs " + c.bin + "/redis-server")
			}
			n, db := f.start(redisServer), f.client()
			for _, write := range []string{"MSET a 1 b 2", "SETRANGE long 1500000 end", "HSET h f v", c.write, "SELECT 5", "RPUSH l x y"} {
				f.do(db, write)
			}
			f.run("real-quord split 0 --addr 127.0.0.1:$PORT", 0, "")
			reads := []string{"DBSIZE", "MGET a b long", c.read, "SELECT 5", "LRANGE l 0 -1"}
			want := f.digests(reads)
			fetch := bin + "/redis-cli -h 127.0.0.1 -p $PORT --rdb copy.rdb"
			f.write("copy.rdb", strings.Repeat("old ", 500_000))
			f.run(fetch, 0, "finished with success")
			whole := f.read("copy.rdb")
			f.run("redis-cli -p $PORT --rdb own.rdb", 0, "")
			f.run(bin+"/redis-check-rdb own.rdb", 0, "Checksum OK")

			f.want("OK", `QUORD.BACKUP RECORD RESTORE '{"name":"half"}'`)
			f.run(fetch, 1, `the restore of "half" is unfinished`)
			if f.read("copy.rdb") != whole || strings.HasSuffix(whole, "old ") {
				t.Error("a refusal has changed the file, or the end of the old one has stayed")
			}
			f.stopUnsaved(n)
			f.start(bin + "/redis-server --bind 127.0.0.1 --port $PORT --dbfilename copy.rdb")
			if got := f.digests(reads); !slices.Equal(got, want) {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
		})
	}
}
