//go:build !cgo

package store

// CacheInHeap reports whether Pebble's block cache and memtables are part of the Go heap.
const CacheInHeap = true
