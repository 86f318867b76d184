package statemachine

import (
	"bytes"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
)

// A read over several tablets relies on this: if the version of a key is at most an earlier applied index, the key has not changed since.
func TestLooksNoticeEveryChange(t *testing.T) {
	for _, test := range []struct {
		before, change []string
		later          int64 // milliseconds
		expiring       bool
	}{
		{before: []string{"SET k 1"}, change: []string{"SET k 1"}},
		{before: []string{"SET k 1"}, change: []string{"DEL k"}},
		{before: []string{"SET k 1"}, change: []string{"_clear"}},
		{before: []string{"SET k 1"}, change: []string{"_swap 0 1"}},
		{before: []string{"SET k 1", "_swap 0 1"}, change: []string{"_swap 0 1"}},
		{before: []string{"SET other 1"}, change: []string{"SET k 1", "DEL k"}},
		{before: []string{"SET k 1 PX 10"}, later: 20},
		{before: []string{"XADD k 1-1 f v", "XGROUP CREATE k g 0"}, change: []string{"XREADGROUP GROUP g c STREAMS k >"}},
		{before: []string{"HSET k f v"}, change: []string{"HEXPIRE k 10 FIELDS 1 f"}, expiring: true},
	} {
		p, number := newPart(t), uint64(0)
		apply := func(lines []string, now int64) command.Look {
			for _, line := range lines {
				number++
				p.apply(Entry{Kind: Write, ID: RequestID{Number: number}, Time: someTime, Commands: []request.Command{commandOf(line)}})
			}
			p.flush()
			s := p.state
			r := ReadContext{State: p.store, Time: now, Databases: s.Databases, Sizes: &s.Sizes, Removed: s.Removed, Swaps: s.Swaps, Applied: p.index}
			replies, _ := p.machine.Read(&r, []request.Command{commandOf("_look absent k")}, nil)
			look, ok := command.ParseLook(replies[0])
			if !ok || look.Applied != p.index || r.Found+r.Missed > 0 || r.CrossSlot {
				t.Fatalf("%q: a look answers %q, and counts as %+v", lines, replies[0], r)
			}
			return look
		}
		first := apply(test.before, someTime)
		if first.Newest > first.Applied || first.Expiring {
			t.Errorf("%q: %+v", test.before, first)
		}
		second := apply(test.change, someTime+test.later)
		if second.Newest <= first.Applied || bytes.Equal(first.Keys, second.Keys) || second.Expiring != test.expiring {
			t.Errorf("a look misses a change: %+v: %+v, and then %+v", test, first, second)
		}
	}
}
