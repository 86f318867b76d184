package overlay

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// Two new keys of one bucket wait unsorted, and one is deleted. If the bucket went with it, scans and checkpoints would lose the other.
func TestAForgottenKeyLeavesItsNeighbour(t *testing.T) {
	o, write := newOverlay(nil)
	write(kv.Op{Kind: kv.Set, Key: []byte("aaa1"), Value: []byte("v"), New: true}, kv.Op{Kind: kv.Set, Key: []byte("aaa2"), Value: []byte("v"), New: true})
	write(kv.Op{Kind: kv.Delete, Key: []byte("aaa1")})
	if n := (*o.memtables.Load())[0].len(); n != 1 {
		t.Fatalf("the memtable has %d keys, want only the neighbour", n)
	}
	if key, _, _ := (&View{tables: *o.memtables.Load(), number: now}).Between(memkey.Ascending, nil, nil).Next(); key != "aaa2" {
		t.Errorf("a scan misses the neighbour, and finds %q", key)
	}
	if c := o.Capture(2); pairs(c.Changes()) != "aaa2=v " {
		t.Errorf("a checkpoint misses the neighbour: %q", pairs(c.Changes()))
	}
}

// Short-lived keys come and go among many that wait for their buckets. No key is lost, and no empty bucket is left for scans to visit.
func TestForgottenKeysLeaveNoBucketsBehind(t *testing.T) {
	o, write := newOverlay(nil)
	key := func(bucket, i int) []byte {
		return fmt.Appendf([]byte{'a', 0, byte(bucket * memtableShards)}, "%03d", i)
	} // all in one shard
	var want []string
	for i := range 32 {
		for bucket := range 3 {
			write(kv.Op{Kind: kv.Set, Key: key(bucket, i), Value: []byte("v"), New: true})
		}
		want = append(want, string(key(1, i)))
	}
	write(kv.Op{Kind: kv.Set, Key: key(1, 999), Value: []byte("v"), New: true})
	write(kv.Op{Kind: kv.Delete, Key: key(1, 999)})
	for i := range 32 {
		write(kv.Op{Kind: kv.Delete, Key: key(0, i)}, kv.Op{Kind: kv.Delete, Key: key(2, 31-i)})
	}
	write(kv.Op{Kind: kv.DeleteRange, Key: key(0, 0), Value: key(0, 999)})
	var got []string
	c := (&View{tables: *o.memtables.Load(), number: now}).Between(memkey.Ascending, []byte("a"), []byte("b"))
	for k, _, ok := c.Next(); ok; k, _, ok = c.Next() {
		got = append(got, k)
	}
	if !slices.Equal(got, want) {
		t.Errorf("a scan misses a waiting key, or finds a deleted one: %q", got)
	}
	(*o.memtables.Load())[0].used.each(memkey.Bucket("a"), memkey.Bucket("b"), func(id uint32) {
		if id != memkey.Bucket(key(1, 0)) {
			t.Errorf("the empty bucket %x is left", id)
		}
	})
}
