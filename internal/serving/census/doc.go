// Package census describes the search indexes of the whole cluster for operators.
//
// A node tells of its shards in two ways. Its status carries a summary of at most a few hundred bytes, however many indexes there are.
// The health of the cluster follows from these. The figures of each index travel only when an operator asks: a census then asks all
// connected members, and adds up their reports. So a cluster sends no further message while nobody looks, and a tablet whose leader has
// just changed is not counted from a status that is a second old.
//
// # Formats
//
// Numbers are uvarints, and a name follows its length. A share of a shard is in thousandths. Later versions may add bytes at the end.
//
//	summary  empty without shards; otherwise their bytes, the limit, the shards that fit, those that are being built, the sum of their
//	         shares, and for unfit leaders and then followers: the number of indexes, the bytes that they need, the number of names, the names
//	report   the number of indexes; for each its name, documents, failures, counted slots, bytes, shards, those that are being built, the
//	         sum of their shares, unfit leaders, unfit followers, and the bytes that these need
//
// Concurrency: One goroutine uses a Census. The package is pure.
package census
