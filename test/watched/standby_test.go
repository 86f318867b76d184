//go:build soak

package watched

import (
	"context"
	"os/exec"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/quorddb/quord/test/cluster"
)

// keepRunning starts a verb that ends with the test at the latest.
func keepRunning(ctx context.Context, t *testing.T, n *cluster.Node, args ...string) {
	t.Helper()
	binary, err := cluster.Binary()
	must(t, err)
	cmd := exec.CommandContext(ctx, binary, append(args, "--addr", n.Addr)...)
	cmd.Env, cmd.Stderr = append(cmd.Environ(), "TMPDIR="+t.TempDir()), t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of ctx has killed it
}

// An operator sees that a healthy cluster is a standby and refuses writes, until it is promoted.
func TestTheConsoleOfAStandby(t *testing.T) {
	_, source := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1})
	ctx, spare := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1})
	from, to, archive, b := source.Nodes[0], spare.Nodes[0], t.TempDir(), newBrowser(ctx, t)
	must(t, source.Do(ctx, from, "set", "history", "1h"))
	keepRunning(ctx, t, from, "backup", archive, "--follow")
	eventually(ctx, t, func() error { return spare.Do(ctx, to, "standby", "follow", archive, "--dry-run") })
	keepRunning(ctx, t, to, "standby", "follow", archive)

	b.do(chromedp.Navigate("http://" + to.HTTPAddr + "/"))
	b.sees("#health", `(?s)^Healthy.*This cluster is a standby, and refuses writes until quord standby promote`)
	b.sees("#figures", `Standby\s+\d.* behind\s+of the cluster [0-9a-f]{8}, read-only`)
	b.inEveryLook("standby")

	must(t, spare.Do(ctx, to, "standby", "promote"))
	b.await(`["#health", "#figures"].some(part => /standby/i.test(document.querySelector(part).innerText))`, "^false$")
	b.sees("#health", "^Healthy")
}
