//go:build soak

package upgrade

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// A cluster of the last release raises its format without an operator: not while a member has gone back, and not while an old archiver
// reports. A standby of the last release follows its archive across the raise.
func TestAClusterRaisesItsFormatByItself(t *testing.T) {
	t.Parallel()
	c, away := prepare(t, cluster.Config{Tablets: 2, Release: cluster.LastRelease}), prepare(t, cluster.Config{Nodes: 1, Release: cluster.LastRelease})
	old, err := cluster.Release(cluster.LastRelease)
	must(t, err)
	today, err := cluster.Binary()
	must(t, err)
	must(t, c.StartAll(step(t, "starting the release")))
	must(t, away.StartAll(step(t, "starting the standby")))
	n, dest := c.Nodes[0], t.TempDir()
	restartAll := func(binary string) {
		for _, n := range c.Nodes {
			must(t, n.Restart(step(t, "a restart"), binary))
		}
	}
	await := func(what string, holds func(r *admin.Raise) bool) *admin.Raise {
		t.Helper()
		s, err := c.WaitStatus(step(t, what), n, func(s admin.Status) bool { return s.Upgrade.Raise != nil && holds(s.Upgrade.Raise) })
		must(t, err)
		return s.Upgrade.Raise
	}
	quord(t, c, n, "set", "history", "1h")
	archiver := startProgram(t, old, "backup", dest, "--follow", "--addr", n.Addr)
	archiveCatchesUp(t, c)
	startProgram(t, old, "standby", "follow", dest, "--addr", away.Nodes[0].Addr)

	restartAll(today)
	quord(t, c, n, "set", "raise-after", "20s")
	await("the end of the time", func(r *admin.Raise) bool { return r.LeftMillis == 0 && r.Archiver != "" })
	if _, cost, _, err := c.Quord(t.Context(), n, "set", "raise-after", "10s", "--dry-run"); !strings.Contains(string(cost), "this cannot be undone") {
		t.Errorf("a time that has passed is set without a warning: %s, %v", cost, err)
	}
	quord(t, c, n, "set", "raise-after", "1h")
	restartAll(old)
	restartAll(today)
	if r := await("the plan", func(*admin.Raise) bool { return true }); r.KnownMillis >= 20_000 {
		t.Errorf("after the way back, the time has not begun anew: %+v", r)
	}
	quord(t, c, n, "set", "raise-after", "5s", "--yes")
	await("the end of the time", func(r *admin.Raise) bool { return r.LeftMillis == 0 && r.Archiver != "" })
	page, err := http.Get("http://" + n.HTTPAddr + "/metrics")
	must(t, err)
	defer page.Body.Close()
	if metrics, err := io.ReadAll(page.Body); !strings.Contains(string(metrics), "\nquord_format_raise_seconds 0\n") {
		t.Errorf("no metric tells of the raise: %v\n%s", err, metrics)
	}

	must(t, archiver.Process.Signal(os.Interrupt))
	<-archiver.ended
	startProgram(t, today, "backup", dest, "--follow", "--addr", n.Addr)
	awaitRaise(t, c)
	must(t, connect(t, n, 0).Set(t.Context(), "raised", "yes", 0).Err())
	spare := connect(t, away.Nodes[0], 0)
	eventually(t, "following", func() error { return spare.Get(t.Context(), "raised").Err() })
}
