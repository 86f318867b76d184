// Package disks moves replicas away from disks that fill up, and names full and slow disks in the status.
//
// Each node describes its disk in its status. If one stays full, the leader of the system group surveys the tablets, chooses a replica and a
// node with room for it, and records that in the registry as a placement.Diversion. The tablet's leader then moves the replica like any
// other. So only one node judges measurements, and the placement still follows from the registry alone.
//
// Invariants:
//   - A diversion changes one target of one tablet, and keeps the number of its zones.
//   - The receiver still has room with this replica, and with all others that are on their way to it.
//   - A node gives up a further replica only when the last one has left it, or waits for a dead node. Copies that are on their way
//     to it are diverted at once.
//   - A tablet returns to a node that has given it up only if a full disk has no other way, and at most once in returnAgain under one
//     leader. Room alone brings nothing back: only the operator does (registry.SetWeight).
//
// Concurrency: One goroutine uses all types. The package is pure.
package disks
