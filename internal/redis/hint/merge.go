package hint

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// MergeCommand is the internal command of a Merge.
var MergeCommand = command.Find([]byte("_merge"))

// Bounds of a Merge.
const (
	MaxMergeHints = 1024
	// MaxMergeBytes bounds the sum of Hint.Size, without that of the last hint.
	MaxMergeBytes = 256 << 10
)

// Merge brings hints of one stream into a tablet. It must leave out no hint for these slots that is earlier than its last one, unless
// a mark of the tablet has covered it. Without hints, it only asks for the mark.
type Merge struct {
	// Slots are those of the tablet, as the sender knows them. A tablet with other slots answers request.Moved.
	Slots slot.Range
	Run

	bytes int
}

// Add appends a hint, unless the Merge is full. It reports whether it did.
func (m *Merge) Add(h Hint) bool {
	if len(m.Hints) >= MaxMergeHints || m.bytes > MaxMergeBytes {
		return false
	}
	m.Hints, m.bytes = append(m.Hints, h), m.bytes+h.Size()
	return true
}

// Request returns the write for the tablet, without an owner. layout is the version of the layout by which the sender has found the
// slots of the keys. The request does not alias the hints.
func (m *Merge) Request(layout uint64) *request.Request {
	b := make([]byte, 0, StreamSize+3*binary.MaxVarintLen32+m.bytes)
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(m.Slots.First)), uint64(m.Slots.End))
	c := request.Command{Args: [][]byte{[]byte(MergeCommand.Name), m.append(b)}, Spec: MergeCommand}
	return &request.Request{Tablet: m.Slots.Tablet(), TabletEnd: m.Slots.End, Layout: layout, Write: true, Commands: []request.Command{c}}
}

// IsMerge reports whether commands are those of a Merge.
func IsMerge(commands []request.Command) bool {
	return len(commands) == 1 && commands[0].Spec == MergeCommand && len(commands[0].Args) == 2
}

// MergeSlots returns the Slots in the argument of a Merge. They are empty if it is damaged.
func MergeSlots(arg []byte) slot.Range {
	r := codec.NewReader(arg)
	return decodeSlots(&r)
}

func decodeSlots(r *codec.Reader) slot.Range {
	first, end := r.Uvarint(), r.Uvarint()
	if r.Failed() || first >= end || end > slot.Count {
		r.Fail()
		return slot.Range{}
	}
	return slot.Range{First: uint16(first), End: uint16(end)}
}

// DecodeMerge decodes the argument of a Merge, which the result aliases.
func DecodeMerge(arg []byte) (Merge, error) {
	r := codec.NewReader(arg)
	m := Merge{Slots: decodeSlots(&r), Run: decodeRun(&r, MaxMergeHints)}
	if !r.Done() {
		return Merge{}, ErrDamaged
	}
	return m, nil
}

// Merged is the reply to a Merge.
type Merged struct {
	// Mark is the committed mark of the stream in the tablet. Each hint for the Slots up to it has been applied, superseded or rejected.
	Mark uint64
	// Time is the tablet time in milliseconds since 1970.
	Time int64
	// Stop tells why the mark does not cover all hints of the Merge.
	Stop Stop
}

// Stop is the reason why a tablet has merged only the first hints, or none.
type Stop uint8

// The reasons.
const (
	// Complete: the mark covers all hints.
	Complete Stop = iota
	// EntryFull: the hints so far were enough work for one log entry. The sender continues at once.
	EntryFull
	// Locked: a transaction over several tablets has locked the key of the next hint.
	Locked
	// NoRoom: the next hint needs room, and the data has reached its limit, or the disks are full.
	NoRoom
)

// Append appends the reply.
func (m Merged) Append(dst []byte) []byte {
	return resp.AppendInt(resp.AppendInt(resp.AppendInt(resp.AppendArray(dst, 3), int64(m.Mark)), m.Time), int64(m.Stop))
}

// ParseMerged parses the reply to a Merge. The error quotes any other reply.
func ParseMerged(reply []byte) (Merged, error) {
	n, rest, err := resp.Elements(reply)
	mark, rest, err2 := resp.IntAt(rest)
	at, rest, err3 := resp.IntAt(rest)
	stop, _, err4 := resp.IntAt(rest)
	if errors.Join(err, err2, err3, err4) != nil || n != 3 || mark < 0 || stop < 0 || stop > int64(NoRoom) {
		return Merged{}, fmt.Errorf("%w: the reply %.200q to a merge", ErrDamaged, reply)
	}
	return Merged{uint64(mark), at, Stop(stop)}, nil
}
