// Package standby keeps a server ready to take the place of a cluster: the target of `quord standby follow` and `quord restore --follow`.
//
// Package archive replays the source's changes in a private store, and passes each new state to a Target. The Target copies the keys,
// libraries and indexes with a migrate.Mirror, to Quord or Redis. A cluster of Quord also gets the keyspaces and users, if the user asks
// for them, and a record for its status (admin.Standby).
//
// Follow gives a cluster the role of a standby (package role), and is its follower. Promote ends that role. It asks a running follower to do
// so, because that one has the source's keys already. Without an answer, it follows the archive itself, unless the user forces it to
// take the cluster as it is.
//
// # Invariants
//
//   - Whatever the server refuses is logged at once, tried again, and returned by Finish if it is still missing then.
//   - Only keys, libraries, indexes, keyspaces and users that were copied from this source are deleted, unless Options.DeleteSurplus is set.
//   - A server that programs may have used is never written without Options.Replace.
//   - A follower records each moment before it copies its changes. It copies no earlier one at its start, unless the user forces that.
//   - The first tablet becomes writable only by a command of the latest attempt, after its last write. A new attempt needs all tablets. So
//     once a tablet is promoted, the keys are final, and anybody may promote the other tablets.
//
// # Concurrency
//
// One goroutine uses a Target. A follower has a second one, which listens for Promote on a connection of its own.
// A promotion that reads the archive has one that keeps followers away (takeover.go).
package standby
