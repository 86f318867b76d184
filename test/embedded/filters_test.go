package embedded

import (
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord"
)

// No server with the filters of Redis can be installed, so a client's expectations stand in for it, in both versions of the protocol.
func TestGoRedisUsesFilters(t *testing.T) {
	ctx := t.Context()
	node, err := quord.Open(ctx, quord.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	for _, protocol := range []int{2, 3} {
		c := redis.NewClient(&redis.Options{Addr: node.Addr(), Protocol: protocol})
		defer c.Close()
		check := func(what string, ok bool, cmd redis.Cmder) {
			t.Helper()
			if !ok || cmd.Err() != nil {
				t.Errorf("%s in RESP%d: %v", what, protocol, cmd)
			}
		}
		reserved := c.BFReserveExpansion(ctx, "f", 0.001, 2, 3)
		check("reserve", reserved.Val() == "OK", reserved)
		added := c.BFMAdd(ctx, "f", "a", "b", "a", "c")
		check("add", slices.Equal(added.Val(), []bool{true, true, false, true}), added)
		info := c.BFInfo(ctx, "f")
		check("info", info.Val() == redis.BFInfo{Capacity: 8, Size: 184, Filters: 2, ItemsInserted: 3, ExpansionRate: 3}, info)
		items := c.BFInfoItems(ctx, "f")
		check("one fact", items.Val().ItemsInserted == 3, items)
		inserted := c.BFInsert(ctx, "fixed", &redis.BFInsertOptions{Capacity: 10, Error: 0.01, NonScaling: true}, "a")
		check("insert", slices.Equal(inserted.Val(), []bool{true}), inserted)
		for chunk := c.BFScanDump(ctx, "f", 0); chunk.Val().Iter != 0; chunk = c.BFScanDump(ctx, "f", chunk.Val().Iter) {
			loaded := c.BFLoadChunk(ctx, "copy", chunk.Val().Iter, chunk.Val().Data)
			check("load", loaded.Val() == "OK", loaded)
		}
		found := c.BFMExists(ctx, "copy", "a", "c", "d")
		check("the copy", slices.Equal(found.Val(), []bool{true, true, false}), found)
		flushed := c.FlushDB(ctx)
		check("flush", true, flushed)
	}
}
