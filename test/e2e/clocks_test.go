package e2e

import (
	"context"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// Keys with a TTL survive clocks that are wrong for seconds. If clocks are wrong for longer, an operator can correct
// the tablets' time.
func TestWrongClocks(t *testing.T) {
	t.Parallel()
	c := idleCluster(t, cluster.Config{Nodes: 3, Tablets: 16, Tags: []string{"testclock", "testdisk"}})
	file := filepath.Join(c.Dir, "clock") // shared by all nodes: the clock offset in milliseconds, and whether the clock is synchronised
	clocks := func(off time.Duration, synced uint64) {
		t.Helper()
		b := binary.NativeEndian.AppendUint64(nil, uint64(off.Milliseconds()))
		f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE, 0o644) // not replaced, because the nodes have mapped it
		must(t, err)
		_, err = f.Write(binary.NativeEndian.AppendUint64(b, synced))
		must(t, err)
		must(t, f.Close())
	}
	clocks(0, 1)
	for _, n := range c.Nodes {
		n.Env = append(n.Env, "TESTCLOCK_SHIFT="+file)
	}
	ctx := within(t, 3*time.Minute, "living with wrong clocks")
	must(t, c.StartAll(ctx))
	healthy(t, c, c.Nodes[0], 3, time.Minute)
	rdb := client(t, c.Nodes[0])
	lives := func(key string) bool {
		t.Helper()
		n, err := rdb.Exists(ctx, key).Result()
		must(t, err)
		return n == 1
	}
	set := func(key string) {
		t.Helper()
		must(t, rdb.SetArgs(ctx, key, "v", redis.SetArgs{ExpireAt: time.Now().Add(time.Hour)}).Err())
	}
	// tabletTime waits until the status reports that the tablets' time is off, or that it is right.
	tabletTime := func(off bool) {
		t.Helper()
		_, err := c.WaitStatus(ctx, c.Nodes[1], func(s admin.Status) bool { return s.Healthy == !off && s.Time.Tablets > 0 == off })
		must(t, err)
	}

	const tenYears = 10 * 365 * 24 * time.Hour
	set("before")
	clocks(tenYears, 0)
	tabletTime(true) // the tablets' time stays behind the clocks
	set("meanwhile")
	clocks(0, 1)
	tabletTime(false)
	set("after")
	for _, key := range []string{"before", "meanwhile", "after"} {
		if !lives(key) {
			t.Errorf("the key set %s is gone, an hour before its time", key)
		}
	}

	// After a restart, the nodes follow clocks that are wrong but synchronised.
	for _, n := range c.Nodes {
		must(t, n.Kill())
	}
	clocks(tenYears, 1)
	for _, n := range c.Nodes {
		must(t, n.Start())
	}
	for _, n := range c.Nodes {
		must(t, n.WaitReady(ctx))
	}
	until(ctx, t, func() bool { return !lives("before") }, func() string { return "the key lives on" })
	clocks(0, 1)
	tabletTime(true)
	if said := quord(ctx, t, c, "set", "time", "now"); !strings.Contains(said, "it was up to 10 years ahead of the clocks") {
		t.Errorf("quord set time now: %s", said)
	}
	// A leader that has not heard of the corrected clocks yet sets the time to the old ones, and the status says so.
	for !rightWithin(ctx, c, 5*time.Second) {
		must(t, ctx.Err())
		quord(ctx, t, c, "set", "time", "now")
	}
	set("again")
	if !lives("again") {
		t.Error("a key that was set after the time is gone at once")
	}
}

// rightWithin reports whether the time of all tablets is right within limit.
func rightWithin(ctx context.Context, c *cluster.Cluster, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, err := c.WaitStatus(ctx, c.Nodes[1], func(s admin.Status) bool { return s.Healthy && s.Time.Tablets == 0 })
	return err == nil
}

// quord runs a subcommand against the second node and returns its output.
func quord(ctx context.Context, t *testing.T, c *cluster.Cluster, args ...string) string {
	t.Helper()
	stdout, stderr, code, err := c.Quord(ctx, c.Nodes[1], args...)
	if err != nil || code != 0 {
		t.Fatalf("quord %s: exit code %d, %v\n%s%s", strings.Join(args, " "), code, err, stdout, stderr)
	}
	return string(stdout)
}
