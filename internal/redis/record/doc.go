// Package record defines the format of keys and values in the store.
//
// # Stored keys
//
// The first byte of a stored key names its Area and its Database. The slot follows, so the part of each area and database
// that belongs to a tablet is one range. Integers are big endian:
//
//	0x80 + database  slot (2 bytes)  hash (8, XXH3-64 of the key)  key               Head: the record of a key
//	0x90 + database  slot (2)  number of the collection (uvarint)  key of the element   Element of a large collection
//	0xa0 + database  slot (2)  time (8, milliseconds since 1970)  key                Expiry: the key expires at this time, or later
//	0xb0 + database  slot (2)  first 8 bits of a hash (1)                             Deletion: the latest one of such a key
//	0xc0 + database  slot (2)  hash (8)  key                                          Stray: the key's elements are in another slot
//
// Heads are ordered by a hash, so a SCAN cursor needs no state on the server. Expiries and marks of strays have no value.
//
// # Records
//
// The value of a head is a Record:
//
//	kind (1 byte; plus 128, since format 7: its entry in the expiry index is early)
//	flags (1 byte; bit 0: has an expiry, bit 1: has elements, bit 2: has parts that expire,
//	      bit 3: its elements are being moved, bit 4, since format 2: a restore has not finished it,
//	      bit 5, since format 3: has a version for WATCH, bit 6, since format 3: has a Moment,
//	      bit 7, since format 4: has a ChangeID of its own)
//	version (8 bytes: the log position of the write)
//	expiry (8 bytes, milliseconds since 1970 of tablet time; only with the flag)
//	earliest expiry of a part (8), only with the flag
//	slot (2) and number (uvarint) of the elements, only with the flag
//	the slot to which they are being moved (2), and the key of the next one (size as uvarint, bytes), only with the flag
//	the number of parts that the restore has stored (uvarint), only with the flag
//	the version for WATCH (8), only with the flag
//	the moves of keys before the write, and its position if that is not the version, or 0 (uvarint each), only with the flag
//	the ChangeID (uvarint), only with the flag
//	the milliseconds by which the entry is early (uvarint), only with the flag
//	value  CRC32C (4 bytes) of the stored key and all of the record before it
//
// The value of a deletion is its log position (8 bytes), with CRC32C (4) of the stored key and the value. It stands for the
// version of keys that do not exist.
//
// The value of an element belongs to its collection. CRC32C (4) of the stored key and the value follows it.
//
// A record with a wrong checksum is never served. The package is pure and does not copy values.
package record
