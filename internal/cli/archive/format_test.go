package archive

import (
	"testing"

	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/redis/history"
)

// Every version restores the archives that an earlier one has written. This one comes from a node with two tablets.
func TestAnArchiveOfFormat1(t *testing.T) {
	c := &fakeCluster{t: t, dest: bucket.Dir("testdata/format-1")}
	c.expect(Moment{Before: &history.Position{Tablet: 8192, Index: 8}}, "0:a=1 0:b=2 0:idle=i 0:n=6 3:list=xy")
	c.expect(Moment{}, "0:b=2 0:idle=i 0:n=6 3:list=xy")
}
