// Command quordsim runs whole nodes in virtual time, without a network, a disk or a real clock: clients use them, faults
// happen, and the results are checked (internal/sim).
//
// main.go contains the exit codes (0 success, 1 failure, 2 wrong usage) and the error output, world.go the simulation.
// The experiments on the ring are verbs too, which lab.go hands over to the program lab.
// Results go to standard output and everything else to standard error. Equal seeds give equal results, byte for byte.
//
// Concurrency: a world runs on the main goroutine.
package main
