// Package core is one node as a value. It combines the node's membership (package membership), its Raft replicas and the
// router of requests.
//
// Events go in: client requests, frames from peers, connections that open and close, time. Effects come out: frames to
// send, writes to persist, finished requests, log events. A Core holds no goroutine, socket, clock or random source of
// its own, so production and the simulator run the same code.
//
// One goroutine, the worker in package node, owns a Core. It repeats this turn, where syncs is core.Syncs():
//
//	core.At(now); core.Submit, Receive, Tick, Membership ...         events go in
//	t := core.Turn()                                                 collect the effects
//	core.BeforeSync(send); apply t.Write                             send the frames that need no fsync
//	if syncs.Needed(): syncs.Begin(); start the fsync                unless one is under way
//	apply what core.Apply() returns, until it is nil                 committed entries, during the fsync; see Syncs.Anticipate
//	core.Applied(); core.BeforeSync(send)                            answer the requests that were applied
//	publish core.Published()                                         keyspace notifications, for example
//	wait for the fsync                                               further turns may run meanwhile (syncs.go)
//	syncs.Persisted(send)                                            send votes, acknowledgements and the like
//	again while core.HasWork() or syncs.Needed()
//
// Quord's own terms:
//
//	registry      the replicated list of members and settings
//	system group  the Raft group whose state is the registry
//	survey        a question to all members about the state of their tablets
//	tablet time   the clock by which the keys of a tablet expire
//	heavy write   a write that makes each replica read or write more than 512 KiB
//
// The files, by topic. Requests:
//
//	serve             requests of clients and of other nodes; those on tablets that this node leads
//	router            the connection to package router, which brings all others to their leaders
//	hosts             the connection to the other packages in serving/
//	transactions      the connection to the coordinator and the participant of transactions over several tablets
//	hints             the connection to package hints, which serves always-writable keys without a leader
//	receipts          signatures of replicas for the root of a ledger
//	changes           changed keys, for clients that wait for them or have them in a cache
//	events            keyspace notifications; caches does the same for clients with a cache
//	backups           the connection to package cut
//	deferred          reads from other nodes that were deferred to a later turn
//
// Tablets and replicas:
//
//	tablet_state      the states of a tablet; creating, opening and removing replicas
//	splits            the steps of a split; split is an operator's request for one, growth begins one without an operator
//	layout            changes of the keyspaces that are kept together in one slot
//	balance           moves replicas to the nodes where they belong according to the registry
//	absent            voters on nodes that have been down for long, and that no other node replaces
//	transfer          sending snapshots; incoming receives them, and bulk the large ones; pace leaves time to clients
//	repair            repair of damaged replicas
//	scrub             the background read that finds damage
//	restart           a tablet goes on with one replica after the loss of its majority
//	disk_space        behaviour when the disk fills up
//	stall             behaviour when the disk hangs
//	clocks            keeps tablet time close to the clocks of the replicas
//	ticks             the next tick of each Raft group; quiescent groups have none
//
// Members:
//
//	members           gives the events of the membership to the tablets, transfers, requests and surveys
//	system            the registry as a replicated state machine
//	remove            removal of a dead node, or its replacement by this one
//
// For operators: lookup finds the nodes of a key, policies describes the keyspaces, usage measures how much clients use each tablet, status and metrics report the
// node's state, ready tells when it can serve, survey asks all members about their tablets, advice names the next step after an
// outage.
//
// Invariants: The ring's answers are only hints. The replicas of a tablet are those in its descriptor. A request ends
// exactly once. Every queue and map has a bound, which is stated where entries are added.
//
// Concurrency: One goroutine uses a Core. Only TryRead, HasReplica, Slots, Policies, Replicas and Hints may be called from any goroutine.
package core
