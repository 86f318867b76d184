// Package standby keeps a server ready to take the place of a cluster: the target of `quord standby follow` and `quord restore --follow`.
//
// Package archive replays the source's changes in a private store, and passes each new state to a Target. The Target copies the keys,
// libraries and indexes with a migrate.Mirror, to Quord or Redis. A cluster of Quord also gets the keyspaces and users, if the user asks
// for them, and a record for its status (admin.Standby).
//
// Follow and Promotion run the protocol of package promotion. This package gives it the connections, the archive and the keys.
//
// # Invariants
//
//   - Whatever the server refuses is logged at once, tried again, and returned by Finish if it is still missing then.
//   - Only keys, libraries, indexes, keyspaces and users that were copied from this source are deleted, unless Options.DeleteSurplus is set.
//   - A server that programs may have used is never written without Options.Replace.
//
// # Concurrency
//
// One goroutine uses a Target. A follower or a promotion has a second one for its heartbeats, with a connection of its own.
package standby
