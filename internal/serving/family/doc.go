// Package family finds the prefixes whose keys programs use together, so that the cluster can keep them in one slot.
//
// A command *spans* if it writes or waits on several slots; MSET, DEL and UNLINK are left out. Its *family* is the longest common prefix
// of its keys, cut after its last colon if it has one: "bull:mail:", "queue", "unacked". The Detector of each node samples the commands
// of its clients, and proposes a family when, for ten seconds,
//   - such commands have kept coming, and were a tenth of all commands on the prefix;
//   - one key has occurred in most of them. That work is serial anyway, so one slot loses nothing. A cache has no such key, and stays spread.
//
// A short pipeline of writes counts like such a command if all its keys recur, as Sidekiq's SADD and LPUSH do. In one slot it takes one
// log entry instead of one for each write.
//
// Each node's status carries its proposals. If those of a prefix add up to ten commands a second, every node watches it, and reports what its own
// clients do with it (Cluster.Asked). The leader of the system group moves it if the tenth holds for all nodes together, and no command ties
// its keys to a {tag} (Cluster.Choose). Attempts spaces its tries if one cannot move.
// A family overlaps no prefix with a policy of the operator, and no always-writable database. A shorter family replaces the longer ones
// within it, and keys with a {tag} belong to none. None is learned while the cluster has one tablet and no reason to split it.
// Proposals are only advice: a wrong or lost one costs speed, never data.
//
// Source: Serafini et al., Clay (VLDB 2016), for beginning at a hot key.
//
// Concurrency: Any goroutine may call Detector.Note and Detector.NotePipeline. Only samples take the lock. The package is pure.
package family
