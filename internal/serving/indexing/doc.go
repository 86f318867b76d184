// Package indexing keeps the shards of a node's replicas up to date, and gives each search the shard at the state that it reads.
//
// Tablets replicate only the definitions of the indexes. Every replica, leader or not, derives its shards from its keys, in memory. So a
// failover builds nothing, and nothing that a shard does can make replicas diverge.
//
// # Rounds
//
// When a replica has applied entries, the keys that they have changed are pending. A round takes the pending keys together with a
// snapshot of the store, and indexes them on another goroutine. Afterwards the shards show exactly that snapshot. A search joins the next
// round and reads its snapshot, so it sees every write that was applied when it was confirmed. If nothing is pending, it needs no round.
//
// An index may also lack whole slots: all of them after its creation or a restart, and some if too many keys were pending. A walk through
// the store indexes these slots, one step in each round. Searches of that index wait meanwhile, and tell their nodes of the progress.
//
// After a split, the next round of the old replica divides its shards, so the new replica needs no walk.
//
// # Invariants
//
//   - A key whose record differs from what a shard has is pending, is in the running round, or lies in a slot that the index lacks.
//   - A search gets a shard only if none of this holds for any key at its snapshot. So no result is partial.
//   - A replica has one round at a time, and only that round uses its shards. Searches use immutable views.
//   - Indexing ignores the time. A search leaves out what has expired.
//
// The files: service has the events and the order of rounds; replica the pending keys of one replica, and index its indexes; round the
// work on the other goroutine; walk the way through missing slots; split the division of shards; search the searches that wait; memory the
// bound of the shards; report the state for operators.
//
// Concurrency: Only the worker calls a Service. The lane that applies a replica's entries calls Replica.Note. The package is pure.
package indexing
