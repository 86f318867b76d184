package statemachine

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
)

// numbered returns the entry of a write with one command.
func numbered(number uint64, args ...string) Entry {
	w := write{number: number, commands: []request.Command{words(args...)}}
	return w.entry(someTime)
}

// A client retries a write whose reply was lost. It gets the first reply, and the write has its effect once.
func TestARetriedWriteIsExecutedOnce(t *testing.T) {
	for _, args := range [][]string{{"INCR", "n"}, {"LPOP", "list"}, {"RPOP", "list"}} {
		p := newPart(t)
		p.apply(numbered(1, "RPUSH", "list", "a", "b", "c"))
		first := string(p.apply(numbered(2, args...)).Replies[0])
		if again := p.apply(numbered(2, args...)).Replies; len(again) != 1 || string(again[0]) != first {
			t.Errorf("a retried write is executed again: %s answers %q, and then %q", args[0], first, again)
		}
	}
}

// Replicas divide the log into different turns, and must store the same versions. Otherwise WATCH would depend on the
// replica that leads.
func TestVersionsDoNotDependOnTurns(t *testing.T) {
	single, batched := newPart(t), newPart(t)
	for number := range uint64(100) {
		e := numbered(number, "SET", fmt.Sprint("key", number), "value")
		single.apply(e)
		single.flush()
		batched.apply(e)
	}
	batched.flush()
	if !slices.Equal(single.stored(), batched.stored()) {
		t.Error("one long turn stores other records than many short ones")
	}
}

// A key is gone for reads in the millisecond after its expiry, and the leader then finds it and deletes it.
func TestAKeyExpiresOnTime(t *testing.T) {
	p := newPart(t)
	p.apply(numbered(1, "SET", "key", "value", "PX", "10"))
	p.flush()
	get := func(now int64) string {
		r := ReadContext{State: p.store, Time: now, MaxValue: 1 << 20, Sizes: &p.state.Sizes}
		replies, _ := p.machine.Read(&r, []request.Command{words("GET", "key")}, nil)
		return string(replies[0])
	}
	if got := get(someTime + 9); got != "$5\r\nvalue\r\n" {
		t.Errorf("before its expiry the key is %q", got)
	}
	if got := get(someTime + 11); got != "_\r\n" {
		t.Fatalf("a key is read after its expiry: %q", got)
	}
	if n := p.sweep(t, someTime+11); n != 1 {
		t.Errorf("the leader deletes %d keys, want 1", n)
	}
}
