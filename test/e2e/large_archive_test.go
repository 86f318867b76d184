package e2e

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// Long values, large collections and costly commands come back whole from a backup, from an archive and at a standby, while a writer goes on.
func TestLargeDataIsRestored(t *testing.T) {
	t.Parallel()
	restoreLargeData(t, quickData, 1)
}

// restoreLargeData makes each kind of copy, and compares all keys. The source and the target of the restores have some nodes.
func restoreLargeData(t *testing.T, data largeData, nodes int) {
	start := func(nodes, tablets int) site {
		n := newCluster(t, cluster.Config{Nodes: nodes, Tablets: tablets, Flags: []string{"--request-timeout", "60s"}}).Nodes[0]
		return site{n, client(t, n), t.TempDir()}
	}
	source, follower, standby, restored := start(nodes, 4), start(1, 2), start(1, 1), start(nodes, 4)
	ctx := within(t, 10*time.Minute, "the copies")
	// restore restores a moment, and then makes the steps that the source has made since.
	restore := func(flags ...string) {
		t.Helper()
		restored.do(ctx, t, "FLUSHALL")
		expect(ctx, t, restored.Node, 0, "restored", append([]string{"restore", source.dest}, flags...)...)
		n, last := data.steps(ctx, t, restored.db), data.steps(ctx, t, source.db)
		if n == 0 || n >= last {
			t.Fatalf("restore %v has %d of %d steps, want some", flags, n, last)
		}
		for ; n < last; n++ {
			must(t, data.step(ctx, restored.db, n+1))
		}
	}
	// oneMore stops the writer, and makes a last step.
	oneMore := func(stop func()) {
		stop()
		must(t, data.step(ctx, source.db, data.steps(ctx, t, source.db)+1))
	}

	// The first backup is empty, so the follower gets the commands that create the keys. The standby gets the keys from the second one.
	source.archive(ctx, t)
	following := follower.follow(ctx, t, source)
	data.fill(ctx, t, source.db)
	stop := data.keepWriting(ctx, t, source.db)
	expect(ctx, t, source.Node, 0, " as of ", "backup", source.dest)
	standby.startFollower(ctx, t, source)
	oneMore(stop)
	restore()
	readData(ctx, t, source.db).compare(ctx, t, "the backup", restored.db)

	stop = data.keepWriting(ctx, t, source.db)
	data.change(ctx, t, source.db, 1)
	changed := mark(ctx, t, source.db, source.dest, "changed")
	oneMore(stop)
	mark(ctx, t, source.db, source.dest, "end")
	want := readData(ctx, t, source.db)
	following.interrupt()
	want.compare(ctx, t, "the follower", follower.db)
	expect(ctx, t, standby.Node, 0, "It has the keys as of", "standby", "promote")
	want.compare(ctx, t, "the standby", standby.db)
	restore("--at", time.UnixMilli(changed.Time).UTC().Format(time.RFC3339Nano))
	restored.do(ctx, t, "SET end v")
	want.compare(ctx, t, "the moment", restored.db)
	expect(ctx, t, nil, 0, "the changes are intact", "verify-backup", source.dest)

	// These keys had other names when they got their elements.
	restored.do(ctx, t, "FLUSHALL")
	expect(ctx, t, restored.Node, 0, "restored 2 keys", "restore", source.dest, "--at", "latest", "--match", "*renamed")
	maps.DeleteFunc(want, func(key string, _ []string) bool { return !strings.HasSuffix(key, `renamed"`) })
	want.compare(ctx, t, "the chosen keys", restored.db)
}
