package statemachine

import (
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/request"
)

// Each replica knows other reads. If a log entry could see them, the replicas would differ.
func TestOnlyReadsObserveAccesses(t *testing.T) {
	if _, ok := any(new(writeView)).(command.Observer); ok {
		t.Error("the view of a log entry is an Observer")
	}
	if _, ok := any(new(readView)).(command.Observer); !ok {
		t.Error("the view of a read is no Observer")
	}
}

// A command may look up its key many times, but is one access.
func TestEachCommandIsOneAccess(t *testing.T) {
	var tracker eviction.Tracker
	tracker.Configure(eviction.Settings{Policy: eviction.Policy{Order: eviction.LeastFrequent}}, someTime) // every access counts
	p := newPart(t)
	p.applier.Accesses = tracker.Accesses()
	p.apply(Entry{Kind: Write, Time: someTime, Commands: []request.Command{words("SADD", "s", "a", "b"), words("SADD", "s", "c"), words("SREM", "s", "a")}})
	p.flush()
	r := ReadContext{State: p.store, Time: someTime, Accesses: tracker.Accesses()}
	replies, _ := p.applier.machine.Read(&r, []request.Command{words("SMEMBERS", "s"), words("SINTER", "s", "s"), words("TYPE", "s"), words("OBJECT", "FREQ", "s")}, nil)
	if got := string(replies[3]); got != ":9\r\n" {
		t.Errorf("a new key with four more accesses has the count %q, want 9", got)
	}
}

// The pool keeps candidates between evictions. A client may make one permanent meanwhile.
func TestVolatilePoliciesSpareKeysWithoutAnExpiry(t *testing.T) {
	p := newPart(t)
	write := func(commands ...request.Command) {
		p.apply(Entry{Kind: Write, ID: RequestID{Number: p.index}, Time: someTime, Commands: commands})
		p.flush()
	}
	find := func() int {
		r := ReadContext{State: p.store, Time: someTime, Sizes: &p.state.Sizes}
		return p.sample(&r, "volatile-random", 1).Len()
	}
	names := []string{"a", "b", "c", "d", "e", "f"}
	for _, key := range names {
		write(words("SET", key, "v", "EX", "100"), words("HSET", "h"+key, "f", "v"), words("HEXPIRE", "h"+key, "100", "FIELDS", "1", "f"))
	}
	if find() != 1 {
		t.Fatal("no key with an expiry is found")
	}
	for _, key := range names {
		write(words("PERSIST", key))
	}
	if n := find() + find(); n != 0 {
		t.Errorf("%d keys without an expiry are found", n)
	}
}
