package statemachine

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A short command may cause much work. If a leader underestimated it, one client could block all others.
func TestWeightCountsWhatReplicasDo(t *testing.T) {
	const size = 1 << 20
	var l LongValues
	l.note([]byte("long"), size)
	l.note([]byte("short"), 100)
	many := [][]byte{[]byte("MSET")}
	for i := range 10_000 {
		many = append(many, fmt.Append(nil, i), nil)
	}
	fields := [][]byte{[]byte("HSET"), []byte("hash")}
	for i := range 1000 {
		fields = append(fields, fmt.Append(nil, i), nil)
	}
	for _, c := range []struct {
		command     request.Command
		least, most int
	}{
		{words("SET", "k", "v"), 1, 10},
		{words("SET", "k", strings.Repeat("v", size)), size, size + 10},
		{words("SETRANGE", "k", fmt.Sprint(size), "v"), size, size + 100},
		{words("setrange", "k", "-1", "v"), 1, 100},
		{words("EXPIRE", "long", "1"), size, size + 100},
		{words("EXPIRE", "short", "1"), 1, 100},
		{words("APPEND", "other", "x"), 1, 100},
		{request.NewCommand(many...), size, maxWeight},
		{request.NewCommand(fields...), 1000 * kv.OpCost, size / 2}, // a client that fills a hash must not be held back
	} {
		if w := l.Weight([]request.Command{c.command}, format.Oldest); w < c.least || w > c.most {
			t.Errorf("%.20q weighs %d, want %d to %d", c.command.Args, w, c.least, c.most)
		}
	}
	l.note([]byte("long"), 10) // the long value is replaced
	if w := l.Weight([]request.Command{words("EXPIRE", "long", "1")}, format.Oldest); w > 100 {
		t.Errorf("the weight of a long value outlives it: %d", w)
	}
}

// A leader must know a command that took long when it comes again with one of its keys.
func TestSlowCommandsAreRemembered(t *testing.T) {
	r := newScriptReplica(t, allSlots)
	var long LongValues
	r.applier = NewApplier(0, NewData(slot.All), r.store, &r.state, &long, nil)
	add := []string{"SADD", "s"}
	for i := range 2000 {
		add = append(add, strconv.Itoa(i))
	}
	r.do(add...)
	r.do("SUNIONSTORE", "copy", "s")
	weight := func(args ...string) int { return long.Weight([]request.Command{words(args...)}, format.Oldest) }
	if w := weight("SUNIONSTORE", "another", "s"); w < 1<<20 {
		t.Errorf("the same command costs %d", w)
	}
	if w := weight("SADD", "s", "x"); w > 1000 {
		t.Errorf("another command with that key costs %d", w)
	}
	r.do("DEL", "s")
	r.do("SUNIONSTORE", "copy", "s")
	if w := weight("SUNIONSTORE", "copy", "s"); w > 10_000 {
		t.Errorf("the same command with an empty set costs %d", w)
	}
}
