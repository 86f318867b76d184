package main

import (
	"encoding/binary"
	"fmt"
	"hash/crc64"
	"math"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// This file has the chapters on the behaviour of format 4 that format 5 changes.

// numbers records each way to print a double. Large whole numbers get exponents.
func (r *recorder) numbers() {
	r.chapter("numbers")
	all := []string{
		"111600025611468800", "9007199254740991", "9007199254740993", "4503599627370496", "99999999999999984", "1e15", "1e16", "1e17", "1e18", "1e21", "1e22",
		"4611686018427387904", "9223372036854775807", "-9223372036854775808", "18446744073709551616", "123456789012345.5", "0.0001", "0.00001", "1e-7",
		"0.1", "-0", "5e-324", "1.7976931348623157e308",
	}
	for range 40 {
		n := choose(r, 1.0, -1.0) * math.Pow(10, -9+34*r.rand.Float64())
		all = append(all, strconv.FormatFloat(n, 'g', choose(r, -1, -1, 3, 12), 64))
	}
	for _, n := range all {
		var alone, queued, called []request.Command
		for _, line := range lines("numbers.txt") {
			c := parse(line)
			for i := range c.Args {
				if string(c.Args[i]) == "N" {
					c.Args[i] = []byte(n)
				}
			}
			alone = append(alone, multi(nil, c))
			c.Database, c.RESP3 = 1, true
			queued = append(queued, multi(nil, c))
			if c.Database, c.RESP3 = 2, r.oneIn(2); !c.Spec.IsScript() {
				called = append(called, scripted(c))
			}
		}
		r.write(slices.Concat(alone, queued, called)...)
	}
}

// messages records scripts that publish. The messages are part of the reply, which a retry gets again.
func (r *recorder) messages() {
	const count = "eval `local n = redis.call('incr', KEYS[1]) return redis.call('publish', 'ch', n)` 1 k"
	commands := []request.Command{
		parse(count),
		lua("return {redis.call('spublish', 'ch', 1), redis.call('publish', 'ch', 2), redis.call('publish', 'other', 1e17)}"),
		lua("redis.call('publish', 'ch', 'before') redis.call('incr', 'k') error('failed')"),
		lua("redis.call('publish', 'ch', string.rep('m', 5000)) return redis.call('set', 'a', 1)"),
		lua("for i = 1, 300 do redis.call('publish', 'ch' .. i, i) end return redis.pcall('publish', 'ch')"),
		parse("fcall announce 1 k"),
		parse("_eval `return redis.pcall('publish', ARGV[1], 1)` `user ~* resetchannels &ch +@all` 0 ch"),
		parse("_eval `return redis.pcall('publish', ARGV[1], 1)` `user ~* resetchannels &ch +@all` 0 secret"),
		multi(nil, parse("incr k"), parse(count), parse("eval_ro `return redis.call('publish', 'ch', redis.call('get', 'k'))` 0"), parse(count)),
		multi(nil, parse("incr k"), parse("publish ch queued"), parse("spublish ch queued")),
		parse("eval `return #KEYS[1] + redis.call('publish', 'ch', 'long key')` 1 \"k\"*100000"),
	}
	library := parse("_function load `#!lua name=l\nredis.register_function('announce', function(k) return redis.call('publish', 'ch', redis.call('incr', k[1])) end)`")

	r.chapter("messages")
	r.write(library)
	for _, c := range commands {
		e := r.entry(statemachine.Write, c)
		r.apply(e)
		r.apply(e)
		c.RESP3 = true
		r.write(parse(count), c, parse("incr k"))
	}
	watched := r.watch(0, "k")
	r.write(parse("incr k"), multi(watched, parse(count)))
	r.scriptLimit = 10
	r.write(lua("redis.call('publish', 'ch', 'undone') while true do end"), parse(count))

	r.begin("messages in two tablets", false)
	r.raise()
	r.write(library)
	r.split()
	for i, c := range commands {
		r.batch(txn.ID{Serial: uint64(i + 1)}, []request.Command{parse("mset a 1 b 2"), c})
	}
}

// payloads records RESTORE and FUNCTION RESTORE with the versions of RDB around the newest ones that format 4 knows.
func (r *recorder) payloads() {
	const footer = 2 + 8
	r.chapter("payloads")
	r.do("set string v", "rpush list a b", "sadd set a b", "zadd sorted 1 a", "hset hash f v", "hsetex expiring px 900000 fields 1 f v", "xadd stream 1-1 f v",
		"json.set document $ [1]", "bf.reserve filter 0.1 2")
	bodies := []string{
		"\x16\x01\x01f\x01v\xff\xff\xff\xff\xff\xff\xff\xff", // a hash of Valkey 9
		"\x14\x0a\x0a\x00\x00\x00\x01\x00\x81a\x02\xff",      // a set in a listpack
		"\x00\x01v\x00", "\x17\x00", "\x1d\x00", "\x21\x01\x01a", // a byte too many, and other types
	}
	for _, key := range []string{"string", "list", "set", "sorted", "hash", "expiring", "stream", "document", "filter"} {
		v, _, err := resp.Parse(r.write(lua(fmt.Sprintf("return redis.call('dump', '%s')", key)))[0])
		check(err)
		bodies = append(bodies, string(v.Text[:len(v.Text)-footer]))
	}
	packed := rdb.BeginModule(nil, rdb.JSONType, 4)
	packed.Text([]byte("\x81\xd8\x54\x42\xb1\x5c")) // [[300.25]] in 16 bits
	document := packed.End()
	bodies = append(bodies, string(document[:len(document)-footer]))
	library := rdb.AppendLibraries(nil, [][]byte{[]byte("#!lua name=restored\nredis.register_function('r', function() return 1 end)")})

	for _, version := range []uint16{14, 15, 16, 17, 18, 79, 80, 81, 82, 1000} {
		seal := func(body string) []byte {
			b := binary.LittleEndian.AppendUint16([]byte(body), version)
			return binary.LittleEndian.AppendUint64(b, ^crc64.Update(^uint64(0), crc64.MakeTable(0x95ac9329ac4bc9b5), b))
		}
		for _, body := range bodies {
			c := parsef("restore restored 0 %q replace", seal(body))
			r.write(c, scripted(c), multi(nil, parse("dump restored"), parse("del restored")))
		}
		unchecked := seal("\x00\x01v") // as in an append-only file
		clear(unchecked[len(unchecked)-8:])
		functions := seal(string(library[:len(library)-footer]))
		r.write(parsef("restore restored 0 %q replace", unchecked), parsef("_function restore %q replace", functions),
			multi(nil, parsef("function restore %q replace", functions)))
	}
}
