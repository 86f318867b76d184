package statemachine

import (
	"bytes"
	"testing"
	"time"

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
