// Package eviction chooses the keys that make room for others when the data exceeds maxmemory, by the eight policies of Redis.
//
// Redis keeps the time and the count of accesses in each key. Here that would turn reads into writes of the log. So a node
// keeps them in memory, in a table of a fixed size (Accesses). It samples the keys of all tablets that it leads in the store
// (Sampler), ranks them by that table (Pool), and proposes the deletion of the coldest. Only those entries are replicated:
// nothing in this package may change the effect or the reply of a log entry.
//
// Nodes tell each other how cold their keys are (Profile). Each evicts as much as it has of the cluster's coldest keys (Share).
//
// Every replica notes the writes that it applies, and the reads that it serves. So a new leader knows when keys were
// written, and learns again which are read.
//
// Concurrency: any goroutine may use an Accesses, and call Tracker.Accesses. All else belongs to the worker. The package is pure.
package eviction
