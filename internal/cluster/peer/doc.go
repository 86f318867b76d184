// Package peer connects the nodes of a cluster. There is one connection for each pair of nodes, regardless of which
// node opened it, and both nodes send frames over it.
//
// It owns sockets, queues, handshakes, keepalive and reconnecting. It does not interpret frames, and it does not know
// the members of the cluster: Config.Check accepts or refuses a node.
//
// Guarantees: the frames of one lane (links.Lane) arrive complete, unaltered and in order. Queued data stays within
// Settings.MaxQueue. A node that died or fell silent is reported; a distant one later (SetDistant).
// When a connection is made, both nodes have proved
// their identity, and its data is encrypted.
//
// Not guaranteed: frames may be lost, and the sender may not notice.
//
// # Handshake
//
// Connections use TLS 1.3 with the protocol name "quord-peer/1" (ALPN). Each side presents a certificate that it has made
// itself at its start, from its Ed25519 key. The certificate only carries the key, from which the identifier of the node
// is derived: no authority has signed it, and its names and times are ignored. A node that receives its own key has
// connected to itself and closes the connection.
//
// The first messages inside TLS decide whether the nodes use the connection. All integers are big endian. Each side
// sends a greeting, the dialler first:
//
//	greeting  length of the rest (2 bytes, at most 4096)
//	          instance (8, random for each process)
//	          cluster (16)  boot (8)  synced writes at its start (8) and now (8)
//	          wall clock (8, milliseconds since 1970)
//	          the node that the dialler expects at this address (16; zero: any node; zero from the acceptor)
//	          length of the address (1)  address
//	          length of the proof (1)  proof that the node may connect (not interpreted here)
//	          features (1; bit 0: the node can receive pieces; a node without that bit or byte is refused as too old)
//	          (further fields, which this version skips)
//
// The acceptor closes the connection without an answer if the dialler has not proved that it may connect (ErrStranger),
// after 3 seconds at the latest.
//
// Of the two nodes, the one with the smaller identifier is the senior. It sends its claim. Then the junior sends its
// verdict, and the senior answers with its own:
//
//	claim     last ticket (8)  live (1, 0 or 1)
//	verdict   code (1): 1 accepted, 2 refused, 3 duplicate: the nodes keep another connection
//	          ticket (8; from the junior with code 1, else 0)
//	          length of the reason (2, at most 1024) and of the detail (1)
//	          reason (UTF-8, with code 2)  detail (with code 2, optional; for the other node's program)
//
// After both sides have accepted, frames follow. If the nodes open two connections at the same time, tickets and claims
// ensure that both choose the same one; see link.go.
//
// # Frames
//
//	kind (upper 4 bits) and length of the payload (lower 28 bits), together 4 bytes
//	payload
//
//	kind 0  data: the payload of Send
//	kind 1  ping: a time (8), which only its sender interprets
//	kind 2  pong: the time of the ping that it answers (8)
//	kind 3  a piece of a frame in the lane links.Long; the pieces of a frame together are its header and its payload
//	kind 4  the same for links.Copy
//
// Frames need no checksum, because TLS authenticates every byte. A length over Settings.MaxFrame or an unknown kind ends
// the connection before memory is allocated. Keepalive frames overtake waiting data: they wait only for the piece that is
// being written, 256 KiB or one frame. Short frames overtake those of the other lanes between two pieces.
//
// # Concurrency
//
// All methods are safe for concurrent use; Handler describes the restrictions for callbacks. A Transport runs these
// goroutines:
//
//	accept          one: accepts incoming connections
//	handleIncoming  one for each incoming handshake; at most Settings.MaxStrangers for nodes that may not connect
//	sendKeepalives  one: sends pings and detects silent connections
//	maintain        one for each SetPeer: reconnects with backoff, until DropPeer
//	lookUp          one for each host name that is being looked up
//	serve           one for each connection: reads frames and calls the Handler
//	write           one for each connection: writes the frames in its outbox
//
// Close ends all of them and waits. Locks: Transport.mu guards links. It is never held during a blocking operation or a
// call of the Handler. outbox.mu, names.mu, refusalLog.mu and strangers.mu are leaves. Send takes only outbox.mu.
package peer
