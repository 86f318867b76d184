// Package loop runs a node's sessions, its connections to peers and its worker one after the other on one thread, and polls their sockets
// itself. Go's scheduler would wake another thread at each step of a request, which costs more than the request.
//
// A Task is a coroutine with ordinary, sequential code. It parks when it has to wait, and anybody may wake it. A Loop repeats this round:
//
//	ask the kernel which sockets are ready, and wake their tasks; sleep there if no task is awake
//	resume the tasks that are awake, kind by kind: Client, Reader, Worker, Writer
//
// So the commands of all clients reach the worker together, and each peer gets one write for all of them. A client that needed no
// worker the last time does not wait for the steps of all other clients. If the steps of many clients take long and a processor is idle,
// it takes some of them.
//
// A task can wait for the disk in the same way (Disk).
//
// # Nothing blocks the loop
//
// A task may block or compute like any goroutine. If it keeps the loop for longer than Patience, a new goroutine takes over the loop, and
// the task goes on beside it until it parks. A task that expects to wait calls Leave, which does the same at once. So the loop only saves
// time: tasks must lock their shared data as goroutines do.
//
// # Without a loop
//
// Only Linux has loops. The methods of a nil *Loop are the portable way: each task is a goroutine, and connections stay with Go's poller.
// The build tag portable chooses that way on Linux, too.
//
// # Concurrency
//
// A loop has one goroutine, the driver, one that assists it at times, and one more for each task that runs beside it. Loop.mu and
// stacks.mu are leaves. A Conn takes side.use before Conn.fdMu or side.mu.
package loop
