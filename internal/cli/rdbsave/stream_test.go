package rdbsave

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// drawnGroup returns a group whose first consumers own most entries. One in released has no consumer.
func drawnGroup(random *rand.Rand, name string, consumers, pending, released int) rdb.Group {
	g := rdb.Group{Name: []byte(name), Last: rdb.StreamID{Time: uint64(pending)}, Read: -1}
	for i := range consumers {
		g.Consumers = append(g.Consumers, rdb.Consumer{Name: fmt.Appendf(nil, "c%06d", i), Seen: int64(i)})
	}
	for i := range pending {
		p := rdb.Pending{ID: rdb.StreamID{Time: uint64(i + 1)}, Consumer: random.IntN(1 + random.IntN(consumers)), Delivered: int64(i), Deliveries: 2}
		if i%released == released-1 {
			p.Consumer, p.Delivered = -1, 0
		}
		g.Pending = append(g.Pending, p)
	}
	return g
}

// pagesOf returns the pages of a cut with one stream, one for each part.
func pagesOf(groups []rdb.Group) (pages [][]byte) {
	var b parts.Builder
	b.Begin(parts.Stream, 0, 0)
	end := func(last bool) {
		pages = append(pages, parts.Key{Name: []byte("s"), Part: b.End(last)}.AppendItem(nil))
		b.Begin(parts.Stream, uint64(len(pages)), 0)
	}
	for _, g := range groups {
		head := &collection.Group{Name: g.Name, Last: collection.StreamID{Time: g.Last.Time}, Read: g.Read}
		b.Group(head)
		makeRoom := func() {
			if !b.Fits(0) {
				end(false)
				b.Group(head)
			}
		}
		for _, c := range g.Consumers {
			makeRoom()
			b.Consumer(&collection.Consumer{Name: c.Name, SeenAt: c.Seen})
		}
		for _, p := range g.Pending {
			e := collection.PendingEntry{ID: collection.StreamID{Time: p.ID.Time}, DeliveredAt: p.Delivered, Deliveries: p.Deliveries, Released: p.Consumer < 0}
			if !e.Released {
				e.Consumer = g.Consumers[p.Consumer].Name
			}
			makeRoom()
			b.Pending(&e)
		}
		if !b.Fits(0) {
			end(false)
		}
	}
	b.Counters(parts.Counters{})
	end(true)
	return pages
}

// save writes the file for some pages, and calls each before it reads one.
func save(t *testing.T, out io.Writer, pages [][]byte, memory int64, each func()) {
	f := &file{FileWriter: rdb.NewFileWriter(out, rdb.Common), memory: memory}
	err := f.addTablet(position{read: func(at parts.Cursor) ([]byte, parts.Cursor, error) {
		each()
		next := parts.Cursor{Part: at.Part + 1}
		if int(next.Part) == len(pages) {
			next.Section = parts.End
		}
		return pages[at.Part], next, nil
	}})
	if err != nil || f.Close() != nil {
		t.Fatal(err)
	}
}

// Redis must get each pending entry with its consumer, however many passes the save has needed.
func TestGroupsAreWrittenInPasses(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	nameless := drawnGroup(random, "d", 3, 50, 7)
	nameless.Consumers[0].Name = nil
	groups := []rdb.Group{
		drawnGroup(random, "", 0, 0, 1), drawnGroup(random, "a", 20, 9000, 100), drawnGroup(random, "b", 4500, 300, 1000),
		drawnGroup(random, "c", 1, 5000, 9000), nameless,
	}
	noEntries := slices.Values([]rdb.StreamEntry{})
	want, pages := rdb.AppendStream(nil, rdb.StreamInfo{Groups: groups}.Plain(), noEntries), pagesOf(groups)
	for _, memory := range []int64{32 << 10, 128 << 10, 64 << 20} {
		var out bytes.Buffer
		save(t, &out, pages, memory, func() {})
		f, err := rdb.OpenFile(&out)
		if err == nil {
			_, err = f.Next()
		}
		var got []byte
		if err == nil {
			err = f.Value(rdb.Parts{Stream: func(s *rdb.StreamInfo) bool { got = rdb.AppendStream(nil, s, noEntries); return true }})
		}
		if _, end := f.Next(); err != nil || end != io.EOF || !bytes.Equal(got, want) {
			t.Errorf("with %d bytes of memory, the file has other groups: %v, %v", memory, err, end)
		}
	}
}

// A save must not make the kernel kill the node of a queue whose consumers acknowledge nothing.
func TestPendingEntriesTakeBoundedMemory(t *testing.T) {
	const memory, pending, forPages = 1 << 20, 200_000, 2 << 20
	pages := pagesOf([]rdb.Group{drawnGroup(rand.New(rand.NewPCG(1, 2)), "g", 30, pending, pending)})
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before, most, reads := heap(), int64(0), 0
	save(t, io.Discard, pages, memory, func() {
		if reads++; reads%25 == 0 {
			most = max(most, heap()-before)
		}
	})
	if most > memory+forPages {
		t.Errorf("the save has held %d bytes", most)
	}
}
