package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// The pipelines of redis-py over sixteen tablets need no coordinator: those that read at once, and those that write after the setting
// that the status advises.
func TestPipelinesWithoutTheCoordinator(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 16})
	ctx, n := within(t, 3*time.Minute, "the pipelines"), c.Nodes[1]
	count := func(name string) float64 { return totalOf(sumOfMetric(ctx, t, c.Nodes, name)) }
	// cost runs the program, and returns what it has added to the commands of the coordinator and to the syncs.
	cost := func(args ...string) (coordinated, syncs float64) {
		t.Helper()
		coordinated, syncs = count("quord_coordinator_commands_total"), count("quord_synced_writes_total")
		if out := program("/usr/bin/python3", "programs/pipelines.py")(ctx, n.Addr, args...); out != "ok" {
			t.Fatalf("%s: %s", args, out)
		}
		return count("quord_coordinator_commands_total") - coordinated, count("quord_synced_writes_total") - syncs
	}
	quord := func(args ...string) string {
		t.Helper()
		out, stderr, code, err := c.Quord(ctx, n, args...)
		if err != nil || args[0] == "set" && code != 0 {
			t.Fatalf("quord %s: %v: %s", args, err, stderr)
		}
		return string(out)
	}

	cost("fill")
	requests := count("quord_peer_requests_total")
	coordinated, syncs := cost("read", "200")
	t.Logf("200 pipelines of 50 GETs: %v commands of the coordinator, %v syncs, %v requests between nodes", coordinated, syncs, count("quord_peer_requests_total")-requests)
	if coordinated > 0 || syncs >= 100 { // a log entry for each pipeline would take 400
		t.Errorf("200 pipelines that only read cost %v commands of the coordinator and %v syncs", coordinated, syncs)
	}

	const advice = "`quord set pipelines independent`"
	for i := 0; !strings.Contains(quord("status"), advice); i++ {
		if coordinated, _ := cost("limit", strings.Repeat("a", i+1), "20"); coordinated < 160 { // the first call is repeated with the text
			t.Fatalf("the coordinator has executed %v of 160 calls that keep their order", coordinated)
		}
	}
	quord("set", "pipelines", "independent")
	cost("limit", "first", "20") // the node fetches the script
	if coordinated, _ := cost("limit", "independent", "20"); coordinated > 0 {
		t.Errorf("the coordinator has executed %v independent calls", coordinated)
	}
	until(ctx, t, func() bool { return !strings.Contains(quord("status"), advice) }, func() string { return "the status still advises the setting" })
	quord("set", "pipelines", "parallel")
	if coordinated, _ := cost("limit", "again", "20"); coordinated < 160 {
		t.Errorf("after the end of the setting, the coordinator has executed %v of 160 calls", coordinated)
	}

	for i := 0; !strings.Contains(quord("status"), "`quord set pipelines unordered`"); i++ {
		cost("mixed", strings.Repeat("m", i+1), "20")
	}
	quord("set", "pipelines", "unordered")
	if coordinated, _ := cost("mixed", "unordered", "20"); coordinated > 0 {
		t.Errorf("the coordinator has executed %v commands of unordered pipelines", coordinated)
	}
}
