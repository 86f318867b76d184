package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/test/cluster"
)

// readBytes is the size from which an export, an import and a standby read a value in parts. They read readElements at once.
const readBytes, readElements = 4 << 20, 1000

// copiedData has collections of several parts, and a string that is not read together with others.
var copiedData = largeData{prefix: "large:", elements: partElements + 2*readElements, members: 2 * partElements, longest: readBytes + 1, longElement: parts.Size + 1}

// queue is a stream with consumers, which is too large for a payload. Its oldest jobs are trimmed while they are pending.
type queue struct {
	name     string
	bytes    int
	produced bool // by idempotent producers
}

// work adds jobs, and delivers some of them. It trims and deletes pending ones. round counts its calls from 0.
func (q queue) work(ctx context.Context, t *testing.T, db *redis.Client, round int) {
	t.Helper()
	const jobs = 2*readElements + 1
	var all [][]any
	if round == 0 {
		all = append(all, []any{"XGROUP", "CREATE", q.name, "workers", 0, "MKSTREAM"})
	}
	if round == 0 && q.produced {
		all = append(all, []any{"XCFGSET", q.name, "IDMP-DURATION", 86_400})
	}
	for i := range jobs {
		add := []any{"XADD", q.name}
		if q.produced && i%20 == 0 {
			add = append(add, "IDMP", fmt.Sprint("producer", i%7), fmt.Sprint(round, "-", i))
		}
		size := 10
		if round == 0 && i > readElements { // the earlier ones are trimmed
			size = q.bytes / readElements
		}
		all = append(all, append(add, "*", "job", randomBytes(uint64(i), size)))
	}
	send(ctx, t, db, all)
	var delivered []redis.XMessage
	for len(delivered) < jobs { // a long reply ends early
		args := redis.XReadGroupArgs{Group: "workers", Consumer: fmt.Sprint("worker", round), Streams: []string{q.name, ">"}, Block: -1}
		read, err := db.XReadGroup(ctx, &args).Result()
		must(t, err)
		delivered = append(delivered, read[0].Messages...)
	}
	id := func(i int) string { return delivered[i].ID }
	send(ctx, t, db, [][]any{
		{"XNACK", q.name, "workers", "FAIL", "IDS", 3, id(41), id(3), id(40)},
		{"XACK", q.name, "workers", id(1), id(42)},
		{"XDEL", q.name, id(40), id(60), id(jobs - 1)},
		{"XTRIM", q.name, "MAXLEN", db.XLen(ctx, q.name).Val() - 3 - readElements/int64(1+99*round) - 1},
	})
}

// compareCopy is like compare, but allows for the time of a delivery that XPENDING has told only as an age.
func (want dataset) compareCopy(ctx context.Context, t *testing.T, what string, node *redis.Client) {
	t.Helper()
	got := readData(ctx, t, node)
	delivery := func(line string) int64 {
		ms, _ := strconv.ParseInt(strings.TrimPrefix(line, "pending: "), 10, 64) // 0 for other lines
		return ms
	}
	for key, lines := range got {
		for i := range min(len(lines), len(want[key])) {
			g, w := delivery(lines[i]), delivery(want[key][i])
			if strings.HasPrefix(lines[i], "pending: ") && w > 1e12 && max(g-w, w-g) < time.Minute.Milliseconds() {
				lines[i] = want[key][i]
			}
		}
	}
	want.compareWith(t, what, got)
}

// Long values, large collections and costly commands arrive whole by a standby, an import, an export and a save, while a writer goes on.
func TestLargeDataIsCopied(t *testing.T) {
	t.Parallel()
	copyLargeData(t, copiedData, 1)
}

// copyLargeData makes each of these copies of a cluster with some nodes, and compares all keys.
func copyLargeData(t *testing.T, data largeData, nodes int) {
	start := func(nodes, tablets int) site {
		n := newCluster(t, cluster.Config{Nodes: nodes, Tablets: tablets, Flags: []string{"--request-timeout", "60s"}}).Nodes[0]
		return site{n, client(t, n), t.TempDir()}
	}
	source, standby, target := start(nodes, 4), start(1, 1), start(1, 2)
	ctx, files := within(t, 20*time.Minute, "the copies"), t.TempDir()
	queues := []queue{{name: "jobs", bytes: readBytes + readBytes/8}, {name: "orders", bytes: readBytes + readBytes/8, produced: true}}
	importFile := func(name string) {
		t.Helper()
		target.do(ctx, t, "FLUSHALL")
		expect(ctx, t, target.Node, 0, "imported", "import", filepath.Join(files, name))
	}

	// The followers copy the keys, and then their changes.
	data.fill(ctx, t, source.db)
	for _, q := range queues {
		q.work(ctx, t, source.db, 0)
	}
	stop := data.keepWriting(ctx, t, source.db)
	source.archive(ctx, t)
	follower := standby.startFollower(ctx, t, source)
	importer := startFollowing(ctx, t, "import", "--from", source.Addr, "--addr", target.Addr)
	importer.await(ctx, "all keys are copied", 1)
	data.change(ctx, t, source.db, 1)
	for _, q := range queues {
		q.work(ctx, t, source.db, 1)
	}
	stop()
	mark(ctx, t, source.db, source.dest, "end")
	importer.interrupt()
	expect(ctx, t, standby.Node, 0, "It has the keys as of", "standby", "promote")
	want := readData(ctx, t, source.db)
	want.compareCopy(ctx, t, "the standby", standby.db)
	want.compareCopy(ctx, t, "the import from the cluster", target.db)
	if said := follower.output() + importer.output(); strings.Contains(said, "loses") {
		t.Errorf("the followers say:\n%s", said)
	}

	expect(ctx, t, source.Node, 0, "exported", "export", filepath.Join(files, "keys.jsonl"))
	importFile("keys.jsonl")
	want.compareCopy(ctx, t, "the import of lines", target.db)

	// An RDB file has neither producers, nor released entries, nor the sketches that Redis cannot load.
	for _, p := range source.db.XPendingExt(ctx, &redis.XPendingExtArgs{Stream: "jobs", Group: "workers", Start: "-", End: "+", Count: 1e6}).Val() {
		if p.Consumer == "" {
			source.do(ctx, t, "XACK jobs workers "+p.ID)
		}
	}
	send(ctx, t, source.db, [][]any{data.command("DEL orders @cuckoo @counts @top")})
	expect(ctx, t, source.Node, 0, "exported", "export", filepath.Join(files, "export.rdb"), "--format", "rdb", "--field-ttl", "redis")
	importFile("export.rdb")
	readData(ctx, t, source.db).compareCopy(ctx, t, "the import of an exported RDB file", target.db)

	// A save has one moment, so the later steps of the writer lead to the same keys.
	stop = data.keepWriting(ctx, t, source.db)
	tool(ctx, t, source.Node, nil, "redis-cli", "--rdb", filepath.Join(files, "save.rdb"))
	stop()
	importFile("save.rdb")
	for n, last := data.steps(ctx, t, target.db), data.steps(ctx, t, source.db); n < last; n++ {
		must(t, data.step(ctx, target.db, n+1))
	}
	readData(ctx, t, source.db).compare(ctx, t, "the save with the later steps", target.db)
}
