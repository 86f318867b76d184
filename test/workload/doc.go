// Package workload contains the clients that use a cluster during the end-to-end tests, and the checks of their
// results:
//
//   - Files stores real files, records the acknowledged ones, and compares them byte for byte;
//   - Counters increments counters through random nodes: no increment is lost or counted twice, and no read is stale;
//   - Queues pushes and pops jobs in pipelines: none is lost or taken twice;
//   - History records operations on registers and counters, and porcupine checks that they are linearizable;
//   - Transactions uses keys of several tablets together, and checks that the operations are strictly serializable.
//
// All of them assign each command one of the outcomes of Outcome, and rely only on Quord's guarantees: an acknowledged
// write is stored, a refused one is not, and an uncertain one may or may not be. Any other reply is a failure of the
// test. The types may be used from many goroutines.
package workload
