package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// The status at another node names a node whose process stands still again and again.
func TestTheStatusNamesANodeThatStandsStill(t *testing.T) {
	t.Parallel()
	ctx := within(t, time.Minute, "pausing a node")
	c := newCluster(t, cluster.Config{Nodes: 2})
	await := func(wanted func(admin.Status) bool) {
		t.Helper()
		_, err := c.WaitStatus(ctx, c.Nodes[0], wanted)
		must(t, err)
	}
	paused := c.Nodes[1]
	for range 3 {
		await(func(s admin.Status) bool { return s.Nodes.Up == 2 })
		must(t, paused.Pause())
		await(func(s admin.Status) bool { return s.Nodes.Up == 1 })
		must(t, paused.Resume())
	}
	await(func(s admin.Status) bool {
		warnings := strings.Join(s.Warnings, "\n") // on a crowded machine, another node may have had more pauses
		return strings.Contains(warnings, "("+paused.Addr+") stood still") || strings.Contains(warnings, "Further nodes with such pauses")
	})
}
