// Package process tells how much memory and processor time this process uses.
//
// Concurrency: Any goroutine may call the functions.
package process

import "runtime/metrics"

// GoMemory returns a metric of package runtime/metrics, in bytes.
func GoMemory(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// HeapMapped returns the memory that Go has obtained from the system and not returned. It approximates the resident set
// size on systems that do not report it.
func HeapMapped() uint64 {
	return GoMemory("/memory/classes/total:bytes") - GoMemory("/memory/classes/heap/released:bytes")
}
