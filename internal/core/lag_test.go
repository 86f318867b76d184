package core_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/sim"
)

// A large tablet is not copied because a leader dies or a follower pauses for a moment: the log has the entries that the
// others lack. A copy would take so long that the tablet could lose its majority meanwhile.
func TestShortAbsenceCopiesNothing(t *testing.T) {
	short.Skip(t, short.Size)
	w := newCluster(t, sim.Config{Seed: 970, Tablets: 1}, 3)
	value := strings.Repeat("x", 900<<10)
	for i := range 60 {
		w.must(w.nodes[i%3], "SET", "large"+string(rune('a'+i)), value)
	}
	w.settled(time.Minute)
	load := w.Load()
	copies := 0
	watch := func(d time.Duration) {
		for i := range int(d / time.Millisecond) {
			for k, n := range w.Running() {
				n.Ask("SET", strconv.Itoa(i%100), strconv.Itoa(k))
				copies += n.Core().Metrics().Sending
			}
			w.run(time.Millisecond)
		}
	}
	watch(time.Second)
	leader := w.Leader(0)
	leader.Kill()
	watch(2 * time.Second)
	leader.Start()
	watch(3 * time.Second)
	if copies > 0 {
		t.Errorf("the tablet was copied for %d ms", copies)
	}
	load.Stop()
	t.Logf("%d operations", load.OK)
	load.Check()
}
