// Package sketch describes the values that consist of a short header and an array of bytes: Bloom filters, cuckoo filters, count-min
// sketches and top-k lists. Its table of kinds has all that is needed to copy them. It stores no bytes; package types/sparse does.
//
// Only Bloom filters have the bytes of Redis (package bloom). The other kinds have their own hashes. So their headers and payloads
// differ from those of Redis on purpose, and each server refuses those of the other.
//
// # Invariants
//
//   - A sketch has at most MaxBytes, and never shrinks.
//   - Any bytes are valid, because clients can load them.
//   - Bytes that depend on each other lie in one chunk. So a copy that reads the chunks at different times has all earlier items.
//
// # Formats
//
// A header is the letter Q, a letter for the kind, and numbers of 8 bytes, little endian:
//
//	F  cuckoo filter     buckets of the first layer, bucket size, iterations, expansion, layers, items, deleted items
//	C  count-min sketch  width, depth, sum of all increments
//	T  top-k list        k, width, depth, decay (IEEE 754), room for names, state of the random generator
//
// The package of each type describes the bytes. Chunks and their cursors are like those of package bloom.
//
// A payload of DUMP is that of a module's type in version 1 (see rdb.ModuleWriter). Its texts are the header and each layer.
//
// The package is pure.
package sketch
