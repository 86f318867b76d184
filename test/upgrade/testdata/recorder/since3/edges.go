package main

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/replica/statemachine"
)

// edges records the commands of format 3 at their edges, with their faults.
func (r *recorder) edges() {
	r.chapter("commands of format 3")
	for _, line := range lines("format3.txt") {
		alone, queued, called := parse(line), parse(line), parse(line)
		queued.Database, queued.RESP3, called.Database = 1, true, 2
		r.write(alone, multi(nil, queued), scripted(called))
	}
	r.write(lua("return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}"),
		parse("_function load `#!lua name=v\nlocal loaded = redis.REDIS_VERSION\n"+
			"redis.register_function('version', function() return {loaded, redis.REDIS_VERSION, redis.REDIS_VERSION_NUM} end)`"),
		parse("fcall version 0"))

	r.do("bf.reserve tiny 0.1 2", "bf.madd tiny a b")
	r.write(lua("local at = 0 repeat local c = redis.call('bf.scandump', 'tiny', at) at = c[1] " +
		"if at ~= 0 then redis.call('bf.loadchunk', 'loaded', at, c[2]) end until at == 0 return redis.call('bf.mexists', 'loaded', 'a', 'z')"))
	reply := string(r.write(lua("return redis.call('bf.scandump', 'tiny', 0)[2]"))[0])
	_, header, _ := strings.Cut(strings.TrimSuffix(reply, "\r\n"), "\r\n")
	r.write(parsef("bf.loadchunk begun 1 %q", header))
}

// lags records the counts of consumer groups whose streams lose entries.
func (r *recorder) lags() {
	r.chapter("lags")
	look := multi(nil, parse("xinfo groups s"), parse("xinfo stream s full count 1"))
	r.do("xgroup create s g 0 mkstream", "xgroup create s slow 0")
	for _, burst := range []int{1, 100, 1} {
		r.write(repeat(burst, parse("xadd s maxlen 10 * f v"))...)
		r.write(look, parse("xreadgroup group g c streams s >"), look)
	}
	for range 200 {
		line := choose(r, "xadd s * f #", "xadd s * f #", "xadd s maxlen # * f v", "xtrim s maxlen #", "xreadgroup group g c count # streams s >",
			"xreadgroup group slow c count 1 noack streams s >", "xgroup setid s slow 0 entriesread #", "xgroup setid s slow $",
			"eval `local e = redis.call('xrange', 's', '-', '+')[ARGV[1] + 1] return e and redis.call('xdel', 's', e[1])` 0 #")
		r.write(parse(strings.Replace(line, "#", fmt.Sprint(r.rand.IntN(6)), 1)), look)
	}
}

// absentWatches records transactions that watch an absent key while others of its slot are deleted. Some fail for no reason.
func (r *recorder) absentWatches() {
	r.chapter("watch of absent keys")
	for i := range 40 {
		key := fmt.Sprint("{jobs}new", i)
		watched := r.watch(0, key)
		r.write(parsef("eval `for i = 1, 100 do local k = '{jobs}' .. ARGV[1] .. ':' .. i redis.call('set', k, 1) redis.call('del', k) end` 0 %d", i))
		if i%8 == 0 {
			r.do("set "+key+" 1", "del "+key)
		}
		r.now += choose[int64](r, 0, 1000, 600_000)
		r.write(multi(watched, parse("set "+key+" 1")))
	}
}

// keysInScripts records what KEYS costs among many other keys.
func (r *recorder) keysInScripts() {
	r.chapter("limits of KEYS")
	r.write(lua("for i = 1, 3000 do redis.call('set', 'other:' .. i, 1) end"))
	r.do("mset acks:1:a 1 acks:1:b 1 acks:2:a 1 {t}:a 1", "set acks:1:gone 1 px 1")
	r.now += 5
	for _, pattern := range []string{"acks:1*", "acks:1:a", "acks:?:a", "*:a", "{t}:*", "none*", "other:1*"} {
		r.write(scripted(parse("keys "+pattern)), multi(nil, parse("keys "+pattern)), scripted(parse("scan 0 count 500 match "+pattern)))
	}
	r.write(lua("local before = redis.call('keys', 'acks:*') redis.call('rename', 'acks:2:a', 'acks:3:a') return {before, redis.call('keys', 'acks:*')}"))
	for _, r.scriptLimit = range []uint64{10, 0} {
		r.write(lua("local n = 0 for i = 1, 64 do n = n + #redis.call('keys', 'acks:' .. i .. '*') end return n"))
	}
}

// databaseRules records scripts of users who may use only some databases.
func (r *recorder) databaseRules() {
	r.chapter("scripts restricted to databases")
	for _, rights := range []string{"~* +@all db=0", "~* +@all db=0,1", "~* +@all resetdbs", "~* +@json +@bloom"} {
		for _, line := range []string{"set a 1", "select 1", "copy a b db 1", "move a 2", "swapdb 0 1", "flushall", "json.set j $ 1", "bf.add f a"} {
			r.write(parsef("_eval `return redis.pcall(unpack(ARGV))` %q 0 %s", "user "+rights, line))
		}
	}
}

// memoryLimits records commands near the least command-memory-limit. Some exceed it by memory that format 3 does not count.
func (r *recorder) memoryLimits() {
	for _, name := range []string{"limit of memory", "memory with history"} {
		r.chapter(name)
		r.amend = func(e *statemachine.Entry) { e.Memory = 8 }
		for _, line := range lines("memory.txt") {
			r.write(multi(nil, parse(line)))
		}
		for _, tests := range []int{1, 3} {
			var filter []string
			for i := range tests {
				filter = append(filter, fmt.Sprintf(`match(@,"[\\p{Lu}\\p{Mn}]{%d}")`, 300+i))
			}
			r.write(parse(`json.set words $ ["a","B"]`), parsef("json.del words %q", "$[?"+strings.Join(filter, "||")+"]"))
		}
	}
}
