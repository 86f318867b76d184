package feed_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/sim/mirror"
)

// A replay of the feed, and a backup, give the definitions that the tablet has.
func TestIndexesAreRecorded(t *testing.T) {
	s, replayed := newSource(t, slot.All), mirror.New(slot.All)
	for _, c := range [][2]string{
		{"_index ft.create a schema t text", "FT.CREATE a schema t text"},
		{"_index ft.create a schema n numeric", ""},
		{"_index ft.create b schema t tag", "FT.CREATE b schema t tag"},
		{"_index ft.aliasadd live a", "FT.ALIASADD live a"},
		{"_index ft.alter live schema add n numeric", "FT.ALTER a schema add n numeric"},
		{"_index ft.aliasupdate live b", "FT.ALIASDEL live; FT.ALIASADD live b"},
		{"_index ft.dropindex live", "FT.DROPINDEX b"},
		{"_dropindexes", "FT.DROPINDEX a"},
		{"_index ft.create c schema t tag", "FT.CREATE c schema t tag"},
		{"_clearall", "FLUSHALL"},
	} {
		s.do(c[0])
		if got := strings.Join(s.replay(replayed), "; "); got != c[1] {
			t.Errorf("%s is recorded as %q, want %q", c[0], got, c[1])
		}
		items, _, err := s.Applier.Freeze().Page(s.Store, parts.Cursor{}, nil)
		must(t, err)
		restored := mirror.New(slot.All)
		must(t, restored.Load(items, nil))
		must(t, s.Compare(restored))
		must(t, s.Compare(replayed))
		if none := c[0] == "_dropindexes" || c[0] == "_clearall"; none != (len(items) == 0) {
			t.Errorf("after %s a backup has %q", c[0], items)
		}
	}
	s.do("_index ft.create d schema t tag")
	if reply, err := s.read([]byte("other:*")); err != nil || len(reply.Transactions) != 1 || s.Compare(replayed) == nil {
		t.Errorf("with MATCH the feed has %+v, %v; or a missing index goes unnoticed", reply, err)
	}
}
