package main

import (
	"strings"
	"testing"
)

// Redis could not load a sketch of Quord. A save fails rather than lack it, and leaves the earlier file. INFO and the exit code tell.
func TestSaveNamesASketch(t *testing.T) {
	f := newFixture(t)
	n := f.start(redisServer)
	f.want("OK", "SET k v; SAVE")
	before := f.read("dump.rdb")
	f.want(`ERR save dump.rdb: key "visits": a file of Redis cannot hold a count-min sketch`, "CMS.INITBYDIM visits 9 2; SAVE")
	if f.read("dump.rdb") != before {
		t.Error("the earlier file has changed")
	}
	f.stopUnsaved(n)

	n = f.start(redisServer + "--save 0 1")
	f.await("a save point", func() bool { return strings.Contains(f.read(f.log), "a count-min sketch") })
	f.wantInfo("rdb_last_bgsave_status:err")
	f.want("1", "DEL visits")
	f.stop(n)
}
