package memkey

import (
	"math/rand/v2"
	"testing"
)

// An entry that a removal cuts off from its home is a lost write. Few different hashes make long chains, also around the end of the table.
func TestHashTableKeepsItsEntries(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var table Table[int]
	var entries [100]*int
	hash := func(n int) uint64 { return ^(uint64(n%23) << 59) }
	for range 5000 {
		if n := random.IntN(len(entries)); entries[n] == nil {
			entries[n] = &n
			table.Add(hash(n), entries[n])
		} else {
			table.Remove(hash(n), entries[n])
			entries[n] = nil
		}
		for n, want := range entries {
			if got := table.Find(hash(n), func(e *int) bool { return *e == n }); got != want {
				t.Fatalf("the table has the entry %p for %d, want %p", got, n, want)
			}
		}
	}
}
