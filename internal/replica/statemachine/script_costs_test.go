package statemachine

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

// A script holds up its tablet, so the slowest script that is allowed determines how long others wait. Each of these takes as
// much as it may with commands.
func TestCommandsOfScriptsAreCounted(t *testing.T) {
	for _, text := range short.First(1, []string{
		"for i = 1, 1e9 do redis.call('get', 'a') end",
		"for i = 1, 1e9 do redis.call('set', 'a', i) end",
		"for i = 1, 1e9 do redis.call('set', 'k' .. i, i) end",
		"for i = 1, 1e9 do redis.call('set', 'k' .. i, i, 'px', 1000 + i) end",
		"for i = 1, 1e9 do redis.call('hset', 'h', 'f' .. i, i) end",
		"for i = 1, 1e9 do redis.call('rpush', 'l', i) end",
		"for i = 1, 1e9 do redis.call('lpush', 'l', i) redis.call('rpop', 'l') end",
		"for i = 1, 1e9 do redis.call('zadd', 'z', i, i) end",
		"for i = 1, 1e9 do redis.call('sadd', 's', i) redis.call('spop', 's') end",
		"for i = 1, 1e5 do redis.call('sadd', 's', i) end while true do redis.call('srandmember', 's', 100) end",
		"for i = 1, 5e4 do redis.call('rpush', 'l', i) end while true do redis.call('lrange', 'l', 0, -1) end",
		"for i = 1, 5e4 do redis.call('zadd', 'z', i, i) end while true do redis.call('zrange', 'z', 0, 10) end",
		"for i = 1, 5e4 do redis.call('set', 'k' .. i, i) end while true do redis.call('keys', '*') end",
		"for i = 1, 5e4 do redis.call('set', 'k' .. i, i) end while true do redis.call('scan', 0, 'match', 'x*', 'count', 10000) end",
		"for i = 1, 5e4 do redis.call('set', 'k' .. i, i) end while true do redis.call('randomkey') end",
		"redis.call('setrange', 'a', 1e6, 'x') while true do redis.call('setrange', 'a', 0, 'x') end",
		"redis.call('setrange', 'a', 1e6, 'x') while true do redis.call('bitcount', 'a') end",
		"redis.call('setrange', 'a', 1e6, 'x') while true do redis.call('getrange', 'a', 0, -1) end",
		"redis.call('setrange', 'a', 200, 'x') redis.call('setrange', 'b', 200, 'x') while true do redis.call('lcs', 'a', 'b') end",
		"while true do redis.call('flushall') redis.call('set', 'a', 1) end",
		"while true do redis.call('publish', 'a', 'b') end",
		"while true do redis.log(3, 'a') end",
		"while true do redis.call('time') end",
	}) {
		r := newScriptReplica(t, allSlots)
		start := processorTime(t)
		got := r.do("EVAL", text, "0")
		took := processorTime(t) - start
		t.Logf("%4d ms: %s: %.60s", took.Milliseconds(), text, got)
		if !strings.Contains(got, "changed nothing") {
			t.Errorf("%s: %.200s", text, got)
		}
	}
}

// processorTime returns the time that this process has used.
func processorTime(t *testing.T) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
