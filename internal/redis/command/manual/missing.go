package manual

import "strings"

// missing lists commands of Valkey 9.1 that Quord lacks, by reason.
var missing = []struct{ reason, commands string }{
	{
		"Replicas follow the leader by Raft; nobody configures them.",
		"failover psync replconf replicaof slaveof sync",
	},
	{
		"`quord serve --join`, `quord leave` and `quord remove` change the members, and the slots are distributed by themselves.",
		"cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|count-failure-reports cluster|delslots cluster|delslotsrange " +
			"cluster|failover cluster|flushslots cluster|forget cluster|links cluster|meet cluster|replicate cluster|reset " +
			"cluster|saveconfig cluster|set-config-epoch cluster|setslot cluster|cancelslotmigrations cluster|flushslot " +
			"cluster|getslotmigrations cluster|migrateslots cluster|syncslots",
	},
	{"Only a resharding of Redis Cluster needs them.", "cluster|countkeysinslot cluster|getkeysinslot restore-asking"},
	{"MIGRATE at a Redis server moves keys to Quord. Keys never have to be moved between nodes of a cluster.", "migrate"},
	{"Modules cannot be loaded.", "module|load module|loadex module|unload"},
	{"They examine the inside of a Redis process.", "debug pfdebug pfselftest"},
	{"SCAN on `--addr` covers the whole cluster.", "clusterscan"},
	{"`quord ring` shows the load of each tablet.", "cluster|slot-stats"},
	{"SLOWLOG has the slow commands; large ones are not recorded.", "commandlog commandlog|get commandlog|help commandlog|len commandlog|reset"},
	{"Keys also expire during an import.", "client|import-source"},
	{"SIGTERM stops a node. Only [`quord redis-server`](redis-server.md) has this command.", "shutdown"},
}

// missingOfRedis8 follows the table of missing commands.
const missingOfRedis8 = `
Of Redis 8, Quord does not offer vector sets, arrays, time series, TDIGEST.*, CF.COMPACT and CF.DEBUG.
[Search](search.md) names the parts of FT.* that it lacks. In the place of HOTKEYS, ` + "`quord status`" + ` names the hot keys.
`

// Missing reports whether doc/commands.md gives a reason why Quord lacks a command of Redis.
func Missing(name string) bool {
	for _, m := range missing {
		for _, c := range strings.Fields(m.commands) {
			if c == name {
				return true
			}
		}
	}
	return false
}
