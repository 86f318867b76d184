package core_test

import (
	"testing"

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
