package feed_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/sim/mirror"
)

func TestABitmapIsRecordedWithoutItsZeros(t *testing.T) {
	s, replayed := newSource(t, slot.All), mirror.New(slot.All)
	for _, write := range []string{
		"setbit a 4294967295 0", "setbit a 401414245 1", "setrange a 204799 abc", "pexpire a 100000", "rpush b x", "copy a b replace",
		"move b 1", "rename a c", "setbit d 4000000 1", "bitop or c d d", "rename d e",
	} {
		before := s.State.History().Size()
		s.do(write)
		lines, size := s.replay(replayed), s.State.History().Size()-before
		if d := s.difference(replayed); d != "" || size > 500 || len(lines) == 0 {
			t.Errorf("%s is recorded in %d bytes as %q. %s", write, size, lines, d)
		}
	}
}

// backup returns the items of all keys.
func (s *source) backup() (all []byte) {
	for at := (parts.Cursor{}); at.Section != parts.End; {
		items, next, err := s.Applier.Freeze().Page(s.Store, at, nil)
		must(s.t, err)
		all, at = append(all, items...), next
	}
	return all
}

// A bitmap may store more than one record of the history holds. Its restore leaves no gap, also for a reader that begins with a
// backup from the middle of it. A command does not copy it.
func TestADenseBitmapLeavesNoGap(t *testing.T) {
	from := newSource(t, slot.All)
	from.do("setbit k 4294967295 1")
	from.do("setrange k 100000000 " + strings.Repeat("0123456", 200_000))
	var stores []request.Command
	for items := from.backup(); len(items) > 0; {
		item, rest, err := parts.Cut(items)
		must(t, err)
		k, err := item.Key()
		must(t, err)
		stores, items = append(stores, request.NewCommand([]byte("quord.store"), k.Name, []byte("0"), k.Part)), rest
	}
	for memory, visible := range map[uint64]string{1: ":1", 2: ":0"} {
		s, early, late := newSource(t, slot.All), mirror.New(slot.All), mirror.New(slot.All)
		s.Memory = memory
		want := func(reply string, commands ...request.Command) {
			t.Helper()
			for _, c := range commands {
				if got := string(s.apply(statemachine.Write, c)[0]); !strings.HasPrefix(got, reply) {
					t.Fatalf("with %d MiB, %.20q answers %q, want %s", memory, c.Args, got, reply)
				}
			}
		}
		want("-NOPART", stores[1])
		want(":0", line("setbit k 4294967295 1")) // another writer's key is not continued
		want("-NOPART", stores[1])
		want(":1", slices.Concat(stores[:3], stores[1:2])...)
		want("-NOPART", stores[4])
		want(visible, line("exists k"))
		s.replay(early)
		must(t, late.Load(s.backup(), nil))
		want(":1", stores[3:]...)
		if memory == 1 {
			want("-ERR the new bitmap would store more", line("copy k l"), line("move k 1"))
		}
		middle := s.cursor
		for _, reader := range []*mirror.Tablet{early, late} {
			s.cursor = middle
			s.replay(reader)
			must(t, from.Compare(reader))
		}
		must(t, from.Compare(s.Tablet))
	}
}
