// Package pipeline plans the commands of one connection: which requests they form, in which order these are sent, and
// which reply each command gets. The server and the simulator both use it.
//
// A Plan is a value. Its host adds commands, sends the requests that the plan offers, and reports their ends. The plan
// has no goroutine and sends nothing itself. It does not know the commands of the session, such as SELECT or PUBLISH,
// nor how much memory there is for replies.
//
//	plan.Begin(slots, connection)
//	call, ok := plan.Add(command, size, options)     for each command
//	runs := plan.Next()                              until there are none:
//	    run.Request()                                    send it, and wait for all requests
//	    plan.Ended(run)
//	plan.Reply(call)                                 for each command
//	plan.End(caughtUp)
//	plan.Clear()
//
// # Runs and waves
//
// Consecutive commands on one tablet, all reads or all writes, form a run. Runs of the same tablet execute one after
// the other, runs of different tablets in parallel: the first run of every tablet belongs to the first wave, the second
// run to the second wave, and so on. A request may end with replies to its first commands only. The rest of its run
// then follows before the next wave.
//
// From format 4 on, a few reads between two writes join the run of these, so that all take one log entry (enclose.go).
// From format 7 on, so do those before and after them.
//
// A script without declared keys may use any tablet, so it has a wave of its own.
//
// # Several tablets
//
// From format 2 on, the coordinator executes the commands whose keys lie in several tablets, and the scripts that a tablet has
// refused for a key of another one (Rules). MGET, EXISTS, TOUCH and transactions that only read are divided, and confirmed by one or two
// looks at the versions of their keys. From format 6 on, package spread tries the first three beforehand (spread.go).
// Most writes wait for the earlier commands on all tablets.
//
// So it does with the commands on keys that are moving to another slot, also in a cluster of one tablet (package mover).
//
// # Invariants
//
//   - Two commands on the same key execute in the order in which they were added, also if the tablet is split meanwhile.
//     Across tablets, order.go states which commands wait for which.
//   - If a command is divided over tablets without looks, each part is atomic. If only some parts of a write are known to be applied,
//     the reply is UNCERTAIN. TRYAGAIN and CLUSTERDOWN mean that no part was applied.
//   - No pipeline has both an applied write and the reply TRYAGAIN or CLUSTERDOWN. After a failure, the pipeline writes no
//     more to that tablet. Connection has the reasons.
//   - A request that has ended with a Failure is never used again, because the node may still read it.
//
// The files: plan groups the commands; run has the requests and their ends; divide cuts a command by tablets, and
// reply joins the replies; moved plans anew after a split; scripts supplies the texts of scripts, and no_writes makes reads of some; connection has
// the rules for failures and timeouts; order makes writes wait for other tablets, and independent exempts calls of one script; coordinator chooses the commands for
// the coordinator; look makes divided reads atomic, and floors saves most second looks; reads divides transactions; blocking divides the commands that wait for data, and
// tries lets them join other writes.
package pipeline
