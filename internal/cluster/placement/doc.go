// Package placement computes the positions of tablets and tokens on the ring, and the target nodes of each tablet.
//
// The slots are spread evenly over the ring, and a tablet has its point at its first slot. A new cluster has tablets of
// equal size (equal partitions balance best: Dynamo, SOSP 2007, section 6.2, strategy 3). A node has its tokens on the
// ring (Chord's virtual nodes, SIGCOMM 2001, section 6.1). The targets of a tablet are the first N distinct nodes
// clockwise from its point that are not full, in distinct zones while there are enough (consistent hashing with bounded
// loads). Targets are only the desired placement. The tablet's descriptor lists its actual replicas, and this package does
// not change it. A Diversion replaces the targets whose disks are full, and may exceed the bounds below.
//
// Departs from the paper: a token is not simply the hash of an address and a number. Choose selects each token among
// Candidates hashes of the node's public key, so that all nodes get an even load. The result is a list of token
// indices, from which every node can recompute the tokens. A node cannot choose arbitrary positions, because only
// Candidates hashes are allowed for each token (see ValidIndices).
//
// Tested properties:
//   - No node has more than 1.15 times its fair share, rounded up, of first targets and of replicas. The fair share is in
//     proportion to the node's tokens, as far as its zone allows.
//   - After EvenLeaders, each node has its fair share of first targets, rounded up or down, as far as the replicas allow.
//   - With few tablets, a join copies at most 1.5 times the fair share of the new node on average.
//   - With 64 tablets per node, hardly any node is full. A join then copies the fair share of the new node.
//   - The result does not depend on the order in which tokens are given.
//   - The targets include as many zones as possible.
//
// The package is pure. A Map is immutable and may be shared.
package placement
