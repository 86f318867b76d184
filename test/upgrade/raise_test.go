package upgrade

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// A user who only changes the image of `quord redis-server` gets the corrected results, and is told before.
func TestRedisServerRaisesItsFormatByItself(t *testing.T) {
	t.Parallel()
	c, s := prepare(t, cluster.Config{Nodes: 1}), standalone{release: release7}
	unpack(t, c, s.archive())
	today, err := cluster.Binary()
	must(t, err)
	n := c.Nodes[0]
	s.start(t, today, n)
	awaitTablets(t, c)
	eventually(t, "the notice in the log", func() error {
		if log, err := os.ReadFile(n.Log); !strings.Contains(string(log), "the cluster will raise its format by itself") {
			return fmt.Errorf("the log is %q, %v", log, err)
		}
		return nil
	})
	if status := quord(t, c, n, "status"); !strings.Contains(status, fmt.Sprintf("the format rises to %d in ", newest)) {
		t.Errorf("the status does not tell of the raise:\n%s", status)
	}
	if after := connect(t, n, 0).ConfigGet(t.Context(), "raise-after").Val()["raise-after"]; after != "7d" {
		t.Errorf("raise-after is %q", after)
	}
	quord(t, c, n, "set", "raise-after", "2s", "--yes")
	awaitRaise(t, c)
	wantLines(t, "after the raise", contents(t, n, "*"), listed(t, s.listing()))
}

// awaitRaise waits until all tablets have the newest format.
func awaitRaise(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	eventually(t, "the raise", func() error {
		var s admin.Status
		stdout, _, _, err := c.Quord(t.Context(), c.Nodes[0], "status", "--json") // the exit code tells only the health
		if err = errors.Join(err, json.Unmarshal(stdout, &s)); err == nil && (s.Upgrade.Format != newest || s.Upgrade.NextStep != "") {
			err = fmt.Errorf("the upgrade is %+v", s.Upgrade)
		}
		return err
	})
}
