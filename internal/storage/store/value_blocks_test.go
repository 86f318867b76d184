package store

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/quorddb/quord/internal/storage/kv"
)

// A compaction would hold blocks of old values in memory, many times their size. A slow follower or a backup keeps such values.
func TestOldValuesGetNoBlocksOfTheirOwn(t *testing.T) {
	s, write := openForDeletions(t)
	for range 2 {
		var ops []kv.Op
		for i := range 100 {
			ops = append(ops, kv.Op{Kind: kv.Set, Key: fmt.Append(nil, "key", i), Value: make([]byte, 1000)})
		}
		write(ops...)
		if err := s.checkpointAside(); err != nil {
			t.Fatal(err)
		}
		defer s.db.NewSnapshot().Close()
	}
	if err := s.CompactAll(t.Context()); err != nil {
		t.Fatal(err)
	}
	levels, err := s.db.SSTables(pebble.WithProperties())
	if err != nil {
		t.Fatal(err)
	}
	var entries, blocks uint64
	for _, tables := range levels {
		for _, table := range tables {
			entries, blocks = entries+table.Properties.NumEntries, blocks+table.Properties.NumValueBlocks
		}
	}
	if entries < 200 || blocks > 0 {
		t.Errorf("the tables have %d entries, and %d blocks of values", entries, blocks)
	}
}
