package command_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
)

// The calls of a confined script run side by side. If one could use another key, a connection would see its commands out of order.
func TestConfinedScripts(t *testing.T) {
	for _, text := range []string{
		`local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call("expire", KEYS[1], tonumber(ARGV[1])) end return n`,
		"#!lua flags=no-writes\nreturn redis.pcall('MGET', KEYS[1], KEYS[2])",
		`redis.replicate_commands() local key, now = KEYS[1], redis.call('TIME') return redis.call('HSET', key, unpack(now))`,
		`local key = KEYS[1] local function f() return function() return redis.call('GET', key) end end return f()()`,
		`for i = 1, #KEYS do ARGV[i] = KEYS[i] end return redis.status_reply(cjson.encode(ARGV))`,
		`return redis.call('OBJECT', 'ENCODING', KEYS[1])`,
		`return redis.call('MSET', KEYS[1], ARGV[1], KEYS[2], ARGV[2])`,
	} {
		if !command.Confined([]byte(text)) {
			t.Errorf("not confined: %s", text)
		}
	}
	const other = `redis.call('GET', 'other')`
	for _, text := range []string{
		`redis.call('GET', ARGV[1])`, `redis.call('GET', KEYS[1] .. ':x')`, `redis.call('GET', KEYS[1] or 'x')`, `redis.call('GET', KEYS.x)`,
		`redis.call(ARGV[1], KEYS[1])`, `redis.call()`, `redis.call(unpack(ARGV))`, `redis.call('GET', unpack(ARGV))`, `redis.call('OBJECT', ARGV[1], KEYS[1])`,
		`redis.call('DEL', KEYS[1], unpack(ARGV))`, `redis.call('MSET', KEYS[1], unpack(ARGV))`, `redis.call('RENAME', KEYS[1], ...)`, `redis.pcall('DEL', KEYS[1], 'x')`,
		`redis.call('SORT', KEYS[1], 'BY', 'w*')`, `redis.call('ZUNION', ARGV[1], KEYS[1], 'x')`, `redis.call('XREAD', ARGV[1], 'x', 0)`,
		`redis.call('GEORADIUS', KEYS[1], 0, 0, 1, 'm', ARGV[1], 'x')`, `redis.call('MOVE', KEYS[1], 1)`, `redis.call('SELECT', 1)`, `redis.call('DBSIZE')`,
		`redis.call('PUBLISH', KEYS[1], 'm')`, `redis.call('SPUBLISH', KEYS[1], 'm')`,
		// KEYS changes.
		`KEYS[1] = 'x'`, `KEYS = {'x'}`, `local k = KEYS k[1] = 'x'`, `table.insert(KEYS, 1, 'x')`, `(KEYS)[1] = 'x'`, `KEYS:f()`, `rawset(_G.KEYS, 1, 'x')`,
		`local _, k = ipairs(KEYS) k[1] = 'x'`, `local KEYS = {'x'} redis.call('GET', KEYS[1])`,
		// A variable changes.
		`local k = KEYS[1] k = 'x' redis.call('GET', k)`, `local k = KEYS[1] for i = 1, 2 do redis.call('GET', k) k = 'x' end`,
		`local k = KEYS[1] local function f() return function() k = 'x' end end f()() redis.call('GET', k)`,
		`local a = KEYS[1] local b = a for i = 1, 2 do local c = a redis.call('GET', c) a = 'x' end`,
		`local function f(k) redis.call('GET', k) end f('x')`, `local a, k = unpack(ARGV) redis.call('GET', k)`,
		// Other ways to redis.call.
		`local call = redis.call call('GET', 'x')`, `local r = redis r.call('GET', 'x')`, `pcall(redis.call, 'GET', 'x')`, `redis[ARGV[1]]('GET', 'x')`,
		`_G.redis.call('GET', 'x')`, `loadstring(ARGV[1])()`, `load(f)()`, `getfenv().redis.call('GET', 'x')`, `for _, f in pairs(redis) do f('GET', 'x') end`,
		// A call may stand anywhere.
		`return {[` + other + `] = 1}`, `return {-(` + other + `)}`, `ARGV[` + other + `] = 1`, `for i = 1, 2, ` + other + ` do end`, `repeat until ` + other,
		`while true do do ` + other + ` end break end`, `if false then elseif 1 .. ` + other + ` then end`, `if false then else ` + other + ` end`,
		`for _ in ` + other + ` do end`, `return #` + other, `return KEYS[` + other + `]`, `return 1 + (true and ` + other + `)`, `return ('x'):rep(` + other + `)`,
		`redis.call('SET', KEYS[1], ` + other + `)`, other + `.x = 1`,
		`return (`, "#!python\n", strings.Repeat(" ", 64<<10) + "return 1",
	} {
		if command.Confined([]byte(text)) {
			t.Errorf("a script that may use other keys counts as confined: %.200s", text)
		}
	}
}
