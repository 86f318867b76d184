// Package bloom describes Bloom filters that grow: their sizes, the bits of an item, and the forms in which Redis exchanges them. It
// stores no bits; package types/bf does.
//
// A Filter consists of layers (Almeida et al., "Scalable Bloom Filters", 2007). An item is added to the last layer, and is looked for in
// all. When the last layer is full, a larger one follows with half its rate of false positives. So the rates of all layers add up to less
// than twice that of the first. The bits of an item follow from two hashes (Kirsch and Mitzenmacher, "Less Hashing, Same Performance", 2006).
//
// # Invariants
//
//   - The sizes and the bits are those of Redis 8, so a filter moves between the two and keeps its items.
//   - Every processor computes the same sizes: the logarithm is that of package elementary, and no product is added to anything.
//   - A Filter from this package has 1 to MaxLayers layers with at most MaxBytes together.
//
// # Formats
//
// The bytes of a filter are those of its layers, one after the other. Bit n of a layer is in its byte n/8, counted from the lowest bit.
//
// The header is the first reply of BF.SCANDUMP. Its numbers are little endian, with their sizes in bytes:
//
//	items (8)  number of layers (4)  options (4)  expansion (4)
//	for each layer: bytes (8)  bits (8)  items (8)  rate (8, IEEE 754)  bits for each item (8, IEEE 754)  hashes (4)  capacity (8)  power (1)
//
// The later replies are chunks of the bytes. No chunk spans two layers. The cursor of the header is 1, and that of a chunk is 1 more than the
// offset of its end.
//
// A payload of DUMP has the type MBbloom-- in version 4, and these items (see rdb.ModuleWriter). Version 2 added the options, and 4 the
// expansion:
//
//	items  number of layers  options  expansion
//	for each layer: capacity  rate (double)  hashes  bits for each item (double)  bits  power  its bytes (text)  items
//
// The package is pure.
package bloom
