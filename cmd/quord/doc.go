// Command quord is the only binary of Quord. It runs a node, and it is the client for administering a cluster.
//
// Each file contains one subcommand, or a few similar ones. main.go contains the common parts: exit codes (0 done, 1
// failed, 2 wrong usage) and the output of errors. Subcommands talk to a node as Redis clients (package client), so a script
// with redis-cli can do the same. Results go to standard output, everything else to standard error. --json prints the
// types of package admin, or those defined next to the subcommand. A step that cannot be undone has a row in irreversible.go, and
// its subcommand calls confirm.
//
// Concurrency: package node handles it for `serve`, and package bench for `bench`. `dev` has one goroutine per child
// that waits for its end, and one or two that copy its output. `leave` queries the progress while it waits. All
// goroutines end with the subcommand, but the one that awaits an answer after Ctrl-C.
package main
