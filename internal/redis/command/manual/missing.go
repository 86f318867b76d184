package manual

import "strings"

// missing lists commands of Redis 8 and Valkey 9.1 that Quord lacks, by reason.
var missing = []struct{ reason, commands string }{
	{
		"Replicas follow the leader by Raft; nobody configures them.",
		"failover psync replicaof slaveof",
	},
	{
		"`quord serve --join`, `quord leave` and `quord remove` change the members, and the slots are distributed by themselves.",
		"cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|count-failure-reports cluster|delslots cluster|delslotsrange " +
			"cluster|failover cluster|flushslots cluster|forget cluster|links cluster|meet cluster|replicate cluster|reset " +
			"cluster|saveconfig cluster|set-config-epoch cluster|setslot cluster|cancelslotmigrations cluster|flushslot " +
			"cluster|getslotmigrations cluster|migrateslots cluster|syncslots",
	},
	{"Only a resharding of Redis Cluster needs them.", "cluster|countkeysinslot cluster|getkeysinslot cluster|migration restore-asking trimslots"},
	{"MIGRATE at a Redis server moves keys to Quord. Keys never have to be moved between nodes of a cluster.", "migrate"},
	{"Modules cannot be loaded.", "module|load module|loadex module|unload"},
	{"They examine the inside of a Redis process.", "debug pfdebug pfselftest"},
	{"SCAN on `--addr` covers the whole cluster.", "clusterscan"},
	{"`quord ring` shows the load of each tablet.", "cluster|slot-stats"},
	{"SLOWLOG has the slow commands; large ones are not recorded.", "commandlog commandlog|get commandlog|help commandlog|len commandlog|reset"},
	{"Keys also expire during an import.", "client|import-source"},
	{"SIGTERM stops a node. Only [`quord redis-server`](redis-server.md) has this command.", "shutdown"},
	{"`quord status` names the hot keys.", "hotkeys hotkeys|get hotkeys|help hotkeys|reset hotkeys|start hotkeys|stop"},
	{
		"Quord has no vector sets. [Search](search.md) finds the nearest vectors in hashes and JSON documents.",
		"vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim",
	},
	{
		"Quord has no arrays.",
		"arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring arscan arseek arset",
	},
	{"Quord has no time series and no t-digests.", "ts.* tdigest.*"},
	{"They concern the inside of Redis's cuckoo filters.", "cf.compact cf.debug"},
	{"They came after Redis 8.8. Quord has [its own backups](backup.md).", "backup himport"},
}

// missingOfSearch follows the table of missing commands.
const missingOfSearch = "\n[Search](search.md) names the commands and options of FT.* that Quord lacks.\n"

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
