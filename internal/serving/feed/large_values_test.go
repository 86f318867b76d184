package feed_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/sim/mirror"
)

// The copy of a large filter is recorded without its zeros, and a reader gets the same filter, across the ends of pieces and layers.
func TestALargeFilterIsRecordedInChunks(t *testing.T) {
	s, replayed := newSource(t, slot.All), mirror.New(slot.All)
	s.do("bf.reserve sparse 0.01 900000000")
	s.do("bf.reserve layers 0.01 70 expansion 30000")
	for i := range 200 {
		s.do(fmt.Sprint("bf.add sparse ", i))
		s.do(fmt.Sprint("bf.add layers ", i))
	}
	s.do("bf.loadchunk layers 1500200 " + strings.Repeat("x", 1500000))
	s.do("pexpire layers 100000")
	s.replay(replayed)
	for key, most := range map[string]int64{"sparse": 1 << 20, "layers": 2 << 20} {
		before := s.State.History().Size()
		s.do("copy " + key + " to replace")
		lines, size := s.replay(replayed), s.State.History().Size()-before
		if d := s.difference(replayed); d != "" || size > most || !strings.HasPrefix(lines[1], "BF.LOADCHUNK to 1 ") {
			t.Errorf("%s is recorded in %d bytes as %.40q. %s", key, size, lines[:2], d)
		}
	}
}

// The size of a stream does not tell that of its groups. A RENAME must neither copy them, nor leave a gap.
func TestAStreamWithLargeGroupsStaysARename(t *testing.T) {
	s, replayed := newSource(t, slot.All), mirror.New(slot.All)
	s.do("xgroup create a g 0 mkstream")
	s.do("rename a b")
	if lines := s.replay(replayed); !strings.HasPrefix(lines[len(lines)-1], "RESTORE b ") {
		t.Errorf("a small stream is recorded as %q", lines)
	}
	for i := range 50 {
		s.do(fmt.Sprint("xgroup createconsumer b g ", i, strings.Repeat("c", 50000)))
	}
	s.replay(replayed)
	s.do("rename b c")
	if lines, d := s.replay(replayed), s.difference(replayed); !slices.Equal(lines, []string{"RENAME b c"}) || d != "" {
		t.Errorf("a large one is recorded as %q. %s", lines, d)
	}
}
