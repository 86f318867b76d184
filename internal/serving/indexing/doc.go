// Package indexing keeps a node's shards up to date, and gives each search a shard that matches the snapshot it reads. A shard is one
// replica's part of a search index, in memory.
//
// Tablets replicate only the index definitions. Every replica, leader or not, derives its shards from its keys. So a new leader normally
// has its shards already, and a shard cannot make replicas diverge.
//
// # Rounds
//
// A key is pending from the time an applied entry changes it until it is indexed. A round takes the pending keys and a snapshot of the
// store, and indexes the keys on another goroutine. Afterwards the shards match that snapshot. A search joins the next round and reads its
// snapshot, so it sees every write that was applied when the read was confirmed. If nothing is pending, it needs no round.
//
// An index may also lack whole slots: all of them after its creation or a restart, and some if too many keys were pending. A walk is a scan
// of the store that indexes these slots, one step in each round. Meanwhile searches of that index wait, and report the progress to the
// client's node.
//
// After a split, the next round of the old replica (the parent) divides its shards. So the new replica (the heir) need not build them
// again.
//
// # Invariants
//
//   - If a shard is out of date for a key, then the key is pending, is in the running round, or lies in a slot that the index lacks.
//   - A search gets a shard only if the shard is up to date for every key of the search's snapshot. So no result is partial.
//   - A replica runs one round at a time, and only that round uses its shards. Searches use immutable views.
//   - Indexing ignores the time. A search leaves out expired keys and fields.
//
// # Files
//
//	service.go  events, and the scheduling of rounds
//	replica.go  the pending keys of one replica
//	index.go    the indexes of one replica
//	round.go    the work on the other goroutine
//	walk.go     the scan of missing slots
//	split.go    the division of shards
//	alter.go    the searches during the build after FT.ALTER
//	search.go   waiting searches
//	memory.go   the memory limit
//	report.go   the state for operators
//
// Concurrency: Only the worker calls a Service. The lane that applies a replica's entries calls Replica.Note. The package is pure.
package indexing
