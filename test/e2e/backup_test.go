package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
)

// expect runs a verb of quord at a node, or without one. It must end with an exit code, and print a text.
func expect(ctx context.Context, t *testing.T, n *cluster.Node, code int, text string, args ...string) string {
	t.Helper()
	if n != nil {
		args = append(args, "--addr", n.Addr)
	}
	out, errs, got, err := cluster.Run(ctx, args...)
	if err != nil || got != code || !strings.Contains(string(out)+string(errs), text) {
		t.Fatalf("quord %v: exit code %d, %v; want %d and %q:\n%.2000s%s", args, got, err, code, text, out, errs)
	}
	return string(out)
}

// fillBlobs stores values that cannot be compressed, 32 for each MiB.
func fillBlobs(ctx context.Context, t *testing.T, db *redis.Client, prefix string, mib int) {
	t.Helper()
	random := rand.NewChaCha8([32]byte{29})
	for i := range mib {
		p := db.Pipeline()
		for j := range 32 {
			value := make([]byte, 32<<10)
			_, _ = random.Read(value) // it never fails
			p.Set(ctx, fmt.Sprint(prefix, i, ":", j), value, 0)
		}
		_, err := p.Exec(ctx)
		must(t, err)
	}
}

const savedScript = "return 'saved'"

// fillAllKinds stores some of everything that a backup has. The names of its keys begin with fixed:.
func fillAllKinds(ctx context.Context, t *testing.T, db *redis.Client) {
	t.Helper()
	members, hour := []any{"SADD", "fixed:{s}draft"}, time.Now().Add(time.Hour).UnixMilli()
	for i := range 10_000 {
		members = append(members, i)
	}
	one := db.Conn()
	defer one.Close()
	for _, command := range [][]any{
		{"QUORD.KEYSPACE", "SET", "PREFIX", "fixed:jobs:", "TOGETHER", "READ", "session", "WRITABLE", "always"},
		members,
		{"RENAME", "fixed:{s}draft", "fixed:{s}set"},
		{"RPUSH", "fixed:jobs:list", "a", "", "\xff"},
		{"ZADD", "fixed:zset", 1.5, "a", "inf", "b"},
		{"HSET", "fixed:hash", "f", "v", "g", "w"},
		{"HPEXPIREAT", "fixed:hash", hour, "FIELDS", 1, "f"},
		{"XADD", "fixed:stream", "1-1", "f", "v"},
		{"XGROUP", "CREATE", "fixed:stream", "g", 0},
		{"XREADGROUP", "GROUP", "g", "c", "STREAMS", "fixed:stream", ">"},
		{"SCRIPT", "LOAD", savedScript},
		{"FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return 'called' end)"},
		{"ACL", "SETUSER", "reader", "on", ">secret", "~fixed:*", "+@read"},
		{"SELECT", 4},
		{"SET", "fixed:swapped", "v", "PXAT", hour},
		{"SELECT", 0},
		{"SWAPDB", 4, 7},
	} {
		must(t, one.Do(ctx, command...).Err())
	}
}

// fixedKeys returns the export of the keys that no client changes.
func fixedKeys(ctx context.Context, t *testing.T, n *cluster.Node) []string {
	t.Helper()
	return withoutTTLs(t, expect(ctx, t, n, 0, "", "export", "-", "--match", "fixed:*"))
}

// withoutTTLs returns the sorted lines of an export, without the fields that depend on its time.
func withoutTTLs(t *testing.T, export string) (lines []string) {
	t.Helper()
	for line := range strings.Lines(export) {
		var key map[string]any
		must(t, json.Unmarshal([]byte(line), &key))
		delete(key, "ttl")
		delete(key, "field_ttl")
		b, err := json.Marshal(key)
		must(t, err)
		lines = append(lines, string(b))
	}
	slices.Sort(lines)
	return lines
}

const purses = 12

func purse(i int) string { return fmt.Sprint("account:", i) }

// keepBusy starts two clients: one moves money between purses, the other one increments a and then b, in two tablets. It returns the
// latest value of b that was acknowledged.
func keepBusy(ctx context.Context, t *testing.T, db *redis.Client) (b *atomic.Int64, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	b = new(atomic.Int64)
	running.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			_, _ = db.TxPipelined(ctx, func(p redis.Pipeliner) error { // if it fails, the sum is right nevertheless
				p.DecrBy(ctx, purse(i%purses), int64(i))
				p.IncrBy(ctx, purse((i+5)%purses), int64(i))
				return nil
			})
		}
	})
	running.Go(func() {
		for ctx.Err() == nil {
			if next := b.Load() + 1; db.Set(ctx, "a", next, 0).Err() == nil && db.Set(ctx, "b", next, 0).Err() == nil {
				b.Store(next)
			}
		}
	})
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return b, stop
}

// backUpAround makes a backup into an empty directory. It stops the command at its first file, and calls meanwhile.
func backUpAround(ctx context.Context, t *testing.T, n *cluster.Node, dest string, meanwhile func()) {
	t.Helper()
	binary, err := cluster.Binary()
	must(t, err)
	var output bytes.Buffer
	backup := exec.CommandContext(ctx, binary, "backup", dest, "--addr", n.Addr)
	backup.Stdout, backup.Stderr = &output, &output
	must(t, backup.Start())
	ended := make(chan error, 1)
	go func() { ended <- backup.Wait() }()
	for len(ended) == 0 {
		if files, _ := os.ReadDir(dest); len(files) > 0 {
			break
		}
		time.Sleep(time.Millisecond)
	}
	_ = backup.Process.Signal(syscall.SIGSTOP) // it fails only if the backup has ended
	meanwhile()
	_ = backup.Process.Signal(syscall.SIGCONT)
	if err := <-ended; err != nil {
		t.Fatalf("%v: %s", err, &output)
	}
	t.Log(output.String())
}

// Five nodes are backed up while clients write, a tablet is split, and the node through which the backup reads dies. Three nodes and a
// single one get the same moment from it.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 5, Tablets: 8})
	ctx, dest := within(t, 8*time.Minute, "the backup and the restores"), t.TempDir()
	db := client(t, c.Nodes[0])
	fillAllKinds(ctx, t, db)
	fillBlobs(ctx, t, db, "fixed:blob:", 17) // enough for several nodes at once
	want := fixedKeys(ctx, t, c.Nodes[0])
	if saved, err := db.LastSave(ctx).Result(); err != nil || saved != 0 {
		t.Errorf("LASTSAVE without a backup: %d, %v", saved, err)
	}
	b, stop := keepBusy(ctx, t, db)
	until(ctx, t, func() bool { return b.Load() > 20 }, func() string { return "the client does not write" })
	before, begun := b.Load(), time.Now().Unix()

	backUpAround(ctx, t, c.Nodes[4], dest, func() {
		expect(ctx, t, c.Nodes[1], 0, "is split", "split", "14336")
		must(t, c.Nodes[4].Kill())
	})
	stop()
	until(ctx, t, func() bool { return db.LastSave(ctx).Val() >= begun }, func() string { return "LASTSAVE does not report the backup" })
	expect(ctx, t, c.Nodes[0], 0, " old: ", "status")
	expect(ctx, t, nil, 0, "is intact", "verify-backup", dest)
	c.Stop()

	for _, cfg := range []cluster.Config{{Nodes: 3, Tablets: 4}, {Nodes: 1, Tablets: 1}} {
		to := newCluster(t, cfg)
		withUsers := cfg.Nodes > 1
		expect(ctx, t, to.Nodes[0], 0, "1 script, 1 library", "restore", dest, fmt.Sprint("--users=", withUsers))
		if err := client(t, to.Nodes[0]).Do(ctx, "AUTH", "reader", "secret").Err(); (err == nil) != withUsers {
			t.Errorf("a login after --users=%t: %v", withUsers, err)
		}
		if got := fixedKeys(ctx, t, to.Nodes[0]); !slices.Equal(got, want) {
			t.Errorf("%d nodes have other keys: %d lines instead of %d", cfg.Nodes, len(got), len(want))
		}
		db, sum := client(t, to.Nodes[0]), int64(0)
		for i := range purses {
			n, _ := db.Get(ctx, purse(i)).Int64()
			sum += n
		}
		a, _ := db.Get(ctx, "a").Int64()
		if b, _ := db.Get(ctx, "b").Int64(); b > a || a > b+1 || b < before || sum != 0 {
			t.Errorf("%d nodes: a is %d, b is %d and was %d before the backup; the accounts have %d", cfg.Nodes, a, b, before, sum)
		}
		if got := fmt.Sprint(db.EvalSha(ctx, redis.NewScript(savedScript).Hash(), nil).Val(), " ", db.FCall(ctx, "f", nil).Val()); got != "saved called" {
			t.Errorf("%d nodes: the script and the function answer %s", cfg.Nodes, got)
		}
		expect(ctx, t, to.Nodes[0], 0, `"together":true`, "keyspace", "list", "--json")
		expect(ctx, t, to.Nodes[0], 0, `"read":"session"`, "keyspace", "list", "--json")
		expect(ctx, t, to.Nodes[0], 0, `"writable":"always"`, "keyspace", "list", "--json")
		to.Stop()
	}
}

// The only node loses its snapshots with a restart. The backup begins again, and leaves no files of the first attempt.
func TestABackupBeginsAgain(t *testing.T) {
	t.Parallel()
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2}).Nodes[0]
	ctx, dest := within(t, 5*time.Minute, "the backup"), t.TempDir()
	fillBlobs(ctx, t, client(t, n), "saved:", 12)
	backUpAround(ctx, t, n, dest, func() {
		must(t, n.Kill())
		must(t, n.Start())
		must(t, n.WaitReady(ctx))
	})
	expect(ctx, t, nil, 0, "is intact: 384 keys", "verify-backup", dest)
	if folders, err := os.ReadDir(dest); err != nil || len(folders) != 1 {
		t.Errorf("the directory has %v: %v", folders, err)
	}
}

// A restore that cannot succeed writes nothing. One that runs out of room evicts nothing, and continues later.
func TestARestoreRefusesOrContinues(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2})
	ctx, dest, n := within(t, 5*time.Minute, "the restores"), t.TempDir(), c.Nodes[0]
	db := client(t, n)
	keys := func(want int64) {
		t.Helper()
		if got, err := db.DBSize(ctx).Result(); err != nil || got != want {
			t.Fatalf("the cluster has %d keys, want %d: %v", got, want, err)
		}
	}
	fillBlobs(ctx, t, db, "saved:", 9)
	file := filepath.Join(dest, "file")
	must(t, os.WriteFile(file, nil, 0o600))
	expect(ctx, t, n, 1, "not a directory", "backup", file)
	expect(ctx, t, n, 0, `32 keys that match "saved:0:*"`, "backup", t.TempDir(), "--match", "saved:0:*")
	if info := db.Info(ctx, "persistence").Val(); !strings.Contains(info, "rdb_last_bgsave_status:err") || !strings.Contains(info, "rdb_last_save_time:0\r") {
		t.Errorf("after a failure and a partial backup: %s", info)
	}
	expect(ctx, t, n, 0, "288 keys", "backup", dest)
	expect(ctx, t, n, 0, "deleted 1 older backup", "backup", dest, "--keep", "1")
	if info := db.Info(ctx, "persistence").Val(); !strings.Contains(info, "rdb_last_bgsave_status:ok") || strings.Contains(info, "rdb_last_save_time:0\r") {
		t.Errorf("after a backup: %s", info)
	}
	expect(ctx, t, n, 1, "not empty", "restore", dest)

	must(t, db.FlushAll(ctx).Err())
	chunks, err := filepath.Glob(filepath.Join(dest, "*", "*.chunk"))
	must(t, err)
	last := chunks[len(chunks)-1]
	must(t, os.Rename(last, file))
	expect(ctx, t, n, 1, "nothing was written", "restore", dest)
	keys(0)
	must(t, os.Rename(file, last))
	must(t, db.ConfigSet(ctx, "maxmemory", "8mb").Err())
	expect(ctx, t, n, 1, "maxmemory", "restore", dest)
	keys(0)

	for _, flushed := range []bool{false, true} {
		must(t, db.FlushAll(ctx).Err())
		must(t, db.Do(ctx, "CONFIG", "SET", "maxmemory", "10mb", "maxmemory-policy", "allkeys-random").Err())
		fillBlobs(ctx, t, db, "other:", 5)
		expect(ctx, t, n, 1, "OOM", "restore", dest, "--replace")
		expect(ctx, t, n, 0, "\n  a restore is unfinished, so no key is evicted", "status") // a reason why it is not healthy
		expect(ctx, t, n, 1, "is unfinished: continue it", "backup", dest)
		if left := db.Keys(ctx, "other:*").Val(); len(left) != 160 {
			t.Fatalf("%d of 160 keys are left", len(left))
		}
		must(t, db.ConfigSet(ctx, "maxmemory", "0").Err())
		if flushed { // the restore has to begin again
			must(t, db.FlushAll(ctx).Err())
			expect(ctx, t, n, 0, "restored 288 keys", "restore", dest)
			keys(288)
		} else {
			expect(ctx, t, n, 0, "the restore continues after", "restore", dest)
			keys(288 + 160)
		}
	}
	expect(ctx, t, n, 1, "no unfinished restore", "restore", "--abandon")
}

// Every version restores the files that an earlier one has written. These have the content of fillAllKinds.
func TestRestoreOfFormat1(t *testing.T) {
	t.Parallel()
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2}).Nodes[0]
	ctx := within(t, 2*time.Minute, "the restore")
	expect(ctx, t, n, 0, "restored 6 keys, 1 script, 1 library", "restore", "testdata/backup-format-1", "--shift-ttl", "--users")
	one := client(t, n).Conn()
	defer one.Close()
	for _, c := range []struct {
		command []any
		want    string
	}{
		{[]any{"SCARD", "fixed:{s}set"}, "10000"},
		{[]any{"LRANGE", "fixed:jobs:list", 0, -1}, "[a  \xff]"},
		{[]any{"ZMSCORE", "fixed:zset", "a", "b"}, "[1.5 +Inf]"},
		{[]any{"HPERSIST", "fixed:hash", "FIELDS", 2, "f", "g"}, "[1 -1]"},
		{[]any{"XPENDING", "fixed:stream", "g"}, "[1 1-1 1-1 [[c 1]]]"},
		{[]any{"FCALL", "f", 0}, "called"},
		{[]any{"SELECT", 7}, "OK"},
		{[]any{"PERSIST", "fixed:swapped"}, "1"},
		{[]any{"AUTH", "reader", "secret"}, "OK"},
	} {
		if got, err := one.Do(ctx, c.command...).Result(); err != nil || fmt.Sprint(got) != c.want {
			t.Errorf("%v: %q, %v; want %q", c.command, got, err, c.want)
		}
	}
}
