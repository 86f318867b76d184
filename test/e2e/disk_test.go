package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// The fsync of a node hangs. Its clients get errors; it becomes unready, is named, and loses its idle tablets, too. It returns with its
// disk.
func TestHangingFsync(t *testing.T) {
	c := idleCluster(t, cluster.Config{Nodes: 3, Tablets: 16, Tags: []string{"testclock", "testdisk"}})
	victim, other, hang := c.Nodes[2], c.Nodes[0], filepath.Join(c.Dir, "hang")
	victim.Env = append(victim.Env, "TESTDISK_HANG="+hang)
	ctx := within(t, 3*time.Minute, "living with a disk that hangs")
	must(t, c.StartAll(ctx))
	led := "" // a key of a tablet that the victim leads
	for i := 0; led == ""; i++ {
		at, err := c.Lookup(ctx, other, fmt.Sprint("k", i))
		must(t, err)
		if at.Leader != nil && at.Leader.Addr == victim.Addr {
			led = at.Key
		}
	}

	must(t, os.WriteFile(hang, nil, 0o644))
	began := time.Now()
	own := client(t, victim)
	// If its syncs were slow before, the node goes on during this one, and answers a write that both followers have on disk.
	first := own.Set(ctx, led, "first", 0).Err()
	if first != nil && !strings.HasPrefix(first.Error(), "UNCERTAIN ") {
		t.Errorf("a write at the node got %v", first)
	}
	t.Logf("the write ended after %v", time.Since(began))
	var page []byte
	until(ctx, t, func() bool {
		var code int
		page, code, _ = victim.HTTP(ctx, "/readyz")
		return code == http.StatusServiceUnavailable && strings.Contains(string(page), "the disk of this node hangs")
	}, func() string { return "/readyz says " + string(page) })
	t.Logf("unready after %v", time.Since(began))
	_, err := c.WaitStatus(ctx, other, func(s admin.Status) bool {
		return s.Nodes.Up == 2 && s.Tablets.Unavailable == 0 && strings.Contains(strings.Join(s.Why, "\n"), "("+victim.Addr+") hangs")
	})
	must(t, err)
	t.Logf("named, and all tablets led by others, after %v", time.Since(began))
	if s, err := c.Status(ctx, victim); err != nil || s.Healthy || !strings.Contains(s.Why[0], "the disk of this node hangs") {
		t.Errorf("its own status is %+v, %v", s, err)
	}
	if log := victim.Tail(100); !strings.Contains(log, "the disk hangs") {
		t.Errorf("nothing about the disk in %s", log)
	}
	if _, code, err := victim.HTTP(ctx, "/metrics"); code != http.StatusOK {
		t.Errorf("/metrics: %d, %v", code, err)
	}
	rdb := client(t, other)
	if got, err := rdb.Get(ctx, led).Result(); first == nil && got != "first" {
		t.Errorf("the others have %q, %v for a write that the node has acknowledged", got, err)
	}
	for i := range 100 {
		must(t, rdb.Set(ctx, fmt.Sprint("k", i), "meanwhile", 0).Err())
	}
	must(t, rdb.Set(ctx, led, "meanwhile", 0).Err())

	must(t, os.Remove(hang))
	began = time.Now()
	must(t, victim.WaitReady(ctx))
	healthy(t, c, other, 3, time.Minute)
	t.Logf("healthy %v after the end of the hang", time.Since(began))
	if got, err := own.Get(ctx, led).Result(); got != "meanwhile" {
		t.Errorf("after its return, the node reads %q, %v", got, err)
	}
}
