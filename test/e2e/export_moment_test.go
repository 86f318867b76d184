package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// A job that workers move between lists during an export is in the file exactly once. Otherwise it would run twice, or never.
func TestAnExportHasOneMoment(t *testing.T) {
	t.Parallel()
	n, to := newCluster(t, cluster.Config{Nodes: 1, Tablets: 4}).Nodes[0], newSite(t)
	ctx, db, file := within(t, 3*time.Minute, "the exports"), client(t, n), filepath.Join(t.TempDir(), "file")
	const jobs, lists = 20_000, 4
	list := func(i int) string { return fmt.Sprint("jobs:", i%lists) }
	for i := range lists {
		const fill = "for i = ARGV[1], ARGV[2] - 1, ARGV[3] do redis.call('RPUSH', KEYS[1], string.format('%099d', i)) end return 0"
		must(t, db.Eval(ctx, fill, []string{list(i)}, i, jobs, lists).Err())
	}
	working, stop := context.WithCancel(ctx)
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()
	for i := range lists {
		workers.Go(func() {
			for working.Err() == nil {
				_ = db.LMove(working, list(i), list(i+1), "LEFT", "RIGHT") // whether it succeeds or not, the job is in one list
			}
		})
	}
	for _, flags := range [][]string{nil, {"--format", "rdb"}, {"--match", "jobs:*", "--db", "0"}} {
		expect(ctx, t, n, 0, "exported", append([]string{"export", file}, flags...)...)
		to.do(ctx, t, "FLUSHALL")
		expect(ctx, t, to.Node, 0, "imported", "import", file)
		var all []string
		for i := range lists {
			all = append(all, to.db.LRange(ctx, list(i), 0, -1).Val()...)
		}
		if different := len(slices.Compact(slices.Sorted(slices.Values(all)))); len(all) != jobs || different != jobs {
			t.Errorf("the export with %q has %d jobs, %d of them different; want %d", flags, len(all), different, jobs)
		}
	}
}

// A user without the rights of a backup still gets an export, and learns that it is not of one moment. Its lines are those of a cut, which
// has no expired keys or fields, although the history keeps them.
func TestAnExportWithoutACut(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), within(t, 3*time.Minute, "the exports")
	expect(ctx, t, s.Node, 0, "", "set", "history", "1h")
	s.do(ctx, t, "ACL SETUSER reader on >secret ~* +@all -quord.backup", "SET text \xff PXAT 4000000000000", "SET empty ", "SETRANGE long 1500000 x",
		"SETBIT sparse 400000000 1", "RPUSH list a \xff", "SADD set 1", "ZADD scores 1000000 a -inf b 0.1 c 1e300 d", "HSET hash f v g w gone x",
		"HPEXPIREAT hash 4000000000000 FIELDS 1 f", `JSON.SET document $ {"a":[1,"b"]}`, "BF.ADD filter a", "CF.ADD cuckoo a",
		"XADD stream 1-1 f v", "XGROUP CREATE stream g 0", "XREADGROUP GROUP g c STREAMS stream >", "SET moved v", "MOVE moved 3",
		"HPEXPIRE hash 1 FIELDS 1 gone", "SET gone v PX 1")
	awaitReply(ctx, t, s.db, 0, "EXISTS", "gone")
	export := func(warns bool, login ...string) []string {
		out, said, code, err := cluster.Run(ctx, append([]string{"export", "-", "--addr", s.Addr}, login...)...)
		if err != nil || code != 0 || strings.Contains(string(said), "not of one moment") != warns {
			t.Fatalf("the export with %q: exit code %d, %v: %s", login, code, err, said)
		}
		return withoutTTLs(t, string(out))
	}
	if cut, scan := export(false), export(true, "--user", "reader", "--password", "secret"); !slices.Equal(cut, scan) || len(cut) != 13 {
		t.Errorf("the export of a cut has\n%.300q\nand that of a scan\n%.300q", cut, scan)
	}
}

// A timer's backup must not fail because an export is running, nor an export because of a backup.
func TestExportsAndBackupsWaitForEachOther(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), within(t, 3*time.Minute, "the copies")
	s.do(ctx, t, "SET a 1", "QUORD.BACKUP CUT 9")
	waiting := []*following{startCommand(ctx, t, nil, "backup", s.dest, "--addr", s.Addr), startCommand(ctx, t, nil, "export", "-", "--addr", s.Addr)}
	for _, f := range waiting {
		f.await(ctx, "waiting for a running backup", 1)
	}
	s.do(ctx, t, "QUORD.BACKUP END 9")
	for _, f := range waiting {
		if err := f.Wait(); err != nil || strings.Contains(f.output(), "not of one moment") {
			t.Errorf("%s ends with %v:\n%s", f, err, f.output())
		}
	}
}
