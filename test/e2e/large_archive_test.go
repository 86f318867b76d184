package e2e

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// Long values, large collections and costly commands come back whole from a backup, from an archive and at a standby, while a writer goes on.
func TestLargeDataIsRestored(t *testing.T) {
	t.Parallel()
	restoreLargeData(t, quickData, 1)
}

// restoreLargeData makes each kind of copy of a cluster with some nodes, and compares all keys.
func restoreLargeData(t *testing.T, data largeData, nodes int) {
	start := func(nodes, tablets int) site {
		n := newCluster(t, cluster.Config{Nodes: nodes, Tablets: tablets, Flags: []string{"--request-timeout", "60s"}}).Nodes[0]
		return site{n, client(t, n), t.TempDir()}
	}
	source, standby, restored := start(nodes, 4), start(1, 1), start(1, 2)
	ctx := within(t, 20*time.Minute, "the copies")
	restore := func(args ...string) {
		t.Helper()
		restored.do(ctx, t, "FLUSHALL")
		expect(ctx, t, restored.Node, 0, "restored", append([]string{"restore"}, args...)...)
	}

	// The first backup is empty, so the archive has the commands that create the keys. The second one has the keys.
	source.archive(ctx, t)
	data.fill(ctx, t, source.db)
	stop := data.keepWriting(ctx, t, source.db)
	expect(ctx, t, source.Node, 0, " as of ", "backup", source.dest)
	backups, err := filepath.Glob(filepath.Join(source.dest, "2*"))
	must(t, err)
	standby.startFollower(ctx, t, source)
	stop()

	restore(source.dest)
	for n, last := data.steps(ctx, t, restored.db), data.steps(ctx, t, source.db); n < last; n++ {
		must(t, data.step(ctx, restored.db, n+1))
	}
	readData(ctx, t, source.db).compare(ctx, t, "the backup with the later steps", restored.db)

	stop = data.keepWriting(ctx, t, source.db)
	data.change(ctx, t, source.db, 1)
	stop()
	end := mark(ctx, t, source.db, source.dest, "end")
	want := readData(ctx, t, source.db)
	expect(ctx, t, standby.Node, 0, "It has the keys as of", "standby", "promote")
	want.compare(ctx, t, "the standby", standby.db)
	restore(source.dest, "--at", "latest")
	want.compare(ctx, t, "the latest moment", restored.db)
	restore(backups[0], "--at", end.Position)
	restored.do(ctx, t, "SET end v")
	want.compare(ctx, t, "the replay of all changes", restored.db)
	expect(ctx, t, nil, 0, "the changes are intact", "verify-backup", source.dest)
}
