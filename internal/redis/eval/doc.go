// Package eval is the frame in which commands are described and evaluated. It has no command table; package command has.
//
//   - Spec describes a command, and Type a type of value. A Command is a Spec with its arguments.
//   - A command with Where set to Tablet is a pure function of its arguments and a View, the data of one tablet at the
//     tablet's time. It appends its reply to a buffer.
//   - The rest is what several types share: parsers of options, Redis' number formats, glob patterns, errors and replies.
//
// # Invariants
//
//   - Evaluation is deterministic: the same arguments, data and tablet time give the same changes and the same
//     reply bytes. Every replica evaluates every write, and the replicas must not diverge. So evaluation never
//     reads a clock, draws a random number or depends on map order.
//   - A command with the flag ReadOnly never changes its View.
//   - Evaluation never modifies arguments or data returned by a View. It keeps no references to them after it ends,
//     except those passed to View.Put.
//   - All functions are safe for concurrent use if the View is.
//
// # Replies
//
// Replies are encoded in RESP3. For RESP2 clients the front end converts them by type ('_' to "$-1", '%' to a flat
// array, and so on), so the two versions of a reply differ only in syntax. Error texts are identical to those of Redis,
// because programs compare them.
package eval
