package e2e

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// Cloning a virtual machine must not lose acknowledged writes. The directory of a stopped node is copied, and both
// copies start while another node is down. One of the two must end and report the reason. Then the other nodes fail one
// at a time, and all acknowledged writes must still be there.
func TestCopiedDirectoryRunsOnce(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 4*time.Minute, "running a copy beside the original")
	stays, away, original := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	begun := time.Now()
	store(ctx, t, stays, "before", 100)
	must(t, original.Terminate(ctx))
	copied, err := original.Clone("copy")
	must(t, err)
	t.Cleanup(func() {
		if copied.Running() {
			must(t, copied.Kill())
		}
	})
	must(t, away.Kill())
	must(t, original.Start())
	must(t, copied.Start())

	until(ctx, t, func() bool { return !original.Running() || !copied.Running() }, func() string {
		return "a node and a copy of it run side by side: " + original.Tail(10) + "\n" + copied.Tail(10)
	})
	refused, survivor := original, copied
	if original.Running() {
		refused, survivor = copied, original
	}
	says(t, refused)
	t.Logf("one has ended after %s", took(begun))
	must(t, survivor.WaitReady(ctx))
	awaitWrites(t, stays, "after one of two copies has ended")
	store(ctx, t, survivor, "during", 200)

	// A supervisor starts it again, and it ends again.
	must(t, refused.Start())
	if _, err := refused.WaitExit(ctx); err != nil {
		t.Fatal(err)
	}
	says(t, refused)

	t.Logf("written after %s", took(begun))
	must(t, away.Start())
	healthy(t, c, away, 3, time.Minute)
	t.Logf("healthy after %s", took(begun))
	for _, fails := range []*cluster.Node{stays, away} {
		must(t, fails.Kill())
		awaitWrites(t, survivor, "after another failure")
		stored(ctx, t, survivor, "before", 100)
		stored(ctx, t, survivor, "during", 200)
		must(t, fails.Start())
		healthy(t, c, fails, 3, time.Minute)
		t.Logf("%s has failed and is back after %s", fails.Name, took(begun))
	}
}

var tellsOfCopies = regexp.MustCompile(`must not run.*(back in time|another process)`)

// says checks that a node has ended with an error, and that its last line describes the problem with its directory.
func says(t *testing.T, n *cluster.Node) {
	t.Helper()
	if code := n.ExitCode(); code != 1 {
		t.Errorf("%s ends with exit code %d, want 1", n.Name, code)
	}
	if !tellsOfCopies.MatchString(n.Tail(1)) {
		t.Errorf("%s does not report the reason for its end: %s", n.Name, n.Tail(5))
	}
}

// A node must refuse an old directory, or the writes since the copy are lost. Here the remaining member knows the count
// of synced writes only from another member, because the one that received it directly is down.
func TestRestoredDirectoryIsKnownByHearsay(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 4*time.Minute, "refusing an old directory by hearsay")
	witness, away, n := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	must(t, n.Terminate(ctx))
	old, err := n.Clone("old")
	must(t, err)
	must(t, away.Kill())
	must(t, n.Start())
	must(t, n.WaitReady(ctx))
	awaitWrites(t, witness, "with one node away")
	store(ctx, t, witness, "k", 200)
	must(t, n.Terminate(ctx))

	// The other node returns and learns the count from the witness alone.
	must(t, away.Start())
	must(t, away.WaitReady(ctx))
	awaitWrites(t, away, "when the other one is back")
	must(t, witness.Kill())
	must(t, os.RemoveAll(n.Dir))
	must(t, os.Rename(old.Dir, n.Dir))
	must(t, n.Start())
	if _, err := n.WaitExit(ctx); err != nil {
		t.Fatal(err)
	}
	says(t, n)
	must(t, witness.Start())
	awaitWrites(t, away, "when the witness is back")
	stored(ctx, t, away, "k", 200)
}
