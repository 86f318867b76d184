//go:build soak

package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// One archive goes on without a gap through an upgrade, a rollback and the raise. Until the raise, the release can restore it.
func TestAnArchiveContinuesAcrossVersions(t *testing.T) {
	release, err := cluster.Release(cluster.LastRelease)
	must(t, err)
	today, err := cluster.Binary()
	must(t, err)
	c, dest := startSingle(t, cluster.LastRelease), t.TempDir()
	n := c.Nodes[0]
	quord(t, c, n, "set", "history", "1h")
	round := 0
	change := func() {
		round++
		for _, command := range [][]any{
			{"json.set", fmt.Sprint("json", round), "$", "[12345678901234567890]"},
			{"json.numincrby", fmt.Sprint("json", round), "$[0]", 1},
			{"eval", storeLargeNumber, 1, fmt.Sprint("number", round)},
			{"bf.add", "filter", round},
			{"copy", "filter", fmt.Sprint("filter", round)},
			{"mset", "a", round, "b", round},
		} {
			must(t, connect(t, n, 0).Do(t.Context(), command...).Err())
		}
	}
	for _, binary := range []string{release, today, release} {
		must(t, n.Restart(step(t, "changing the version"), binary))
		archiveDuring(t, c, binary, dest, change)
	}
	old := startSingle(t, cluster.LastRelease).Nodes[0]
	release7.run(t, "restore", dest, "--at", "latest", "--addr", old.Addr)
	wantLines(t, "restored by the release", contents(t, old, "*"), contents(t, n, "*"))

	must(t, n.Restart(step(t, "upgrading"), today))
	archiveDuring(t, c, today, dest, func() {
		change()
		must(t, c.Raise(step(t, "raising the format"), n, newest))
		change()
	})
	fresh := startSingle(t, "")
	quord(t, fresh, fresh.Nodes[0], "restore", dest, "--at", "latest")
	wantLines(t, "restored after the raise", contents(t, fresh.Nodes[0], "*"), contents(t, n, "*"))
}

// The last release still archives a cluster of the newest format, with the causes of removals, and restores that archive.
func TestTheReleaseFollowsTheNewestFormat(t *testing.T) {
	release, err := cluster.Release(cluster.LastRelease)
	must(t, err)
	today, err := cluster.Binary()
	must(t, err)
	c, dest := startSingle(t, ""), t.TempDir()
	n := c.Nodes[0]
	quord(t, c, n, "set", "history", "1h")
	for i, binary := range []string{release, today, release} {
		archiveDuring(t, c, binary, dest, func() {
			db, key := connect(t, n, 0), fmt.Sprint("k", i)
			must(t, db.Do(t.Context(), "set", key, "old", "px", 1).Err())
			eventually(t, "the expiry", func() error { return db.Do(t.Context(), "set", key, "new", "nx").Err() })
		})
	}
	if got := offline(t, "changes", dest); !strings.Contains(got, "DEL k1 (expired)") || strings.Count(got, "expired") != 3 {
		t.Errorf("the changes are\n%s", got)
	}
	old := startSingle(t, cluster.LastRelease).Nodes[0]
	release7.run(t, "restore", dest, "--at", "latest", "--addr", old.Addr)
	wantLines(t, "restored by the release", contents(t, old, "*"), contents(t, n, "*"))
}
