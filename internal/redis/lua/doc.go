// Package lua runs programs in Lua 5.1 on replicas: the same program with the same input has the same result on every
// processor, and ends within counted limits.
//
// The text of a program becomes a syntax tree (scanner, parser), then instructions for a register machine (generator).
// execute runs them. A State is the memory of one run; many States may run the same Program.
//
// Programs behave as in Redis' Lua, down to the texts of errors, the order of pairs and the length of an array with holes.
// They have the libraries string, table, math and coroutine, but no files, no clock, no debugger and no userdata.
// Package script adds the functions of Redis.
//
// # Determinism
//
// Nothing outside of the program is visible to it. Numbers take the place of addresses in tostring and as hashes of
// tables. Functions such as math.sin use only operations whose results IEEE 754 defines (package elementary). The text of
// NaN does not depend on its sign. The seed of math.random comes from the caller.
//
// # Limits
//
// A program pays with steps for its instructions, and for all work whose size it can choose: copied and compared bytes,
// the growth of tables, collisions in them, patterns, sorting. It pays with bytes for all memory that it allocates, even
// if it does not use it any more. A program without steps or bytes ends with an error that it cannot catch. Other limits
// are those of Lua: the depth of calls, the number of variables and of nested blocks.
//
// All replicas must end a program at the same instruction, so the costs are part of the format of the log.
//
// # Memory
//
// The values of a run are in its arena as far as they fit, and the next run uses that memory again (arena.go).
//
// # Errors
//
// An error of a program is a panic with an *Error until pcall, or State.Run at the latest, recovers it. This keeps errors
// out of the signatures of a hundred library functions.
//
// # Concurrency
//
// The package is pure. Programs and shared tables (Table.Share) are immutable. One goroutine uses a State.
package lua
