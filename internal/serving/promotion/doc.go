// Package promotion is the protocol between a standby, its follower, and `quord standby promote`.
//
// Become gives a cluster the role of a standby (package role). Follow keeps it at the end of an archive. A Promotion ends the role. It asks
// a running follower to do so, because that one has the source's keys already. Without an answer, it follows the archive itself, unless the
// user forces it to take the cluster as it is. The two find each other by messages in the registry, which each repeats while it lives.
//
// The code is sequential, and waits through a Host. A Copier hides the archive and the keys. Package standby implements both for the
// command line, and the simulator implements them with coroutines and numbered keys.
//
// # Invariants
//
//   - The record in the registry (admin.Standby) belongs to the follower that has started last. A follower stores it within an attempt, and
//     reads it after the beginning of each such attempt. So it never replaces the record of a later follower.
//   - After a follower has begun an attempt for the keys, it stores the record before it writes a key. So an earlier follower may supersede
//     the attempt of a later one, but changes none of its keys.
//   - A follower records each moment before it copies its changes. It copies no earlier one at its start, unless the user forces that.
//   - The first tablet becomes writable only by a command of the latest attempt, after its last write. A new attempt needs all tablets. So
//     once a tablet is promoted, the keys are final, and anybody may promote the other tablets.
//
// The heartbeats only decide who does the work. None of the invariants depends on them.
//
// # Concurrency
//
// The package is pure. A follower listens for a promotion through Host.Beside, and shares its state with that listener. A promotion that
// reads the archive keeps followers away in the same way.
package promotion
