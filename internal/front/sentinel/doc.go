// Package sentinel answers clients of Redis Sentinel, so that an application finds another node when its own one dies.
//
// It tells the addresses that package failover has chosen, under any number of names, and monitors nothing itself. The
// addresses are no secret, and clients send no password to a Sentinel by default, so every password is accepted.
//
// The behaviour follows from what the clients check:
//   - A node that cannot serve closes the connections of its Sentinel. An error or a master with the flag s_down would not
//     do: node-redis keeps asking the first Sentinel that answers, and redis-py and redis-rb go on to the next one only after
//     an error of the connection.
//   - A question waits while a master is being chosen, because redis-py repeats nothing by default.
//   - A new master is announced by +sdown and +switch-master. go-redis subscribes only to the second, node-redis only to
//     the first.
//   - go-redis keeps the Sentinel that answers first, so the Sentinel of the master answers it late, or sends it away (race.go).
//   - ioredis subscribes to nothing, and asks again only when its connection ends. Package server ends it.
//
// Limits: Config.MaxClients connections; a new one replaces the one that has been silent for longest. A command has at most
// 16 KiB. A connection has at most maxSubscriptions, and no queue of events: it compares
// the state that it has last reported with the present one.
//
// Concurrency: each connection has one goroutine. All methods of Server may be called from any goroutine.
package sentinel
