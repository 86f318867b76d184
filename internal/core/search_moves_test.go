package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/sim"
)

// One tablet has answered a search, and another one has not. A key that moved between them now would be missed, or counted twice. If the
// search takes too long, the key moves nevertheless, and the search begins again.
func TestAKeyMovesBetweenTheAnswersOfASearch(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 1}, 1)
	n, keys := w.nodes[0], jobKeys(2)
	w.storeHashes(n, keys, "n", "1")
	w.pausedMove(n)
	for i, takes := range []time.Duration{time.Second, 7 * time.Second} {
		release := w.holdRound(n, "{"+keys[i]+"}") // the old place answers last
		s := searchKeys(n, "@n:[1 1]")
		w.run(takes - 500*time.Millisecond)
		move := n.Coordinate(line("_move", keys[i]))
		w.run(500 * time.Millisecond)
		moved := move.Over()
		release()
		w.mustFind("beside a move", s, keys...)
		if w.want("the move", w.reply(move), ":1\r\n"); moved != (i == 1) {
			t.Errorf("the key has moved during a search of %v: %t", takes, moved)
		}
	}
	w.endOfMove()
	w.mustFind("after the move", searchKeys(n, "@n:[1 1]"), keys...)
	w.mustRest()
}

// Searches that overlap each other do not keep a prefix from moving, and the move does not keep them from their results.
func TestSearchesAndAMoveBothGoOn(t *testing.T) {
	w := newIndexed(t, sim.Config{Seed: 2, Tablets: 4, Background: 30 * time.Millisecond}, 3)
	keys := numbered("job:", 600)
	w.storeHashes(w.nodes[0], keys, "n", "1")
	for _, n := range w.nodes {
		n.SlowDisk(40 * time.Millisecond) // so that a move takes many turns
	}
	for _, begin := range []registry.BeginMove{jobsTogether, jobsApart} {
		w.beginMove(w.nodes[0], begin)
		moving := func() bool { return w.nodes[0].Core().Slots().Layout().IsMoving() }
		w.until(time.Second, "the move", moving)
		searches, answered := make([]*sim.Search, len(w.nodes)), 0
		for end := w.Now() + 20*time.Second; moving(); w.run(time.Millisecond) {
			for i, s := range searches {
				if s != nil && s.Over() {
					w.want("the count during the move", s.Reply, "*1\r\n:600\r\n")
					answered++
				}
				if s == nil || s.Over() {
					searches[i] = w.nodes[i].Search("FT.SEARCH", "all", "@n:[1 1]", "LIMIT", "0", "0")
				}
			}
			if w.Now() > end {
				t.Fatalf("the move has no end, beside %d searches", answered)
			}
		}
		if answered < 3 {
			t.Errorf("%d searches have ended during the move", answered)
		}
		w.endOfMove()
		w.mustFind("after the move", searchKeys(w.nodes[1], "*"), keys...)
	}
	w.mustRest()
}
