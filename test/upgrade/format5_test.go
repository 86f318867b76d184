package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// recordedZone is that of all nodes of the recorded cluster.
const recordedZone = "home"

// gainsOfFormat5 is like gainsOfFormat2, for the zones of leaders and the values of tags.
func gainsOfFormat5(t *testing.T, c *cluster.Cluster, n *cluster.Node) []string {
	t.Helper()
	r := reader{t, step(t, "reading tags and settings"), connect(t, n, 0), "(none)"}
	s, err := c.Status(r.ctx, n)
	must(t, err)
	return []string{fmt.Sprint("tags ", got(r, r.c.FTTagVals(r.ctx, "books", "tags"))), "setting leader-zones " + s.Settings.LeaderZones}
}

// standbyKeys are the keys in the listings of a recorded standby.
const standbyKeys = "copied:*"

// standbyFile returns the path of a file of the recorded standby, which is one node with four tablets. "standby" was killed together with its
// follower, before the last changes of "source". "promoted" is the same node after its promotion with these changes, some writes and a kill.
func (r release) standbyFile(name string) string {
	return fmt.Sprintf("testdata/format%d.%s", r.format, name)
}

// eachStandby runs a subtest for each release with a recorded standby.
func eachStandby(t *testing.T, test func(release, *testing.T)) {
	t.Parallel()
	for _, r := range []release{release5, release6, release7} {
		t.Run(fmt.Sprint("format ", r.format), func(t *testing.T) { test(r, t) })
	}
}

// An upgraded standby still refuses writes. Its follower goes on where that of the release has ended, and the promotion has all keys.
func TestAStandbyOfAReleaseFollowsAndIsPromoted(t *testing.T) { eachStandby(t, release.wantPromoted) }

func (r release) wantPromoted(t *testing.T) {
	t.Parallel()
	c := prepare(t, cluster.Config{Nodes: 1})
	unpack(t, c, r.standbyFile("standby.tar.zst"))
	resume(t, c)
	n := c.Nodes[0]
	wantReadOnly(t, n)
	wantLines(t, "after the start", contents(t, n, standbyKeys), listed(t, r.standbyFile("standby.txt")))

	today, err := cluster.Binary()
	must(t, err)
	startProgram(t, today, "standby", "follow", r.standbyFile("source.backup"), "--users", "--keyspaces", "--addr", n.Addr).await(t, "changes are followed")
	must(t, c.Raise(step(t, "raising the format"), n, newest))
	wantReadOnly(t, n)
	quord(t, c, n, "standby", "promote")
	wantLines(t, "after the promotion", contents(t, n, standbyKeys), listed(t, r.standbyFile("source.txt")))
	rewrite(t, n)
}

// A follower that a supervisor starts after an upgrade must not undo the writes since the promotion.
func TestAPromotedClusterOfAReleaseRefusesFollowers(t *testing.T) {
	eachStandby(t, release.wantFollowersRefused)
}

func (r release) wantFollowersRefused(t *testing.T) {
	t.Parallel()
	c := prepare(t, cluster.Config{Nodes: 1})
	unpack(t, c, r.standbyFile("promoted.tar.zst"))
	resume(t, c)
	n := c.Nodes[0]
	check := func(when string) {
		_, stderr, code, err := c.Quord(step(t, "the refusal"), n, "standby", "follow", r.standbyFile("source.backup"))
		if err != nil || code != 1 || !strings.Contains(string(stderr), "--discard-writes") {
			t.Errorf("%s, a follower ends with the exit code %d, %v:\n%s", when, code, err, stderr)
		}
		err = connect(t, n, 0).Do(t.Context(), "quord.attempt", "begin", "standby period 1: keys").Err()
		if !strings.Contains(fmt.Sprint(err), "no longer a standby") {
			t.Errorf("%s, the tablets answer a stalled follower with %v", when, err)
		}
		rewrite(t, n)
		wantLines(t, when, contents(t, n, standbyKeys), listed(t, r.standbyFile("promoted.txt")))
	}
	check("after the start")
	must(t, c.Raise(step(t, "raising the format"), n, newest))
	c.Stop()
	resume(t, c)
	check("after the raise and a kill")
}

// wantReadOnly checks that each of four tablets refuses a write, and so does their coordinator.
func wantReadOnly(t *testing.T, n *cluster.Node) {
	t.Helper()
	c := connect(t, n, 0)
	for _, write := range [][]any{{"incr", "a"}, {"incr", "b"}, {"incr", "c"}, {"incr", "d"}, {"mset", "a", 1, "b", 2}} {
		if err := c.Do(t.Context(), write...).Err(); !strings.HasPrefix(fmt.Sprint(err), "READONLY") {
			t.Errorf("%s answers %v with %v, want READONLY", n.Name, write, err)
		}
	}
}
