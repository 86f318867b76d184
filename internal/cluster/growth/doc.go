// Package growth decides when the leader of a tablet splits it.
//
// A new cluster has one tablet. Each further one costs CPU time for every write, and tablets are never merged. A command *spans* if it
// needs the coordinator once a split has separated its keys, which is several times slower. So a tablet is split only for a Need, and
// not against a Veto:
//
//	need    the tablet is split                               unless
//	Share   so that further nodes get a part of the data      a command has spanned within the last day, or there is little data and load
//	Load    because it keeps a processor busy for long        lately over a fifth of its commands spanned, or four fifths used one slot
//	Size    because it is too large, for a copy or its disk   a command has spanned within the last day, and every node holds all data
//
// The only tablet is not split for load while over a fifth of its commands are writes in long, ordered pipelines.
// No need counts against `quord set split never`, after a command that is too large for the coordinator, or after any spanning command
// in a cluster without a coordinator. Each leader decides about its own tablets, without asking another node.
//
// The evaluation of commands feeds a Meter, from which the worker fills a Use every few seconds. Census counts the nodes, and
// Limits.Decide gives the result.
//
// Concurrency: Any goroutine may use a Meter. All other types belong to the worker. The package is pure.
package growth
