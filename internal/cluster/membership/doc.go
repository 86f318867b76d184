// Package membership is this node as a member of its cluster, as a value.
//
// It owns the node's copy of the registry, the connections to other nodes and the failure detector, the node's way into
// the cluster and out of it, its tokens on the ring, and the proof that its data directory is not outdated. It knows
// nothing of tablets: the arguments of Tick, TickLeave and SendStatus describe them.
//
// Events go in: time, connections, messages, results of changes of the registry. Effects come out: messages (in a
// wire.Outbox), changes of the stored state (Write), and events for the rest of the node (Events). The rest of the node
// reads the members and their liveness from a View. A View is immutable, so several sets of tablets, each with a
// goroutine of its own, can share one membership.
//
// The files:
//
//	membership        the type and its periodic work
//	event, view       what the rest of the node gets
//	peers             connections and status messages (heartbeats)
//	distant           which members of a large cluster get few of them, and no pings
//	failure_detector  which members are up, from the view of several members
//	gossip            the registry's copies
//	bootstrap         creating a cluster
//	join, leave       a node joins the cluster, and leaves it
//	version           a node returns with a newer version
//	ring              the tokens on the ring
//	state             the persisted state
//	rollback          detects cloned or rolled-back data directories; account holds the arithmetic
//	wrong_cluster     detects a node that is in the wrong cluster
//
// A boot identifies one process of a node, from its start to its exit. An account holds the numbers of synced Writes
// that a node's processes have reported.
//
// Invariants: A node whose data directory lacks writes that it had reported never sends a message again. A node that the
// registry has listed once, and no longer lists, stops. The answers of the ring are only hints.
//
// Concurrency: one goroutine uses a Membership; any number may use a View.
//
// # Where an event is handled
//
//   - a node's death: Membership.PeerDown (peers.go). Then Group.NodeLost (election.go) starts elections; Membership.detectFailures
//     (failure_detector.go) marks the node down; Core.updatePlacement (balance.go) gives its tablets to other nodes after --replace-after.
//   - pongs that are overdue, in a large cluster: Membership.PeerLate (distant.go) tells all members. Then Membership.handleSuspicion (distant.go);
//     Transport.Suspect (cluster/peer, keepalive.go) probes the node.
//   - a heartbeat of another node: Membership.handleStatus (peers.go). Then Membership.FetchNewer (gossip.go), if that node has a newer registry.
//   - a change of the registry: registryMachine.Apply (system.go) at the system group's replicas, Membership.handleChanges (gossip.go) or
//     Membership.handleRegistry (gossip.go) elsewhere. Then Membership.Adopt (gossip.go).
//   - a connection of another node: Transport.handshake (cluster/peer, handshake.go). Then Membership.CheckContact (trust.go) accepts members and
//     join tokens; Membership.PeerUp (peers.go).
//   - a new node: Membership.admit (join.go) on that node. Then the system group admits it; Membership.enterRing (ring.go) joins its tokens to the
//     ring.
//   - a vote for the node that creates the cluster: Membership.handleBootstrap (bootstrap.go). Then Voter.Step (cluster/bootstrap, voter.go).
package membership
