// Package audit writes a node's audit log, and verifies one.
//
// A Log turns events into lines that are chained by their hashes, and signs the chain with the node's key. It knows nothing of
// commands: the server decides what is an event, and keeps secrets out of it.
//
// # Format
//
// doc/audit-format.md has the events, the fields of a Line, and the signed bytes.
//
// A process begins with the event "start", and continues the chain of the file. If the file is new, it continues after its last
// signature, whose serial and hash it keeps in the data directory (Config.HeadFile). The line repeats these two, so that an end that
// was removed in between is found. A node cannot know who wrote the lines after its last signature. So later signatures do not count
// for them.
//
// # Invariants
//
//   - When Commit returns nil, its line and all earlier ones are signed and on disk.
//   - Every other line is signed within a second, or counted in a line with the event "dropped".
//   - A failed write leaves no part of a line in a file, and no gap in the chain.
//   - The memory for waiting lines and counted refusals is bounded.
//
// # Concurrency
//
// Any goroutine may use a Log. One goroutine writes, and Log.mu is a leaf that it does not hold meanwhile.
package audit
