package main

import (
	"strings"

	"github.com/quorddb/quord/internal/redis/request"
)

// limits records commands at and beyond the limits of evaluation.
func (r *recorder) limits() {
	r.chapter("limit of a value")
	r.maxValue = 1000
	for _, line := range lines("value.txt") {
		r.write(multi(nil, parse(line)), scripted(parse(line)))
	}

	r.chapter("limits of an entry")
	r.do("setrange m 1048575 x", "setbit b 300000000 1", "setrange b 40000000 x")
	r.write(repeat(10, parse("append m x"))...)
	r.write(repeat(10, multi(nil, parse("get m")))...)
	r.write(repeat(10, lua("for i = 1, 1500000 do end"))...)
	r.write(multi(nil, append(repeat(52, parse("get m")), parse("set behind 1"))...))
	r.write(multi(nil, append([]request.Command{parse("set before 1")}, repeat(300, parse("bitcount m"))...)...))
	r.write(multi(nil, parse("mget"+strings.Repeat(" m", 52))))
	r.do("bitop or o"+strings.Repeat(" m", 257), "lcs m m len")
	r.do(`rpush l "x"*1000000`, "eval `for i = 1, 300 do redis.call('lindex', 'l', 0) end` 0")
	r.do("eval `redis.call('sadd', 's', string.rep('x', 30000))` 0")
	r.write(multi(nil, parse("srandmember s -2000"), parse("srandmember s -1048577")))
	r.do(`hset h f "x"*1000000`, "hpersist h fields 280"+strings.Repeat(" f", 280))
	r.write(multi(nil, parse("sort l by nosort"+strings.Repeat(" get #", 60)), parse("keys \"?\"*1025"), parse("scan 0 match \"?\"*1025")))

	r.chapter("limits of a script")
	for _, line := range lines("lua_limits.txt") {
		if strings.Contains(line, "while true do end") { // these would take seconds
			r.scriptLimit = 100
		}
		r.write(lua(line))
		r.scriptLimit = 0
	}
	r.do("eval \" \"*1048576 0", "eval \" \"*1048577 0")
	r.write(lua("return "+strings.Repeat("(", 250)+"1"+strings.Repeat(")", 250)), lua(strings.Repeat("local a ", 201)))
	r.write(parsef("_function load %q", "#!lua name="+strings.Repeat("n", 256)+"\n"))
	for _, name := range "abcde" {
		r.write(parsef("_function load %q", "#!lua name="+string(name)+"\nredis.register_function('"+string(name)+"', function() end)"+strings.Repeat(" ", 1_000_000)))
	}

	r.chapter("limits of trimming and expiry")
	r.fill("stream", "s", 10_400, "")
	r.do("xtrim s maxlen ~ 10", "xtrim s minid ~ 10390 limit 7", "xtrim s maxlen 1")
	r.do("eval `for i = 1, 4200 do redis.call('hsetex', 'h', 'px', 5, 'fields', 1, i, i) end` 0")
	r.now += 10
	r.write(multi(nil, parse("hlen h"), parse("hrandfield h")))
	for r.expire() {
	}

	r.chapter("no room")
	r.do("_function load `#!lua name=l\nredis.register_function('f', function() return 1 end)\n" +
		"redis.register_function{function_name='g', flags={'allow-oom'}, callback=function() return redis.call('incr', 'k') end}`")
	r.full = true
	r.do("fcall f 0", "fcall g 0", "set k 1", "del k")
	for _, head := range []string{"", "#!lua\n", "#!lua flags=allow-oom\n", "#!lua flags=no-writes\n"} {
		r.write(lua(head+"return redis.call('set', 'k', 1)"), lua(head+"redis.call('del', 'k') return redis.call('set', 'k', 1)"),
			multi(nil, lua(head+"return redis.call('get', 'k')"), parse("incr k")))
	}
}
