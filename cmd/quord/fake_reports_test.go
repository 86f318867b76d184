package main

import (
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
)

// fakeReport returns the reply of fakeNode to QUORD.SLOWLOG, QUORD.CLIENTS or QUORD.USAGE.
func fakeReport(args []string) []byte {
	dead := admin.MissingNode{ID: fakeDead, Addr: "c:1", Why: admin.Down}
	switch args[0] {
	case "QUORD.SLOWLOG":
		return reply(admin.Slowlog{Total: 7, Missing: []admin.MissingNode{dead, {ID: fakeOther, Addr: "b:1", Why: admin.Older}}, Commands: []admin.SlowCommand{
			{Node: fakeID, Micros: 12500, Args: []string{"SET", "k\x1b[2J", "two words"}, Pipelined: 3, User: "app", Addr: "10.0.0.9:1"},
			{Node: fakeID, Args: []string{"GET"}, Hidden: true},
		}, Culprits: []admin.SlowCommand{{Node: fakeID, Micros: 210_000, WorkMicros: 200_000, Args: []string{"EVAL"}}}})
	case "QUORD.CLIENTS":
		return reply(admin.Clients{
			Total: 40, Groups: []admin.ClientGroup{{Host: "10.0.0.9", User: "a\tb", Connections: 40, Blocked: 2, Commands: 900}},
			Costliest:   []admin.ClientGroup{{Name: "re\nport", Connections: 1, Load: admin.Load{CommandsPerSecond: 3, BytesPerSecond: 3 << 20, WorkMicrosPerSecond: 4000}}},
			Connections: []admin.Connection{{Node: fakeID, LastCommand: "blpop", Blocked: true}},
		})
	}
	u := admin.Usage{Share: 0.05, MostKeys: 50, Missing: []admin.MissingNode{dead}, Databases: []admin.PrefixUsage{
		{Keys: 1000, Bytes: 4 << 20, Measured: 50, Children: []admin.PrefixUsage{{Prefix: "a\n:", Keys: 600, Bytes: 3 << 20, Measured: 30}}},
	}}
	if slices.Contains(args, "rare:") {
		u.Databases = nil
	}
	if slices.Contains(args, "DB") {
		u.MissingTablets = []admin.MissingTablet{{Tablet: 7, Why: "CLUSTERDOWN no leader"}}
	}
	return reply(u)
}
