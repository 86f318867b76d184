package statemachine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// scriptReplica applies one command after the other.
type scriptReplica struct {
	t       *testing.T
	store   *memstore.Store
	state   State
	applier *Applier
	index   uint64
}

func newScriptReplica(t *testing.T, slots slot.Range) *scriptReplica {
	r := &scriptReplica{t: t, store: memstore.New()}
	r.applier = NewApplier(0, NewData(slots), r.store, &r.state, nil, nil)
	return r
}

func (r *scriptReplica) do(args ...string) string {
	r.t.Helper()
	r.index++
	e := Entry{Kind: Write, ID: RequestID{Number: r.index}, MaxValue: 1 << 20, Commands: []request.Command{words(args...)}}
	result, err := r.applier.Apply(r.index, &e, false)
	if err != nil {
		r.t.Fatal(err)
	}
	ops, err := r.applier.Flush(nil)
	if err == nil {
		_, err = r.store.Apply(&kv.Write{State: ops}, false)
	}
	if err != nil {
		r.t.Fatal(err)
	}
	return strings.TrimSuffix(string(result.Replies[0]), "\r\n")
}

var allSlots = slot.Range{End: slot.Count}

// A client sends a script once, and then only its SHA1. FLUSHALL removes the data, not the scripts.
func TestTabletKnowsItsScripts(t *testing.T) {
	const text = "return redis.call('incr', KEYS[1])"
	r, sha := newScriptReplica(t, allSlots), script.DigestOf(text).String()
	if m, refused := command.ParseMissing([]byte(r.do("EVALSHA", sha, "1", "a"))); !refused || m.Script.String() != sha {
		t.Fatalf("an unknown script lacks %v, %t", m, refused)
	}
	for i, args := range [][]string{{"EVAL", text, "1", "a"}, {"EVALSHA", sha, "1", "a"}, {"_clear"}, {"EVALSHA", strings.ToUpper(sha), "1", "a"}} {
		if got, want := r.do(args...), []string{":1", ":2", "+OK", ":1"}[i]; got != want {
			t.Errorf("%q: %s, want %s", args, got, want)
		}
	}
}

// The writes of a failed script remain, as in Redis. One that was stopped leaves nothing, because its client
// could not tell how far it came.
func TestStoppedScriptLeavesNothing(t *testing.T) {
	r := newScriptReplica(t, allSlots)
	r.do("SET", "a", "before")
	for _, text := range []string{
		"redis.call('set', 'a', 'x') redis.call('set', 'b', 'x') while true do end",
		"redis.call('del', 'a') local s = 'x' while true do s = s .. s end",
		"redis.call('flushall') while true do redis.call('get', 'a') end",
		"local s = ('x'):rep(2^20) for i = 1, 100 do redis.call('set', 'a' .. i, s) end",
	} {
		if got := r.do("EVAL", text, "0"); !strings.Contains(got, "changed nothing") {
			t.Errorf("%s: %.200s", text, got)
		}
		if got := r.do("EVAL", "return {redis.call('get', 'a'), redis.call('dbsize')}", "0"); got != "*2\r\n$6\r\nbefore\r\n:1" {
			t.Fatalf("%s has left %q", text, got)
		}
	}
	r.do("EVAL", "redis.call('set', 'a', 'after') error('x')", "0")
	if got := r.do("GETRANGE", "a", "0", "-1"); got != "$5\r\nafter" {
		t.Errorf("a script that has failed has left %q", got)
	}
}

// The store of a node holds several tablets. A script must not reach into the data of another one.
func TestScriptKeepsToItsTablet(t *testing.T) {
	lower, upper := allSlots.Halves()
	for _, slots := range []slot.Range{lower, upper} {
		r := newScriptReplica(t, slots)
		for _, call := range []string{"'get', 'a'", "'set', 'a', 1", "'mget', 'b', 'a'", "'dbsize'", "'keys', '*'", "'flushall'"} {
			if slots.Contains(slot.Of([]byte("a"))) {
				call = strings.ReplaceAll(call, "'a'", "'b'")
			}
			got := r.do("EVAL", "redis.pcall("+call+")", "0")
			m, refused := command.ParseMissing([]byte(got))
			if refused && slots.Contains(slot.Of(m.Key)) || !refused && !strings.HasPrefix(got, "-CROSSSLOT") {
				t.Errorf("redis.call(%s) in %v: %s", call, slots, got)
			}
		}
	}
}

// After a split, both tablets know the libraries of functions.
func TestSplitCopiesLibraries(t *testing.T) {
	p := newPart(t)
	const library = "#!lua name=mine\nredis.register_function('answer', function() return 42 end)"
	call := func(p *part, args ...string) string {
		p.t.Helper()
		return string(p.apply(Entry{Kind: Write, ID: RequestID{Number: p.index + 1}, Commands: []request.Command{words(args...)}}).Replies[0])
	}
	if got := call(p, "_function", "load", library); got != "$4\r\nmine\r\n" {
		t.Fatal(got)
	}
	p.prepare()
	upper := p.split(p.count())
	for _, half := range []*part{p, upper} {
		if got := call(half, "FCALL", "answer", "0"); got != ":42\r\n" {
			t.Errorf("in %v: %s", SlotsOf(half.machine), got)
		}
	}
}

// Programs that put values into the text of their scripts send thousands of texts. The tablet forgets those, and keeps the
// scripts that are used again, because EVALSHA in a transaction must find them.
func TestTabletKeepsScriptsThatAreUsedAgain(t *testing.T) {
	r := newScriptReplica(t, allSlots)
	var used []string
	for i := range 200 {
		text := fmt.Sprintf("return %d -- used again", i)
		used = append(used, script.DigestOf(text).String())
		r.do("EVAL", text, "0")
		r.do("EVALSHA", used[i], "0")
	}
	for i := range 5000 {
		r.do("EVAL", fmt.Sprint("return ", i), "0")
	}
	for i, sha := range used {
		if got := r.do("EVALSHA", sha, "0"); got != fmt.Sprint(":", i) {
			t.Fatalf("script %d: %q", i, got)
		}
	}
	stored := 0
	from, to := scriptRange(0, slot.Count-1)
	if err := r.store.Scan(from, to, func(_, _ []byte) bool { stored++; return true }); err != nil {
		t.Fatal(err)
	}
	if stored > scriptGroups*maxGroupScripts || stored < scriptGroups*maxGroupScripts/2 {
		t.Errorf("%d scripts are stored", stored)
	}
}

// A program loads its scripts once, and then sends only their digests. They stay beside any number of other texts, also if they were
// loaded in format 7, and the stated 1,024 fit.
func TestLoadedScriptsStay(t *testing.T) {
	r := newScriptReplica(t, allSlots)
	var loaded []string
	load := func(n int) {
		for range n {
			text := fmt.Sprintf("return %d -- loaded", len(loaded))
			loaded = append(loaded, script.DigestOf(text).String())
			r.do("_loadscript", text)
		}
	}
	load(40)
	r.state.raised = format.LoadedScripts.Since
	load(1024 - 40)
	for i := range 2000 {
		text := fmt.Sprint("return ", i)
		r.do("EVAL", text, "0")
		r.do("EVALSHA", script.DigestOf(text).String(), "0")
		r.do("_loadscript", text+" -- of another tablet", command.UsedAgain)
	}
	for i, sha := range loaded {
		if got := r.do("EVALSHA", sha, "0"); got != fmt.Sprint(":", i) {
			t.Fatalf("script %d: %q", i, got)
		}
	}
	load(2000)
	stored := 0
	from, to := scriptRange(0, slot.Count-1)
	if err := r.store.Scan(from, to, func(_, _ []byte) bool { stored++; return true }); err != nil || stored != 3*scriptGroups*maxGroupScripts {
		t.Errorf("%d scripts are stored: %v", stored, err)
	}
}

// A script needs the coordinator only if it may act on a count that its entry lacks.
func TestOnlyAnUncountedReplyIsRefused(t *testing.T) {
	for text, refused := range map[string]bool{
		"return redis.call('publish', 'room:' .. ARGV[1], 1)":                                   true,
		"if redis.pcall('spublish', 'room:' .. ARGV[1], 1) > 0 then return 1 end":               true,
		"return pcall(redis.call, 'publish', 'room:' .. ARGV[1], 1)":                            true,
		"return redis.call('pub' .. 'lish', ARGV[1], 1)":                                        true,
		"redis.call('publish', 'room:' .. ARGV[1], 1)":                                          false,
		"local function say(c) return redis.call('publish', c, 1) end say('room:' .. ARGV[1])":  false,
		"return redis.call('publish', ARGV[1], 1) + redis.call('publish', 'room:with name', 1)": false,
	} {
		for _, counted := range []command.Counted{command.AllCounted, command.GivenCounted} {
			e := Entry{Kind: Write, Publishing: Publishing{Counted: counted}, Commands: []request.Command{words("EVAL", text, "0", "7")}}
			reply := newPart(t).apply(e).Replies[0]
			if _, got := command.ParseMissing(reply); got != (refused && counted == command.GivenCounted) || reply[0] == '-' {
				t.Errorf("%s answers %q in an entry with Counted %d", text, reply, counted)
			}
		}
	}
}
