// Package bench is a load generator for any server that speaks the Redis protocol.
//
// workload.go generates a stream of operations from a seed, conn.go sends them over pipelined connections, and
// report.go reports the results. runner.go connects these parts. cpu.go reads the CPU time of the server processes from
// the kernel.
//
// Latency is measured for each operation, from the time when its batch was due until its reply was read. Without a rate
// (closed loop), a batch is due when the previous one has been answered. With a rate (open loop), it is due according
// to the schedule, even if the connection still waits for the previous batch. So if a server stalls for a second, all
// operations of that second show it, not just one. The delay of the generator's own timers, up to a millisecond, is not
// counted. Operations that were due but not sent before the end are counted as unsent. A failed operation is counted by
// its error code and is not part of the latencies.
//
// The package does not check values. A GET of a missing key counts as a successful operation and as a miss.
//
// Concurrency: Run starts one goroutine for each connection. They share only a counter of remaining operations. For a
// batch that is too large to be written before replies are read, a connection uses a second goroutine. One more
// goroutine reports progress. All of them have ended when Run returns. The memory is bounded by Clients times (Pipeline
// times the largest value, plus two replies, plus two histograms of 150 KB).
package bench
