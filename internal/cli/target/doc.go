// Package target holds the connections on which a restore, an import or a standby writes to a running server.
//
// All of these copies have one problem. A node may stall with a write, and apply it after the copy has repeated that write elsewhere, or
// has ended. A fence keeps such a late write from undoing a newer one:
//
//   - The writes of a job belong to an attempt (QUORD.ATTEMPT). A new attempt makes the cluster refuse the writes of the earlier ones.
//   - A mark (QUORD.FOLLOW) names the role that the cluster had when the copy began. The cluster refuses the copy after a promotion.
//   - Without an attempt, an unanswered write to Quord ends the copy.
//
// Quord is a connection to a cluster, for commands that may be repeated. After a failure it begins a new attempt at another member, and
// sends the command again. Redis stands for any deployment, Quord included, and is for commands that depend on the keys which the server
// has. It repeats no write: after a failure, the caller begins a new attempt and compares the keys again.
//
// A Cut is one moment of a cluster, which a backup or a save reads through a Quord.
//
// KindOf decides for all copies which errors may pass.
//
// Concurrency: one goroutine uses a Quord or a Redis.
package target
