// Package longstring stores long strings in pieces, so that a command on a part of a string costs only that part.
//
// A short string is the value of its record. From format 2 on, a long string is a record of the kind record.String with elements.
// Integers are uvarint unless a size is given:
//
//	value of the record   stored size of all pieces, number of stored pieces, length of the string
//	key of an element     number of the piece (4 bytes, big endian)
//	value of an element   the first bytes of the piece: 1 to PieceSize
//
// The value of the record begins like that of a large collection, so collection.ElementBytes and collection.Copy apply to it. Bytes
// that no element holds are zeros, so a write far behind the end stores one piece.
//
// A string that is written as a whole gets pieces from Long bytes on: below that, one record is faster to read and to replace. A
// string of which a part is written gets pieces when it is longer than one. A long string of format 1 gets them at its next write.
//
// From format 6 on, the commands on bits extend a string up to 512 MiB, regardless of --max-value. A piece is deleted when a change leaves only
// zeros in it. A copy of more than MaxPlain bytes counts as working memory of its command, so that bound holds for every reader.
//
// # Concurrency
//
// The package is pure. One goroutine uses a String, for one command.
package longstring
