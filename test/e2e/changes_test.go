package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
)

// The example keeps its table right while it is killed, a tablet splits, and its node dies. No commit has half a transfer.
func TestSQLiteFollowsTheFeed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 2})
	ctx, file := within(t, 3*time.Minute, "the test"), filepath.Join(t.TempDir(), "mirror.db")
	r := client(t, c.Nodes[2])
	must(t, r.Set(ctx, "account:before", 0, 0).Err())
	must(t, r.Do(ctx, "QUORD.SETTING", "history", "1h").Err())
	start := func() (kill func()) {
		cmd := exec.CommandContext(ctx, "/usr/bin/python3", append([]string{"../../examples/sqlite/mirror.py", file, "account:*"}, c.Addresses()...)...)
		cmd.Stderr = t.Output()
		must(t, cmd.Start())
		return func() {
			must(t, cmd.Process.Kill())
			_ = cmd.Wait() // it was killed
		}
	}
	const accounts = 10
	keys := []string{"account:before"}
	for i := range accounts {
		keys = append(keys, fmt.Sprint("account:", i))
	}
	transfer := func(times int) {
		for i := 0; i < times; {
			if _, err := r.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.DecrBy(ctx, keys[1+i%accounts], int64(i))
				p.IncrBy(ctx, keys[1+i*i%(accounts-1)], int64(i))
				return p.Incr(ctx, "other").Err()
			}); err == nil {
				i++
			}
			must(t, ctx.Err())
		}
	}
	await := func() {
		t.Helper()
		for want, got := "?", ""; got != want; {
			values, err := r.MGet(ctx, keys...).Result()
			if got = tableOf(ctx, t, file, keys); err == nil {
				want = strings.ReplaceAll(fmt.Sprint(values), "<nil>", "None")
			}
			if ctx.Err() != nil {
				t.Fatalf("the table has %s, and the cluster %s", got, want)
			}
		}
	}
	kill := start()
	defer func() { kill() }()
	await()
	transfer(100)
	kill()
	transfer(50)
	must(t, r.Do(ctx, "QUORD.SPLIT", 0).Err())
	transfer(50)
	kill = start()
	await()
	must(t, c.Nodes[0].Kill())
	transfer(100)
	await()
	must(t, r.FlushAll(ctx).Err())
	transfer(3)
	await()
}

// tableOf returns the values of keys in the example's table. It must have no other keys, and their sum must be 0.
func tableOf(ctx context.Context, t *testing.T, file string, keys []string) string {
	t.Helper()
	const program = `
import sqlite3, sys
rows = {k.decode(): int(v) for k, v in sqlite3.connect(sys.argv[1]).execute("SELECT * FROM strings")}
print("[" + " ".join(str(rows.get(k)) for k in sys.argv[2:]) + "]" if sum(rows.values()) == 0 and set(rows) <= set(sys.argv) else rows, end="")`
	out, err := exec.CommandContext(ctx, "/usr/bin/python3", append([]string{"-c", program, file}, keys...)...).Output()
	if err == nil && out[0] != '[' {
		t.Fatalf("the table has a state that never was: %s", out)
	}
	return string(out) // empty until the example has created the table
}

// Only an operator who may read all keys gets the feed, and each mistake has an error that names it.
func TestTheFeedRefusesClearly(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2})
	ctx, r := within(t, time.Minute, "the test"), client(t, c.Nodes[0])
	refused := func(r *redis.Client, want string, args ...any) {
		t.Helper()
		if err := r.Do(ctx, args...).Err(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", args, err, want)
		}
	}
	first := func() string {
		t.Helper()
		must(t, r.Do(ctx, "QUORD.SETTING", "history", "1h").Err())
		reply, err := r.Do(ctx, "QUORD.CHANGES", "$").Slice()
		must(t, err)
		return fmt.Sprint(reply[0])
	}
	refused(r, "history is off", "QUORD.CHANGES", "$")
	refused(r, "1s to 30d", "QUORD.SETTING", "history", "5ms")
	must(t, r.Do(ctx, "QUORD.BACKUP", "CUT", 1).Err()) // a running backup is no obstacle
	cursor := first()
	refused(r, "damaged or incomplete", "QUORD.CHANGES", cursor[1:])
	refused(r, "syntax error", "QUORD.CHANGES", cursor, "BLOCK")
	refused(r, "milliseconds", "QUORD.CHANGES", cursor, "BLOCK", -1)
	for rules, want := range map[string]string{"+@all ~a:*": "read all keys", "+@all -@admin ~*": "quord.changes", "+@all ~* db=0": "database"} {
		must(t, r.ACLSetUser(ctx, "reader", strings.Fields("reset on >secret "+rules)...).Err())
		reader := redis.NewClient(&redis.Options{Addr: c.Nodes[0].Addr, Username: "reader", Password: "secret"})
		refused(reader, want, "QUORD.CHANGES", cursor)
		must(t, reader.Close())
	}
	must(t, r.Set(ctx, "k", "v", 200*time.Millisecond).Err())
	for _, want := range []string{"[0 SET k v PXAT", "[0 DEL k]"} { // BLOCK waits for the expiry
		reply, err := r.Do(ctx, "QUORD.CHANGES", cursor, "BLOCK", 2500).Slice()
		must(t, err)
		got := fmt.Sprint(reply[2])
		if !strings.Contains(got, want) {
			t.Errorf("the changes are %s, want %s", got, want)
		}
		if !strings.Contains(got, "DEL") {
			cursor = fmt.Sprint(reply[0])
		}
	}
	must(t, r.Do(ctx, "QUORD.SETTING", "history", "off").Err())
	first()
	refused(r, "GAP", "QUORD.CHANGES", cursor)
}
