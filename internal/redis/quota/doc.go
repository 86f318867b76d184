// Package quota is the part of the limits of keyspaces that replicas have to agree on. Package limits is the rest.
//
// A key belongs to the most specific keyspace with a limit that holds it: that with the longest prefix, or else its database.
//
//   - A Tally is part of a tablet's state. It has the size of all keys with each prefix, by database. So a new prefix does not change
//     the numbers of another one, and a database needs none of its own. A tablet without such prefixes has no Tally.
//   - A new prefix counts only the changes at first. The leader adds what a census finds in a snapshot, with an Order in the log.
//     A split divides the numbers in the same way.
//   - Marks name some keyspaces. Those of a write tell which ones are full, and those of an eviction whose keys it may delete. The
//     leader puts them into the entry, so its effect does not depend on what a replica knows of the cluster.
//
// # Formats
//
// Numbers are uvarint, those of sizes varint. Texts have their length before them.
//
//	Marks   the keyspaces (slot.AppendKept), then the set of those that are marked
//	sizes   the set of the databases with a size, then for each its keys, those with an expiry, and its bytes
//	Tally   number of prefixes, and for each: the prefix, the log index since which it is counted, 1 if the count is
//	        complete, then for all slots and for their upper half: the set of cleared databases, and sizes
//	Found   number of prefixes, and for each: the prefix, that log index, and sizes
//	Order   the prefixes (slot.AppendKept), Found
//
// # Concurrency
//
// The package is pure. Marks are immutable. One goroutine at a time uses a Tally or a Found.
package quota
