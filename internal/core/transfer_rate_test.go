package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// A node receives large tablets. Its disk is behind, so it writes them at a bounded rate: otherwise its store would stop all its
// other tablets. It gets them all the same.
func TestSnapshotsAreSlowWhileTheStoreIsBehind(t *testing.T) {
	const values, size = 24, 1 << 20
	for _, behind := range []bool{false, true} {
		w := newCluster(t, sim.Config{Seed: 1300, Tablets: 1, Adjust: func(m *sim.Machine, cfg *core.Config) {
			cfg.Behind = func() bool { return behind && m.Name() == "n1" }
		}}, 1)
		for i := range values {
			w.must(w.nodes[0], "RPUSH", fmt.Sprintf("{%s}%d", key(0), i), strings.Repeat("v", size))
		}
		begun, left := w.Now(), int64(0)
		n := w.join()
		w.until(time.Minute, "a replica with all data", func() bool {
			for _, worker := range w.nodes[0].Core().StatusInfo().Workers {
				if worker.Name == "send snapshots" && worker.BytesPerSec > 0 {
					left = max(left, worker.EtaSec)
				}
			}
			g := n.Core().Replica(0)
			return g != nil && g.Keys() == values
		})
		took, least := w.Now()-begun, time.Duration(values*size)*time.Second/(8<<20)
		if behind != (took >= least) {
			t.Errorf("behind: %v; the transfer of %d MiB took %v", behind, values*size>>20, took)
		}
		if behind && (left < 1 || left > int64(values*size)/(1<<20)) {
			t.Errorf("the status names %d s as the longest time left of a transfer of %v", left, took)
		}
		w.settled(time.Minute)
	}
}
