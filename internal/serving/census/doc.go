// Package census describes the search indexes of the whole cluster for operators.
//
// A shard is one replica's part of an index. It is unfit if its node has dropped it for lack of memory. A node reports its shards in two
// ways:
//
//   - Its status carries a summary of at most a few hundred bytes, however many indexes there are. The cluster's health is derived from
//     the summaries, and a leader learns from them whether a node is ready to take over.
//   - When an operator asks, a census requests a report on each index from all connected members, and adds the reports up.
//
// So search adds no periodic message, and the counts of documents never come from a status that predates a change of leader.
//
// # Formats
//
// Numbers are uvarints, and a name is preceded by its length. Progress is the sum of the built fractions of all shards, in thousandths.
// Later versions may append bytes.
//
//	summary  empty without shards; otherwise bytes in use, the limit, shards that fit, shards being built, progress; then for unfit
//	         leaders and for unfit followers: the number of indexes, the bytes needed, the number of names, the names
//	report   the number of indexes; for each its name, documents, failures, counted slots, bytes, shards, shards being built,
//	         progress, unfit leaders, unfit followers, and the bytes that the unfit shards need
//
// Concurrency: One goroutine uses a Census. The package is pure.
package census
