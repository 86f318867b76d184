// Package shard holds the part of one index that one replica has, in memory, and evaluates queries on it. It knows nothing of tablets,
// stores or replies.
//
// # Structure
//
// A Shard only appends. Each version of a document gets the next number, and the old number leaves the bit set of the live documents.
// Compact copies the live ones into a new shard.
//
//   - All TEXT fields share one dictionary, and each TAG field has its own. A word has a list of its occurrences (dictionary.go).
//   - Numbers, places on the earth, sort values and expiries are columns with a row for each value, which filters scan (column.go).
//   - Vectors are in sets of package scan. A search has its Host read the few true vectors that decide.
//
// Data of single documents has no pointers, so the garbage collector does not look at it.
//
// # Searches
//
// A Search evaluates a query on bit sets (match.go). Then it may score the matches (score.go), keep the nearest (distance.go), and choose
// the best (best.go). It reports its time and its memory to its Host, which ends it by a panic.
//
// # Invariants
//
//   - A result is complete: all words that begin with, end with, contain or resemble that of a query take part.
//   - Matches, scores and their order follow from the live documents and the Counts. Neither the order of the changes nor the division
//     of the documents into shards changes a bit of them. Only the sieve of HNSW may miss other vectors.
//   - A shard ignores the time. A Search leaves out the documents that are due at its time.
//
// # Concurrency
//
// One goroutine at a time may call the methods of a Shard. Meanwhile any number may search its Views, each with a Search of its own.
// A View has copies of the bit sets, and shares all that is only appended to. The lock of a dictionary is a leaf, and is held for one
// word at a time. The package is pure.
package shard
