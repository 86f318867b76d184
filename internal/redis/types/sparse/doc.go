// Package sparse stores the values of package sketch, and has all that their four types share. The invariants of package eval hold.
// As in Redis, the commands of these types send no keyspace events.
//
// # Formats
//
// The bytes of a sketch are stored in pieces, so a command reads and writes only those that its items touch. Integers are uvarint
// unless a size is given:
//
//	value of the record   bytes of the sketch, number of stored pieces, header (see package sketch)
//	key of an element     number of the piece (4 bytes, big endian)
//	value of an element   the first bytes of the piece: 1 to PieceSize
//
// The value of the record begins like that of a large collection, so collection.ElementBytes and collection.Copy apply to it. Bytes that
// no element holds are zeros. They count as used memory nevertheless, because few items spread over all pieces.
//
// In a backup, the first text of the first part is the header. Each further text is the key of an element, followed by its value.
package sparse
