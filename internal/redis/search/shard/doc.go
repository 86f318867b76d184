// Package shard holds one replica's part of one index in memory, and evaluates queries on it. It knows nothing of tablets, stores or
// replies.
//
// # Structure
//
// A Shard only appends. Each version of a document gets the next number, and the old number leaves the bit set of the live documents.
// Compact copies the live ones into a new shard. A new expiry makes no new version (expiry.go).
//
//   - All TEXT fields share one dictionary, and each TAG field has its own. A word has a list of its occurrences (dictionary.go).
//     It has a stem for each language of the documents in which it occurs (stems.go).
//   - Numbers, GEO points and sort values are columns with a row for each value, which filters scan (column.go).
//   - Vectors are held as short codes, in sets of package scan. A search has its Host read the few full vectors that it needs.
//
// The data of a document has no pointers, so the garbage collector does not scan it.
//
// # Searches
//
// A Search evaluates a query on bit sets (match.go). Then it may score the matches (score.go), keep the nearest (distance.go), and choose
// the best (best.go). It reports its time and its memory to its Host, which ends it by a panic.
//
// # Invariants
//
//   - A result is complete: a prefix, suffix, infix or fuzzy word expands to all words that fit it.
//   - Matches, scores and their order depend only on the live documents and the Counts, not on the order of the changes or on the
//     division into shards. The exception is the approximate scan for HNSW, which may miss different vectors.
//   - A shard ignores the time. A Search leaves out the documents that are due: their key or one of their fields may have expired.
//
// # Concurrency
//
// One goroutine at a time may call the methods of a Shard. Meanwhile any number may search its Views, each with a Search of its own.
// A View has copies of the bit sets, and shares the append-only data. The lock of a dictionary is held for one word at a time, and no other
// lock is taken under it. The package is pure.
package shard
