// Command lab runs the experiments of the papers on Quord's production code, in virtual time: the ring and the placement
// (package experiment), and whole nodes under churn and in large numbers (internal/sim). doc/paper.md and doc/scale.md
// list the results.
//
// It is a module of its own, so that readers and users of Quord need none of it. Each verb has its own file, with the
// structure that --json prints. main.go contains the common parts: exit codes (0 success, 1 failure, 2 wrong usage),
// error output and progress. Results go to standard output and everything else to standard error. Equal seeds give equal
// results, byte for byte, apart from measured processor time and memory.
//
// Concurrency: measure (experiment.go) runs one goroutine for each processor, and each measures one ring at a time.
// Everything else runs on the main goroutine.
package main
