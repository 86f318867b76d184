// Package leaves keeps the short pairs that a store has written in memory, and overwrites them in place. For these pairs it is both the
// memtable and the cache: a pair lies in memory once, a Write changes it where a read has just found it, and a checkpoint walks the changed
// ones in order. FASTER updates in place like this (Chandramouli and others, SIGMOD 2018).
//
// It is made for keys whose bytes 3 to 6 are a hash. Their order is a hash order, so one array that is filled by linear probing and kept
// sorted is both a hash table and an ordered index. A leaf has such an array, and chunks with its pairs. A branch holds the leaves of the
// keys with the same first three bytes, and has one lock. Most branches have one leaf; a large leaf is split at its median.
//
// Timed keys (package residence) have their second in place of the hash. They lie close together, so their leaf is in effect a short sorted
// array. It is not split when it is full.
//
// A deletion is a version with a flag. The package knows no long values. The caller stores those beneath the table, and then removes the
// key here.
//
// # Invariants
//
//   - A key has at most one version, which is its latest value or its deletion.
//   - The floor is the last Write that the caller has on disk. No later version is evicted or shed.
//   - A key is fresh if nothing beneath the table has it, and no capture has seen it. Only a fresh key vanishes without a deletion, and only
//     after all changes of its Write were offered. Its branch remembers that Write.
//   - A Window shows the versions after its floor as they were at one Write. It gets a copy of such a version before that is overwritten or
//     removed, or the whole branch if that is cleared. Only then is the room of the version erased, and offered to the next one.
//   - Readers copy under the lock of the branch. No reference to a chunk leaves that lock.
//   - A client can choose keys with one hash, so the run of cells that a new key may join is bounded. Put refuses further keys.
//
// All memory is part of Go's heap, without a pointer for each pair.
//
// # Concurrency
//
// The caller serialises Put, Delete, Settle, Inspect, Remove, Open, Capture and Release, and calls Open and Capture only between two Writes.
// It serialises Sweep, Shed and Release too. Clear belongs to the first group, or to the second if it drops only versions up to the floor.
// Any number of goroutines may read. The lock of a Window is taken under that of a branch.
package leaves
