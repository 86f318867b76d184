package collection

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"strconv"
)

// StreamID identifies an entry of a stream: a time in milliseconds since 1970, and a number for entries of the same time.
type StreamID struct{ Time, Seq uint64 }

// LastStreamID is the highest ID.
var LastStreamID = StreamID{math.MaxUint64, math.MaxUint64}

// Compare returns -1, 0 or 1.
func (id StreamID) Compare(o StreamID) int {
	return cmp.Or(cmp.Compare(id.Time, o.Time), cmp.Compare(id.Seq, o.Seq))
}

// IsZero reports whether the ID is 0-0, which no entry has.
func (id StreamID) IsZero() bool { return id == StreamID{} }

// Next returns the next higher ID, and false if there is none.
func (id StreamID) Next() (StreamID, bool) {
	switch {
	case id == LastStreamID:
		return id, false
	case id.Seq == math.MaxUint64:
		return StreamID{id.Time + 1, 0}, true
	}
	return StreamID{id.Time, id.Seq + 1}, true
}

// Previous returns the next lower ID, and false if there is none.
func (id StreamID) Previous() (StreamID, bool) {
	switch {
	case id.IsZero():
		return id, false
	case id.Seq == 0:
		return StreamID{id.Time - 1, math.MaxUint64}, true
	}
	return StreamID{id.Time, id.Seq - 1}, true
}

// ParseStreamID parses an ID. If it has no second part, seq takes its place, and whole is false.
func ParseStreamID(b []byte, seq uint64) (id StreamID, whole, ok bool) {
	ms, rest, whole := bytes.Cut(b, []byte("-"))
	t, errTime := strconv.ParseUint(string(ms), 10, 64)
	if !whole {
		return StreamID{t, seq}, false, errTime == nil
	}
	n, errSeq := strconv.ParseUint(string(rest), 10, 64)
	return StreamID{t, n}, true, errTime == nil && errSeq == nil
}

// AppendText appends the ID as clients see it.
func (id StreamID) AppendText(dst []byte) []byte {
	dst = strconv.AppendUint(dst, id.Time, 10)
	return strconv.AppendUint(append(dst, '-'), id.Seq, 10)
}

func (id StreamID) append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, id.Time), id.Seq)
}

func decodeStreamID(b []byte) StreamID {
	if len(b) < 16 {
		return StreamID{}
	}
	return StreamID{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}
}
