// Package tablet implements one Raft group: the log, the elections and the membership of one tablet. It wraps
// go.etcd.io/raft, which no other package imports, and adds storage, message encoding, membership changes and its own
// elections. Package statemachine applies the committed entries.
//
// A Group is one replica. It is a plain value without goroutines or clocks: the caller passes in messages, writes,
// reads and ticks, and collects the effects in a Turn: what to send, write and answer, and in which order. All groups
// of a node share one Turn, so their writes reach the disk in one batch with one fsync.
//
// # States of a replica
//
// A replica has one state from each of these five groups:
//
//	state          condition             behaviour
//	--- leadership
//	follower       !leading              refuses requests; campaigns if the leader is lost (election)
//	new leader     leading, !Serving()   takes writes; reads wait until an entry of its own term is applied
//	leader         Serving()             also reads: at once during its read lease (lease), else after a majority has
//	                                     confirmed it (reads)
//	--- membership (Role)
//	uninitialised  !Initialized()        never votes; waits for a snapshot
//	learner                              receives the log; has no vote
//	voter                                votes. In a joint configuration, some voters are incoming or outgoing
//	former                               no longer counts, but still votes for replicas that do not know this
//	removed        removed               must be destroyed
//	--- activity
//	active                               sends and expects heartbeats
//	quiescent      quiesce.on            neither ticks nor sends, until a request or a message wakes it
//	--- log
//	replicated                           every entry goes through the raft library
//	fast path      fastPath.on           the only replica commits what it has written itself
//	--- data
//	healthy
//	corrupt        corruption.err        serves what it can read; another replica repairs it with a snapshot
//	stuck          corruption.stuck      applies no entries until it is repaired; still appends and votes
//
// # Invariants
//
//   - The head, which holds the applied position, and the data are written in one batch, so they never disagree.
//   - A crash may take back the changes of ordinary writes, but no others, and the log still has their entries (replay.go).
//   - Entries that are not committed are in memory. Committed ones may be only on disk, even before they are applied. A replica with
//     such entries does not campaign (stored_log.go).
//   - A committed entry may wait for the fetch of its keys. The library does not hand it out meanwhile (fetch.go).
//   - Only log entries change the descriptor. Each change raises its epoch. Replica ids are never reused.
//   - A removed voter keeps running and voting until a majority of the remaining voters has its removal on disk.
//   - Messages that make a promise (append and vote responses) are sent only after the fsync of their own turn and all earlier ones. A
//     replica counts its own vote and its own log only then, too (unsynced.go).
//   - A leader serves reads only after it has applied an entry of its own term, and only under a read lease or after
//     a majority has confirmed its leadership.
//   - A follower learns that an entry is committed only after the leader has applied it, except while the voters change, during a split,
//     and from a leader that cannot apply its log. So no follower is ahead of the reads at the leader.
//   - Every entry goes through the raft library, except in a group with a single voter and no learners (fastPath).
//   - A read reports a key as expired only after a log entry has deleted the key.
//   - A split creates the replica of the new tablet in the same Write that takes its slots from the old one (split.go).
//
// # Formats
//
// Keys in the store, integers in big endian (packages record and statemachine describe the others):
//
//	'm' tablet (4)        the head: see head.append
//	't' tablet (4)        the highest replica id that was removed from this node (8)
//	'S' tablet (4) key    a staged key of a snapshot that is being received, unless that is in bulk (bulk.go)
//	'S' tablet (4)        written when the staged snapshot is complete: 1 if the log contains its position, else 0 (1),
//	                      then its head
//
// A log entry is a statemachine.Entry, or a membership change: a ConfChangeV2 of the library in protobuf, with the new
// descriptor as its context; the entry that leaves a joint configuration has no context. The formats of heads,
// descriptors, snapshot chunks and raft messages are described beside their encoders (head.go, descriptor.go,
// snapshot.go, message.go). Decoders reject damaged input by its checksum or its structure.
//
// Sources: Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (2014); Ongaro's dissertation
// for joint consensus, client serial numbers (6.3) and ReadIndex (6.4).
//
// Departs from the paper: lost connections and monotonic time start elections, and replicas campaign in the order of
// their rank. Groups have no randomised election timers.
//
// Concurrency: one goroutine uses the groups of a node and their Turn.
//
// # Where an event is handled
//
//   - an event of a key, for subscribers of keyspace notifications: writeView.Notify (replica/statemachine, notify.go) collects it. Then
//     Notices.Applied (serving/notices, notices.go), when the entry is applied.
//   - a retried write: dedupTable.admit (replica/statemachine, dedup.go). Then the first result is returned again; Applier.recall (parked.go) fetches
//     it if many other nodes have written since.
//   - an entry with cold keys: Group.fetchAhead (fetch.go) begins its fetch. Then Group.reportAppended (fetch.go) lets the library hand it out.
//   - a read without a lease: Group.Read (reads.go). Then Group.serveRead (reads.go), after a majority has confirmed the leader.
//   - a read that exceeds the work of its class: view.checkWork (replica/statemachine, read_class.go). Then localRead.readSlowly (serving/localread,
//     reader.go) or Reads.endLongRead (serving/longread, longread.go) repeats it in the next class.
//   - a vote request: Group.Step (step.go). Then election.ignoresVote (election.go) refuses it during a lease; otherwise the Raft library decides.
//   - an election timeout: Group.Tick (election.go). Then the Raft library campaigns.
//   - an expired key: Group.Sweep (sweep.go), or Group.serveRead (reads.go) if a read finds it first. Then Group.Expire (write.go) proposes the
//     deletion; Data.Expire (data.go) deletes it.
//   - a damaged record: Group.NoteCorruption (repair.go). Then Core.startRepair (repair.go) requests a snapshot.
package tablet
