// Package scan finds the vectors that are nearest to a query. It builds no graph: it scans short codes of all vectors, and has the
// caller read only the few true vectors that the codes cannot rule out. The package is pure.
//
// # Codes
//
// A Set turns a vector into a code in three steps:
//  1. It normalizes the vector under Cosine, pads it with zeros to a multiple of 64 dimensions (the width), and rotates it (rotate.go).
//     The rotation keeps all distances, and makes the components about equally large.
//  2. It subtracts a mean of the earlier vectors (mean.go), since embeddings share a large part that says nothing about their order.
//  3. It rounds each component to a byte (quantize.go), and keeps the signs once more as bits.
//
// A vector takes 9/8 of the width and 20 bytes: 884 bytes for 768 dimensions. Codes are never stored or sent, so they have no format.
//
// # Searches
//
// The product of a code with the query's gives a lower and an upper bound of the distance (query.go). Nearest reads true vectors,
// lowest bound first, until no other can be as near. Within reads the vectors that can lie within the radius.
//
// Invariant: the bounds enclose Distance, and also Distance rounded to float32. So the results are those of comparing the query with
// every true vector. A vector or query that is too long for a code has infinite bounds: it costs time, but changes no result.
//
// A search with the sieve, a fast filter for HNSW fields, gives up that promise. It skips vectors if their signs make them very unlikely to
// be near, and assumes that rounding errors have random directions. It finds more than 99% of the nearest vectors. Which ones it misses
// depends on the order in which the vectors were added.
//
// The searches of several sets for one query can share their bounds (pool.go). The misses of the sieve then also depend on their order.
// Sets with similar vectors can also share their means, and so the codes of a query (shared_means.go).
//
// The two inner loops are in assembly for amd64 and arm64 (loops.go). The build tag purego selects plain Go, with the same results.
//
// # Concurrency
//
// One goroutine at a time may call the methods of a Set. Any number of goroutines may search its Views meanwhile, without locks,
// because a Set never changes memory that a View can reach.
package scan
