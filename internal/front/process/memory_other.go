//go:build !linux

package process

// Resident returns an approximation of the process's resident set size in bytes. The peak is unknown: 0.
func Resident() (now, peak uint64) { return HeapMapped(), 0 }

func SystemMemory() uint64 { return 0 }
