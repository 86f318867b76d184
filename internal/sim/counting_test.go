package sim

import (
	"fmt"
	"strings"
	"testing"
)

// A member moves between sets in two tablets, while the coordinator is killed. A read of two moments would miss the member.
func TestCountsAcrossTabletsShowOneMoment(t *testing.T) {
	w := threeNodes(t, 1, 4)
	victim := w.Leader(0)
	writer, reader := w.machines[(victim.index+1)%3], w.machines[(victim.index+2)%3]
	for _, line := range []string{"SADD a x m", "SADD b y", "SADD c m z", "XADD {a}s 1 f v", "XADD {b}s 1 f v", "XADD {b}s 2 f v"} {
		replyOf(w, writer.Ask(strings.Fields(line)...))
	}
	for i, from, to := 0, "a", "b"; i < 40; i, from, to = i+1, to, from {
		move := writer.Coordinate(Command("SMOVE", from, to, "m"))
		if i == 20 {
			victim.Kill()
		}
		for reads := 0; !move.Over() && reads < 1000; reads++ {
			union, difference := reader.Coordinate(Command("SUNIONCARD", "2", "a", "b")), reader.Coordinate(Command("SDIFFCARD", "3", "c", "a", "b"))
			if got := replyOf(w, union) + replyOf(w, difference); got != ":3\r\n:1\r\n" {
				t.Fatalf("during move %d, the counts are %q", i, got)
			}
		}
		if move.Reply() != ":1\r\n" {
			t.Fatalf("move %d answers %q", i, move.Reply())
		}
	}
	for bound, want := range map[string]int{"MAXCOUNT 2": 2, "MAXSIZE 1": 1, "MAXSIZE 1000": 3} {
		got := replyOf(w, reader.Coordinate(Command(strings.Fields(fmt.Sprint("XREAD ", bound, " STREAMS {a}s {b}s 0 0"))...)))
		if strings.Count(got, bulk("v")) != want {
			t.Errorf("with %s, XREAD answers %q; want %d entries", bound, got, want)
		}
	}
}
