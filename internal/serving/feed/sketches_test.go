package feed_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/sim/mirror"
)

// A reader gets the copies and merges of huge sketches without their zeros, and without needing their sources.
func TestLargeSketchesAreRecordedInChunks(t *testing.T) {
	s, replayed := newSource(t, slot.All), mirror.New(slot.All)
	for _, lines := range [][3]string{
		{"cf.reserve f 900000000 bucketsize 3", "cf.insert f items a b", "copy f g"},
		{"cms.initbydim c 90000000 3", "cms.incrby c a 1 b 2", "cms.merge c 2 c c"},
		{"topk.reserve l 2 90000000 3 0.9", "topk.add l a b c", "copy l m"},
	} {
		for _, line := range lines {
			s.do(line)
		}
		got := s.replay(replayed)
		if d := s.difference(replayed); d != "" || s.State.History().Size() > 1<<16 || !strings.Contains(got[3], ".LOADCHUNK ") {
			t.Errorf("%s is recorded as %.40q. %s", lines[2], got, d)
		}
	}
}
