// Package core is one node as a value. It combines the node's membership (package membership), its Raft replicas and the
// router of requests.
//
// Events go in: client requests, frames from peers, connections that open and close, time. Effects come out: frames to
// send, writes to persist, finished requests, log events. A Core holds no goroutine, socket, clock or random source of
// its own, so production and the simulator run the same code.
//
// One goroutine, the worker in package node, owns a Core. It passes events to At, Receive, Tick and others. A
// driver.Driver then collects the effects with Turn, and carries them out in the order that keeps writes safe.
//
// Quord's own terms:
//
//	registry      the replicated list of members and settings
//	system group  the Raft group whose state is the registry
//	survey        a question to all members about the state of their tablets
//	tablet time   the clock by which the keys of a tablet expire
//	heavy write   a write that makes each replica read or write more than 512 KiB
//
// The files, by topic. core has the type and its configuration, turn the effects of a turn, syncs the turns that are on
// disk, and receive the frames from other nodes. Requests:
//
//	serve             requests of this node's clients; remote has those of other nodes
//	leader            the checks of reads and writes on tablets that this node leads
//	router            the connection to package router, which brings requests to their leaders
//	services          the list of the services in serving/, and the node as they see it
//	transactions      the connection to the coordinator and the participant of transactions over several tablets
//	hints             the connection to package hints, which serves always-writable keys without a leader
//	receipts          signatures of replicas for the root of a ledger
//	changes           changed keys, for clients that wait for them or have them in a cache
//	backups           the connection to package cut
//	deferred          reads from other nodes that were deferred to a later turn
//	fetch             reads that wait for their cold keys, and the warning of a disk that limits writes
//	stored            which replicas have a write on disk, for WAIT
//	session_token     the token with which a client's session changes its node
//	data_limit        maxmemory; command_memory is the memory of one command
//	long_scripts      tells the other members that a script keeps this node busy
//
// Tablets and replicas:
//
//	tablet_state      the states of a tablet; creating, opening and removing replicas
//	splits            the steps of a split; split is an operator's request for one, growth begins one without an operator
//	layout            gives each tablet the layout of the keys; package layouts changes it
//	families          the prefixes that the cluster learns; spanning remembers the commands that keep a tablet whole
//	tablets           how a node learns of new tablets; descriptor, how it learns of their replicas
//	format            the format of the cluster, and its raise
//	balance           moves replicas to the nodes where they belong according to the registry
//	transfer          sending snapshots; incoming receives them, and bulk the large ones; pace leaves time to clients; window fills the link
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
//
// For operators: policies holds those of the keyspaces, usage measures how much clients use each tablet, status and metrics report the
// node's state, survey describes its replicas to other members (package surveys). Package census describes the indexes of all nodes.
// serving tells whether clients should use the node, rate measures transfers, and footprint lists the queues for tests.
//
// Invariants: The ring's answers are only hints. The replicas of a tablet are those in its descriptor. A request ends
// exactly once. Every queue and map has a bound, which is stated where entries are added.
//
// Concurrency: One goroutine uses a Core. Only TryRead, HasReplica, Slots, Policies, Replicas, Hints and Notices may be called from any goroutine.
//
// # Where an event is handled
//
//   - a write at the leader: Core.serveWrite (leader.go). Then Group.Write (write.go) proposes it; Applier.Apply (applier.go) executes it when it is
//     committed.
//   - a write that may change nothing: Runs.Answer (serving/dryrun, dryrun.go). Then DryRun.Run (replica/statemachine, dry_run.go) evaluates it;
//     Group.Read (reads.go) confirms the leader.
//   - a follower's acknowledgement, for a write that wants more replicas than a majority: Core.handleRaft (receive.go). Then Writes.Release
//     (serving/acks, acks.go) sends the replies that have waited for it.
//   - a request for several tablets: Coordinator.Take (serving/coordinator, coordinator.go). Then batch.fetch (serving/coordinator, batch.go),
//     batch.prepare (serving/coordinator, commit.go); Applier.prepare (prepared.go) locks the keys.
//   - a write or a read of a locked key: Participant.Admit (serving/participant, writes.go), Group.awaitUnlock (locks.go). Then it goes on after
//     Applier.finish (prepared.go); Participant.decide (serving/participant, decision.go) ends old locks.
//   - a write that finds no leader, in an always-writable keyspace: job.advance (serving/hints, request.go). Then Hints.take (serving/hints,
//     stream.go) stores it; Hints.sendMerge (serving/hints, merge.go) sends it when the leader is back.
//   - a lease read: Reader.TryRead (serving/localread, reader.go), on the session's goroutine. Then Tablet.Publish (serving/localread, lease.go)
//     permits it as long as Group.Lease (lease.go) does; Group.Read (reads.go) renews the lease.
//   - a read of a hot key at the level stale: Keys.Read (serving/hot, keys.go), on the session's goroutine. Then Keys.fetch (serving/hot, fetch.go)
//     asks the leader for the next copy.
//   - a read at the level quorum: Reads.Start (serving/quorum, reads.go). Then Read.Decide (serving/quorum, read.go) chooses the replica that gives
//     the replies, or asks more replicas.
//   - a request from another node: Core.handleRequest (remote.go). Then Router.Redirect (serving/router, forward.go) forwards or refuses it, if this
//     node does not lead the tablet.
//   - a read of a large collection, from another node or without a lease: Core.serveRead (leader.go); Group.Read (reads.go) confirms the leader. Then
//     Reads.startLongReads (serving/longread, longread.go) gives it to another goroutine; LongRead.End (replica/tablet, long_read.go) answers it.
//   - a read of cold keys, from another node or without a lease: Core.fetchRemote (fetch.go), Core.fetchOwn (fetch.go). Then ColdKeys.Fetch
//     (replica/statemachine, cold_keys.go) runs on other goroutines, before Core.serveRead (leader.go).
//   - a search: Search.Run (serving/gather, gather.go) asks all leaders. Then Replica.Search (serving/indexing, search.go) lets it join the next
//     round of indexing; Replica.Note (serving/indexing, replica.go) has seen the keys that were changed.
//   - a long script: Core.AnnounceBusy (long_scripts.go). Then Group.NodeBusy (busy_leader.go) lets the followers wait.
//   - the response to a request: Router.HandleResponse (serving/router, request.go). Then Router.attemptFailed (request.go) decides where the request
//     is tried again.
//   - a snapshot chunk: Core.handleSnapshotChunk (incoming.go). Then IncomingSnapshot.Receive (snapshot.go) stores it, or bulks.write (bulk.go) if
//     the snapshot is large. Core.readChunk (transfer.go) reads and sends it.
//   - the data or a keyspace exceeds its maxmemory: Keeper.Evict (serving/limits, evictor.go). Then Pool.Take (redis/eviction, pool.go) chooses the
//     keys; Room.Evict (replica/tablet, eviction.go) proposes their deletion; Marks.Refusal (redis/quota, marks.go) refuses the writes of a full
//     keyspace.
//   - new targets of a tablet: Core.reconcile (balance.go). Then Group.Plan (plan.go) takes the next step of the membership change.
//   - a tablet becomes too large or too busy, or a node joins: Core.tickGrowth (growth.go). Then Limits.Decide (cluster/growth, decision.go) weighs
//     needs and vetoes; Core.startSplit (splits.go) splits the tablet.
//   - a split of a tablet: Core.stepSplit (splits.go) counts the keys of the upper half; Group.Split (split.go) proposes the entry. Then
//     Applier.Split (replica/statemachine, split.go) divides the state; Core.openSplit (splits.go) puts the new replica into service.
//   - a keyspace is to be kept together: Core.learnLayout (layout.go) learns of it from the registry; Group.SetLayout (layout.go) proposes it to a
//     tablet. Then Mover.Tick (serving/mover, mover.go) has the coordinator move the keys, and ends the change; draftView.use (replica/statemachine,
//     draft.go) finds a key meanwhile.
//   - commands keep using several keys of one prefix: Detector.Note (serving/family, detector.go) samples them. Then learner.tick (families.go)
//     reports the prefix, and at the leader of the system group begins its move.
//   - a request for keys that have left their tablet: Router.attemptFailed (serving/router, request.go) ends it with the outcome Moved. Then
//     Plan.replan (serving/pipeline, moved.go) groups the rest of the pipeline by the new tablets.
//   - a policy of a keyspace: Registry.changePolicy (cluster/registry, policies.go). Then Core.adoptPolicies (policies.go); session.readLevel
//     (front/server, level.go) uses it.
//   - a backup: Node.Serve (serving/cut, leader.go) takes each step of the cut. Then Group.ProposeCut (cut.go) holds the tablet; Node.Read
//     (serving/cut, read.go) reads its snapshot.
//   - a call of QUORD.CHANGES: Read.Requests (serving/feed, read.go) asks the tablets. Then Applier.keepHistory (applier.go) has stored what
//     Recorder.Record (redis/recorder, recorder.go) made of each write.
//   - the loss of the master that Sentinels name: Tracker.Update (cluster/failover, failover.go) chooses another one. Then Server.Update
//     (front/sentinel, server.go) tells the subscribers.
package core
