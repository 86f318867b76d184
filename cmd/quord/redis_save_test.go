package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	shorttest "github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cli/client"
)

func (f *fixture) client() *client.Client {
	c := client.New(client.Login{Addr: f.vars.Replace("127.0.0.1:$PORT"), Protocol: 2, Foreign: true}, time.Minute)
	f.Cleanup(c.Close)
	return c
}

// do returns the reply to a command, which must succeed.
func (f *fixture) do(c *client.Client, line string) any {
	f.Helper()
	var words []any
	for word := range strings.FieldsSeq(line) {
		words = append(words, word)
	}
	reply, err := c.Do(f.Context(), words...)
	if err != nil {
		f.Fatalf("%s: %v", line, err)
	}
	return reply
}

func (f *fixture) wantInfo(field string) {
	f.Helper()
	if info := fmt.Sprint(f.do(f.client(), "INFO persistence")); !strings.Contains(info, field+"\r") {
		f.Errorf("INFO lacks %s:\n%s", field, info)
	}
}

// digests returns a line for each read, with the checksum of its reply.
func (f *fixture) digests(reads []string) (lines []string) {
	c := f.client()
	for _, read := range reads {
		reply := f.do(c, read)
		if list, _ := reply.([]any); read[0] == 'S' || read[0] == 'H' { // these have no order
			slices.SortFunc(list, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		}
		lines = append(lines, fmt.Sprintf("%s: %.4x\n", read, sha256.Sum256(fmt.Append(nil, reply))))
	}
	return lines
}

// After the step of the manual, the former server has every write, with and without appendonly.
func TestTheWayBackToRedis(t *testing.T) {
	for name, c := range map[string]struct {
		program, settings string
		fields, modules   bool
	}{
		"an import": {"", "--appendonly yes", true, true},
		"Redis 7":   {"/usr/bin/redis-server", "--appendonly yes", false, false},
		"Redis 8":   {"../../bin/tools/redis/bin/redis-server", "", true, false},
		"Valkey":    {"../../bin/tools/valkey/bin/valkey-server", "--appendonly yes", true, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			args := " --bind 127.0.0.1 --port $PORT " + c.settings
			former := "redis-server"
			if c.program != "" {
				shorttest.Skip(t, shorttest.Program)
				former, _ = filepath.Abs(c.program)
				if _, err := os.Stat(former); err != nil {
					t.Skip("needs " + c.program)
				}
				n := f.start(former + args)
				f.want("OK", "MSET old 1 deleted 1")
				f.stop(n)
			}
			n := f.start("redis-server" + args)
			f.want("lib", `FUNCTION LOAD "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"`)
			f.want("1", `EVAL "for i = 1, 400 do local v = string.rep('v', 1000) .. i redis.call('rpush', 'list', v) redis.call('sadd', 'set', v) `+
				`redis.call('zadd', 'zset', i / 4, v) redis.call('hset', 'hash', i, v) redis.call('xadd', 'stream', i, 'f', v) end return 1" 0`)
			writes := "DEL deleted; INCR old; SETRANGE long 2500000 end; SET brief v PXAT 4102444800123; XGROUP CREATE stream g 0; " +
				"XREADGROUP GROUP g b COUNT 3 STREAMS stream >; XREADGROUP GROUP g a COUNT 2 STREAMS stream >; XGROUP CREATE empty g 0 MKSTREAM; "
			reads := "DBSIZE; GET old; GET long; PEXPIRETIME brief; LRANGE list 0 -1; SMEMBERS set; ZRANGE zset 0 -1 WITHSCORES; HGETALL hash; " +
				"XRANGE stream - +; XPENDING stream g; XLEN empty; FCALL seven 0; "
			writes += "SETBIT bits 280000000 0; SETRANGE bits 34000000 far; "
			reads += "STRLEN bits; BITCOUNT bits; GETRANGE bits 33999990 34000010; "
			if c.fields {
				writes, reads = writes+"HPEXPIREAT hash 4102444800123 FIELDS 1 7; ", reads+"HPEXPIRETIME hash FIELDS 2 7 8; "
			}
			if c.modules {
				writes += "JSON.SET doc $ [1,2.5]; BF.RESERVE sparse 0.01 100000; BF.MADD sparse a b; BF.RESERVE layers 0.01 2; BF.MADD layers a b c d e f g h; "
				reads += "JSON.GET doc; DUMP sparse; DUMP layers; "
			}
			db := f.client()
			for write := range strings.SplitSeq(writes+"SAVE; SELECT 5; SET far v", "; ") {
				f.do(db, write)
			}
			f.run("real-quord split 0 --addr 127.0.0.1:$PORT", 0, "")
			all := strings.Split(reads+"SELECT 5; GET far", "; ")
			want := f.digests(all)
			f.stop(n)

			f.env = []string{"QUORD_SAVE_AND_EXIT=true"}
			f.run("redis-server"+args, 0, "DB saved on disk")
			f.env = nil
			if c.program == "" {
				f.must(os.RemoveAll(filepath.Join(f.dir, "quord-node")))
			}
			n = f.start(former + args)
			if got := f.digests(all); !slices.Equal(got, want) {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
			f.want("OK", "SET later v")
			if f.stop(n); c.program != "" {
				f.run("redis-server"+args, 1, "has other data than the node's latest save")
				f.run("real-quord serve --dir . --addr 127.0.0.1:$PORT", 2, "to import the newer data")
			}
		})
	}
}

// A backup script can trust LASTSAVE and INFO, and no save destroys a file of Redis.
func TestSaveKeepsOtherFilesAndKnowsItsOwn(t *testing.T) {
	f := newFixture(t)
	f.env = []string{"QUORD_AUTO_SAVE=false"}
	const line = redisServer + "--appendonly yes"
	old := appendOnlyFile("SET k old")
	f.write("appendonly.aof", old)
	n := f.start(line)
	f.write("quord-saving/obstacle", "")
	f.want("ERR save dump.rdb", "SET k new; SAVE")
	f.want("ERR Errors trying to SHUTDOWN", "SHUTDOWN SAVE")
	f.want("0", "LASTSAVE")
	f.wantInfo("rdb_last_bgsave_status:err")
	f.must(os.RemoveAll(filepath.Join(f.dir, "quord-saving")))

	f.want("Background saving started", "BGSAVE")
	db := f.client()
	f.await("LASTSAVE", func() bool { return f.do(db, "LASTSAVE") != int64(0) })
	saved, first := fmt.Sprint(f.do(db, "LASTSAVE")), f.read("dump.rdb")
	f.wantInfo("rdb_last_bgsave_status:ok")
	f.wantInfo("rdb_changes_since_last_save:0")
	if f.read("appendonly.aof.before-quord") != old || f.read("appendonly.aof") != "" || !strings.Contains(first, "new") {
		t.Errorf("the file of Redis is not renamed, or the dump is %q", first)
	}
	f.want("OK", "FLUSHALL")
	f.wantInfo("rdb_changes_since_last_save:1")
	f.stop(n)

	f.start(line)
	f.want(saved, "LASTSAVE")
	f.want("0", "SAVE; SAVE; DBSIZE")
	if f.read("dump.rdb.before-quord") != first || f.read("dump.rdb.before-quord-2") != "" || f.read("dump.rdb") == first {
		t.Error("the node without keys has not kept just the first of its own files")
	}
	f.write("dump.rdb", first) // from a backup
	if f.read("appendonlydir/appendonly.aof.1.base.rdb") == first {
		t.Error("the dump has overwritten the append-only file")
	}
	f.run("redis-cli -p $PORT shutdown save", 0, "")
	if f.read("dump.rdb.before-quord-2") != first {
		t.Error("a dump that was put back is lost")
	}
}

// shutdownUnderWrites sends SHUTDOWN SAVE while a client increments n, and returns the number of its acknowledged writes.
func (f *fixture) shutdownUnderWrites() int64 {
	var acknowledged atomic.Int64
	db, ended := f.client(), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			if _, err := db.Do(f.Context(), "INCR", "n"); err != nil {
				return
			}
			acknowledged.Add(1)
		}
	}()
	f.await("a write", func() bool { return acknowledged.Load() > 0 })
	f.run("redis-cli -p $PORT shutdown save", 0, "")
	<-ended
	return acknowledged.Load()
}

// As in Redis, the file of SHUTDOWN SAVE has every acknowledged write, and is complete when the connection ends.
func TestShutdownSaveUnderWrites(t *testing.T) {
	f := newFixture(t)
	n := f.start(redisServer)
	acknowledged := f.shutdownUnderWrites()
	f.write("next/dump.rdb", f.read("dump.rdb"))
	f.start(redisServer + "--dir next")
	if got := f.do(f.client(), "INCRBY n 0").(int64); got < acknowledged {
		t.Errorf("the file has %d of %d writes", got, acknowledged)
	}
	f.must(n.Wait())
}

// An upgrade of the image applies a password that was ignored, but evicts no keys because of a limit that was ignored.
func TestALimitOfTheImageEvictsNoOldKeys(t *testing.T) {
	f := newFixture(t)
	n := f.start(redisServer)
	f.want("OK", "SET k "+strings.Repeat("v", 5000))
	f.stop(n)
	for _, c := range []struct{ given, applied string }{{"1000", "0"}, {"90000", "90000"}} {
		f.env = []string{"_QUORD_IMAGE=" + f.dir, "VALKEY_EXTRA_FLAGS=--requirepass secret --maxmemory-policy allkeys-lru --maxmemory " + c.given}
		n = f.start(redisServer)
		f.want("NOAUTH", "DEL k")
		f.want("[maxmemory "+c.applied+"]", "AUTH secret; CONFIG GET maxmemory")
		f.want("1", "AUTH secret; EXISTS k")
		f.stop(n)
	}
}

// The replaced image may have ignored its limit and its directory. Neither may cost keys, on the way to Quord or back.
func TestIgnoredSettingsOfTheImageCostNoKeys(t *testing.T) {
	f := newFixture(t)
	const line = redisServer + "--appendonly yes"
	f.write("appendonly.aof", appendOnlyFile("SET k "+strings.Repeat("v", 5000)))
	f.env = []string{"_QUORD_IMAGE=" + f.dir, "REDIS_ARGS=--maxmemory-policy allkeys-lru --maxmemory 1000 --dir " + t.TempDir()}
	n := f.start(line)
	f.want("[maxmemory 0]", "CONFIG GET maxmemory")
	f.want("1", "EXISTS k")
	f.stop(n)
	f.env = append(f.env, "QUORD_SAVE_AND_EXIT=true")
	f.run(line, 1, "move the files there first")
}

// Servers may share a directory. A save must not put its keys into the append-only file of another one.
func TestSaveLeavesTheFilesOfAnotherServer(t *testing.T) {
	f := newFixture(t)
	f.start(redisServer)
	other := appendOnlyFile("SET k other")
	f.write("appendonly.aof", other)
	f.want("OK", "SET k own; SAVE")
	if f.read("appendonly.aof") != other || f.read("appendonlydir/appendonly.aof.manifest") != "" {
		t.Error("the save has replaced the append-only file")
	}
}

// A file without the keys of a ledger must not pass for a backup.
func TestNoFileLacksALedger(t *testing.T) {
	f := newFixture(t)
	f.start(redisServer)
	f.want("OK", "SET k v; SAVE")
	saved := f.read("dump.rdb")
	f.write("bill", "text")
	f.run("real-quord ledger keygen bob", 0, "")
	for _, verb := range []string{"ledger add invoice: --yes", "ledger allow invoice: bob.pub", "sign invoice:7 bill --key bob.key"} {
		f.run("real-quord "+verb+" --addr 127.0.0.1:$PORT", 0, "")
	}
	const refusal = "a file of Redis cannot hold the keys of a ledger"
	f.want("ERR save dump.rdb: "+refusal, "SAVE")
	f.run("redis-cli -p $PORT --rdb dump.rdb", 1, refusal)
	f.wantInfo("rdb_last_bgsave_status:err")
	if f.read("dump.rdb") != saved {
		t.Error("the failed save has changed the file")
	}
}

// After `redis-cli shutdown save && redis-server`, Redis has every acknowledged write, and keeps its files.
func TestRedisGoesOnAfterShutdownSave(t *testing.T) {
	withRealRedis(t, func(f *fixture, args string) {
		n := f.start("redis-server" + args)
		acknowledged := f.shutdownUnderWrites()
		redis := f.start(realRedis + args)
		f.want(fmt.Sprint(acknowledged+1), "INCR n")
		f.must(n.Wait())
		f.stop(redis)
		f.run("redis-server"+args, 1, "has other data than the node's latest save")
		f.must(os.Rename(filepath.Join(f.dir, "quord-node"), filepath.Join(f.dir, "old")))
		f.serve("redis-server"+args, fmt.Sprint(acknowledged+1), "GET n")
	})
}

// Files that Redis would not load, such as those of another server, keep no node from starting.
func TestOtherFilesAfterShutdownSaveOnlyWarn(t *testing.T) {
	f := newFixture(t)
	n := f.start(redisServer)
	f.want("OK", "SET k own")
	f.run("redis-cli -p $PORT shutdown save", 0, "")
	f.must(n.Wait())
	const rest = "\x00\x01k\x01v\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	f.write("other.rdb", "REDIS0010"+rest)
	f.write("appendonly.aof", appendOnlyFile("SET k other"))
	f.startUntil(redisServer, "is not loaded")
	f.want("own", "GET k")
}
