// Package hints lets a node read and write keys of always-writable keyspaces while their tablet has no leader. It stores such writes as
// hints, and merges them through the tablet's log later. Package hint has the rules of the merge.
//
// # Requests
//
// A request goes to the leader as long as one answers. After Patience without a leader, the router gives up, if it knows that no attempt
// was executed. The tablet then counts as leaderless until a leader answers a merge. Meanwhile each command is evaluated as a preview: on
// any replica, with this node's hints on top. A write whose preview is no error becomes a hint.
//
// # Streams
//
// The node of the client, the origin, numbers its hints in a stream, and copies them to one other node if it reaches any. It replies
// when both have them on disk. A stream has fixed holders: if the second one fails, a new stream begins.
//
// # Merging
//
// Each holder keeps a queue for each tablet, and sends one merge at a time. The first one is empty, and tells the tablet's time. From
// this and the monotonic clock follows the time of each hint, so it does not matter how long a merge is under way. The second holder leaves
// the merge to the origin while that is connected, because only the origin has all its streams.
//
// The second holder counts from the arrival of a copy only if the origin tells it that the client has waited for this copy. Another one
// may have been under way for any time, and keeps the time that its origin has estimated.
//
// # Invariants
//
//   - A holder has a prefix of the stream. So a mark covers no hint that the tablet has not seen. If damage leaves a gap, the holder
//     merges nothing after it until the other one has merged its own, or is removed.
//   - A hint is deleted only when a committed mark covers it.
//   - No command goes to a leader while an earlier hint of this node on one of its keys waits.
//   - A preview counts no hint that its replica has merged.
//
// # Formats
//
// A copy is a stream, and then for each hint its earliest possible time (uvarint) and the hint, as package hint encodes them. The stored key
// of a hint is "nhint" and its position (8 bytes, big endian), which orders all hints of a node. The value is a copy with one hint, and a
// checksum (kv.Seal). The key "nguess" has the three numbers of the type guessed (8 bytes each, big endian), and a checksum.
//
// The files: hints has the events; request the way of a client's request; preview its evaluation without a leader, and digest the short
// form of a key's hints; held the hints on this node, load their reading at the start, and gap those that are damaged; stream the
// second holder; merge the queues, and guess the time of hints across restarts.
//
// Concurrency: One goroutine uses a Hints. Any goroutine may call Waits and Hides. The package is pure.
package hints
