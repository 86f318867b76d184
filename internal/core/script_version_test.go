package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/sim"
)

// A script sees one version of Redis, whether it writes, reads with or without a lease, or runs at the coordinator.
func TestScriptsSeeTheVersionOfTheirTablet(t *testing.T) {
	const text = "return redis.REDIS_VERSION"
	for f, version := range map[format.Number]string{format.Version74.Since - 1: "7.2.4", format.Version74.Since: "7.4.0"} {
		w := newCluster(t, sim.Config{Seed: 1, Tablets: 2, Format: uint32(f)}, 3)
		for _, n := range w.nodes {
			for _, name := range []string{"EVAL", "EVAL_RO"} {
				w.want(name, w.plain(n, name, text, "1", "a"), bulk(version))
				w.want(name+" across tablets", w.coordinated(n, name, text, "2", "a", "b"), bulk(version))
			}
		}
	}
}

// Programs ask INFO in scripts for the role, the version and the policy. Format 5 keeps its error, which older replicas give.
func TestScriptsCallInfo(t *testing.T) {
	const text = `local i = redis.pcall('INFO', 'server', 'MEMORY', 'replication')
		return i.err or table.concat({i:match('version:(%S+).*maxmemory:(%d+).*policy:(%S+).*role:(%a+)')}, ' ') .. (i:match('Cluster') or '')`
	check := func(w *world, want string) {
		for _, n := range w.nodes {
			for _, name := range []string{"EVAL", "EVAL_RO"} {
				w.want(name, w.plain(n, name, text, "1", "a"), bulk(want))
				w.want(name+" across tablets", w.coordinated(n, name, text, "2", "a", "b"), bulk(want))
			}
		}
	}
	check(newCluster(t, sim.Config{Seed: 1, Tablets: 2, Format: uint32(format.ScriptInfo.Since - 1)}, 3), "ERR This Redis command is not allowed from script")
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 2}, 3)
	check(w, "7.4.0 0 noeviction master")
	w.changeParameter("redis-version", "8.2.1")
	w.changeParameter("maxmemory", "1000000000")
	w.changeParameter("maxmemory-policy", "allkeys-lru")
	w.run(time.Second) // until all nodes have the registry
	check(w, "8.2.1 1000000000 allkeys-lru master")
}
