//go:build !linux

package server

// resident returns an approximation of the process's resident set size in bytes. The peak is unknown: 0.
func resident() (now, peak uint64) { return heapMapped(), 0 }

func systemMemory() uint64 { return 0 }
