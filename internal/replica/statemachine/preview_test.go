package statemachine

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

func (c *carts) preview(text string, runs ...hint.Run) hint.Previewed {
	c.t.Helper()
	p, err := hint.ParsePreviewed(c.read((&hint.Preview{Runs: runs, Command: line(text)}).Encode()))
	if err != nil {
		c.t.Fatal(err)
	}
	return p
}

func TestAPreviewCountsEachHintOnce(t *testing.T) {
	c := newCarts(t)
	first, second := hint.Run{Stream: stream(1), Hints: hintsAt(10, "incr c;incr c;incr c")}, hint.Run{Stream: stream(2), Hints: hintsAt(10, "incrby c 10")}
	for merged := range 4 {
		c.merge(20, first.Stream, first.Hints[:merged])
		read, write := c.preview("get c", first, second), c.preview("incr c", first, second)
		if string(read.Reply) != "$2\r\n13\r\n" || string(write.Reply) != ":14\r\n" || !slices.Equal(read.Marks, []uint64{uint64(merged), 0}) {
			t.Errorf("with %d merged hints: %q and %q, marks %v", merged, read.Reply, write.Reply, read.Marks)
		}
	}
	c.want("c", "3")
}

// The store shares the pages of a large collection with its readers.
func TestAPreviewChangesNothing(t *testing.T) {
	c := newCarts(t)
	c.lead(10, "sadd c1"+many(" m%d", 1000))
	before := c.show("c1")
	run := hint.Run{Stream: stream(1), Hints: hintsAt(20, "srem c1 m1 m2;sadd c1 new;sadd c2"+many(" n%d", 500))}
	for text, want := range map[string]string{"scard c1": ":999\r\n", "srem c1 m2 m3 new": ":2\r\n", "sintercard 2 c1 c2": ":0\r\n", "scard c2": ":500\r\n"} {
		if got := c.preview(text, run).Reply; string(got) != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
	c.want("c1", before)
	c.want("c2", "none")
}

func TestATTLInAPreviewCountsFromTheHint(t *testing.T) {
	c := newCarts(t)
	run := hint.Run{Stream: stream(1), Hints: hintsAt(20, "set c v px 100")}
	for now, want := range map[int64]string{0: ":100\r\n", 50: ":70\r\n", 120: ":-2\r\n"} {
		c.now = now
		if got := c.preview("pttl c", run).Reply; string(got) != want {
			t.Errorf("at %d: %q, want %q", now, got, want)
		}
	}
}

func TestAPreviewWithoutAReplica(t *testing.T) {
	runs := []hint.Run{{Stream: stream(1), Hints: hintsAt(20, "hincrby c f 2")}}
	for text, want := range map[string]string{
		"hincrby c f 3": ":5\r\n", "incr c": "-WRONGTYPE", "set c v ex x": "-ERR value", "lpush c v": "-ERR the command needs the leader",
		"eval_ro return 0": "-ERR the command needs the leader", "_len": "-ERR the command needs the leader",
	} {
		if got := PreviewEmpty(&hint.Preview{Runs: runs, Command: line(text)}, someTime, 100); !strings.HasPrefix(string(got), want) {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

// The caller repeats the read, or asks for a repair.
func TestAPreviewReportsWhatEveryReadReports(t *testing.T) {
	c := newCarts(t)
	c.lead(10, "sadd c"+many(" m%d", 60_000))
	read := func(r *ReadContext) *ReadContext {
		c.machine.Read(r, []request.Command{(&hint.Preview{Command: line("smembers c")}).Encode()}, nil)
		return r
	}
	if !read(&ReadContext{State: broken{kv.ErrStaleVersion}}).StaleVersion {
		t.Error("a stale version is not reported")
	}
	if read(&ReadContext{State: broken{kv.ErrCorrupt}}).Corruption == nil {
		t.Error("damage is not reported")
	}
	if !read(&ReadContext{State: c.store, Class: Quick}).TooSlow {
		t.Error("the bound of the class does not hold")
	}
}
