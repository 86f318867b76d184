package upgrade

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// The backup of a release gives a new cluster the data of the old one.
func TestBackupsOfReleasesAreRestored(t *testing.T) {
	t.Parallel()
	for _, r := range []release{release2, release3, release4, release5, release6, release7} {
		t.Run(fmt.Sprint("format ", r.format), func(t *testing.T) {
			t.Parallel()
			r.wantRestored(t, r.listing())
		})
	}
}

// The last two changes in the recorded archive delete deletedKey, and set lastKey to its own name.
const deletedKey, lastKey = "later:json:3", "last"

// An operator finds a deletion in the archive of a release, and restores the moment before it, or the latest one.
func TestArchivesOfReleasesAreRestored(t *testing.T) {
	t.Parallel()
	for _, r := range []release{release3, release4, release5, release6, release7} {
		t.Run(fmt.Sprint("format ", r.format), r.wantArchiveRestored)
	}
}

func (r release) wantArchiveRestored(t *testing.T) {
	t.Parallel()
	offline(t, "verify-backup", r.backup())
	changes := offline(t, "changes", r.backup(), "--match", deletedKey)
	deletion := regexp.MustCompile(`(\d+-\d+) +0 +DEL ` + deletedKey + `\n$`).FindStringSubmatch(changes)
	if deletion == nil {
		t.Fatalf("the changes do not end with the deletion:\n%s", changes)
	}
	r.wantRestored(t, r.laterListing(), "--at", deletion[1])

	c := startSingle(t, "")
	quord(t, c, c.Nodes[0], "restore", r.backup(), "--at", "latest", "--match", lastKey)
	if value, err := connect(t, c.Nodes[0], 0).Get(t.Context(), lastKey).Result(); value != lastKey {
		t.Errorf("the last change is restored as %q, %v", value, err)
	}
}

// wantRestored restores the backup into a new cluster, and compares that with a listing.
func (r release) wantRestored(t *testing.T, listing string, flags ...string) {
	c := startSingle(t, "")
	n := c.Nodes[0]
	splitFirstTablet(t, c) // the listing names the slots of some tablets
	quord(t, c, n, append([]string{"restore", r.backup(), "--users"}, flags...)...)
	notInBackups := func(line string) bool {
		return strings.HasPrefix(line, "setting ") || strings.HasPrefix(line, "cluster: ")
	}
	wantLines(t, "after the restore", slices.DeleteFunc(r.everything(t, c, n), notInBackups), slices.DeleteFunc(listed(t, listing), notInBackups))
}

// startSingle starts a cluster of one node, with the binary of a release unless the commit is empty.
func startSingle(t *testing.T, commit string) *cluster.Cluster {
	c := prepare(t, cluster.Config{Nodes: 1, Tablets: 4, Release: commit})
	must(t, c.StartAll(step(t, "starting the cluster")))
	return c
}

// offline runs a verb of today's binary that needs no cluster and must succeed, and returns its output.
func offline(t *testing.T, args ...string) string {
	t.Helper()
	stdout, stderr, code, err := cluster.Run(t.Context(), args...)
	if err != nil || code != 0 {
		t.Fatalf("quord %q: exit code %d, %v\n%s", args, code, err, stderr)
	}
	return string(stdout)
}
