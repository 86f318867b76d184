//go:build cgo

package store

/*
#include <stdlib.h>
#ifdef __GLIBC__
#include <malloc.h>
#endif

// Goroutines move between threads, and glibc gives each thread an arena whose free blocks no other arena can use. So the block cache
// would take about three times its size. A fixed threshold for mmap returns memtables and long values to the system when they are freed.
static void __attribute__((constructor)) quord_one_arena(void) {
#ifdef __GLIBC__
	mallopt(M_ARENA_MAX, 1);
	mallopt(M_MMAP_THRESHOLD, 512 << 10);
#endif
}
*/
import "C"

// CacheInHeap reports whether Pebble's block cache and memtables are part of the Go heap. With cgo, Pebble gets them from malloc.
const CacheInHeap = false
