// Package memkey has the parts that the store's structures in memory share: the hash and the bucket of a key, ranges of keys, and a hash table.
//
// # Invariants
//
//   - Hash is the same for all tables and filters of a process, and differs between processes. It is never stored.
//   - If a key is before another one, its Bucket is not higher.
//
// A Table needs the lock of its owner.
package memkey
