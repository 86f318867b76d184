// Package bootstrap decides which of the nodes that are started together creates their cluster. Each node is given the
// same list of peer addresses, its own among them. A node creates the cluster when all nodes of the list have voted for
// it; the others then join that cluster. A cluster is created only once, so there is no log: a Voter is a single decree
// of Paxos (Lamport, Paxos Made Simple, 2001), and the value is the proposer itself.
//
// # Rules
//
//  1. A node that is in a cluster, or is connected to one that is, neither votes nor asks for votes: it joins. If a
//     node of the list refuses its join token, it does not vote either: that node may be in a cluster.
//  2. A ballot is one attempt of one process of a node to create the cluster. A vote for a ballot is on the voter's disk
//     before the candidate receives it.
//  3. A voter keeps its vote until it knows that the ballot is dead. Only the candidate can declare it dead, by naming a
//     later ballot while it is in no cluster. From then on it never creates a cluster under an earlier ballot. Silence
//     proves nothing: a candidate that died may have created the cluster, and the voter waits until it is back.
//  4. A candidate creates the cluster when all other nodes of the list have voted for its present ballot.
//  5. Nodes with different lists do not count each other's votes.
//
// Two ballots cannot both have all votes of one list: a voter would have to give up its vote for a ballot that is not
// dead. If the creator dies in the middle of its ballot, the outcome is known when that node starts again: either its
// disk has the cluster, and the others join it, or it names a later ballot.
//
// The order in which nodes ask only matters for speed: the first node of the list that is connected to all others asks,
// and a candidate gives way to an earlier one.
//
// # Lost disks
//
// Departs from the paper: a majority is not enough, because disks are lost. Nodes with empty disks cannot tell whether an
// absent node has the cluster. So no second cluster is created as long as one node of the list has kept its disk.
//
// The package is pure: events go in, effects come out (Store, Create, Say). One goroutine uses a Voter.
package bootstrap
