// Package collection contains the data structures behind hashes, sets, sorted sets, lists and streams.
//
// A small collection is a part of its key's record, so it costs one read and one write, like a string. A large one has
// elements, and a small head in the record. An operation on one element touches a bounded number of elements, whatever the
// size. A collection becomes large when it exceeds maxPacked bytes or maxEntries entries, and stays large until it is empty.
//
// From format 2 on, a large collection is paged: its elements are in B+ trees (package pages), and the store has only their
// pages. In format 1 each element has a key of its own in the store, so reads of ranges step over deleted ones. A write converts
// such a collection if it is short enough (convert.go).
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
//   - Byte strings that are returned alias the store, and must not be modified. Those that are passed to a function are valid
//     during the call.
//   - A command that changes a collection calls Save or undoes its changes, because the head names the roots of the trees.
//
// # Formats
//
// The value of a small collection consists of the number of its entries (1 byte) and the entries (package-private type
// packed). The value of a large one begins with the size of its elements in bytes (uvarint); the rest is described at the
// types. That of a paged one has this before it, with numbers as uvarint:
//
//	0x80 0x00  length of the rest (1 byte)  number of the newest page  root and length of the tree main, and of the tree order
//
// The tree main holds the elements of a map, a hash or a stream, with the keys that these types describe. A paged list has
// elements without keys in it. A paged sorted set has its elements 'm' in main, and the elements 'o' in order, without this
// byte. The rest of the value of a paged list or sorted set is only its length.
//
// The package is pure.
package collection
