package main

import "testing"

// Redis could not load a sketch of Quord. A save fails rather than lack it, and leaves the earlier file.
func TestSaveNamesASketch(t *testing.T) {
	f := newFixture(t)
	n := f.start(redisServer)
	f.want("OK", "SET k v; SAVE")
	before := f.read("dump.rdb")
	f.want(`ERR save dump.rdb: key "visits": a file of Redis cannot hold a count-min sketch`, "CMS.INITBYDIM visits 9 2; SAVE")
	if f.read("dump.rdb") != before {
		t.Error("the earlier file has changed")
	}
	f.stop(n)
}
