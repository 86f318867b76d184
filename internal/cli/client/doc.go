// Package client is the Redis client of the command line.
//
// A Login names a server. A Connection exchanges commands and replies with it. A Client adds what the subcommands need: it
// connects when necessary, decodes replies into structs, and converts errors to texts that an operator understands. Callers
// tell these errors apart with errors.Is.
//
// A Client never sends a command again after a failure, because the server may have applied it.
//
// Concurrency: each exchange writes in a goroutine of its own, which ends before the exchange returns.
package client
