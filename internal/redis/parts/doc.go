// Package parts defines the content of a backup: keys in parts of a bounded size, scripts, and the like.
//
// The content is logical: names, values, elements and expiries. It has no slots, versions or stored keys, so it does not depend on how
// a version of Quord stores its data. Every later version reads it. A new kind of content gets a new Kind or Type.
//
// # Formats
//
// Numbers are uvarints unless a size is given. A text has its length before it. The content is a sequence of items:
//
//	kind (1 byte)  body (text)
//
// The bodies:
//
//	1 Key       the client's number of the database (1 byte), the name (text), a part
//	2 Script    its source
//	3 Library   the source of a library of functions
//	4 Time      the tablet time at which the following keys were read, in milliseconds since 1970
//	5 Keyspace  its policies as JSON: prefix, db, together, read and w, as in admin.Keyspace; maxmemory and maxmemory_policy if it has them
//	6 Users     all users, as a file users.acl
//	7 Leaf      the id of a ledger (16 bytes), its prefix (text), a leaf (text; package ledger), its value. The first item of a ledger has
//	            an empty leaf
//	8 Indexes   the commands that define all indexes and their aliases: FT.CREATE, FT.ALTER and FT.ALIASADD. Each is the number of its
//	            words, and each word (text). Content without an index lacks this item
//
// The parts of a key are numbered from 0, and follow each other in this order. A part:
//
//	type (1 byte)  1 if it is the last one, else 0 (1 byte)  its number  expiry of the key (milliseconds since 1970; 0: never)  elements
//
// The elements reach to the end of the part:
//
//	1 string      the next bytes of the value, without a length
//	2 list        each element (text)
//	3 set         each member (text)
//	4 sorted set  each member (text) with its score (8 bytes, IEEE 754, big endian)
//	5 hash        each field (text) with its value (text) and its expiry
//	6 stream      'e' ID, number of fields and values, each of them (text)     an entry
//	              'g' name (text), last delivered ID, entries read (varint)    a group; the next 'c' and 'p' belong to it
//	              'c' name (text), last seen, last active (varint each)        a consumer
//	              'p' ID, consumer (text), delivered at (varint), deliveries   a pending entry
//	              'n' ID, deliveries, turn                                     a pending entry that is released
//	              'i' seconds, each, added, duplicates                         collection.Producers
//	              'm' producer (text), name (text), ID                         a message of a producer
//	              's' last ID, highest deleted ID, entries ever added          the end of the last part
//	7 JSON        the whole document as JSON (text), in a single part
//	8 Bloom       the header, and then pieces of the filter (text each); see package types/sparse
//	9 to 11       the same for a cuckoo filter, a count-min sketch and a top-k list
//
// The type 32, a bitmap, is a string whose parts leave out zeros. A part has the Weight, From and To of a Span, and then each run of bytes as
// its offset and a text.
//
// An ID consists of two numbers. A part of a stream repeats the group that it continues.
//
// The package is pure. Decoded values alias their input.
package parts
