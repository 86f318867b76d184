package peer

import (
	"crypto/ed25519"

	"github.com/quorddb/quord/internal/base/ident"
)

// Handler receives the events of a Transport. Calls for the same node are sequential: Connected, then Receive for each
// frame in the order of Send, then Disconnected, then possibly Connected again. Calls for different nodes may be
// concurrent. A callback may use the Transport, except for Close and DialSeed. During a callback no further data is read
// from that node, so a callback must not block for long.
type Handler interface {
	// Connected is called when frames can be exchanged with p.ID.
	Connected(p Peer)
	// Disconnected is called when the connection has ended. An unknown number of the last frames is lost.
	Disconnected(id ident.NodeID, cause error)
	// Receive is called for each frame. The receiver owns payload.
	Receive(from ident.NodeID, payload []byte)
	// Refused is called when one side has refused the other in a handshake. reason is a *RefusedError. Any goroutine
	// may call it, and it is called for each attempt.
	Refused(addr string, id ident.NodeID, reason error)
}

// Peer is a node at the other end of a connection.
type Peer struct {
	ID ident.NodeID
	// Key is the public key from which ID is derived.
	Key ed25519.PublicKey
	// Hello is the data that the node sent when it connected.
	Hello Hello
	// Remote is the address of the other end of the socket.
	Remote string
	// Dialled is true if this node opened the connection.
	Dialled bool
	// Binding identifies the connection: 32 bytes that both ends derive from the TLS session (RFC 9266). No other connection
	// has them, so a signature of the binding cannot be used on another one.
	Binding []byte
}

// Hello is the data that a node sends about itself in the handshake.
type Hello struct {
	// Cluster is zero if the node has not joined a cluster yet.
	Cluster ident.ClusterID
	// Boot identifies the process: it grows with each start of the node, and a copy of the data directory gets a
	// different one. SyncedAtStart is the number of synced writes on the node's disk at the start of the process, and
	// Synced the current number.
	Boot, SyncedAtStart, Synced uint64
	// WallMillis is the wall clock of the node, in milliseconds since 1970.
	WallMillis int64
	// Address is the address of the node for other nodes, at most 255 bytes.
	Address string
	// Expected is the node that the dialler expects at the address, or zero for any node. The Transport sets it.
	Expected ident.NodeID
	// Proof proves that the node may connect, at most 255 bytes. The Transport does not interpret it.
	Proof string
}
