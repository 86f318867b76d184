// Package rdb reads and writes single values in the serialisation format of Redis: the payloads of DUMP and RESTORE.
//
// It knows the values as plain Go data, and nothing about records, keys or commands.
//
//   - Parse checks a payload completely and returns a Value. Its methods then go through the elements one by one. They
//     allocate nothing for each element, so a large value is never held in memory a second time.
//   - AppendString, AppendList, AppendSet, AppendSortedSet, AppendHash and AppendStream append a payload. They take the
//     elements one by one as well.
//   - File reads a whole RDB file from a stream of bytes, and FileWriter writes one. file.go describes the format.
//
// # Versions
//
// The package writes version 10, that of Redis 7.0, and every later version of Redis and Valkey reads it. Only hashes
// with expiring fields need version 12, that of Redis 7.4, or in a file that of Valkey 9; see Dialect. Streams with idempotent
// producers or released entries need version 14, that of Redis 8.8.
//
// It reads the payloads of Redis 2.6 to 8.12 and Valkey 7.2 to 9.2, except the types in lacking.go, and modules other than JSON and Bloom
// filters. Of later versions, it reads the types up to 21. It also reads the payloads of Quord's own sketches.
//
// # Format
//
//	type (1 byte)  value  version (2 bytes, little endian)
//	CRC-64/Jones of everything before (8 bytes, little endian)
//
// A length takes 1, 2, 5 or 9 bytes; the two highest bits of the first byte tell which. If both are set, an integer or
// compressed text follows instead of a text (reader.go). The values of the types:
//
//	 0 string                text
//	 1 list, 2 set           count, texts
//	 3 sorted set            count; for each member: text, score as decimal text with its own length byte
//	 4 hash                  count; for each field: text, text
//	 5 sorted set            count; for each member: text, score as a double
//	 7 value of a module     module.go
//	10 list, 12 sorted set, 13 hash    a ziplist as text
//	11 set                   an intset as text
//	14 list                  count, ziplists as texts
//	16 hash, 17 sorted set, 20 set     a listpack as text
//	18 list                  count; for each node: 1 and an element as text, or 2 and a listpack as text
//	22 hash (Valkey)         count; for each field: text, text, expiry (8 bytes, -1 for none)
//	24 hash                  earliest expiry (8 bytes), count; for each field: 0 or 1 + time after the earliest expiry, text, text
//	25 hash                  earliest expiry (8 bytes), a listpack as text, with the expiry after each field and value
//	15, 19, 21, 26, 27 stream   stream.go
//	29 to 32 hash           template.go
//
// Ziplists, listpacks and intsets are compact sequences of texts and integers (ziplist.go, listpack.go, intset.go).
//
// # Limits
//
// Compressed text may be 88 times as long as its compressed form. So Parse takes a limit for the size of the value, and
// allocates no more than that. The package is pure.
package rdb
