//go:build soak

package upgrade

import (
	"syscall"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// The follower of the last release goes on while its standby is upgraded, goes back and is raised. If it stalls, it cannot undo a write after
// the promotion.
func TestAStandbyFollowsAcrossVersions(t *testing.T) {
	release, err := cluster.Release(cluster.LastRelease)
	must(t, err)
	today, err := cluster.Binary()
	must(t, err)
	home, away, dest := startSingle(t, cluster.LastRelease), startSingle(t, cluster.LastRelease), t.TempDir()
	source, spare := home.Nodes[0], away.Nodes[0]
	quord(t, home, source, "set", "history", "1h")
	startProgram(t, release, "backup", dest, "--follow", "--addr", source.Addr)
	archiveCatchesUp(t, home)
	follower := startProgram(t, release, "standby", "follow", dest, "--addr", spare.Addr)
	follower.await(t, "changes are followed")

	round := 0
	change := func(n *cluster.Node) {
		round++
		must(t, connect(t, n, 0).MSet(t.Context(), "copied:a", round, "copied:b", round).Err())
	}
	wantFollowed := func() {
		change(source)
		awaitSameKeys(t, spare, source)
		wantReadOnly(t, spare)
	}
	for _, binary := range []string{today, release, today} {
		must(t, spare.Restart(step(t, "changing the version"), binary))
		wantFollowed()
	}
	must(t, away.Raise(step(t, "raising the format"), spare, newest))
	wantFollowed()

	must(t, follower.Process.Signal(syscall.SIGSTOP))
	quord(t, away, spare, "standby", "promote", dest)
	change(spare)
	want := contents(t, spare, standbyKeys)
	change(source)
	archiveCatchesUp(t, home)
	must(t, follower.Process.Signal(syscall.SIGCONT))
	select {
	case <-follower.ended:
	case <-step(t, "the end of the follower").Done():
		t.Fatalf("the follower still runs:\n%s", follower.output())
	}
	wantLines(t, "after the stalled follower has ended", contents(t, spare, standbyKeys), want)
}
