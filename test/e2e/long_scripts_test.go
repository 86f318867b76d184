package e2e

import (
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// After a crash, a node applies the end of its log again before it has connections. A long script then has the same effect.
func TestALongScriptSurvivesACrash(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 1, Flags: []string{"--request-timeout", "60s"}})
	ctx, n := within(t, 2*time.Minute, "a script and a restart"), c.Nodes[0]
	must(t, client(t, n).Eval(ctx, "for i = 1, 1e6 do end return redis.call('set', 'k', 'v')", nil).Err())
	must(t, n.Kill())
	must(t, n.Start())
	must(t, n.WaitReady(ctx))
	if got, err := client(t, n).Get(ctx, "k").Result(); got != "v" {
		t.Errorf("after the restart, the key has the value %q: %v", got, err)
	}
}
