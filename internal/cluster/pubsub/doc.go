// Package pubsub brings published messages to the nodes that have subscribers for them. It is a value: events go in,
// frames for other nodes and news for this one come out.
//
// Each node runs a Hub. The Hub tells all connected nodes which channels and patterns have subscribers on its own node,
// and knows theirs. So a message goes once to each node with a subscriber, and to no other node. The package does not
// know the subscribers themselves: package server has them, and gives each message to them.
//
// # Promises
//
//   - Once the other nodes know a subscription (Hub.Await), it gets each message that a client publishes later on any node,
//     or its node is told of the loss (Arrival.Loss). If the publisher's process ends, that holds only after an outage of the subscriber's
//     node in a cluster of three or more (orphans.go).
//   - The messages that one node publishes reach another one in their order, each at most once. Publication.Clients counts
//     the clients that have been sent the message.
//   - No client waits for another node for more than Patience. A node for which a client has waited that long is late.
//     Nobody waits for it until it has answered everything.
//
// A message is lost for the subscribers on a node if it has waited for keepFor, or if Hub.MaxQueue bytes wait already. The node is told so before
// it gets a later message, and disconnects its subscribers. If the message told of changed keys (CacheTopic), the node gets a substitute instead:
// any key may have changed. A subscription that a late or absent node does not know yet misses that node's messages without a notice.
//
// # Broken connections
//
// Two members without a connection take a detour through a third one (detour.go). Until some connection stands, the messages wait, together
// with those that had no answer (absence.go). Their numbers continue from one connection to the next, and each begins with a greeting that
// names the latest accepted one. So none is sent twice. The receiver merges the delayed messages of all nodes (merge.go).
//
// A node of format 7 sends no greeting. It gets only the delayed messages with a Stamp, and drops those that it has seen (stamp.go).
//
// # How the nodes know each other's subscriptions
//
// A channel is announced as a hash of 64 bits, so 100,000 channels take 800 KB, whatever their names. If two names have
// the same hash, a node receives a message that it has no use for. Patterns are announced as text, because the
// publishing node matches them: once, and on the goroutine of the client that publishes. Before format 8, a shard channel is
// announced by two hashes (topic.go).
//
// Each change of a node's subscriptions has a number. A new connection begins with all subscriptions at once (whole);
// changes follow, each from one number to another. The receiver confirms each by its number. At most one is on its way
// to each node, and the next one holds all changes since, so thousands of clients that subscribe at the same time cost
// few frames. A node that lacks a change says so and gets everything again. The latest maxLog changes are kept; a node
// that is further behind gets everything, too.
//
// # Flow control
//
// At most window bytes of messages are on their way to a node without an answer, so that Raft messages on the same
// connection never wait behind more. Further messages wait in a queue.
//
// # Frames
//
// Each message between nodes has a frame of its own. Its first byte is at least 0x80, unlike that of the frames of
// package wire, which share the connection. Integers are uvarints; a blob is a byte string after its length.
//
//	0x80 whole     number, patterns (their count, then blobs), hashes of channels (8 bytes each, big endian, to the end)
//	0x81 change    number before, number after, then for each change: kind (1 byte; bit 0: added, bit 1: a pattern),
//	               and the hash (8 bytes) or the pattern (blob)
//	0x82 known     number up to which the subscriptions are known; 1 byte: 1 asks for everything again; then perhaps
//	               origin and number of the latest ChangedKeys, which older versions ignore
//	0x83 message   number, kind (1 byte; 2: of a shard channel; since format 6, plus 128 if a
//	               stamp follows; since format 7, plus 64 if the 16 bytes of its master follow), channel (blob), matching
//	               patterns (count, then blobs), payload (the rest)
//	0x84 received  number of a message, then for it and the messages after it: the clients that have been sent it
//	0x85 question  ticket, text (the rest; package server interprets it)
//	0x86 answer    ticket, text (the rest)
//	0x86 relayed   0, step (1 byte; 0: invite, 2: open, 4: carry, 6: close; plus 1 from the relay on), the node at the other
//	               end (16 bytes), number of the detour, the carried frame (the rest)
//	0x86 greeting  2⁶⁴-1, 1 byte: 1 if this process has had a connection to the node; number of the latest accepted message.
//	               It precedes each whole. The next two frames go only to a node that has sent it
//	0x87 delayed   number, age in nanoseconds, wall clock at its publication in nanoseconds, 1 byte: 1 if another delayed
//	               message follows; then a message from its kind on
//	0x88 loss      number, as of a message; age of the latest lost message in nanoseconds
//
// A stamp is a place, term, ordinal, time, unlocked index, 0 or the age in nanoseconds plus 1, and the prepared places after
// their count. A place is the first slot, the slot after the last one, and the index.
//
// Concurrency: one goroutine at a time uses a Hub.
package pubsub
