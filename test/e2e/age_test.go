package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// longKey returns a key of 65 kB. The store's manifest has the first and the last key of each table, so with these it grows in seconds as
// it does in days with short ones.
func longKey(i int) string {
	key := make([]byte, 65_000)
	rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(key)
	return string(key)
}

// growOld runs a node once for each element of writes, which is the number of its SETs. These take turns among some keys. Kills and stops
// alternate. The node must never stop by itself or exceed its bound of memory, its manifests must stay short, and it must keep all keys.
func growOld(t *testing.T, memory int64, keys int, writes ...int) {
	const batch, longestManifest = 10, 8 << 20
	ctx := within(t, 20*time.Minute, "aging the node")
	c := idleCluster(t, cluster.Config{Nodes: 1, Flags: []string{"--memory", fmt.Sprint(memory)}})
	must(t, c.StartAll(ctx))
	n, written := c.Nodes[0], 0
	manifests := map[string]int64{}
	checkMemory := func(when string) {
		peak, err := cluster.ProcessField(fmt.Sprintf("/proc/%d/status", n.PID()), "VmHWM:")
		must(t, err)
		if t.Logf("%s: %d MB", when, peak<<10/1e6); peak<<10 > memory*5/4+64e6 {
			t.Errorf("%s, the node has taken %d bytes", when, peak<<10)
		}
	}
	for run, count := range writes {
		rdb := client(t, n)
		for range count / batch {
			_, err := rdb.Pipelined(ctx, func(p redis.Pipeliner) error {
				for range batch {
					p.Set(ctx, longKey(written%keys), written, 0)
					written++
				}
				return nil
			})
			if err != nil {
				t.Fatalf("after %d writes: %v\n%s", written, err, n.Tail(3))
			}
			names, err := filepath.Glob(filepath.Join(n.Dir, "store", "MANIFEST-*"))
			must(t, err)
			for _, name := range names {
				if info, err := os.Stat(name); err == nil { // the node removes old ones meanwhile
					manifests[name] = info.Size()
				}
			}
		}
		checkMemory(fmt.Sprint("at the end of run ", run))
		if run%2 == 0 {
			must(t, n.Kill())
		} else {
			must(t, n.Terminate(ctx))
		}
		must(t, n.Start())
		must(t, n.WaitReady(ctx))
		checkMemory(fmt.Sprint("at the start after run ", run))
	}

	var total, longest int64
	for _, size := range manifests {
		total, longest = total+size, max(longest, size)
	}
	t.Logf("%d manifests had %d MiB, and the longest one %d MiB", len(manifests), total>>20, longest>>20)
	if longest > longestManifest || len(manifests) < len(writes)+3 { // each start begins one too
		t.Errorf("want manifests of at most %d bytes, and several new ones while the node runs", longestManifest)
	}
	rdb := client(t, n)
	for i := written - keys; i < written; i++ {
		if got, err := rdb.Get(ctx, longKey(i%keys)).Int(); got != i {
			t.Fatalf("the key of write %d has %d: %v", i, got, err)
		}
	}
}

// A directory that has seen many manifests, checkpoints and starts serves like a new one.
func TestAnAgedDirectory(t *testing.T) {
	t.Parallel()
	growOld(t, 64<<20, 300, 1600, 0, 10, 100, 0, 10, 100)
}
