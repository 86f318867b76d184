package store

import (
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

// Two new keys of one bucket wait unsorted, and one is deleted. If the bucket went with it, scans and checkpoints would lose the other.
func TestAForgottenKeyLeavesItsNeighbour(t *testing.T) {
	s, write := openForDeletions(t)
	write(kv.Op{Kind: kv.Set, Key: []byte("aaa1"), Value: []byte("v"), New: true}, kv.Op{Kind: kv.Set, Key: []byte("aaa2"), Value: []byte("v"), New: true})
	write(kv.Op{Kind: kv.Delete, Key: []byte("aaa1")})
	if n := (*s.memtables.Load())[0].len(); n != 1 {
		t.Fatalf("the memtable has %d keys, want only the neighbour", n)
	}
	if key, _, _ := s.memtables.Load().between(ascending, nil, nil, now).next(); key != "aaa2" {
		t.Errorf("a scan misses the neighbour, and finds %q", key)
	}
	if err := s.checkpointNow(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Get([]byte("aaa2")); err != nil {
		t.Errorf("a checkpoint misses the neighbour: %v", err)
	}
}
