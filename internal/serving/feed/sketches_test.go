package feed_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/replica/statemachine"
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

// Each round of a copy replaces the header of a sketch. The history of the target gets only that, even for a large sketch.
func TestANewHeaderIsRecordedAsSent(t *testing.T) {
	s, replayed := newSource(t, slot.All), mirror.New(slot.All)
	s.do("cms.initbydim c 90000000 3")
	s.do("cms.incrby c a 1 b 2")
	s.replay(replayed)
	header := (&sketch.CountMinShape{Width: 90000000, Depth: 3, Count: 7}).AppendHeader(nil)
	s.apply(statemachine.Write, request.NewCommand([]byte("cms.loadchunk"), []byte("c"), []byte("-1"), header))
	got := s.replay(replayed)
	if d := s.difference(replayed); d != "" || len(got) != 1 || !strings.HasPrefix(got[0], "CMS.LOADCHUNK c -1 ") {
		t.Errorf("a new header is recorded as %.40q. %s", got, d)
	}
}
