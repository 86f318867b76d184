// Package script executes the Lua scripts of Redis clients: EVAL and its sisters.
//
// It adds Redis's functions for scripts to the language of package lua, and converts replies into Lua values and back. A
// script calls commands through a Host, which it cannot leave. The package knows no keys and no tablets.
//
// A script is executed by every replica when its log entry is applied. Its effect follows from the script, its arguments,
// the seed and the replies of the Host alone (see package lua). A script that fails keeps its effects, as in Redis. One
// that exceeds its limits must have none: then Execute returns an error, and the caller undoes the changes.
//
// Compiled scripts are cached by their SHA1, in at most maxCompiled bytes.
//
// # Differences from Redis
//
//   - There is no debugger: redis.breakpoint returns false.
//   - redis.set_repl has no effect, because a script is always replicated.
//   - The time of TIME does not pass during a script.
//   - string.dump is an error.
//   - The settings of cjson last until the script ends, not until the server ends.
//
// # Concurrency
//
// The package is pure. All functions are safe for concurrent use; one goroutine uses a Run.
package script
