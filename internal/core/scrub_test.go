package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/sim"
)

// A node that restarts more often than its scrub takes must still read all its data. Format 5 has no record for that.
func TestTheScrubContinuesAfterARestart(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 2, Format: 5, Quiet: true}, 1)
	n := w.nodes[0]
	for i := range 400 { // a round takes 50 s
		w.client(n, "SET", fmt.Sprint("k", i), strings.Repeat("v", 41<<10))
	}
	live := func(d time.Duration) {
		n.Cut()
		n.Start()
		w.run(d)
	}
	want := func(when string, first bool, least, most int64) {
		t.Helper()
		if s := n.Core().StatusInfo().Scrub; s == nil || s.FirstRound != first || s.AgeSeconds < least || s.AgeSeconds > most {
			t.Fatalf("%s, the status has %+v", when, s)
		}
	}
	live(35 * time.Second)
	live(5 * time.Second)
	want("in format 5", true, 4, 6)
	w.raiseFormat(n, 6)
	live(35 * time.Second)
	live(5 * time.Second)
	want("within the first round", true, 39, 42)
	live(30 * time.Second)
	want("after its last 20 s", false, 5, 12)
	live(5 * time.Second)
	want("after another restart", false, 10, 18)
}
