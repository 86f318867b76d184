package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/sim"
)

// cartsWithAWrongFollower returns a follower whose wall clock was wrong before the carts became always writable. Its process has not led.
func cartsWithAWrongFollower(t *testing.T, cfg sim.Config, n int, by time.Duration) (*world, *sim.Machine) {
	t.Helper()
	cfg.Tablets, cfg.ReplaceAfter = 1, time.Hour
	w := newCluster(t, cfg, n)
	follower := w.Follower(0)
	cartsAfterAWrongClock(t, w, follower, by)
	return w, follower
}

// cartsAfterAWrongClock restarts a node with a wrong wall clock, and then makes the carts always writable.
func cartsAfterAWrongClock(t *testing.T, w *world, n *sim.Machine, by time.Duration) {
	t.Helper()
	n.SetClock(by, false)
	w.run(time.Second)
	n.Kill()
	n.Start()
	w.run(5 * time.Second)
	if !w.MakeWritable(carts) {
		t.Fatal("the carts are not always writable")
	}
}

// A follower has applied the entries of its leader, so it knows the tablet's time although none of its clients has asked that leader.
// Its wall clock is wrong all the time, and is never set while the node is down.
func TestAFollowerWithAWrongClockKeepsTheTimeOfItsHints(t *testing.T) {
	for _, format := range short.Choose([]uint32{2, 3}, []uint32{3}) {
		for _, by := range short.First(2, []time.Duration{0, 30 * time.Second, -30 * time.Second, time.Hour}) {
			t.Run(fmt.Sprint("format ", format, " clock ", by), func(t *testing.T) {
				w, alone := cartsWithAWrongFollower(t, sim.Config{Seed: 21, Format: format}, 3, by)
				other := w.Leader(0)
				w.script(other, "SET cart:v first -> +OK")
				w.run(time.Second)
				w.part(alone)
				w.run(time.Minute)
				w.script(other, "SET cart:v early -> +OK")
				w.run(time.Second)
				w.script(alone, "SET cart:v late -> +OK", "SET cart:w early -> +OK")
				w.run(5 * time.Second)
				w.script(other, "SET cart:w late -> +OK")
				w.run(time.Minute)
				alone.Kill()
				alone.Start()
				w.merged()
				w.script(other, "GET cart:v -> $4 late", "GET cart:w -> $4 late")
			})
		}
	}
}

// As TestALateCopyKeepsItsTime, but the origin is a follower with a wrong wall clock. No node restarts after the hint.
func TestALateCopyKeepsItsTimeWithAWrongClock(t *testing.T) {
	for _, by := range []time.Duration{0, time.Hour, -time.Hour} {
		t.Run(fmt.Sprint(by), func(t *testing.T) {
			w, origin := cartsWithAWrongFollower(t, sim.Config{Seed: 16}, 5, by)
			other := w.Leader(0)
			_, second := w.minority("cart:n", true)
			w.script(other, "SET cart:v first -> +OK")
			w.run(time.Second)
			w.part(origin, second)
			w.script(origin, "GET cart:n -> _")
			resume := second.Pause()
			w.script(origin, "SET cart:n early -> +OK")
			w.script(other, "SET cart:n late -> +OK")
			w.run(500 * time.Millisecond)
			resume()
			w.until(time.Second, "the late copy", func() bool { return second.Core().Hints().Held() == 1 })
			w.Heal()
			w.Split(origin)
			w.until(time.Minute, "the merge of the copy", func() bool { return second.Core().Hints().Held() == 0 })
			w.merged()
			w.script(other, "GET cart:n -> $4 late")
		})
	}
}

// The hint's node has a right clock and has heard the leader. The leader at the merge has been down, and its time lags.
func TestALoadedHintKeepsItsTimeIfTheLeaderLags(t *testing.T) {
	for _, by := range []time.Duration{0, -time.Hour} {
		t.Run(fmt.Sprint(by), func(t *testing.T) {
			w := newCarts(t, sim.Config{Seed: 22, Tablets: 1}, 3)
			alone, other := w.Follower(0), w.Leader(0)
			third := w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return n != alone && n != other })]
			w.script(alone, "SET cart:v first -> +OK")
			w.part(alone)
			w.script(other, "SET cart:v early -> +OK")
			w.run(time.Second)
			w.script(alone, "SET cart:v late -> +OK")
			other.Kill()
			third.Kill()
			alone.Kill()
			alone.Start()
			w.run(time.Minute)
			other.SetClock(by, false)
			other.Start()
			w.merged()
			w.script(other, "GET cart:v -> $4 late")
		})
	}
}

// The origin's clock is set once, while it is down. The second holder restarts, and merges the copy.
func TestALoadedCopyOfAGuessYieldsToNoEarlierWrite(t *testing.T) {
	for _, by := range []time.Duration{0, -30 * time.Second} {
		t.Run(fmt.Sprint(by), func(t *testing.T) {
			w := newCarts(t, sim.Config{Seed: 23, Tablets: 1}, 5)
			origin, other := w.Follower(0), w.Leader(0)
			_, second := w.minority("cart:v", true)
			w.script(origin, "SET cart:v first -> +OK")
			w.part(origin, second)
			origin.Kill()
			w.run(time.Minute)
			origin.SetClock(by, false)
			origin.Start()
			w.run(5 * time.Second)
			w.script(other, "SET cart:v early -> +OK")
			w.run(time.Second)
			w.script(origin, "SET cart:v late -> +OK")
			w.run(100 * time.Millisecond) // only now can the second holder tell a wrong time from a late copy
			origin.Kill()
			second.Kill()
			second.Start()
			w.merged()
			w.script(other, "GET cart:v -> $4 late")
		})
	}
}

// The second holder starts without a leader, and with a clock that is ahead. It restarts, and merges the copy.
func TestAHoldersWrongClockLeavesTheTimeOfACopy(t *testing.T) {
	for _, format := range []uint32{2, 3} {
		w := newCarts(t, sim.Config{Seed: 23, Tablets: 1, Format: format}, 5)
		origin, other := w.Follower(0), w.Leader(0)
		_, second := w.minority("cart:v", true)
		w.script(origin, "SET cart:v first -> +OK")
		w.part(origin, second)
		second.Kill()
		w.run(time.Minute)
		second.SetClock(time.Hour, false)
		second.Start()
		w.run(5 * time.Second)
		w.script(origin, "SET cart:v early -> +OK")
		w.run(time.Second)
		if held := second.Core().Hints().Held(); held != 1 {
			t.Fatalf("the second holder has %d hints", held)
		}
		w.script(other, "SET cart:v late -> +OK")
		w.run(time.Second)
		origin.Kill()
		second.Kill()
		second.Start()
		w.merged()
		w.script(other, "GET cart:v -> $4 late")
	}
}

// The origin has no replica, and has never asked the leader. The replies to its merges are slow.
func TestSlowRepliesLetNoWrongClockDecide(t *testing.T) {
	for seed := range uint64(3) {
		w := newCluster(t, sim.Config{Seed: 24 + seed, Tablets: 1, ReplaceAfter: time.Hour}, 5)
		origin, other := w.minority("cart:v", false)
		cartsAfterAWrongClock(t, w, origin, time.Hour)
		w.run(time.Second)
		w.part(origin)
		w.script(origin, "SET cart:v early -> +OK")
		w.run(10 * time.Second)
		w.script(other, "SET cart:v late -> +OK")
		for _, n := range w.nodes {
			n.SlowDisk(time.Second)
		}
		w.merged()
		w.script(other, "GET cart:v -> $4 late")
	}
}
