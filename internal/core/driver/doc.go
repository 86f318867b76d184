// Package driver owns the order in which a node sends, writes, syncs, applies and replies. That order keeps acknowledged writes safe, so
// it is written once: the worker of package node and the simulator run the same Driver.
//
// A Driver is a value. Its events are requests (Submit), other input that the caller has given to the core (Step), the end of a sync
// (Synced), and time (Resume, Overdue). Its effects go to a Host, which has the store, the connections and the clocks. The Driver never
// waits: its State tells the caller what to wait for.
//
//	state      meaning                                    input   further turns        ends with
//	Ready      no sync is under way                       yes     yes                  a turn that needs a sync: any other state
//	Delaying   a sync is due, and waits for more writes   yes     yes                  Resume: Ready
//	Syncing    the disk syncs                             yes     by the schedule      Synced: Ready
//	Ahead      the disk syncs entries that are evaluated  no      no                   Synced: Ready
//
// A turn has these steps:
//
//  1. Collect the effects of all events (Core.Turn).
//  2. Send the frames that need no sync, so that followers write while this node does.
//  3. Write the new log entries, and begin a sync unless one is under way or delayed.
//  4. Evaluate the committed entries, and store their changes. In the state Ahead, the changes wait here for the end of the sync.
//  5. Answer the requests of these entries, which are on disk on a majority.
//  6. After the sync, send the votes and acknowledgements that have waited for it (Syncs.Persisted).
//
// A poll at a node without other work needs no turn (Driver.Polled).
//
// A Schedule holds the choices within this order. They change the speed, and every one of them is safe. A node derives its schedule from
// the Times that it has measured (ADR 61 and 63), and the simulator draws it from its seed.
//
// Concurrency: The goroutine that may use the core uses its Driver. The package is pure.
package driver
