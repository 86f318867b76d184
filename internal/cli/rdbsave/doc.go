// Package rdbsave writes one moment of a cluster as an RDB file: for SYNC, and for SAVE and BGSAVE under `quord redis-server`.
//
// It asks for a cut as a backup does (package cut), and translates the parts of the keys (package parts). A cut has each key and each
// element once. So unlike an export, a save needs no second copy of the data to remove duplicates.
//
// An RDB file has the length of a value before its elements, and its version before all keys. Both are known only later, but the pages of
// a cut can be read again. So a value with several parts is read once to count it. The file begins in the version that most servers load,
// and begins again in a later one at the first field of a hash that expires. A client cannot begin again, so SYNC first makes the
// whole file only to measure it.
//
// Memory holds a few pages, and a bounded share of one consumer group (stream.go).
package rdbsave
