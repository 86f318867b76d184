// Package collection contains the data structures behind hashes, sets, sorted sets, lists and streams.
//
// A small collection is a part of its key's record, so it costs one read and one write, like a string. A large one has
// elements with keys of their own in the store, and a small head in the record. An operation on one element touches a
// bounded number of elements, whatever the size. A collection becomes large when it exceeds maxPacked bytes or maxEntries
// entries, and stays large until it is empty.
//
// The types work on a Store: the data of one tablet while a command is evaluated. They are values for one command.
// Changes take effect with Save, which also deletes the key of an empty collection.
//
//	Map       byte strings to byte strings, in no particular order: hashes, sets
//	SortedSet members with scores, by member, by score and by rank
//	List      byte strings, by index
//	Stream    entries by ID, and consumer groups
//
// # Invariants
//
//   - Everything is deterministic: the same operations give the same stored bytes on every replica.
//   - Byte strings that are returned alias the store, and must not be modified. They are valid until the evaluation ends.
//
// # Formats
//
// The value of a small collection consists of the number of its entries (1 byte) and the entries (package-private type
// packed). The value of a large one begins with the size of its elements in bytes (uvarint); the rest is described at the
// types.
//
// The package is pure.
package collection
