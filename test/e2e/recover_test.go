package e2e

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// recovery is the part of the output of `quord recover --json` that these tests check.
type recovery struct {
	NewCluster string `json:"new_cluster"`
	DryRun     bool   `json:"dry_run"`
	Tablets    []struct {
		Node    string
		Term    uint64
		Index   uint64
		Missing string
	}
}

// recoverDirs runs `quord recover` over data directories of stopped nodes.
func recoverDirs(ctx context.Context, t *testing.T, flags []string, nodes ...*cluster.Node) (r recovery) {
	t.Helper()
	args := append([]string{"recover", "--json"}, flags...)
	for _, n := range nodes {
		args = append(args, "--dir", n.Dir)
	}
	stdout, stderr, code, err := cluster.Run(ctx, args...)
	must(t, err)
	if code != 0 {
		t.Fatalf("quord %s: exit code %d: %s", strings.Join(args, " "), code, stderr)
	}
	must(t, json.Unmarshal(stdout, &r))
	if len(r.Tablets) != tablets || r.DryRun == (r.NewCluster != "") {
		t.Fatalf("quord %s: %s", strings.Join(args, " "), stdout)
	}
	return r
}

// Two of three disks are lost. The remaining one holds all data, so it must be able to serve again. New nodes can join
// it, and a lost node that returns later changes nothing.
func TestRecoverFromOneDisk(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 4*time.Minute, "recovering from one disk")
	store(ctx, t, c.Nodes[1], "k", 500)
	survivor, back := c.Nodes[0], c.Nodes[1]
	must(t, back.Kill())
	must(t, c.Nodes[2].Kill())

	_, stderr, code, err := cluster.Run(ctx, "recover", "--dir", survivor.Dir, "--yes")
	must(t, err)
	if code != 1 || !strings.Contains(string(stderr), "is running: stop it first") {
		t.Errorf("the directory of a running node: exit code %d, %s", code, stderr)
	}
	must(t, survivor.Kill())
	plan := recoverDirs(ctx, t, nil, survivor)
	if plan.NewCluster != "" || plan.Tablets[0].Missing != "newest writes" || plan.Tablets[0].Index == 0 {
		t.Errorf("the plan: %+v", plan)
	}
	recoverDirs(ctx, t, []string{"--yes"}, survivor)
	must(t, survivor.Start())
	must(t, survivor.WaitReady(ctx))
	stored(ctx, t, survivor, "k", 500)

	must(t, back.Start())
	until(ctx, t, func() bool { return strings.Contains(logged(survivor), "which lost its majority") }, func() string {
		return "a lost node that comes back is not refused: " + survivor.Tail(20)
	})
	for range 2 {
		n, err := c.Add()
		must(t, err)
		n.Join(survivor.PeerAddr)
		must(t, n.Start())
	}
	healthy(t, c, survivor, 3, time.Minute)
	must(t, back.Kill())
	must(t, survivor.Kill())
	stored(ctx, t, c.Nodes[4], "k", 500)
}

// Disk snapshots of all nodes, taken seconds apart, are restored. The recovered cluster has the writes of the newest
// snapshot.
func TestRecoverFromSnapshots(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 4*time.Minute, "recovering from snapshots")
	for i, n := range c.Nodes {
		store(ctx, t, c.Nodes[i], string(rune('a'+i)), 200)
		must(t, n.Pause())
		must(t, os.CopyFS(filepath.Join(c.Dir, "copy", n.Name), os.DirFS(n.Dir)))
		must(t, n.Resume())
	}
	store(ctx, t, c.Nodes[0], "later", 200)
	for _, n := range c.Nodes {
		must(t, n.Kill())
	}
	for _, n := range c.Nodes {
		must(t, os.RemoveAll(n.Dir))
		must(t, os.Rename(filepath.Join(c.Dir, "copy", n.Name), n.Dir))
	}
	recoverDirs(ctx, t, []string{"--yes"}, c.Nodes...)
	for _, n := range c.Nodes {
		must(t, n.Start())
	}
	healthy(t, c, c.Nodes[0], 3, time.Minute)
	for i := range 2 { // the newest writes may not have reached the node that was copied last
		stored(ctx, t, c.Nodes[i], string(rune('a'+i)), 200)
	}
}
