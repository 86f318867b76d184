// Package feed merges the records of all tablets (package backlog) into one sequence of transactions.
//
// A Read is one call of QUORD.CHANGES, at any node. It begins with nothing but a cursor, and asks the leaders of the tablets in rounds.
// Nothing outlives it, so a reader costs the cluster nothing while it is away. Of a large piece it gets only the head, and
// fetches the commands when it is their turn. So it does not hold a large value for each tablet.
//
// # The order
//
//  1. The records of a tablet keep the order of its log.
//  2. Of the tablets' next records, only those with the oldest layout can follow. So a key leaves its old slot before it appears in the new
//     one. The earliest of them follows.
//  3. A batch follows when its record is the next one in each of its tablets. It has the time of its earliest Prepare, which
//     lies after all its reads and before its reply. Before format 4 it has that of its earliest record. All tablets finish batches in
//     one order, and a batch counts with the newest layout of the records that it waits for. So nothing waits in a circle.
//  4. A split adds the new tablet to the cursor, at the index of the split.
//  5. A record follows only if the next record of every other tablet is known, or the tablet had none when it was asked in a later round.
//     The reads are linearizable, so every record that was written before this one is taken into account.
//
// So each change arrives once, the changes of a key arrive in their order, and a cursor between two transactions is a state in which
// every batch is whole or absent.
//
// The package is pure. One goroutine uses a Read.
package feed
