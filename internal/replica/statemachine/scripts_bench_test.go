package statemachine

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
)

// The scripts of a job queue, in the manner of BullMQ: local functions, packed options, keys that are put together, and about ten commands.
const (
	queueFunctions = `
local rcall, prefix = redis.call, KEYS[1]
local function setting(name, otherwise) return tonumber(rcall('HGET', prefix .. 'meta', name)) or otherwise end
local function announce(event, id) rcall('XADD', prefix .. 'events', 'MAXLEN', '~', setting('events', 1000), '*', 'event', event, 'job', id) end
local function paused() return rcall('HMGET', prefix .. 'meta', 'paused', 'concurrency')[1] end
local function wake() if not paused() then rcall('ZADD', prefix .. 'marker', 0, '0') end end
`
	addJob = queueFunctions + `
local job, options = cmsgpack.unpack(ARGV[1]), cmsgpack.unpack(ARGV[3])
local id = rcall('INCR', prefix .. 'id')
rcall('HSET', prefix .. id, 'name', job[1], 'data', ARGV[2], 'options', cjson.encode(options), 'at', job[2], 'delay', options.delay or 0)
announce('added', id)
rcall('LPUSH', prefix .. 'waiting', id)
wake()
announce('waiting', id)
return id .. ''`
	takeJob = queueFunctions + `
local id = rcall('RPOPLPUSH', prefix .. 'waiting', prefix .. 'active')
rcall('SET', prefix .. id .. ':lock', ARGV[1], 'PX', 30000)
rcall('HINCRBY', prefix .. id, 'attempts', 1)
local job = rcall('HGETALL', prefix .. id)
rcall('LREM', prefix .. 'active', -1, id)
rcall('DEL', prefix .. id, prefix .. id .. ':lock')
announce('completed', id)
return {job, id, paused() and 1 or 0}`
)

// BenchmarkJobQueue measures a job that is added and taken, in turns of 25 jobs.
func BenchmarkJobQueue(b *testing.B) {
	p := newPart(b)
	p.do(words("_loadscript", addJob), words("_loadscript", takeJob))
	commands := []request.Command{
		words("EVALSHA", script.DigestOf(addJob).String(), "1", "{q}:", "\x92\xa4mail\xcf\x00\x00\x01\x90\x00\x00\x00\x00", strings.Repeat("x", 100), "\x81\xa8attempts\x03"),
		words("EVALSHA", script.DigestOf(takeJob).String(), "1", "{q}:", "token"),
	}
	p.do(commands...)
	if reply := p.apply(Entry{Kind: Write, ID: RequestID{Number: p.index + 1}, MaxValue: 1 << 20, Commands: commands}).Replies[1]; reply[0] != '*' {
		b.Fatalf("%q", reply)
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		p.do(commands...)
		if i%25 == 0 {
			p.flush()
		}
	}
}
