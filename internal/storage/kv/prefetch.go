package kv

// Prefetcher is a Reader that looks up several keys faster if it is told of them together.
type Prefetcher interface {
	// Prefetch moves what a Get of each key needs from memory into the processor's cache. It does not read the disk, does not keep the
	// keys, and has no effect but on speed. It ignores the keys after the first MaxPrefetch.
	Prefetch(keys [][]byte)
}

// MaxPrefetch is the number of keys that are worth prefetching together. More would displace each other in the processor's first cache.
const MaxPrefetch = 32

// Prefetch implements Prefetcher.
func (v *View) Prefetch(keys [][]byte) {
	if p, ok := v.Store.(Prefetcher); ok {
		p.Prefetch(keys)
	}
}
