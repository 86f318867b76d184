// Package sim runs whole nodes in a simulated world that can be replayed from a seed. The core of each node runs over a
// disk in memory, on one virtual clock, with a simulated network, clients, faults and checkers.
//
// The package owns time, randomness, the network, the disks and the power: all inputs of the core. The nodes are the
// production code, and a process takes its turns like the worker of package node. Checkers use only information that is
// visible from outside, or that they read from a core without changing it.
//
// Worlds have two users. A run draws faults and clients from a seed, and checks the outcome (quordsim world). A test of
// whole nodes creates a world itself: it adds Machines, sends them requests, cuts links and power, advances the time, and
// reads what the nodes say about themselves. The same checkers watch both; tests have to ask for Violations.
//
// One goroutine runs a World, one event after the other in order of time. All randomness comes from generators that the
// seed initialises, so two runs with one seed are equal, byte for byte (World.Trace). No code ranges over a map if the
// order matters. Each link, machine, client and fault has its own generator, so one more message on a link changes
// nothing elsewhere.
//
// The checkers demand:
//   - after every turn: one cluster; one leader in a term; no lease beside a later leader; one descriptor for an epoch; the same
//     entry at one index of every log; no two replicas of a node with a common slot; no version given twice; no replica that
//     differs
//   - when a pipeline ends: each reply is the expected one; no error asks for a retry beside an applied write
//   - when a process ends: the first failure in five seconds leaves the ring whole
//   - periodically: Zave's invariant, while her operating assumption holds; the bounds of queues, caches and logs
//   - at the end: within --replace-after and 100 s, all nodes are in one ring, all tablets in their places, and all requests
//     succeed. Porcupine accepts every key's history. Replicas are equal byte for byte, and no damage or temporary state remains.
//     All keys can be written. In a last outage, the status of each node counts the tablets that refuse its clients
//   - with --transactions: the history across tablets is strictly serializable, and EXEC answers null only after a change
//   - with --searchers: every result agrees with versions that the indexed keys had during its search, and no snapshot stays open
//   - with --scanners: SCAN and KEYS find every key that exists throughout, DBSIZE is exact, and a flush leaves no key. WAIT counts only
//     replicas that have the write on disk. Each job is taken once, and in the end no worker waits beside one
//   - with --announcers: no message of a write comes twice, and without failures they keep the order of the commits
//   - with --feed: a replay of all changes, also after a backup, shows only whole transactions, and ends with the keys of the
//     cluster
//   - with --carts: a counter lies between its acknowledged and its attempted increments, no added member is missing, and a value
//     stands against those that are 3 s older
//
// The parts, a file each:
//   - world and event_queue: the events, in order of time; chance: the random generators
//   - machine, disk: a computer with clocks, a disk and power; cold: a disk whose reads take time
//   - process: a node that runs on a machine: its turns, and its waits for the disk
//   - network: connections, frames, partitions; distance: round trips, bandwidths and lanes; keepalive: when a silent connection ends; traffic: counts of frames
//   - large: a cluster that begins with hundreds of nodes; scale: what their number costs
//   - session, load, fill, history: requests; the clients; the data that they store first; their results,
//     checked for linearizability
//   - collection, lists, sorted_sets, streams, modules, blocked: clients of collections, and those that wait for an element
//   - pipeline, pipelines: commands on any keys, planned as in the server's sessions; the clients that send them, with
//     scripts and with commands over several tablets
//   - host: the commands on many tablets, with the server's code; scanners: the clients of those on all keys; waiters, workers: those
//     that wait
//   - search: FT.SEARCH and the like; searchers, articles, questions: the clients that search, the keys
//     that they write, and the naive evaluation of their searches
//   - transactions: clients that share keys of several tablets, checked by package serial; upgrade: the raise of the format
//   - watchers: clients that know whether their watched key has changed
//   - carts: clients of an always-writable keyspace, checked by package carts
//   - limits: limits of keyspaces, and a client that overflows them
//   - follower: a reader of the feed, whose replay (package mirror) must give the keys of the cluster
//   - wanted_copies: writes that clients want on all replicas; popular: reads of hot keys, which copies answer
//   - messages, audience: the publishing between nodes; clients that subscribe and publish, and check what they receive; announcers:
//     clients that publish in scripts and transactions
//   - plan and faults: which faults happen when, and their effects; membership: changes of members; zones:
//     faults of whole zones; differ: a replica that evaluates a command differently
//   - watch and settle: checks after every turn, and checks at the end
//   - run: a whole run for one seed; together: nodes that create their cluster themselves
//   - churn and majority: nodes that come and go all the time, and the time that tablets spend without a
//     majority
//   - shrink: reduces a failed run; event_log: the readable log; story: directed cases
//
// Sources: the simulators of FoundationDB (Zhou et al., SIGMOD 2021, section 4) and TigerBeetle for the idea; Groce et
// al., Swarm Testing (ISSTA 2012), for drawing a new mix of faults for each seed; Zave, Reasoning about identifier
// spaces (IEEE TSE 2017), for the ring's invariant; Glendenning et al., Scalable consistency in Scatter (SOSP 2011,
// figures 13 and 14), for the churn.
//
// Concurrency: none, except that porcupine, which checks histories, starts goroutines of its own and ends them. Each host has a coroutine.
package sim
