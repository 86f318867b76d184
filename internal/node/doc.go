// Package node connects package core with the outside: it owns the data directory, the goroutines, the clocks and the
// sockets of a node. It makes no decisions itself.
//
// One task of a loop (package loop), the worker, owns the core. It repeats these steps: it takes all input (client requests, frames,
// connected and disconnected peers, function calls), lets its driver run a turn (package driver), and waits for the sync that the turn
// needs. It measures the times from which the schedule of the next sync follows.
// Then the worker sleeps until there is more input or the next tick.
// The readers of package peer receive frames, and the sessions of package server receive requests.
// Both only append to the worker's inbox. The inbox is bounded by backpressure: a reader waits while the inbox is full,
// and each session has only one batch in flight.
//
// Another goroutine watches the worker's waits for the disk, and takes the node out of the cluster while one hangs (stall.go).
//
// Published messages take another way: the sessions and the goroutines of package peer pass them to the publisher, which
// owns the pubsub.Hub. So a flood of messages does not delay the tablets, and a long turn does not delay messages.
//
// The data directory contains
//
//	node.key  the node's Ed25519 private key (PEM, PKCS #8), created once; it is the identity of the node
//	cluster-authority.pem  the certificates of the authorities, for `quord ca`; the node writes it from its registry
//	password.json  a slow hash of the password at the latest start, and the hashes of the cluster that it replaces (lastPassword)
//	store/    the store (package store): state, logs, boot counter, cluster, registry
//
// Open starts a node and returns when it is a member of its cluster and serves requests. Close transfers leadership,
// finishes running requests and stops. Leave moves all replicas to other nodes and ends the node.
//
// # Ownership
//
//   - The core belongs to the worker. Other goroutines send it events through bounded queues. They may call Core.TryRead
//     and the methods that only load or set an atomic value. Several lanes apply the entries of different tablets while
//     the worker waits for them; during a long script, one at a time calls Core.AnnounceBusy. Under diskWait.mu, watchDisk
//     may end requests in the core while the worker is inside the store, or waits for the sync of entries that it has
//     evaluated. In the latter wait, any goroutine may read the core's figures under that lock. While a worker that has only polls to
//     answer sleeps, a session may pass a write to the core under loan.mu (polls.go).
//   - The pubsub.Hub belongs to the publisher, which guards it with a lock.
//   - A session belongs to its task, and session.mu guards the fields that others use. One goroutine at a time writes to
//     its connection. A request belongs to the node from Submit to Ended.
//   - All sessions share hot.Keys through atomic values, and pipeline.Floors, pipeline.Verdicts and family.Detector under
//     their own locks.
//
// # Lock order
//
// A goroutine holds no lock during a callback, or a wait for the network or the disk. The exceptions are the store's
// applyMu, which orders the writes, the journal's fileMu, with which the syncer parks until its loop wakes it, and topologyCache.mu, so
// that one session asks the node for all. The comments of server, store, peer and loop give the order of their locks.
// All other locks are leaves, except these:
//
//   - loan.mu is held while the core takes one write. That includes its dry run, which may read the store, and the call of its Owner.
//   - publisher.mu is held while taking the locks of the transport's Send, so that frames keep their order.
//   - publisher.stamped is held while the server delivers a message, so that those of two leaders keep their order.
//   - Saver.mu in operator is held while taking Dump.mu in server.
//   - Seats.mu in input is held while taking Loop.mu.
//   - ahead.mu in input is held while taking session.mu, and the lock of the budget.
//   - RunningScripts.largeRead in statemachine, for a script that has allocated 4 MiB, is held while taking the locks of reads
//     in the store.
package node
