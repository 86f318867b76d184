package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/test/cluster"
)

// following is a verb with --follow.
type following struct {
	*exec.Cmd
	t   *testing.T
	log string
}

func startFollowing(ctx context.Context, t *testing.T, args ...string) *following {
	t.Helper()
	return startFollowingWith(ctx, t, nil, args...)
}

// startFollowingWith is like startFollowing with further environment variables.
func startFollowingWith(ctx context.Context, t *testing.T, env []string, args ...string) *following {
	t.Helper()
	return startCommand(ctx, t, env, append(args, "--follow")...)
}

// startCommand starts a verb that runs until it gets a signal.
func startCommand(ctx context.Context, t *testing.T, env []string, args ...string) *following {
	t.Helper()
	binary, err := cluster.Binary()
	must(t, err)
	log, err := os.CreateTemp(t.TempDir(), "output")
	must(t, err)
	defer log.Close()
	f := &following{exec.CommandContext(ctx, binary, args...), t, log.Name()}
	f.Stdout, f.Stderr, f.Env = log, log, slices.Concat(os.Environ(), env, []string{"TMPDIR=" + t.TempDir()})
	must(t, f.Start())
	t.Cleanup(f.kill)
	return f
}

func (f *following) output() string {
	b, _ := os.ReadFile(f.log) // it is only shown
	return string(b)
}

func (f *following) await(ctx context.Context, text string, times int) {
	f.t.Helper()
	until(ctx, f.t, func() bool { return strings.Count(f.output(), text) >= times }, func() string { return "no " + text + " in:\n" + f.output() })
}

func (f *following) kill() {
	_ = f.Process.Kill() // it may have ended
	_ = f.Wait()
}

func (f *following) interrupt() {
	f.t.Helper()
	must(f.t, f.Process.Signal(os.Interrupt))
	if err := f.Wait(); err != nil {
		f.t.Fatalf("%v: %s", err, f.output())
	}
}

// archived is a line of `quord changes --json`.
type archived struct {
	Time     int64 `json:"time_ms"`
	Position string
}

// awaitChange waits until the archive has a change that the flags choose, and returns the last one.
func awaitChange(ctx context.Context, t *testing.T, dest string, flags ...string) (c archived) {
	t.Helper()
	var out, errs []byte
	for len(out) == 0 {
		var err error
		if out, errs, _, err = cluster.Run(ctx, append([]string{"changes", dest, "--limit", "1", "--json"}, flags...)...); err != nil {
			t.Fatalf("the archive gets no change with %v: %v\n%s", flags, err, errs)
		}
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
	must(t, json.Unmarshal(out, &c))
	return c
}

// mark stores a key, and waits until the archive has it.
func mark(ctx context.Context, t *testing.T, db *redis.Client, dest, key string, flags ...string) archived {
	t.Helper()
	until(ctx, t, func() bool { return db.Set(ctx, key, "v", 0).Err() == nil }, func() string { return "the cluster takes no write" })
	return awaitChange(ctx, t, dest, append(flags, "--match", strings.ReplaceAll(key, "[", `\[`), "--command", "set")...)
}

// checkBusyKeys checks the keys of keepBusy. b was acknowledged before their moment.
func checkBusyKeys(ctx context.Context, t *testing.T, db *redis.Client, least int64) {
	t.Helper()
	sum, moved := int64(0), false
	for i := range purses {
		n, err := db.Get(ctx, purse(i)).Int64()
		must(t, err)
		sum, moved = sum+n, moved || n != 0
	}
	if b, _ := db.Get(ctx, "b").Int64(); b < least || sum != 0 || !moved {
		t.Errorf("b is %d and was %d before the moment; the accounts have %d", b, least, sum)
	}
}

// The three stories of doc/backup.md. Transfers run while a tablet is split, and a node and the follower are killed. Then comes a FLUSHALL.
func TestRestoreToAMoment(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 4})
	ctx, dest, n := within(t, 8*time.Minute, "the archive and the restores"), t.TempDir(), c.Nodes[0]
	db := client(t, n)
	expect(ctx, t, n, 1, "quord set history 1h", "backup", dest, "--follow")
	expect(ctx, t, n, 0, "", "set", "history", "1h")
	b, stop := keepBusy(ctx, t, db)
	progress := func() {
		from := b.Load()
		until(ctx, t, func() bool { return b.Load() > from+20 }, func() string { return "the client does not write" })
	}
	progress()
	follower := startFollowing(ctx, t, "backup", dest, "--addr", c.Nodes[2].Addr)
	follower.await(ctx, " keys as of ", 1)
	fillAllKinds(ctx, t, db)
	want := fixedKeys(ctx, t, n)
	expect(ctx, t, n, 0, "is split", "split", "12288")
	must(t, c.Nodes[2].Kill())
	progress()
	mark(ctx, t, db, dest, "after the death")
	follower.kill()
	must(t, c.Nodes[2].Start())
	progress()
	follower = startFollowing(ctx, t, "backup", dest, "--addr", n.Addr)
	follower.await(ctx, "continues after", 1)

	must(t, db.Del(ctx, "fixed:zset").Err())
	mistake := awaitChange(ctx, t, dest, "--match", "fixed:zset", "--command", "del")
	expect(ctx, t, n, 0, "restored 1 key from", "restore", dest, "--at", mistake.Position, "--match", "fixed:zset", "--replace")
	if got := fixedKeys(ctx, t, n); !slices.Equal(got, want) {
		t.Errorf("after the restore of one key:\n%.2000q\nwant\n%.2000q", got, want)
	}

	// The moments come from the archive, because the clock of a tablet may differ from that of the test.
	acknowledged := b.Load()
	mark(ctx, t, db, dest, "acknowledged")
	busy := mark(ctx, t, db, dest, "busy")
	stop()
	mark(ctx, t, db, dest, "idle")
	must(t, db.FlushAll(ctx).Err())
	beforeFlush := time.UnixMilli(awaitChange(ctx, t, dest, "--command", "flushall").Time - 1).Format(withMillis)
	mark(ctx, t, db, dest, "\x1b[2Jlast")
	expect(ctx, t, nil, 0, ` SET "\x1b[2Jlast" v`, "changes", dest)
	expect(ctx, t, nil, 0, " FLUSHALL\n", "changes", dest, "--command", "flushall")
	expect(ctx, t, n, 0, "\narchive  ", "status")
	follower.interrupt()
	expect(ctx, t, nil, 0, "the changes are intact from", "verify-backup", dest)
	continueAsAdvised(ctx, t, n, dest)
	c.Stop()

	n = newCluster(t, cluster.Config{Nodes: 1, Tablets: 2}).Nodes[0]
	db = client(t, n)
	restoreAtOrAfter(ctx, t, n, dest, time.UnixMilli(busy.Time).Format(withMillis))
	checkBusyKeys(ctx, t, db, acknowledged)
	must(t, db.Get(ctx, "busy").Err())

	must(t, db.FlushAll(ctx).Err())
	expect(ctx, t, n, 0, "quord: the moment is "+beforeFlush, "restore", dest, "--at", beforeFlush, "--users")
	checkBusyKeys(ctx, t, db, b.Load())
	if got := fixedKeys(ctx, t, n); !slices.Equal(got, want) {
		t.Errorf("the moment before FLUSHALL has\n%.2000q\nwant\n%.2000q", got, want)
	}
	if got := db.FCall(ctx, "f", nil).Val(); got != "called" {
		t.Errorf("the function answers %v", got)
	}
	must(t, client(t, n).Do(ctx, "AUTH", "reader", "secret").Err())
	expect(ctx, t, n, 0, `"together":true`, "keyspace", "list", "--json")

	must(t, db.FlushAll(ctx).Err())
	expect(ctx, t, n, 0, "quord set history 1h", "restore", dest, "--at", "latest")
	if found, err := db.Exists(ctx, "\x1b[2Jlast", "fixed:zset").Result(); err != nil || found != 1 {
		t.Errorf("the latest moment has %d of two keys, want the last one: %v", found, err)
	}
}

const withMillis = "2006-01-02 15:04:05.000"

// restoreAtOrAfter restores a time. If a tablet stalled just then, it takes the later time that the refusal names.
func restoreAtOrAfter(ctx context.Context, t *testing.T, n *cluster.Node, dest, at string) {
	_, errs, code, err := cluster.Run(ctx, "restore", dest, "--at", at, "--addr", n.Addr)
	advice := regexp.MustCompile(`--at "(.*)", which has later ones too`).FindSubmatch(errs)
	switch {
	case err != nil || code != 0 && advice == nil:
		t.Fatalf("restore --at %s: exit code %d, %v: %s", at, code, err, errs)
	case code != 0:
		t.Logf("%s", errs)
		restoreAtOrAfter(ctx, t, n, dest, string(advice[1]))
	}
}

// continueAsAdvised lets a restore of the latest moment fail for lack of memory. Without --replace, a cluster with keys takes only the same restore.
func continueAsAdvised(ctx context.Context, t *testing.T, n *cluster.Node, dest string) {
	db := client(t, n)
	must(t, db.Del(ctx, "\x1b[2Jlast").Err())
	fillBlobs(ctx, t, db, "other:", 2)
	must(t, db.ConfigSet(ctx, "maxmemory", "1mb").Err())
	until(ctx, t, func() bool { return redis.IsOOMError(db.Set(ctx, "\x1b[2Jlast", "", time.Millisecond).Err()) }, func() string { return "the cluster is not full" })
	_, errs, code, err := cluster.Run(ctx, "restore", dest, "--at", "latest", "--match", "*last", "--replace", "--addr", n.Addr)
	advice := regexp.MustCompile(`give it the same moment: --at "(.*)"`).FindSubmatch(errs)
	if err != nil || code != 1 || advice == nil {
		t.Fatalf("a restore into a full cluster: exit code %d, %v: %s", code, err, errs)
	}
	must(t, db.ConfigSet(ctx, "maxmemory", "0").Err())
	until(ctx, t, func() bool { return db.Set(ctx, "\x1b[2Jlast", "", time.Millisecond).Err() == nil }, func() string { return "the cluster stays full" })
	expect(ctx, t, n, 0, "restored 1 key", "restore", dest, "--at", string(advice[1]), "--match", "*last")
}

// A Redis and a cluster follow an archive, also through a gap: the follower stalls for longer than the cluster keeps its history.
func TestStandbysAndAGap(t *testing.T) {
	short.Skip(t, short.Program)
	t.Parallel()
	n, other := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2}).Nodes[0], newCluster(t, cluster.Config{Nodes: 1, Tablets: 1}).Nodes[0]
	ctx, dest := within(t, 8*time.Minute, "the standbys"), t.TempDir()
	addr, err := freeport.Addr()
	must(t, err)
	server, err := cluster.StartRedis(ctx, addr, t.TempDir())
	must(t, err)
	t.Cleanup(func() { must(t, server.Kill()) })
	db, targets := client(t, n), []*redis.Client{client(t, other), redis.NewClient(&redis.Options{Addr: addr})}
	defer targets[1].Close()
	everywhere := func(want string, command ...any) {
		t.Helper()
		for _, target := range targets {
			got := func() string { return fmt.Sprint(target.Do(ctx, command...).Val()) }
			until(ctx, t, func() bool { return got() == want }, func() string { return fmt.Sprint(target, command, " is ", got(), ", want ", want) })
		}
	}
	expect(ctx, t, n, 0, "", "set", "history", "1h")
	must(t, db.RPush(ctx, "list", slices.Repeat([]any{"e"}, 5000)...).Err())
	follower := startFollowing(ctx, t, "backup", dest, "--addr", n.Addr)
	follower.await(ctx, " as of ", 1)
	b, stop := keepBusy(ctx, t, db)
	early := mark(ctx, t, db, dest, "early")
	expect(ctx, t, n, 1, "the cluster that the archive comes from", "restore", dest, "--follow", "--replace")
	standbys := []*following{startFollowing(ctx, t, "restore", dest, "--addr", other.Addr), startFollowing(ctx, t, "restore", dest, "--addr", addr)}
	everywhere("v", "GET", "early")
	expect(ctx, t, other, 1, "is not empty", "restore", dest, "--follow")
	must(t, db.LSet(ctx, "list", 2500, "middle").Err())
	must(t, db.Rename(ctx, "early", "renamed").Err())
	everywhere("middle", "LINDEX", "list", 2500)
	everywhere("1", "EXISTS", "early", "renamed")
	everywhere("v", "GET", "renamed")

	must(t, follower.Process.Signal(syscall.SIGSTOP))
	cursor := db.Do(ctx, "QUORD.CHANGES", "$").Val().([]any)[0]
	must(t, db.Del(ctx, "renamed").Err())
	lost := time.Now()
	expect(ctx, t, n, 0, "", "set", "history", "1s")
	until(ctx, t, func() bool { return redis.HasErrorPrefix(db.Do(ctx, "QUORD.CHANGES", cursor).Err(), "GAP") }, func() string { return "nothing is trimmed" })
	expect(ctx, t, n, 0, "", "set", "history", "1h")
	must(t, follower.Process.Signal(syscall.SIGCONT))
	follower.await(ctx, "the archive has a gap", 1)
	follower.await(ctx, " as of ", 2)
	everywhere("0", "EXISTS", "renamed")
	stop()
	mark(ctx, t, db, dest, "late")
	for i, standby := range standbys {
		standby.interrupt()
		checkBusyKeys(ctx, t, targets[i], b.Load())
	}
	expect(ctx, t, n, 0, "its latest gap was", "status")
	follower.interrupt()

	expect(ctx, t, other, 1, "in a gap of the archive\nquord: these moments can be restored:", "restore", dest, "--replace", "--at", fmt.Sprint(lost.UnixMilli()))
	files, err := filepath.Glob(filepath.Join(dest, "changes-*", "*", "*.changes"))
	must(t, err)
	must(t, os.Truncate(files[0], 300))
	expect(ctx, t, other, 1, files[0]+": it is damaged", "restore", dest, "--replace", "--at", fmt.Sprint(early.Time))
	must(t, os.Remove(files[len(files)-2]))
	expect(ctx, t, other, 1, files[len(files)-2]+": the file is missing", "restore", dest, "--replace", "--at", "latest")
}
