// Package audit writes a node's audit log, and verifies one.
//
// A Log turns events into lines that are chained by their hashes, and signs the chain with the node's key. It knows nothing of
// commands: the server decides what is an event, and keeps secrets out of it.
//
// # Events
//
//	login    a login, also to the console, or a wrong password for /metrics. The outcome is OK or WRONGPASS
//	refusal  a command or a script's call lacks a right: NOPERM or NOAUTH. Repetitions within ten seconds are only counted
//	admin    a flush, a backup, QUORD.CHANGES $, MONITOR, CLIENT KILL, or a change of users, tokens, members, keyspaces, rejected hints,
//	         ledgers, functions or settings. A line with BEGUN precedes the command, and a second one has its outcome.
//	         Only the flush of a script is recorded afterwards
//	write    a write of a user in --audit-writes, with its declared keys. After UNCERTAIN or a script's error, data may have changed
//	member   another node has JOINED, or was REMOVED
//
// The log itself adds start, stop, signature and dropped.
//
// # Format
//
// A line is a JSON object in ASCII (Line), and ends with a newline. Its serial is one more than that of the line before, and previous
// is the SHA-256 of that line without its newline. Hashes, keys and signatures are hexadecimal.
//
// A line with the event "signature" ends with `,"signature":"…"}`. This is the Ed25519 signature of signaturePrefix and the line's bytes
// before that end. The line also has the public key, from which the node's id follows (ident.NodeOf).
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
