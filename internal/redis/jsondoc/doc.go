// Package jsondoc stores a JSON document so that a command costs only the part that it touches.
//
// A short value is its canonical text (package jsontext). So a short document is one record, like a string, and reading it is a copy.
// A long value is spread over pieces of about 1 KiB, and its parent holds a reference in its place. Its children are again texts or
// references:
//
//   - An array is a sequence: a B+ tree that finds an element by its index (sequence.go).
//   - A string is a sequence of fragments of its text.
//   - An object is a hash table that finds a member in one piece. Serial numbers keep the order of the members (table.go).
//
// Pieces are elements of the key, like those of package longstring, and each is found by a point read. The trees of package pages
// do not fit: they count and store each element by itself, and an array of numbers would take many times its text.
//
// A change returns the new Value, which the caller puts in the place of the old one. So it rewrites one piece for each long value
// on its way from the root. A Document keeps all changes in memory until Save: a command that fails has nothing to undo.
//
// # Invariants
//
//   - A text has at most maxText bytes, and no reference within it. A reference stands for more than half as many.
//   - Each piece belongs to one reference. A change consumes its Value: the caller must not use the old one again.
//   - The stored bytes and the counted work follow from the operations alone.
//   - An operation that misses a piece goes on as if it were empty, and Err reports the damage. A Replica learns of it at once.
//
// # Format
//
// Numbers are uvarints unless a size is given, and a blob has its length before it.
//
//	record      0, the root as a text; or:
//	            stored size of all pieces, number of pieces, highest number in use, the root as a reference
//	value       a text, or a reference
//	reference   0x00, kind (1 byte), size of the text, length (children, or bytes of a string), and then
//	            for a sequence: number of its root, count of its items, height
//	            for a table: its number, buckets, weight, latest serial number
//	piece key   a number (44 bits), and the index of a bucket or 0 (20 bits); big endian
//	run         blobs: at height 0 values or fragments, above it the number and the count of items of each child
//	bucket      0x00, and for each member: serial number, name (blob, a text), value (blob)
//
// The record begins like that of a large collection, so collection.ElementBytes and collection.Copy apply to it.
//
// The package is pure. One goroutine uses a Document, for one command.
package jsondoc
