package statemachine

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The limit of the entry holds, and not that of the node that applies it.
func TestTheLimitOfScriptsTravelsInTheLog(t *testing.T) {
	m, progress := newMeteredTablet(t), 0
	m.long.Running.Limit.Store(60_000)
	m.long.Running.Progress = func() { progress++ }
	apply := func(limit uint64, c request.Command) string {
		m.index++
		sent := Entry{Kind: Write, ID: RequestID{Number: m.index}, MaxValue: 100, ScriptLimit: limit, Full: true, Commands: []request.Command{c}}
		e, err := DecodeEntry(sent.Encode(), new(CommandBuffer))
		if err != nil {
			t.Fatal(err)
		}
		r, err := m.applier.Apply(m.index, &e, false)
		if err != nil {
			t.Fatal(err)
		}
		return string(r.Replies[0])
	}
	loop := words("EVAL", "for i = 1, 1500000 do end return 1", "0")
	twice := eval.Transaction{Commands: []eval.Command{{Args: loop.Args}, {Args: loop.Args}}}
	for _, c := range []struct {
		limit   uint64
		command request.Command
		reply   string
	}{
		{10, loop, "-ERR the script takes too long: more than the work of 10 ms (CONFIG SET script-time-limit); it has changed nothing"},
		{20, loop, ":1"},
		{20, request.NewCommand(twice.Encode(true)...), "-EXECABORT Transaction discarded because its scripts take too long: more than the work of 20 ms"},
		{0, request.NewCommand(twice.Encode(true)...), "*2\r\n:1\r\n:1"},
		{0, words("EVAL", "return #string.rep('x', 3e8)", "0"), "-ERR the script needs too much memory: it allocates more than 256 MiB"},
	} {
		if got := apply(c.limit, c.command); !strings.HasPrefix(got, c.reply) {
			t.Errorf("with the limit %d: %q, want %q", c.limit, got, c.reply)
		}
	}
	if progress < 100 {
		t.Errorf("the scripts have reported progress %d times", progress)
	}
}

// Scripts of reads take much memory one at a time, or a few of them would kill a node that survives one.
func TestLargeReadScriptsTakeTurns(t *testing.T) {
	m, long := newMeteredTablet(t), &LongValues{}
	for script, large := range map[string]bool{"local s = ('x'):rep(5e6) return redis.call('get', 'k')": true, "return redis.call('get', 'k')": false} {
		var held bool
		r := ReadContext{Known: long, State: watchedReader{m.store, func() {
			if held = !long.Running.largeRead.TryLock(); !held {
				long.Running.largeRead.Unlock()
			}
		}}}
		replies, _ := NewData(slot.All).Read(&r, []request.Command{words("EVAL_RO", script, "0")}, nil)
		if held != large || replies[0][0] == '-' || !long.Running.largeRead.TryLock() {
			t.Fatalf("%q answers %q; it has held the lock: %v", script, replies[0], held)
		}
		long.Running.largeRead.Unlock()
	}
}

// watchedReader calls a function before each Get.
type watchedReader struct {
	kv.Reader
	before func()
}

func (w watchedReader) Get(key []byte) ([]byte, error) {
	w.before()
	return w.Reader.Get(key)
}

// A read has the same reply in the first class that suffices as without a class.
func TestReadsFindTheirClass(t *testing.T) {
	m := newMeteredTablet(t)
	m.do(words("EVAL", "for i = 1, 40000 do redis.call('rpush', 'l', i) end", "0"))
	m.do(commandOf("SETRANGE s 3000000 x"))
	for _, c := range []struct {
		command request.Command
		class   ReadClass
	}{
		{commandOf("LRANGE l 0 9"), Quick},
		{commandOf("LRANGE l 0 -1"), Medium},
		{commandOf("GETRANGE s 0 9"), Quick},
		{commandOf("BITCOUNT s"), Medium},
		{words("EVAL_RO", "return redis.call('llen', 'l')", "0"), Quick},
		{words("EVAL_RO", "return #select(2, pcall(redis.pcall, 'lrange', 'l', 0, -1))", "0"), Medium},
		{words("EVAL_RO", "for i = 1, 5e6 do end return 1", "0"), Slow},
		{words("EVAL_RO", "return #select(2, pcall(string.rep, 'x', 5e6))", "0"), Slow},
	} {
		read := func(class ReadClass) (reply string, tooSlow bool) {
			r := ReadContext{State: m.store, Class: class}
			replies, _ := NewData(slot.All).Read(&r, []request.Command{c.command}, nil)
			if r.TooSlow {
				return "", true
			}
			return string(replies[0]), false
		}
		want, _ := read(Slow)
		class := Quick
		got, tooSlow := read(class)
		for tooSlow {
			class = class.Next()
			got, tooSlow = read(class)
		}
		if class != c.class || got != want || got[0] == '-' {
			t.Errorf("%q has class %d and the reply %.40q, want %d and %.40q", c.command.Args, class, got, c.class, want)
		}
	}
}
