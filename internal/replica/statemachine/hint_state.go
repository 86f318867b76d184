package statemachine

import (
	"encoding/binary"
	"errors"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/storage/kv"
)

// prefixHints begins the stored keys about hints, attempts, deletions and families that belong to no slot: 'k' first slot of the tablet (2 bytes), and a
// kind (1). The values are sealed.
const prefixHints = 'k'

// The kinds of these keys. A split copies the first five. The rejected hints stay with the lower half.
const (
	// storedDatabaseStamp, and a database of clients (1 byte): the time of its stamp (8).
	storedDatabaseStamp = 'd'
	// storedDeletions: see package deletions.
	storedDeletions = 'e'
	// storedLayout: the encoded slot.Layout, if it has families.
	storedLayout = 'f'
	// storedAttempts: see attempts.go.
	storedAttempts = 'j'
	// storedMark, and a hint.Stream: the fields of its mark (8 bytes each).
	storedMark = 'm'
	// storedRejection, and its serial (8): a hint.Rejection.
	storedRejection = 'r'
)

func hintPrefix(first uint16, kind byte) []byte {
	return append(make([]byte, 0, 4+hint.StreamSize), prefixHints, byte(first>>8), byte(first), kind)
}

func databaseStampKey(first uint16, database uint8) []byte {
	return append(hintPrefix(first, storedDatabaseStamp), database)
}

// hintRange returns the key range of these keys.
func (d *Data) hintRange() [2][]byte {
	lower, upper := kv.PrefixRange(hintPrefix(d.first, 0)[:3])
	return [2][]byte{lower, upper}
}

// hintState is the part of State that concerns hints.
type hintState struct {
	// horizon is the time before which stamps and marks may have been removed. The tablet cannot judge an earlier hint.
	horizon int64
	// removeAt is when the next search for old stamps begins, or 0 if there are none. cursor is the stored key at which the one under way
	// continues, and left is set if it has left any.
	removeAt int64
	cursor   string
	left     bool

	Rejected
	rejectedBytes uint64
	serial        uint64 // of the latest rejection that was kept
}

// Rejected counts the rejected hints of a tablet, until an operator drops them.
type Rejected struct {
	// Kept is the number of those that the tablet has. Lost is the number of those for which it had no room.
	Kept, Lost uint64
}

// Rejected returns the numbers of rejected hints.
func (s *State) Rejected() Rejected { return s.hints.Rejected }

// upperHalf returns the state of the new tablet in a split.
func (h *hintState) upperHalf() hintState { return hintState{horizon: h.horizon, removeAt: h.removeAt} }

// append appends nothing for the zero value. Otherwise it appends the numbers in the order of the fields (uvarint), and the cursor with its
// length.
func (h *hintState) append(dst []byte) []byte {
	if *h == (hintState{}) {
		return dst
	}
	for _, n := range [...]uint64{uint64(h.horizon), uint64(h.removeAt), uint64(one(h.left)), h.Kept, h.Lost, h.rejectedBytes, h.serial} {
		dst = binary.AppendUvarint(dst, n)
	}
	return codec.AppendBlob(dst, []byte(h.cursor))
}

// decodeHintState decodes the output of append, with which r must end.
func decodeHintState(r *codec.Reader) (h hintState) {
	if len(r.Rest()) == 0 {
		return h
	}
	h.horizon, h.removeAt, h.left = int64(r.Uvarint()), int64(r.Uvarint()), r.Uvarint() != 0
	h.Kept, h.Lost, h.rejectedBytes, h.serial = r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()
	h.cursor = string(r.Blob())
	if h == (hintState{}) {
		r.Fail()
	}
	return h
}

// mark tells how far a tablet has merged a stream.
type mark struct {
	// mergedAt is the tablet time of the latest merge. It is the first field, like the time of a stamp.
	mergedAt int64
	// number and time are those of the last merged hint.
	number uint64
	time   int64
}

const markSize = 3 * 8

func markKey(first uint16, s hint.Stream) []byte { return s.Append(hintPrefix(first, storedMark)) }

// mark returns the mark of a stream. It is zero if the tablet has none.
func (v *writeView) mark(s hint.Stream) mark {
	value := v.sealed(markKey(v.data.first, s), markSize)
	if value == nil {
		return mark{}
	}
	r := codec.NewReader(value)
	return mark{int64(r.Uint64()), r.Uint64(), int64(r.Uint64())}
}

// timeBefore returns the time of the last merged hint in the latest of the origin's earlier streams, or 0.
func (v *writeView) timeBefore(s hint.Stream) int64 {
	earlier, upper := s, markKey(v.data.first, s)
	err := v.m.Tx.Descend(markKey(v.data.first, hint.Stream{Origin: s.Origin}), upper, func(key, _ []byte) bool {
		r := codec.NewReader(key[len(upper)-hint.StreamSize:])
		earlier = hint.DecodeStream(&r)
		return false
	})
	if err != nil && !(v.m.OnlyReplica && errors.Is(err, kv.ErrCorrupt)) {
		v.m.Tx.fail(err)
	}
	if earlier == s {
		return 0
	}
	return v.mark(earlier).time
}

func (v *writeView) setMark(s hint.Stream, m mark) {
	k, value := markKey(v.data.first, s), make([]byte, 0, markSize)
	for _, n := range [...]uint64{uint64(m.mergedAt), m.number, uint64(m.time)} {
		value = binary.BigEndian.AppendUint64(value, n)
	}
	v.m.Tx.Set(k, kv.Seal(k, value))
}

// copyMarks copies the marks, the attempts and the stamps of databases for the upper half of a tablet that is being split. The halves have different
// slots, so each mark is right for the hints of both.
func (a *Applier) copyMarks(from, to uint16) {
	copies, damage, err := copiesOfMarks(&a.tx, from, to)
	switch {
	case err != nil:
		a.tx.fail(err)
	case damage != nil && !a.context.OnlyReplica:
		a.tx.fail(damage)
	}
	for _, op := range copies {
		a.tx.Set(op.Key, op.Value)
	}
	if damage != nil {
		a.restartDeletions(to)
	}
}

// copiesOfMarks returns the changes that copy them for the tablet with another first slot. It leaves out those that are damaged, and returns
// one such damage.
func copiesOfMarks(state scanner, from, to uint16) (copies []kv.Op, damage, err error) {
	err = state.Scan(hintPrefix(from, storedDatabaseStamp), hintPrefix(from, storedMark+1), func(key, sealed []byte) bool {
		value, err := kv.Unseal(key, sealed)
		if err != nil {
			damage = err
			return true
		}
		stored := append(hintPrefix(to, key[3]), key[4:]...)
		copies = append(copies, kv.Op{Kind: kv.Set, Key: stored, Value: kv.Seal(stored, value)})
		return true
	})
	return copies, damage, err
}
