package command

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
)

// Rounds tells how often a scan has to go through all slots. A move may take a key from ahead of the cursor to behind it, but only once. So
// a round that one move has overlapped is followed by one more, and that ends the scan unless another move begins meanwhile.
//
// With format.MovedKeys, the Rounds take the last roundBits of a client's cursor. They are 0 until the first move. The zero value is that
// of a scan that has begun before it.
type Rounds struct {
	begun uint16 // slot.Layout.Begun as far as the scan knows, modulo countedMoves
	// overlaps counts the moves that may hide a key from this round for the first time, up to 2.
	overlaps uint8
}

const (
	// roundBits has Rounds.begun, and then Rounds.overlaps plus 1 in 2 bits.
	roundBits    = 16
	countedMoves = 1 << (roundBits - 2)
	// maxLag is the number of moves that a node may not know yet, when another one has put them into a cursor.
	maxLag = 8
)

// ResumeScan divides the cursor of a client into a position and the Rounds. A cursor from before the raise of the format goes back by a few
// keys at most.
func ResumeScan(cursor uint64, l *slot.Layout) (position uint64, r Rounds) {
	cursor = min(cursor, 1<<eval.CursorBits-1)
	r = Rounds{uint16(cursor) >> 2, max(uint8(cursor&3), 1) - 1}
	if cursor == 0 {
		r.begun = uint16(l.MovesBegun() % countedMoves)
		if l.IsMoving() {
			r.overlaps = 1
		}
	}
	return cursor >> roundBits << roundBits, r
}

// Cursor returns the cursor for the client. position is where the round goes on, or 0 at its end. No tablet that has answered may have had
// a newer layout than l.
func (r Rounds) Cursor(position uint64, l *slot.Layout) uint64 {
	since := (uint16(l.MovesBegun()) - r.begun) % countedMoves
	lags := since >= countedMoves-maxLag
	switch {
	case lags:
	case l.MovesBegun() == 0:
		return position >> roundBits << roundBits
	default:
		r = Rounds{uint16(l.MovesBegun() % countedMoves), uint8(min(uint16(r.overlaps)+since, 2))}
	}
	switch {
	case position != 0:
	case r.overlaps == 0:
		return 0
	case r.overlaps == 2 && (lags || l.IsMoving()): // a key that an earlier move has hidden may still be moved by this one
		r.overlaps = 1
	default:
		r.overlaps = 0
	}
	return position>>roundBits<<roundBits | uint64(r.begun<<2) | uint64(r.overlaps+1)
}
