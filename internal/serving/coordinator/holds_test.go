package coordinator

import (
	"testing"
	"time"
)

// A move during a search would lose or repeat a document. But neither side may starve the other.
func TestSearchesAndMovesTakeTurns(t *testing.T) {
	const ms = time.Millisecond
	turns := turns{holds: map[string]time.Duration{}}
	want := func(s side, now time.Duration, admitted bool, why string) {
		t.Helper()
		if turns.admit(s, now) != admitted {
			t.Fatal(why)
		}
	}
	want(moves, 1000*ms, true, "the first move waits")
	turns.moving = 1
	want(searches, 1010*ms, false, "a search begins during a move")
	want(moves, 1020*ms, true, "a move waits within its turn")
	want(moves, 1100*ms, false, "moves go on after their turn, although a search waits")
	turns.moving = 0
	want(searches, 1110*ms, true, "the search waits without a move")
	turns.holds["a"] = 1110*ms + maxHold
	want(searches, 1300*ms, true, "searches stop, although no move waits")
	want(moves, 1310*ms, false, "a move begins during a search")
	want(searches, 1320*ms, false, "searches go on after their turn, although a move waits")
	want(moves, 1110*ms+maxHold, true, "the search of a dead node holds the moves for ever")
}
