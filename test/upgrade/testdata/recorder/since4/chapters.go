package main

import (
	"github.com/quorddb/quord/internal/redis/watch"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

const internalWrites4 = internalWrites3 + " _index _dropindexes _adoptindexes"

func withVersions(s *statemachine.State, c *statemachine.ReadContext) *statemachine.ReadContext {
	c.Removed, c.Swaps, c.Format = s.Removed, s.Swaps, s.Format()
	return c
}

func (wholeSource) Inspect(txn.Key, watch.Query) watch.Finding {
	panic("no recorded batch watches a key")
}

func (r *recorder) chaptersOfFormat4() {
	r.chaptersOfFormat3()

	r.token = r.readToken
	r.transactions()
	r.absentWatches()
	r.moves()
	r.deletions()
	r.token = nil

	r.enclosedReads()
	r.largeCreations()
	r.indexes()
	r.numbers()
	r.messages()
	r.payloads()
}
