// Package valuecache is the store's cache of state values in memory, in front of Pebble. A hit costs a hash and a short lock, and no
// allocation. The package does not read Pebble itself.
//
// # Invariants
//
// The cache must not return a value older than one that was visible before the read began. So it holds the value that Pebble has for a
// key, or will have when the running checkpoint has committed. Of a plain value, it may hold only the length.
//
// Writer (one at a time: a checkpoint). Update replaces the value of each key that it writes, under the lock of its shard, and makes
// the version of the key's stripe odd. Then Pebble commits. Then End makes the versions even. A new value may show before the commit,
// because the memtables of the checkpoint already show it, and the store has noted before that Pebble may contain its Writes.
//
// Reader. After a miss, the reader remembers the version of the key's stripe (a Ticket) and reads from Pebble. It may insert the
// value only if that version is even and unchanged, which it checks under the lock of the shard. Then no Write to the
// stripe was running between the two checks, so Pebble still has this value. A Write that starts later finds the entry
// and replaces it.
//
// A checkpoint with DeleteRanges does the same with one version for all keys (ranges). HideRanges makes the version odd
// and then removes the entries in the ranges. If a reader checked the version before, the removal finds
// its entry; if it checks afterwards, the insertion is refused.
//
// Short pairs lie in a slab (slab.go), and each other one is a cacheEntry. A key is in at most one of the two.
//
// # Bounds
//
// Each shard has an equal share of the memory and evicts entries with the CLOCK algorithm. A new entry has no
// second chance until its first hit, so a scan of cold keys does not evict hot ones. A written value that is not in the
// cache is added only while there is room, so a client that writes millions of elements does not evict the values that
// others read. The cache does not keep a value longer than Longest alive. But while a reader holds such a value,
// other readers get the same copy.
package valuecache
