package statemachine

import (
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
)

// After a split, a command fails if its keys are in different tablets. Such commands must be noticed before, and others must not
// prevent a split.
func TestCrossSlotCommandsAreNoticed(t *testing.T) {
	for _, c := range []struct {
		command request.Command
		want    bool
	}{
		{words("SET", "a", "1"), false},
		{words("GET", "a"), false},
		{words("MSET", "a", "1", "b", "2"), false}, // is cut
		{words("MGET", "a", "b"), false},
		{words("DEL", "a", "b"), false},
		{words("MSETNX", "c", "1", "d", "2"), true},
		{words("RENAME", "{a}1", "{a}2"), false},
		{words("RENAME", "a", "b"), true},
		{words("LCS", "a", "b"), true},
		{words("SINTER", "{x}a", "{x}b"), false},
		{words("SINTER", "none", "other"), true}, // the first key is enough for the reply
		{words("LMPOP", "2", "list", "other", "LEFT"), true},
		{words("LMPOP", "1", "list", "LEFT"), false},
		{words("EVAL", "redis.call('SET', 'a', '1') return redis.call('GET', 'b')", "0"), true},
		{words("EVAL", "return redis.call('GET', KEYS[1])", "1", "a"), false},
		{transaction("SET a 1", "GET a"), false},
		{transaction("SET a 1", "SET b 1"), true},
		{transaction("SET {a}1 1", "SET {a}2 1"), false},
		{words("_versions", "a", "b"), false},
		{words("_len"), false},
		{words("EVAL_RO", "return redis.call('KEYS', 'none')", "0"), true},
	} {
		p := newPart(t)
		p.apply(Entry{Kind: Write, ID: RequestID{Number: 1}, Commands: []request.Command{words("SET", "a", "1"), words("SET", "{a}1", "1"), words("RPUSH", "list", "2", "3")}})
		p.flush()
		if p.state.CrossSlot != 0 {
			t.Fatal("commands on one key count")
		}
		var got bool
		if c.command.Spec.IsWrite() {
			p.apply(Entry{Kind: Write, Time: someTime, ID: RequestID{Number: 2}, Commands: []request.Command{c.command}})
			got = p.state.CrossSlot == someTime
		} else {
			r := ReadContext{State: p.store, Sizes: &p.state.Sizes}
			p.machine.Read(&r, []request.Command{c.command}, nil)
			got = r.CrossSlot
		}
		if got != c.want {
			t.Errorf("%.60q: cross-slot %t, want %t", c.command.Args, got, c.want)
		}
	}
}

// MGET over several tablets relies on the versions of absent keys, too.
func TestASecondLookNoticesADeletion(t *testing.T) {
	p := newPart(t)
	look := func() string {
		r := ReadContext{State: p.store, Sizes: &p.state.Sizes, Removed: p.state.Removed}
		replies, _ := p.machine.Read(&r, []request.Command{words("_versions", "a")}, nil)
		if r.Found+r.Missed > 0 {
			t.Error("a look counts as a client's read")
		}
		return string(replies[0])
	}
	first := look()
	p.apply(Entry{Kind: Write, ID: RequestID{Number: 1}, Commands: []request.Command{words("SET", "a", "1"), words("DEL", "a")}})
	p.flush()
	if look() == first {
		t.Error("the version of an absent key is the same after it was created and deleted")
	}
}
