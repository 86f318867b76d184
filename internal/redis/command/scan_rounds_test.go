package command

import (
	"math/rand/v2"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
)

// However moves begin, turn and end during a scan, and whichever node takes the next step, the scan finds a key that an adversary moves
// behind its cursor. It ends soon after the last move has begun, also if that never ends.
func TestRoundsOutlastMoves(t *testing.T) {
	const positions = 4
	random := rand.New(rand.NewPCG(1, 2))
	for range 50_000 {
		l := &slot.Layout{Begun: []uint64{0, 1, countedMoves - 1}[random.IntN(3)]}
		l.Moving = l.Begun > 0 && random.IntN(2) == 0
		known, key, mayMove, moves := l, random.IntN(positions), l.Moving, random.IntN(4)
		found, calm := false, 0
		for cursor := uint64(0); ; calm++ {
			switch what := random.IntN(6); {
			case what == 0 && moves > 0:
				l, mayMove, moves, calm = &slot.Layout{Begun: l.Begun + 1, Moving: true}, true, moves-1, 0
			case what == 1:
				l, mayMove = &slot.Layout{Begun: l.Begun}, false
			}
			node := l
			if cursor != 0 && random.IntN(3) == 0 { // it lags, and so does the tablet that it asks
				node = known
			}
			position, rounds := ResumeScan(cursor, node)
			at, _ := ParseCursor(position)
			if mayMove && node == l && int(at) == key && random.IntN(4) > 0 {
				key, mayMove, known = random.IntN(positions), false, l
				node = l
			}
			found = found || int(at) == key
			if position = Cursor(at+1, 0); at+1 == positions {
				position = 0
			}
			if cursor = rounds.Cursor(position, node); cursor == 0 {
				break
			}
			if random.IntN(4) == 0 {
				known = l
			}
			if calm > 20*positions || cursor >= 1<<53 {
				t.Fatalf("cursor %d after %d calls without a new move", cursor, calm)
			}
		}
		if !found {
			t.Fatal("the scan has missed the key")
		}
	}
}

// A cursor from before the raise of the format goes on where it was.
func TestAnOldCursorGoesOn(t *testing.T) {
	old := Cursor(77, 0x123456789abcdef0)
	position, rounds := ResumeScan(old, nil)
	if position > old || old-position >= 1<<roundBits || rounds.Cursor(0, nil) != 0 {
		t.Errorf("the cursor %d becomes %d, and the scan ends with %d", old, position, rounds.Cursor(0, nil))
	}
}
