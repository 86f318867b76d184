// Package jointoken proves that a node may join a cluster, and to the node that the cluster is the right one.
//
// A join token is 128 random bits, written as "quord1-" and 32 hexadecimal digits. Two keys are derived from it:
//
//   - an Ed25519 key, with which a joining node signs. The cluster keeps only the public half. So a copy of the cluster's
//     data, such as a stolen disk, is not enough to join.
//   - the cluster key, with which members answer a joining node (HMAC-SHA256). Other nodes do not have it.
//
// The token itself is never sent. What proves a token on a connection covers the connection's binding, 32 bytes that
// TLS derives from the session (RFC 9266) and that no other session has. So an attacker between two nodes cannot pass a
// proof on. An introduction also names its node, so the other end cannot return it as its own.
//
// Formats. The public half identifies the token.
//
//	introduction  public key (32)  signature (64) of "quord joins: connection", a zero byte, the binding and the node (16)
//	answer        HMAC-SHA256 (32) of the binding
//	application   signature (64) of "quord joins: admission", a zero byte, the cluster (16) and the node (16)
//
// The package is pure. All values are immutable.
package jointoken
