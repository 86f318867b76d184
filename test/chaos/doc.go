// Command chaos starts a cluster of real processes, runs several clients, injects faults, and checks the results that
// the clients saw. `make chaos ARGS='--duration 10m --seed 7'` runs it; `make soak` runs it for two and a half minutes.
//
// A run is a sequence of rounds. Each round has its own seed, which determines all decisions of the driver: the size
// and the settings of the cluster, the order of the faults, their victims and their durations. Processes, kernels and
// clocks are not deterministic, so a seed repeats the plan of a round, but not its exact course. A round runs all kinds
// of faults in random order, and repeats this until the time is over. Now and then, two faults run at once.
//
// The clients are those of package workload: histories of registers and counters, which porcupine checks key by key;
// counters with a known sum; a ledger of keys that are written once; keys that one MSET writes together; queues; and probes
// that write a few keys all the time, to measure how long a key is unavailable. With --hostile, more clients never read
// their replies, stop in the middle of commands, or send nothing. A round with an odd seed keeps history, and one client
// replays QUORD.CHANGES (feed.go). With --upgrade, a round begins on the last release (upgrade.go).
//
// These are errors, whatever faults occurred:
//
//   - a history that is not linearizable, or that cannot be checked in time;
//   - an acknowledged write that is missing at the end, at any of the nodes that are asked;
//   - two replicas of a tablet with different bytes, although they have applied the same entries;
//   - a job that comes out of its queue twice, or never;
//   - a client that reads one key after an MSET, and then another key from before it;
//   - a replay of the changes that differs from the keys at the end, or a GAP before any wrong clock or full disk;
//   - a backup with a key twice, or without an earlier key of the counters or the ledger;
//   - a SCAN that misses a key which was there all the time;
//   - a reply that is invalid for its command;
//   - a process that ended by itself, or a log with a panic, a data race, or a replica that differs from the others;
//   - a cluster that is not healthy within a minute after the last fault was undone;
//   - a key or a tablet that takes no write at the end, although only nodes that had stopped were started again;
//   - a subcommand (leave, replace, remove) that failed without a reason.
//
// A process that ends by itself ends the round at once (process_watch.go). The results up to then are checked.
//
// A failed round keeps its directory: the data and the logs of the nodes, the timeline (timeline.txt), the history of
// every key (history.txt), and a picture and a text of the wrong ones (history.html, history.html.txt).
//
// Concurrency: faults that run at once claim different nodes. round.mu guards the state of the processes, because Node
// has no lock of its own.
package main
