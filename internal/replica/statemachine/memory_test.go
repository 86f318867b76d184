package statemachine

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/request"
)

// ask applies a command from an encoded entry with a limit of memory, and returns its reply.
func (p *part) ask(mib uint64, args ...string) string {
	p.t.Helper()
	sent := Entry{Kind: Write, ID: RequestID{Number: p.index + 1}, Time: p.state.Time, Memory: mib, Commands: []request.Command{words(args...)}}
	e, err := DecodeEntry(sent.Encode(), new(CommandBuffer))
	if err != nil {
		p.t.Fatal(err)
	}
	return string(p.apply(e).Replies[0])
}

// Each way in which an entry takes memory ends at the limit in the entry, without effects. Otherwise it would kill all replicas, and again at
// each start.
func TestTheLimitOfMemoryTravelsInTheLog(t *testing.T) {
	p := newPart(t)
	p.ask(0, "EVAL", "local s = ('x'):rep(1e6) redis.call('set', 'text', s) for i = 1, 9 do redis.call('rpush', 'list', s) end", "0")
	for _, args := range [][]string{
		{"EVAL", "local t = {} for i = 1, 9 do t[i] = ('x'):rep(1e6) end", "0"},
		{"EVAL", "return 1", "0", strings.Repeat("x", 9e6)},
		{"EVAL", "local s = ('x'):rep(1e6) for i = 1, 9 do redis.call('rpush', 'more', s) end", "0"},
		{"EVAL", "local s = ('x'):rep(1e6) for i = 1, 9 do redis.call('publish', 'c', s) end", "0"},
		{"EVAL", "local t = {} for i = 1, 9 do t[i] = 'text' end return #redis.call('mget', unpack(t))", "0"},
		{"LPOP", "list", "9"},
	} {
		before := p.state.Bytes.Total()
		if got := p.ask(8, args...); !strings.HasPrefix(got, "-ERR") || !strings.Contains(got, "(CONFIG SET command-memory-limit)") {
			t.Errorf("%.90q exceeds the limit of its entry: %.200q", args, got)
		}
		if p.state.Bytes.Total() != before {
			t.Errorf("%.90q has changed the data", args)
		}
		if got := p.ask(32, args...); strings.HasPrefix(got, "-") {
			t.Errorf("%.90q fails with a higher limit: %.200q", args, got)
		}
	}
}

// No bound cuts a result silently. Format 2 does, and its replicas must go on doing so.
func TestResultsAreWhole(t *testing.T) {
	for _, f := range []format.Number{format.WholeResults.Since - 1, format.WholeResults.Since} {
		p := newPart(t)
		p.state.raised = f
		p.ask(0, "EVAL", "local s = ('x'):rep(5e4) for i = 1, 2400 do redis.call('set', 'page:' .. i, s) end", "0")
		want := map[bool]string{true: ":2400\r\n", false: ":2139\r\n"}[f.Has(format.WholeResults)]
		if got := p.ask(0, "EVAL", "return #redis.call('keys', 'page:*')", "0"); got != want {
			t.Errorf("KEYS in format %d finds %q, want %q", f, got, want)
		}
	}
	p := newPart(t)
	p.ask(0, "EVAL", "for i = 1, 20000 do redis.call('set', i, 1, 'px', 1) end redis.call('set', 'live', 1)", "0")
	p.state.Time += 10
	if got := p.ask(0, "EVAL", "for i = 1, 5 do assert(redis.call('randomkey') == 'live') end return 1", "0"); got != ":1\r\n" {
		t.Errorf("RANDOMKEY among expired keys: %q", got)
	}
	p.ask(0, "EVAL", "local s = ('x'):rep(6e4) for i = 1, 150 do redis.call('set', s .. i, 1) redis.call('xadd', 'stream', '*', 'f', s) end", "0")
	for _, call := range []string{"'keys', 'x*'", "'xread', 'streams', 'stream', 0"} {
		if got := p.ask(8, "EVAL", "return #redis.call("+call+")", "0"); !strings.Contains(got, "(CONFIG SET command-memory-limit)") {
			t.Errorf("a reply of %s that is too long: %.200q", call, got)
		}
	}
}

// A consumer that polls with COUNT would otherwise never get through a large backlog.
func TestXReadWithCountEndsEarlyAtTheBoundOfAReply(t *testing.T) {
	p := newPart(t)
	add := append([]string{"XADD", "stream", "*"}, make([]string, 20000)...) // empty fields are longer in a reply than in the store
	const backlog = 80
	for range backlog {
		p.ask(0, add...)
	}
	got := p.ask(8, "XREAD", "COUNT", "1000", "STREAMS", "stream", "0")
	if n := strings.Count(got, "*20000\r\n"); n == 0 || n == backlog {
		t.Errorf("%d of %d entries: %.200q", n, backlog, got)
	}
}

// One element that no request can carry would fail every backup. Strings of any length are restored in pieces.
func TestAScriptStoresOnlyWhatABackupRestores(t *testing.T) {
	const text = `local half = ('x'):rep(24 * 2^20) local whole = half .. half
		for _, call in ipairs({{'rpush', 'k', whole}, {'hset', 'k', half, half}, {'xadd', 'k', '*', 'a', half, 'b', half}}) do
			assert(redis.pcall(unpack(call)).err:find('no backup could restore it'))
		end
		return {redis.call('rpush', 'k', half, half), redis.call('set', 'k', whole)}`
	if got := newPart(t).ask(0, "EVAL", text, "0"); got != "*2\r\n:2\r\n+OK\r\n" {
		t.Errorf("%.200q", got)
	}
}

// Only format 4 refuses a command for the memory that it holds. Older entries, and the replay of an archive, keep their results.
func TestHeldMemoryIsARuleOfTheFormat(t *testing.T) {
	union := append([]string{"SUNIONSTORE", "to"}, slices.Repeat([]string{"set"}, 30000)...)
	pattern := []string{"JSON.DEL", "document", `$[?search(@,"` + strings.Repeat("(a?)", 400) + `")]`}
	for _, c := range []struct {
		format   format.Number
		accepted bool
		want     string
	}{
		{format.CountedMemory.Since - 1, false, ":1\r\n"},
		{format.CountedMemory.Since, true, ":1\r\n"},
		{format.CountedMemory.Since, false, "-ERR the command has no effect, because it would need more than 8 MiB of memory (CONFIG SET command-memory-limit)\r\n"},
	} {
		p := newPart(t)
		p.state.raised, p.applier.Accepted = c.format, c.accepted
		p.ask(8, "SADD", "set", "a")
		p.ask(8, "JSON.SET", "document", "$", `["a"]`)
		for _, args := range [][]string{union, pattern} {
			if got := p.ask(8, args...); got != c.want {
				t.Errorf("%s answers %q in the case %+v", args[0], got, c)
			}
		}
	}
}

// A library that takes more memory than a command may would kill every replica. All of them must refuse it, also those that have compiled
// it under a higher limit. Older entries keep their results, and a stored library can always be removed.
func TestTheMemoryOfALibraryIsARuleOfTheFormat(t *testing.T) {
	const text = "#!lua name=large\nlocal s = ('x'):rep(9 * 2^20) redis.register_function('f', function() end)"
	const refused = "-ERR Error registering functions: the script needs too much memory: it allocates more than 8 MiB (CONFIG SET command-memory-limit)\r\n"
	p, loaded := newPart(t), "$5\r\nlarge\r\n"
	want := func(reply, got string) {
		t.Helper()
		if got != reply {
			t.Errorf("got %q, want %q", got, reply)
		}
	}
	want(refused, p.ask(8, "_function", "LOAD", text))
	want(loaded, p.ask(16, "_function", "LOAD", text))
	want(refused, p.ask(8, "_function", "LOAD", "REPLACE", text))
	want("+OK\r\n", p.ask(8, "_function", "DELETE", "large"))
	p.ask(8, "_attempt", "restore", "7")
	restored := words("_function", "LOAD", text) // a backup must restore whatever it has
	restored.Attempt = 7
	want(loaded, string(p.apply(Entry{Kind: Write, ID: RequestID{Number: p.index + 1}, Time: p.state.Time, Memory: 8, Commands: []request.Command{restored}}).Replies[0]))
	p = newPart(t)
	p.state.raised = format.LibraryMemory.Since - 1
	want(loaded, p.ask(8, "_function", "LOAD", text))
}
