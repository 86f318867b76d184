package redisfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// streamLines describes the stream s, but for the idle times of its consumers and the statistics of its producers. With plain, it is
// described as an exported RDB file holds it.
func (s server) streamLines(plain bool) (lines []string) {
	v, err := rdb.Parse([]byte(s.must("DUMP", "s").(string)), 1<<30)
	if err != nil {
		s.t.Fatal(err)
	}
	info := v.Stream()
	if plain {
		info = info.Plain()
	}
	lines = append(lines, fmt.Sprint("counters ", info.Last, info.Deleted, info.Added))
	for e := range v.Entries() {
		lines = append(lines, fmt.Sprintf("entry %v %.20q", e.ID, e.Fields))
	}
	for _, g := range info.Groups {
		lines = append(lines, fmt.Sprintf("group %s %v %d", g.Name, g.Last, g.Read))
		for _, c := range g.Consumers {
			lines = append(lines, fmt.Sprintf("consumer %q", c.Name))
		}
		for _, p := range g.Pending { // a copy may estimate the time
			lines = append(lines, fmt.Sprint("pending ", p.ID, p.Consumer, p.Deliveries, (p.Delivered+5000)/10_000))
		}
		for _, p := range g.Released() {
			lines = append(lines, fmt.Sprint("released ", p.ID))
		}
	}
	p := cmp.Or(info.Producers, rdb.NewProducers())
	lines = append(lines, fmt.Sprint("producers ", p.Seconds, p.Each))
	for m := range p.Messages {
		lines = append(lines, fmt.Sprintf("message %s %s %v", m.Producer, m.Name, m.ID))
	}
	return lines
}

func (s server) hasStream(what string, want []string, plain bool) {
	s.t.Helper()
	if got := s.streamLines(plain); !slices.Equal(got, want) {
		s.t.Fatalf("%s has the stream\n%s\nwant\n%s", what, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// ballast makes a stream large. A reader takes its size from MEMORY USAGE, and that of a file from the entries.
func ballast(ask keycopy.Ask) keycopy.Ask { return answering(ask, "MEMORY", int64(5<<20)) }

// follow copies the differences, and reports whether there were none.
func (s server) follow(from keycopy.Reader) (same bool) {
	ctx := s.t.Context()
	from.Now = func() int64 { return time.Now().UnixMilli() }
	w := keycopy.Writer{Ask: s.server.Ask, LostMessages: s.lose}
	d := keycopy.Differ{From: &from, To: &keycopy.Reader{Ask: ballast(s.in(0)), Now: from.Now}, Writer: &w, Same: func() { same = true }}
	if err := errors.Join(from.Each(ctx, func(k *keycopy.Key) error { return d.Add(ctx, k) }), d.Flush(ctx)); err != nil || len(s.lost) > 0 {
		s.t.Fatal(err, s.lost)
	}
	return same
}

// changeStream sends a random command of a queue. The IDs lie in the future, so no message of a producer expires.
func (s server) changeStream(r *rand.Rand, added *int) {
	id := func(n int) string { return fmt.Sprint("4102444800000-", n) }
	some, group, consumer := id(max(*added-r.IntN(12), 1)), fmt.Sprint("g", r.IntN(2)), fmt.Sprint("c", r.IntN(3))
	add := []any{"XADD", "s", "*", "f", *added}
	all := [][]any{
		add, add, add, add,
		{"XADD", "s", "IDMP", consumer, *added, "*", "f", "v"},
		{"XGROUP", "CREATE", "s", group, some},
		{"XGROUP", "SETID", "s", group, some, "ENTRIESREAD", r.IntN(3) - 1},
		{"XGROUP", []string{"CREATECONSUMER", "DELCONSUMER"}[r.IntN(2)], "s", group, consumer},
		{"XCLAIM", "s", group, consumer, 0, some, id(*added), "TIME", 1_700_000_000_000 + 10_000*r.IntN(100), "FORCE"},
		{"XCLAIM", "s", group, consumer, 0, some, id(*added - 1), "TIME", 1_700_000_000_000, "FORCE"},
		{"XNACK", "s", group, "FAIL", "IDS", 1, some, "RETRYCOUNT", *added + r.IntN(1000)},
		{"XACK", "s", group, some},
		{"XTRIM", "s", "MAXLEN", r.IntN(10)},
		{"XDEL", "s", some},
		{"XGROUP", "DESTROY", "s", fmt.Sprint("g", r.IntN(12))},
		{"XCFGSET", "s", "IDMP-MAXSIZE", 100 - r.IntN(8)/7},
	}
	command := all[r.IntN(len(all))]
	if _, _, err := s.do(s.t.Context(), 0, command...); err != nil { // it may be refused
		s.t.Fatal(err)
	}
	if command[0] == "XADD" {
		*added++
	}
}

// A job stays pending when its entry is trimmed or deleted, and a producer's message stays known. So they do in each copy of a large stream.
func TestALargeStreamKeepsItsState(t *testing.T) {
	from, live, standby, other := newServer(t), newServer(t), newServer(t), newServer(t)
	for seed := range uint64(short.Choose(12, 2)) {
		r, added := rand.New(rand.NewPCG(seed, 0)), 0
		from.must("DEL", "s")
		from.must("XADD", "s", "MAXLEN", 0, "4102444800000-0", "f", "v")
		from.must("XGROUP", "CREATE", "s", "g0", 0)
		for round := range 20 {
			for range 1 + r.IntN(10) {
				from.changeStream(r, &added)
			}
			what, want := fmt.Sprint("seed ", seed, ", round ", round, ": "), from.streamLines(false)
			for to, source := range map[server]keycopy.Reader{live: {Ask: ballast(from.in(0))}, standby: {Ask: ballast(from.in(0)), Private: true}} {
				to.follow(source)
				to.hasStream(what+"the follower", want, false)
				if !to.follow(source) {
					t.Fatalf("%sthe second comparison finds differences in\n%s", what, strings.Join(want, "\n"))
				}
			}
			other.importLines(keycopy.Reader{Ask: ballast(from.in(0)), Private: true})
			other.hasStream(what+"the import of lines", want, false)
		}
		from.must("XADD", "s", "*", "f", strings.Repeat("x", 5<<20))
		from.must("XGROUP", "CREATE", "s", "late", 0)
		from.must("XCLAIM", "s", "late", "c", 0, from.must("XADD", "s", "*", "f", "v"), "TIME", 1_700_000_000_000, "FORCE")
		from.changeStream(r, &added)
		other.importFile(from.exportFile())
		other.hasStream(fmt.Sprint("seed ", seed, ": the import of an RDB file"), from.streamLines(true), true)
	}
}

// importLines stores the keys of another server by way of JSON.
func (s server) importLines(from keycopy.Reader) {
	ctx := s.t.Context()
	err := from.Each(ctx, func(k *keycopy.Key) error {
		line, err := keycopy.AppendLine(nil, k, 0)
		if err == nil {
			k, err = keycopy.ParseLine(line, 0)
		}
		if err != nil {
			return err
		}
		return s.writer.Write(ctx, k)
	})
	if err = errors.Join(err, s.writer.Flush(ctx)); err != nil || len(s.refused)+len(s.lost) > 0 {
		s.t.Fatal(err, s.refused, s.lost)
	}
}

// exportFile returns the path of an RDB file with the keys.
func (s server) exportFile() string {
	ctx, path := s.t.Context(), filepath.Join(s.t.TempDir(), "dump.rdb")
	var file bytes.Buffer
	w, err := NewWriter(&file, rdb.Common)
	if err != nil {
		s.t.Fatal(err)
	}
	err = errors.Join(s.each(ctx, w.Visitor(ctx)), w.Finish(ctx, func(k *keycopy.Key) error { return k.Refused }), w.Close())
	if err = errors.Join(err, os.WriteFile(path, file.Bytes(), 0o600)); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// importFile stores the keys of a file, and returns the size of the longest payload.
func (s server) importFile(path string) (longest int) {
	ctx := s.t.Context()
	d, err := Open(ctx, path)
	if err != nil {
		s.t.Fatal(err)
	}
	err = d.Each(ctx, Visitor{Key: func(k *keycopy.Key) error {
		if k.IsPayload() {
			longest = max(longest, len(k.Elements[0]))
		}
		return s.writer.Write(ctx, k)
	}})
	if err = errors.Join(err, s.writer.Flush(ctx), d.Close()); err != nil || len(s.refused)+len(s.lost) > 0 {
		s.t.Fatal(err, s.refused, s.lost)
	}
	return longest
}

// A stream may be large by its pending entries alone. As one payload, it would exceed the longest argument of the target.
func TestAStreamWithManyTrimmedJobs(t *testing.T) {
	short.Skip(t, short.Size)
	from, to := newServer(t), newServer(t)
	g := rdb.Group{Name: []byte("g"), Read: -1, Consumers: []rdb.Consumer{{Name: []byte("c")}}}
	for len(g.Pending) < 2*partBytes/41+1 { // each takes that many bytes
		g.Last.Time++
		g.Pending = append(g.Pending, rdb.Pending{ID: g.Last, Delivered: 1_700_000_000_000, Deliveries: 1})
	}
	state := rdb.StreamInfo{Last: g.Last, Added: g.Last.Time, Groups: []rdb.Group{g}}
	from.must("RESTORE", "s", 0, rdb.AppendStream(nil, &state, func(func(rdb.StreamEntry) bool) {}))
	if longest := to.importFile(from.exportFile()); longest > 0 {
		t.Errorf("the stream is one payload of %d bytes", longest)
	}
	if !slices.Equal(to.streamLines(false), from.streamLines(false)) {
		t.Errorf("the copy differs: %v", to.must("XINFO", "STREAM", "s"))
	}
}
