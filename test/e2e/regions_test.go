//go:build soak

package e2e

import (
	"bufio"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/links"
	"github.com/quorddb/quord/test/workload"
)

// Five nodes are in three regions, whose links lose packets. BullMQ completes each job once, and no increment is lost, although the
// region with all leaders falls silent. The leaders return with it.
func TestThreeRegions(t *testing.T) {
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	regions := []string{"west", "west", "east", "east", "overseas"}
	roundTrips := map[[2]string]time.Duration{
		{"west", "east"}: 20 * time.Millisecond, {"west", "overseas"}: 160 * time.Millisecond, {"east", "overseas"}: 150 * time.Millisecond,
	}
	flags := []string{"--request-timeout", "15s"} // jobs.js does not repeat its own commands, so they must outlast the failover
	c := idleCluster(t, cluster.Config{Nodes: len(regions), Tablets: 16, Flags: flags, Paths: func(a, b int) links.Link {
		roundTrip, far := roundTrips[[2]string{regions[a], regions[b]}]
		if !far {
			return links.Link{}
		}
		return links.Link{Delay: roundTrip / 2, Jitter: time.Millisecond, Rate: 100e6 / 8, Loss: 10, Retransmit: roundTrip + 200*time.Millisecond}
	}})
	for i, n := range c.Nodes {
		n.Env = append(n.Env, "QUORD_ZONE="+regions[i])
	}
	ctx, j := within(t, 10*time.Minute, "the run"), &job{T: t, report: newReport(t), c: c, nodes: workload.NewNodes(c.Addresses()...)}
	defer j.nodes.Close()
	must(t, c.StartAll(ctx))
	west, east := c.Nodes[:2], c.Nodes[2]
	status, _, _, err := c.Quord(ctx, east, "status")
	must(t, err)
	j.say("five nodes in three regions:\n%s", status)
	if !strings.Contains(string(status), "`quord set leader-zones east,west`") || !strings.Contains(string(status), " ms between overseas and west") {
		t.Error("the status does not show the round trips, or does not advise leader zones")
	}
	if err := c.Do(ctx, east, "set", "leader-zones", "west,wset"); err == nil || !strings.Contains(err.Error(), `"wset"`) {
		t.Errorf("a mistyped zone: %v", err)
	}
	must(t, c.Do(ctx, east, "set", "leader-zones", "west"))
	must(t, c.AwaitLeaderZones(ctx, east))
	j.say("all leaders are in the west")

	j.counters = workload.NewCounters(j.nodes, "count:", 24)
	stopCounting := j.startCounting()
	addresses := c.Addresses()
	cmd := exec.CommandContext(ctx, "node", slices.Concat([]string{"programs/jobs.js", "{jobs}"}, addresses[2:], addresses[:2])...)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	lines := bufio.NewScanner(out)
	if !lines.Scan() || lines.Text() != "half" {
		t.Fatalf("jobs.js has not done half of its jobs: %v", cmd.Wait())
	}
	c.Network.Isolate(west...)
	lost, outside := time.Now(), client(t, east)
	for i := range 50 {
		until(ctx, t, func() bool { return outside.Set(ctx, key("after", i), "v", 0).Err() == nil }, func() string { return "a key cannot be written" })
		if i == 0 {
			j.say("the west is cut off; a write succeeds after %s", took(lost))
		}
	}
	until(ctx, t, func() bool {
		completed, err := outside.ZCard(ctx, "{jobs}:mail:completed").Result()
		return err == nil && (completed >= 200 || completed == 0) // at its end, the program deletes the queue
	}, func() string { return "the jobs are not completed" })
	j.say("the other regions have completed the jobs after %s", took(lost))

	c.Network.Isolate()
	back := time.Now()
	must(t, c.AwaitLeaderZones(ctx, east))
	j.say("the west leads again after %s", took(back))
	for lines.Scan() {
		j.say("BullMQ: %s", lines.Text())
	}
	must(t, cmd.Wait())
	stopCounting()
	for _, n := range c.Nodes {
		must(t, j.counters.Verify(ctx, n.Addr))
	}
	j.say("counters: %s; %d chunks were lost", j.counters.Tally(), c.Network.Stats().Lost)
}
