//go:build amd64 || arm64

package prefetch

import "unsafe"

// memory prefetches the lines with the size bytes at p, and at least one. p may be nil.
//
//go:noescape
func memory(p unsafe.Pointer, size uintptr)
