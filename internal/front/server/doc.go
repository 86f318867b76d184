// Package server serves Redis clients on a node. It accepts connections, keeps a session for each client, turns
// commands into requests on tablets, and turns the results into replies.
//
// It owns the sessions and everything about a connection: authentication, client names, the protocol version, limits,
// pipelines, the order of replies. It executes the commands that command.Spec places at the Session or the Cluster, and
// groups the commands on tablets into requests. It does not know where a tablet is stored, how a write is replicated,
// or how a command on keys is evaluated: the node does that, behind Backend.
//
// # The way of a batch
//
// A session reads once and takes all complete commands, up to MaxBatch commands or MaxBatchBytes: the batch.
// Its commands on keys form a pipeline.Plan, which groups them into runs, one request each, and the runs into waves.
//
// The session offers each read to Backend.TryRead, which may answer it immediately. All other requests of the wave go
// into one Backend.Submit, and the session waits for them together. Then it writes the replies in the order of the
// commands.
//
// If replies are long or a write changes much, a request may end with replies to its first commands only. The session
// requests the rest before the next run of that tablet. If it already holds many replies, it writes those first. It
// submits at most firstRequests requests at a time until it knows the size of their replies.
//
// Commands on the whole keyspace (DBSIZE, SCAN, KEYS, FLUSHALL) and the other commands of the Cluster wait for all
// earlier commands of the pipeline, and finish before later ones start. Pure packages below serving, such as allkeys, execute them, and wait
// through the session's fanout.Host (host.go). The session keeps their arguments, their rights and the encoding of their replies.
//
// # Cluster-aware clients
//
// A session of ServeCluster shows the node as a master of Redis Cluster (topology.Topology). Its commands on the whole keyspace cover the
// tablets that this node leads. It serves every key, but answers MOVED now and then (replyMoved).
//
// # Transactions
//
// After MULTI the session queues the commands. EXEC sends them to their tablet, or to the coordinator, as one command (eval.Transaction), which is
// part of a run like any other. Commands that the session executes itself, such as PING, follow after the
// commit, in the places that they have in the reply. They have no effect if a watched key has changed.
//
// # Search
//
// FT.SEARCH and its relatives are commands of the Cluster: package gather executes them (search.go). The definitions
// of indexes change in all tablets together (indexes.go). In a transaction they change with the commit, and searches follow it.
//
// # Messages
//
// session.push sends a message that the client has not requested, such as that of a channel or a line of MONITOR, from
// any goroutine and at any time. It arrives between two replies (outbox). A few goroutines send the messages of all
// clients (couriers). A client that is more than MaxPushed bytes behind is disconnected.
//
// topics holds the subscriptions of this node's clients. SUBSCRIBE announces them to the other nodes first (Backend), so
// that its reply means that all nodes know them. PUBLISH gives the message to the Backend for other nodes, and to the
// subscribers on this one (Deliver). It waits for the replies to earlier commands on keys, so that a subscriber that reads
// those keys sees the writes from before the message.
//
// # Users
//
// The session checks each command against the rights of its user before it plans the command (rights.go). It checks queued commands
// again at EXEC, and a blocked command before each attempt. A script carries the rights to its tablet, which checks its calls.
// A user may have limits on its connections (places.go) and on its work (turns.go).
// A trail writes logins, refusals, administrative commands and writes to the audit log (audit.go).
// Flushes and changes of settings and users also go to package report, with or without that log (noteChange).
//
// # Costs
//
// With its replies, a session counts a batch in the latency of the status, and finds the work of its commands (costs.go). The work goes to
// the slow log, to the load of the client, and with the bytes to the hot keys.
//
// # RDB files
//
// SYNC sends one moment of the cluster to `redis-cli --rdb` (sync.go). Config.RDB makes the file, as a client within the process.
//
// # Caches in clients
//
// readers notes which client with CLIENT TRACKING has read which keys. When a leader publishes changed keys, Deliver tells these clients
// to forget them (caching.go). A session waits for the invalidations of its own writes (own_writes.go).
//
// # Invariants
//
//   - Replies are sent in the order of the commands. Two commands of one connection on the same tablet execute in
//     order, and the second sees the effect of the first. Package pipeline states the order across tablets.
//   - If a command is split over tablets (pipeline.Rules), each part is atomic. If only some parts of a write are known to be applied,
//     the reply is UNCERTAIN. TRYAGAIN and CLUSTERDOWN mean that no part was applied.
//   - The session does not change a Request or the bytes of its Commands between Submit and Ended. After a request
//     with replies it reuses both, so the Backend must not keep references to them. It never reuses a request that
//     ended with a Failure: after a timeout, the request may still be in a queue of the node.
//   - pipeline.Connection has the rules for timeouts and failures within a pipeline. They also hold for the commands that the
//     session executes itself (failures.go).
//   - A connection can block only itself. It has one task, a goroutine while messages are sent, and another that reads
//     ahead while the client does not read (package input). The memory for
//     commands, replies and messages of all connections is bounded (budget). A connection waits while there is no memory, and slow clients are disconnected.
//   - A client with the password can always connect, even if attackers without it use up connections or guess
//     passwords (admission.go, auth.Throttle).
//
// # Concurrency
//
// Serve runs on the goroutine of its caller. Each session has one task, which has a stack only while it works, and Close waits for it. The session waits
// for the goroutine that sends its messages. At most one more goroutine counts the keys for INFO. Lock order:
// keyCountCache.mu or readers.mu, Server.mu, session.mu; and monitors.mu or topic.mu, outbox.mu or couriers.mu. topicShard.mu, Budget.mu,
// Throttle.mu, slowlog.mu and spikes.mu are leaves: no other lock is taken under them. No lock is
// held during a call of Backend, except for topologyCache.mu.
//
// # Where an event is handled
//
//   - a client's command: session.serve (session.go). Then Core.Submit (serve.go); Router.Submit (serving/router, router.go) sends it to the leader.
//   - a change of a user: Directory.Set (front/users, change.go). Then Server.AdoptUsers (users.go) on every node; rights.check (rights.go) uses it
//     for each command.
//   - a client's first byte: greet (tls.go). Then Gate.Handshake (front/secure, gate.go), with the certificate of Keeper.Certificate
//     (front/authority, keeper.go).
//   - a request of the console's page: Console.query (front/web, web.go). Then Visitor.Connect (visitor.go) gives it a session with its user's
//     rights.
//   - a message that the client has not requested: session.push (outbox.go). Then the session sends it between two replies, or session.startDelivery
//     while the session waits.
//   - a published message: batch.publish (publish.go). Then Hub.Publish (cluster/pubsub, publish.go) sends it to other nodes; Server.Deliver
//     (publish.go) gives it to the subscribers on a node.
//   - a new subscription: Hub.Subscribe (cluster/pubsub, hub.go). Then topics.subscribe (topics.go), when the other nodes know it.
//   - messages of a transaction or a script: Notices.Applied (serving/notices, notices.go) at the leader. The session publishes only those of
//     transactions without a commit, and those before format 5: batch.publishAll (exec.go), or batch.Effect (scripts.go).
//   - a client comes from another node with a token: session.quordSession (level.go). Then Core.AdoptSession (session_token.go).
package server
