package kv

import "errors"

// ErrFetchFull is returned by the reads of a Fetch that has read as much as the caches are sure to keep, and for a value that they
// would not keep.
var ErrFetchFull = errors.New("kv: the fetch has read its share of the caches")

// Fetcher is a Reader whose lookups may wait for a disk, and that can wait for many of them at once. Its methods only fill caches, and have
// no effect but on speed. Any goroutine may call them.
type Fetcher interface {
	// Cold reports whether many recent lookups have waited for the disk. Otherwise a Fetch costs more than it saves.
	Cold() bool
	// Cached reports whether Get would answer from memory. value is then the result of Get, or nil if the key does not exist.
	Cached(key []byte) (value []byte, ok bool)
	// Fetch calls job for each i below jobs, on several goroutines at once, and returns after all calls. All jobs read the state of one
	// moment, and what they read stays in the caches for a while. A store that cannot be read calls no job.
	Fetch(jobs int, job func(state Reader, i int))
}

// ColdFetcher returns r as a Fetcher if it is one and is Cold, and otherwise nil. A View has the Fetcher of its Store.
func ColdFetcher(r Reader) Fetcher {
	if v, ok := r.(*View); ok {
		r = v.Store
	}
	if f, ok := r.(Fetcher); ok && f.Cold() {
		return f
	}
	return nil
}
