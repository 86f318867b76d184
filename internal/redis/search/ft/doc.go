// Package ft implements FT.SEARCH, FT.AGGREGATE, FT.HYBRID, FT.INFO and FT.TAGVALS: their options, the part of the result that the leader
// of each tablet contributes, the merge of the parts at the client's node, and the replies.
//
//	client's node                      each leader
//	Parse                              Parse
//	SumCounts, if Call.NeedsCounts  <- Call.Counts
//	Call.Lacking, if Call.Paged     <- Call.Part, with the content of few rows
//	Call.Suffice, if Call.Pooled    <- Call.Part, without the rows that other tablets of the node beat
//	Call.Merge                      <- Call.Part
//	Result.Append or AppendNext
//
// # Invariants
//
//   - The reply does not depend on how the documents are divided into tablets, unless the approximate scan for HNSW misses a vector.
//     To that end, keys break ties between rows, and scores use the word counts of all tablets.
//   - A reply is complete, or there is an error. The text of every error is the whole error reply.
//   - A leader keeps no state between calls, and holds no lock. So its view of the store may end a call by a panic at any time.
//   - Expired documents are absent. A hash that may have an expired field is read from the store, and matched separately.
//   - Replies are encoded in RESP3. Their structure differs between the protocols, and the caller chooses it.
//
// # Formats
//
// The nodes of one search may have different versions. All five formats begin with a byte that holds formatNumber. Numbers are uvarints,
// and a blob has its length before it.
//
//	counts  documents, the sum of their lengths, the number of terms; for each in the order of the names: name (blob), documents
//	info    documents, failures, the lowest key of a failure (blob), its reason (blob), bytes in all, of words, of vectors
//	tags    the name of the field (blob); then its tags (blobs) up to the end, in any order
//	rows    matches, the number of columns, the name of each (blob); then rows up to the end, in any order
//	hybrid  the rows of SEARCH (blob), the rows of VSIM (blob)
//
//	row     key (blob), the length of the rest (4 bytes, big endian), distance of KNN (value), sort value (value), score (value),
//	        a value for each column; then up to the end further fields of a hash: name (blob), content (blob)
//	        outside of the Window, only the columns of a SORTBY of FT.AGGREGATE have a value, and no field follows
//	value   shard.Kind (1 byte); then for a number its IEEE 754 bits (8 bytes, big endian), and for a text a blob
//
// # Concurrency
//
// A Call never changes after Parse, so goroutines may share it, and they find it in Commands. A Result belongs to one goroutine at a time.
// The package is pure.
package ft
