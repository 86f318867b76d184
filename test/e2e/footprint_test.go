//go:build soak

package e2e

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// loneNode starts a cluster of one node.
func loneNode(ctx context.Context, t *testing.T, flags ...string) (*cluster.Node, *redis.Client) {
	t.Helper()
	c := idleCluster(t, cluster.Config{Nodes: 1, Flags: flags})
	must(t, c.StartAll(ctx))
	return c.Nodes[0], client(t, c.Nodes[0])
}

// pipelined sends n commands in pipelines.
func pipelined(ctx context.Context, t *testing.T, rdb *redis.Client, n int, add func(p redis.Pipeliner, i int)) {
	t.Helper()
	p := rdb.Pipeline()
	for i := range n {
		if add(p, i); p.Len() == 1000 || i == n-1 {
			_, err := p.Exec(ctx)
			must(t, err)
		}
	}
}

// setRandom sets n keys to values that cannot be compressed.
func setRandom(ctx context.Context, t *testing.T, rdb *redis.Client, n, size int, ttl time.Duration) {
	t.Helper()
	random := rand.NewChaCha8([32]byte{})
	pipelined(ctx, t, rdb, n, func(p redis.Pipeliner, i int) {
		value := make([]byte, size)
		random.Read(value)
		p.Set(ctx, fmt.Sprint("key", i), value, ttl)
	})
}

// diskBytes returns the space that the files of a node take, without the ballast.
func diskBytes(t *testing.T, n *cluster.Node) (sum int64) {
	t.Helper()
	must(t, filepath.WalkDir(n.Dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.Name() == "BALLAST" {
			return err
		}
		info, err := d.Info()
		if err == nil {
			sum += info.Sys().(*syscall.Stat_t).Blocks * 512
		} else if errors.Is(err, fs.ErrNotExist) { // the node has removed it since
			return nil
		}
		return err
	}))
	return sum
}

// The space of 200 MB returns on an idle node, but for the reserve that the manual states.
func TestFootprintOnDisk(t *testing.T) {
	const keys, size, reserve = 50_000, 4000, 3*16<<20 + 16<<20
	ctx := within(t, 10*time.Minute, "freeing the space")
	n, rdb := loneNode(ctx, t)
	for _, c := range []struct {
		name   string
		delete func()
	}{
		{"DEL", func() {
			pipelined(ctx, t, rdb, keys, func(p redis.Pipeliner, i int) { p.Del(ctx, fmt.Sprint("key", i)) })
		}},
		{"FLUSHALL", func() { must(t, rdb.FlushAll(ctx).Err()) }},
	} {
		setRandom(ctx, t, rdb, keys, size, 0)
		c.delete()
		before, began := diskBytes(t, n), time.Now()
		if before <= reserve {
			t.Fatalf("%s: only %d bytes are on disk before", c.name, before)
		}
		until(ctx, t, func() bool { return diskBytes(t, n) <= reserve }, func() string { return fmt.Sprint(diskBytes(t, n), " bytes are on disk") })
		t.Logf("%s: from %d to %d MB in %v", c.name, before/1e6, diskBytes(t, n)/1e6, time.Since(began))
	}
}

// A node with several times as much data as --memory stays within its bound, also when it starts after a kill.
func TestFootprintInMemory(t *testing.T) {
	const memory, keys, size = 128 << 20, 1_000_000, 400
	ctx := within(t, 20*time.Minute, "filling the node")
	n, rdb := loneNode(ctx, t, "--memory", fmt.Sprint(memory))
	check := func(when string) {
		t.Helper()
		random := rand.New(rand.NewPCG(1, 1))
		pipelined(ctx, t, rdb, keys/10, func(p redis.Pipeliner, _ int) { p.Get(ctx, fmt.Sprint("key", random.IntN(keys))) })
		peak, err := cluster.ProcessField(fmt.Sprintf("/proc/%d/status", n.PID()), "VmHWM:")
		must(t, err)
		if t.Logf("%s: %d MB", when, peak<<10/1e6); peak<<10 > memory*5/4+64e6 {
			t.Errorf("%s, the node has taken %d bytes", when, peak<<10)
		}
	}
	setRandom(ctx, t, rdb, keys, size, 0)
	check("after the writes")
	must(t, n.Kill())
	must(t, n.Start())
	must(t, n.WaitReady(ctx))
	check("after a kill")
	if got, err := rdb.DBSize(ctx).Result(); got != keys {
		t.Errorf("%d keys are left, %v", got, err)
	}
}

// One connection writes keys that expire soon, as fast as it can. They are deleted as fast, so they never fill maxmemory.
func TestFootprintOfExpiredKeys(t *testing.T) {
	ctx := within(t, 10*time.Minute, "writing keys that expire")
	_, rdb := loneNode(ctx, t)
	must(t, rdb.ConfigSet(ctx, "maxmemory", "5mb").Err())
	setRandom(ctx, t, rdb, 50_000, 500, 20*time.Millisecond) // five times as much
	left := int64(0)
	until(ctx, t, func() bool {
		var err error
		left, err = rdb.DBSize(ctx).Result()
		return err == nil && left == 0
	}, func() string { return fmt.Sprint(left, " keys are left") })
}

// One connection writes keys that expire after half a second, as fast as it can, for 15 s. Expiry keeps up: the node never holds
// many more keys than it has got in the last seconds. The log has the rates, which depend on the machine.
func TestFootprintOfFastExpiry(t *testing.T) {
	const ttl, duration, allowedLag = 500 * time.Millisecond, 15 * time.Second, 2 * time.Second
	ctx := within(t, 10*time.Minute, "writing keys that expire")
	n, rdb := loneNode(ctx, t)
	conn, err := net.Dial("tcp", n.Addr)
	must(t, err)
	defer conn.Close()
	var written atomic.Int64
	go func() { // it ends with the connection
		for replies := bufio.NewScanner(conn); replies.Scan() && replies.Text() == "+OK"; {
			written.Add(1)
		}
	}()
	go func() {
		w := bufio.NewWriterSize(conn, 64<<10)
		for i := 0; ; i++ {
			if _, err := fmt.Fprintf(w, "SET t:%d v PX %d\r\n", i, ttl.Milliseconds()); err != nil {
				return
			}
		}
	}()
	type sample struct {
		at      time.Duration
		written int64
	}
	samples, begun := []sample{{}}, time.Now()
	var deleted int64
	for tick := time.Tick(250 * time.Millisecond); time.Since(begun) < duration; <-tick {
		now := sample{time.Since(begun), written.Load()}
		stored, err := rdb.DBSize(ctx).Result()
		must(t, err)
		samples, deleted = append(samples, now), written.Load()-stored
		for _, s := range slices.Backward(samples) {
			if s.at <= now.at-ttl-allowedLag {
				if deleted < s.written {
					t.Fatalf("after %v, %d keys are deleted, but %d were written after %v", now.at, deleted, s.written, s.at)
				}
				break
			}
		}
	}
	took := time.Since(begun).Seconds()
	t.Logf("a second: %.0f keys written, %.0f deleted", float64(written.Load())/took, float64(deleted)/took)
	if deleted <= 0 {
		t.Error("no key was written and deleted")
	}
}

// A node writes more than the 128 MiB of manifests that Pebble would otherwise keep in one file.
func TestFootprintOfAnAgedDirectory(t *testing.T) { growOld(t, 128<<20, 500, 22_000, 0, 300, 10, 300) }
