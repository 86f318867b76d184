// Package limits keeps the keys of each keyspace within its maxmemory, and evicts keys for those limits and for that of the cluster.
//
//   - Counting (counting.go). The leader of a tablet has it count the prefixes with limits (package quota). It reads the keys that
//     exist already on another goroutine, one tablet at a time.
//   - Totals (account.go). Each node reports what the tablets hold that it leads, with its status: once a second, and soon after that
//     has changed by its part of 1/16 of a limit. So every node knows the size of each keyspace.
//   - Room (Keeper.Full, Keeper.Delays). A keyspace beyond its limit is full if it cannot evict: the leader says so in each entry, and
//     its writes answer OOM. If it can, its writes wait while it is more than a quarter beyond.
//   - Eviction (evictor.go). A report also tells how cold the node's keys are. Each node frees as much of the excess as it has of the
//     coldest keys of the cluster (package eviction).
//
// # Invariants
//
//   - An eviction for a keyspace deletes none but its own keys. The entry names the keyspace, and each replica checks every key.
//   - No tablet counts twice, also while its leader changes.
//   - A node without limits stores nothing, reports nothing, and allocates nothing.
//
// # Format of a report
//
// Numbers are uvarint unless a size is given; a size is a quota.Size.
//
//	a hash of the keyspaces with limits (8 bytes)
//	the part for the cluster's maxmemory: size, and the ranks
//	the number of keyspaces, and for each: size, ranks, its growth (a size), the slots that are counted, their fingerprint (8 bytes),
//	hits, misses, evictions
//
// Ranks are their number, the highest one, and the distance of each further one to the one before.
//
// # Concurrency
//
// The package is pure. A Keeper belongs to the worker.
package limits
