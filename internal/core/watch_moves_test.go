package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/sim"
)

// watchStories are the commands on a key before and after its WATCH. NEAR shares the version of KEY if both are in one slot.
var watchStories = []struct {
	before, after   string
	absent, changed bool // absent: at WATCH and at EXEC
}{
	{"set KEY 1; del KEY", "set NEAR 1; del NEAR", true, false},
	{"get KEY", "set KEY 1; del KEY", true, true},
	{"get KEY", "set KEY 1", false, true},
	{"set KEY 1", "set NEAR 1; del NEAR", false, false},
	{"set KEY 1", "set KEY 1", false, true},
	{"set KEY 1", "del KEY", false, true},
	{"xgroup create KEY g 0 mkstream; xgroup create KEY h 0", "xgroup destroy KEY h", false, false},
	{"xgroup create KEY g 0 mkstream", "xadd KEY 1-1 a b; xgroup destroy KEY g", false, true},
	{"hset KEY a b; hsetex KEY ex 9999 fields 1 f v", "hlen KEY", false, false},
}

// checkWatchesAcross tells each story with its WATCH, its later commands and its EXEC in all possible periods between the events. forgets
// reports whether EXEC in one period may be unable to judge an absent key that was watched in another.
func (w *world) checkWatchesAcross(keyFormat string, forgets func(watched, executed int) bool, events ...func()) {
	type watching struct {
		key                   string
		story, watched, tells int
		exec                  eval.Transaction
	}
	tell := func(key, calls string) {
		for call := range strings.SplitSeq(strings.NewReplacer("KEY", key, "NEAR", sim.Neighbour(key)).Replace(calls), "; ") {
			if reply := w.client(w.Running()[0], strings.Fields(call)...); reply[0] == '-' {
				w.t.Fatalf("%s: %s", call, reply)
			}
		}
	}
	var all []watching
	for now, event := range append([]func(){func() {}}, events...) {
		event()
		n := w.Running()[0]
		for story := range watchStories {
			for tells := now; tells <= len(events); tells++ {
				key := fmt.Sprintf(keyFormat, len(all))
				tell(key, watchStories[story].before)
				all = append(all, watching{key, story, now, tells, eval.Transaction{Watched: w.watch(n, key)}})
			}
		}
		for _, x := range all {
			s, want := watchStories[x.story], "*0\r\n"
			if x.tells == now {
				tell(x.key, s.after)
			}
			if x.tells > now {
				continue
			}
			if s.changed {
				want = "*-1\r\n"
			}
			for _, write := range []bool{false, true} {
				var args []string
				for _, arg := range x.exec.Encode(write) {
					args = append(args, string(arg))
				}
				got := w.client(n, args...)
				if got != want && !(s.absent && forgets(x.watched, now) && strings.Contains(got, command.ErrWatchUnknown)) {
					w.t.Errorf("%q, WATCH in period %d, %q in %d: %s in %d answers %q", s.before, x.watched, s.after, x.tells, args[0], now, got)
				}
			}
		}
	}
}

// A move of a watched key is no change, and hides none. Programs like arq drop their job if EXEC answers null.
func TestWatchOutlastsMoves(t *testing.T) {
	for _, tablets := range []int{1, 16} {
		w := newCluster(t, sim.Config{Seed: 372, Tablets: tablets, Quiet: true}, 1)
		n := w.nodes[0]
		together := func() { w.pausedMove(n) }
		apart := func() { w.holdMovers(true); w.beginMove(n, jobsApart); w.run(time.Second) }
		turn := func() {
			w.change(n, registry.Command{TurnMove: &registry.TurnMove{Version: n.Core().Slots().Layout().Number(), Reason: "cancelled"}})
			w.run(time.Second)
		}
		w.checkWatchesAcross("job:%d", func(from, to int) bool { return from == 0 && to == 4 }, together, w.endOfMove, apart, w.endOfMove)
		w.checkWatchesAcross("job:t%d", func(from, to int) bool { return from == 0 && to == 3 }, together, turn, w.endOfMove)
	}
}

// Both halves of a split, a restarted replica, and a new leader that has got a snapshot know the deletions since WATCH.
func TestWatchOutlastsSplitsRestartsAndSnapshots(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 373, Tablets: 1, Quiet: true}, 1)
	first := w.nodes[0]
	w.checkWatchesAcross("{%d}", func(int, int) bool { return false },
		func() { w.split(first, 0) },
		func() { first.Kill(); first.Start(); w.run(5 * time.Second) },
		func() { w.join(); w.join(); w.run(30 * time.Second); first.Kill(); w.run(5 * time.Second) },
	)
}
