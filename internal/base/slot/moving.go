package slot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
)

// A move is a change of the layout during which keys exist, and are served. Each key whose slot differs before and after it has two
// places: the old one, which is Layout.Slot, and the new one. Package mover describes the protocol.

// IsMoving reports whether a move is under way.
func (l *Layout) IsMoving() bool { return l != nil && l.Moving }

// MovesBegun returns Layout.Begun, and 0 for nil.
func (l *Layout) MovesBegun() uint64 {
	if l == nil {
		return 0
	}
	return l.Begun
}

// Learned returns the families, and none for nil.
func (l *Layout) Learned() *Families {
	if l == nil {
		return nil
	}
	return l.Families
}

// FamilyOf returns the prefix of the family to which a key belongs, or "".
func (l *Layout) FamilyOf(database uint8, key []byte) string {
	_, length := l.Learned().find(key)
	if length == 0 || slices.ContainsFunc(l.Kept, func(k Keyspace) bool { return k.Holds(database, key) }) {
		return ""
	}
	return string(key[:length])
}

// NewSlot returns the slot of a key after the move that is under way. Without one it is like Slot.
func (l *Layout) NewSlot(database uint8, key []byte) uint16 {
	if !l.IsMoving() {
		return l.Slot(database, key)
	}
	return SlotIn(l.Next, l.NextFamilies, database, key)
}

// HasTwoPlaces reports whether the move that is under way gives a key another slot. Then only the coordinator serves it.
func (l *Layout) HasTwoPlaces(database uint8, key []byte) bool {
	return l.IsMoving() && l.Slot(database, key) != l.NewSlot(database, key)
}

// Strands reports whether no command finds a key that is stored in a slot, although it is no key of a ledger. A recovery leaves such keys
// when it sets a tablet back to before the end of a move.
func (l *Layout) Strands(database uint8, key []byte, at uint16) bool {
	return l != nil && at != l.Slot(database, key) && at != l.NewSlot(database, key) && l.LedgerOf(key) == nil
}

// Move returns the next version of a layout without a change, in which the keys move to the slots that these keyspaces and families give
// them.
func (l *Layout) Move(kept []Keyspace, families *Families) (*Layout, error) {
	var next Layout
	if l != nil {
		next = *l
	}
	next.Version, next.Begun = next.Version+1, next.Begun+1
	next.Changing, next.Moving, next.Next, next.NextFamilies = true, true, slices.Clone(kept), families
	if err := errors.Join(CheckKept(kept), next.CheckLedgers(), next.CheckMove()); err != nil {
		return nil, err
	}
	return &next, nil
}

// Turned returns the next version of a layout with a move, in which the keys move back.
func (l *Layout) Turned() *Layout {
	next := *l
	next.Version, next.Begun = next.Version+1, next.Begun+1
	next.Kept, next.Next, next.Families, next.NextFamilies = l.Next, l.Kept, l.NextFamilies, l.Families
	return &next
}

// Arrived returns the next version of a layout with a move, in which all keys are in their new places.
func (l *Layout) Arrived() *Layout {
	return &Layout{Version: l.Version + 1, Kept: l.Next, Ledgers: l.Ledgers, Writable: l.Writable, Begun: l.Begun, Families: l.NextFamilies}
}

// CheckMove returns an error if the layout cannot have its move or its families.
func (l *Layout) CheckMove() error {
	switch {
	case l.Begun == 0 && (l.Moving || l.Families != nil), l.Moving && (!l.Changing || l.Adding != nil), !l.Moving && l.NextFamilies != nil:
		return fmt.Errorf("version %d of the layout cannot have its move or its families", l.Version)
	case !l.Moving:
		return nil
	}
	for _, p := range slices.Concat(l.Families.Prefixes(), l.NextFamilies.Prefixes()) {
		if w := l.WritableWithin(Keyspace{Prefix: p}); w != nil && l.Families.Has(p) != l.NextFamilies.Has(p) {
			return writableConflict(Keyspace{Prefix: p}, w)
		}
	}
	return l.CheckTogether(l.Next)
}

// A Mark tells where a key was in some layout. The version of a key is a position in the log of its tablet, so two versions can be compared
// only if the key has stayed there in between. The zero Mark stands for any layout before the first move.
type Mark uint64

// markBits is the number of low bits of a Mark that have the slot plus 1, or Count plus 1 for two places. The others have the stage.
const markBits = 15

// stage increases by 1 when a move begins or ends, and by 2 when it turns.
func (l *Layout) stage() uint64 {
	if l.IsMoving() {
		return 2*l.Begun - 1
	}
	return 2 * l.MovesBegun()
}

// Mark returns where a key is now.
func (l *Layout) Mark(database uint8, key []byte) Mark {
	place := l.Slot(database, key)
	if l.HasTwoPlaces(database, key) {
		place = Count
	}
	return Mark(l.stage()<<markBits | uint64(place+1))
}

// MayHaveMoved reports whether a key may have had other places since a Mark. It errs only for a key that has seen two moves of others.
// The zero Mark does not tell of the first move while it is under way, but no version of one place equals one of two.
func (l *Layout) MayHaveMoved(since Mark, database uint8, key []byte) bool {
	if since == 0 {
		return l.stage() >= 2
	}
	const thereAndBack = 4
	now := l.Mark(database, key)
	return (now^since)&(1<<markBits-1) != 0 || l.stage() >= uint64(since>>markBits)+thereAndBack || now != since && l.HasTwoPlaces(database, key)
}

// appendMoves appends Begun (uvarint), Families, and during a move NextFamilies.
func (l *Layout) appendMoves(dst []byte) []byte {
	dst = l.Families.append(binary.AppendUvarint(dst, l.Begun))
	if l.Moving {
		dst = l.NextFamilies.append(dst)
	}
	return dst
}

// decodeMoves decodes the output of appendMoves into a layout that has all other fields.
func (l *Layout) decodeMoves(r *codec.Reader) {
	l.Begun, l.Families = r.Uvarint(), decodeFamilies(r)
	if l.Moving {
		l.NextFamilies = decodeFamilies(r)
	}
	if l.Begun == 0 || l.CheckMove() != nil {
		r.Fail()
	}
}
