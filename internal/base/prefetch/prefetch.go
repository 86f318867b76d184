// Package prefetch asks the processor to load memory into its cache, without waiting for it. A load that misses the cache takes as long
// as hundreds of instructions, and the processor can wait for many such loads at once.
//
// A call has no effect but on speed. It reads no memory in the sense of Go, so it needs no lock. On processors other than amd64 and
// arm64 it does nothing. The package is pure.
package prefetch

import "unsafe"

// line is the size of a cache line in bytes.
const line = 64

// Value prefetches *p.
func Value[T any](p *T) { memory(unsafe.Pointer(p), unsafe.Sizeof(*p)) }

// maxBytes bounds a prefetch of bytes. The processor follows a longer sequential read by itself.
const maxBytes = 32 * line

// Bytes prefetches the first 2 KiB of b.
func Bytes(b []byte) { memory(unsafe.Pointer(unsafe.SliceData(b)), uintptr(min(len(b), maxBytes))) }

// String prefetches the first 2 KiB of s.
func String(s string) { memory(unsafe.Pointer(unsafe.StringData(s)), uintptr(min(len(s), maxBytes))) }
