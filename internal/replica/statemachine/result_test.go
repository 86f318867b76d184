package statemachine

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/request"
)

// A result that is too long for a snapshot stays in memory. A retry gets it from there or learns that it is unknown, and has no effect.
func TestALongResultIsNotStored(t *testing.T) {
	p, long := newPart(t), new(LongValues)
	p.applier.long = long
	e := Entry{Kind: Write, ID: RequestID{Number: 1}, Commands: []request.Command{words("EVAL", "return ('x'):rep(60 * 2^20) .. redis.call('incr', 'n')", "0")}}
	first := p.apply(e)
	if n := p.applier.PendingBytes(); n > 1000 || !bytes.HasSuffix(first.Replies[0], []byte("x1\r\n")) {
		t.Fatalf("%d bytes are stored for the reply %.100q", n, first.Replies[0])
	}
	long.Result.Tick(time.Hour, time.Second)
	if again := p.apply(e); again.Outcome != request.Done || !bytes.Equal(again.Replies[0], first.Replies[0]) {
		t.Errorf("a retry ends with %v", again.Outcome)
	}
	long.Result.Tick(time.Hour+time.Second, time.Second)
	if late := p.apply(e); late.Outcome != request.Forgotten {
		t.Errorf("a late retry ends with %v", late.Outcome)
	}
	if got := p.apply(Entry{Kind: Write, ID: RequestID{Number: 2}, Commands: []request.Command{words("INCR", "n")}}); string(got.Replies[0]) != ":2\r\n" {
		t.Errorf("the next INCR replies %q", got.Replies[0])
	}
}

// The router merges these writes with those of other clients. If a later change of the key took the result of the entry, all these clients
// would get UNCERTAIN after a lost answer.
func TestOnlyWritesThatStayApartLoseTheirResult(t *testing.T) {
	long := strings.Repeat("7", longReply)
	set := "SET k " + long
	for _, lines := range [][]string{
		{set, "GETDEL k", set},
		{"RPUSH k " + long, "LPOP k", set},
		{"SADD k " + long, "SPOP k", set},
		{"INCRBYFLOAT k 1e4500"},
	} {
		for f, want := range map[format.Number]request.Outcome{format.KeptResults.Since - 1: request.Forgotten, format.KeptResults.Since: request.Done} {
			p := newPart(t)
			p.state.raised = f
			e := Entry{Kind: Write, ID: RequestID{Number: 1}}
			for _, line := range lines {
				e.Commands = append(e.Commands, commandOf(line))
			}
			first := p.apply(e)
			p.apply(Entry{Kind: Write, ID: RequestID{Number: 2}, Commands: []request.Command{words("DEL", "k")}})
			if again := p.apply(e); again.Outcome != want || want == request.Done && !equal(again.Replies, first.Replies) {
				t.Errorf("format %d: the retry of %.20q ends with %v and %.20q, want %v", f, lines, again.Outcome, again.Replies, want)
			}
		}
	}
}

// If the result of the entry were forgotten, nobody would get the element after a lost answer.
func TestAPopBesideGetDelKeepsItsElement(t *testing.T) {
	set := "SET k " + strings.Repeat("7", longReply)
	for at := range 4 {
		e := Entry{Kind: Write, ID: RequestID{Number: 2}}
		for _, line := range slices.Insert([]string{set, "GETDEL k", set}, at, "BLPOP q 0") {
			e.Commands = append(e.Commands, commandOf(line))
		}
		p := newPart(t)
		p.state.raised = max(Needs(e.Commands), format.KeptResults.Since-1) // the oldest tablet that takes the entry
		p.apply(Entry{Kind: Write, ID: RequestID{Number: 1}, Commands: []request.Command{words("RPUSH", "q", "job")}})
		p.apply(e)
		p.apply(Entry{Kind: Write, ID: RequestID{Number: 3}, Commands: []request.Command{words("DEL", "k")}})
		if again := p.apply(e); again.Outcome != request.Done || !bytes.HasSuffix(again.Replies[at], []byte("job\r\n")) {
			t.Errorf("with the pop at %d, the retry ends with %v and %.20q", at, again.Outcome, again.Replies)
		}
	}
}
