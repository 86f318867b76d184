package store

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

// Two new keys of one bucket wait unsorted, and one is deleted. If the bucket went with it, scans and checkpoints would lose the other.
func TestAForgottenKeyLeavesItsNeighbour(t *testing.T) {
	WithoutResidents(t)
	s, write := openForDeletions(t)
	write(kv.Op{Kind: kv.Set, Key: []byte("aaa1"), Value: []byte("v"), New: true}, kv.Op{Kind: kv.Set, Key: []byte("aaa2"), Value: []byte("v"), New: true})
	write(kv.Op{Kind: kv.Delete, Key: []byte("aaa1")})
	if n := (*s.memtables.Load())[0].len(); n != 1 {
		t.Fatalf("the memtable has %d keys, want only the neighbour", n)
	}
	if key, _, _ := (&overlay{tables: *s.memtables.Load(), number: now}).between(ascending, nil, nil).next(); key != "aaa2" {
		t.Errorf("a scan misses the neighbour, and finds %q", key)
	}
	if err := s.checkpointNow(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Get([]byte("aaa2")); err != nil {
		t.Errorf("a checkpoint misses the neighbour: %v", err)
	}
}

// Short-lived keys come and go among many that wait for their buckets. No key is lost, and no empty bucket is left for scans to visit.
func TestForgottenKeysLeaveNoBucketsBehind(t *testing.T) {
	WithoutResidents(t)
	s, write := openForDeletions(t)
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
	c := (&overlay{tables: *s.memtables.Load(), number: now}).between(ascending, []byte("a"), []byte("b"))
	for k, _, ok := c.next(); ok; k, _, ok = c.next() {
		got = append(got, k)
	}
	if !slices.Equal(got, want) {
		t.Errorf("a scan misses a waiting key, or finds a deleted one: %q", got)
	}
	(*s.memtables.Load())[0].used.each(bucketOf("a"), bucketOf("b"), func(id uint32) {
		if id != bucketOf(key(1, 0)) {
			t.Errorf("the empty bucket %x is left", id)
		}
	})
}

// The scrub of a busy store reads the keys in Pebble with their latest values, and does not sort the new keys of the memtable.
func TestScanOldSortsNothing(t *testing.T) {
	WithoutResidents(t)
	s, write := openForDeletions(t)
	set := func(key, value string) kv.Op { return kv.Op{Kind: kv.Set, Key: []byte(key), Value: []byte(value)} }
	write(set("aaa", "old"), set("bbb", "old"), set("ccc", "old"), set("ddd", "old"), set("fff", "old"))
	if err := s.checkpointNow(); err != nil {
		t.Fatal(err)
	}
	write(kv.Op{Kind: kv.DeleteRange, Key: []byte("d"), Value: []byte("e")}, kv.Op{Kind: kv.Delete, Key: []byte("ccc")})
	write(set("bbb", "new"), set("eee", "new"))
	wantScan := func(want string) {
		t.Helper()
		got := ""
		err := s.ScanOld(nil, nil, func(key, value []byte) bool {
			got += fmt.Sprintf("%s=%s ", key, value)
			return true
		})
		if err != nil || got != want {
			t.Errorf("the scan gives %q and %v, want %q", got, err, want)
		}
	}
	wantScan("aaa=old bbb=new fff=old ")
	if shard := (*s.memtables.Load())[0].shard(bucketOf("eee")); shard.waiting(bucketOf("eee")) == 0 {
		t.Error("the scan has sorted the new keys")
	}
	s.activity.since = s.activity.since.Add(-calmAfter)
	wantScan("aaa=old bbb=new eee=new fff=old ")
}
