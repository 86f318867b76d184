package tablet

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/replica/statemachine"
)

// SET key value NX GET returns the existing value. That reply used to be stored once more on the disk of every
// replica: 31 MB for a command of 30 bytes. A retry gets the first answer or none, never a later value.
func TestAnAnswerThatCanBeReadAgainIsNotStored(t *testing.T) {
	w := grown(t, 5, 3, 3)
	n := w.nodes[0]
	number := uint64(0)
	next := func() statemachine.RequestID {
		number++
		return statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: number, Low: 1}
	}
	value := strings.Repeat("x", 400<<10)
	want := fmt.Sprintf("$%d\r\n%s\r\n", len(value), value)
	w.ask(n, next(), "SET", key("a"), value)
	for _, args := range [][]string{{"SET", key("a"), "v", "NX", "GET"}, {"GETEX", key("a")}} {
		n.chunks = nil
		o := next()
		for range 2 {
			if got := w.ask(n, o, args...); got.reply != want {
				t.Fatalf("%q: %d bytes, want %d", args, len(got.reply), len(want))
			}
		}
		for _, c := range n.chunks {
			if c > len(value)/2 {
				t.Errorf("%q wrote %d bytes", args, c)
			}
		}
	}

	before := next()
	w.ask(n, before, "SET", key("a"), "v", "NX", "GET")
	replaced := next()
	if got := w.ask(n, replaced, "GETSET", key("a"), strings.Repeat("y", len(value))); got.reply != want {
		t.Fatalf("GETSET: %d bytes, want %d", len(got.reply), len(want))
	}
	w.targets = nil
	n.crash()
	w.until("another leads", func() bool { return w.leader() != nil })
	if got := w.ask(w.leader(), before, "SET", key("a"), "v", "NX", "GET"); got.spent != 1 {
		t.Errorf("asked again after the value was replaced: %.40q, spent %d", got.reply, got.spent)
	}
	if got := w.ask(w.leader(), replaced, "GETSET", key("a"), strings.Repeat("y", len(value))); got.reply != want {
		t.Errorf("the value that GETSET replaced is gone: %.40q", got.reply)
	}
	n.restart()
	w.mustAgree()
}
