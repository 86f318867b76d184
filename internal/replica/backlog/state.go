package backlog

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The values of Settings.Bytes: MaxBytes, more for a large tablet (State.Bound), or LowBytes while the disk of a replica is almost full.
const MaxBytes, LowBytes = 512 << 20, 1 << 20

// Settings tell what a tablet keeps. The leader proposes those of the registry.
type Settings struct {
	// ID is 0 while history is off.
	ID history.ID
	// A record is kept for Millis, unless the later ones take more than Bytes.
	Millis int64
	Bytes  uint64
	// Revision is that of the leader's registry. A leader with an older one changes nothing.
	Revision uint64
}

// Append appends the encoded settings.
func (s Settings) Append(dst []byte) []byte {
	return appendNumbers(dst, uint64(s.ID), uint64(s.Millis), s.Bytes, s.Revision)
}

// DecodeSettings decodes the output of Append. The caller checks r for a failure.
func DecodeSettings(r *codec.Reader) Settings {
	return Settings{history.ID(r.Uvarint()), int64(r.Uvarint()), r.Uvarint(), r.Uvarint()}
}

// State is the part of the backlog that is in the tablet's head. It is zero if history was never on.
type State struct {
	Settings
	// floor is the index after which no record is missing.
	floor uint64
	// start and end are the offsets of the first and the next record. oldest is the time of the first one, if there is any.
	start, end uint64
	oldest     int64
}

// Append appends the encoded state.
func (s *State) Append(dst []byte) []byte {
	return appendNumbers(s.Settings.Append(dst), s.floor, s.start, s.end, uint64(s.oldest))
}

// DecodeState decodes the output of Append. The caller checks r for a failure.
func DecodeState(r *codec.Reader) State {
	return State{DecodeSettings(r), r.Uvarint(), r.Uvarint(), r.Uvarint(), int64(r.Uvarint())}
}

// Size returns the size of the records in bytes.
func (s *State) Size() int64 { return int64(s.end - s.start) }

// Bound returns Settings.Bytes for a tablet with so many bytes of data. It is what the tablet's parts would keep together if it were split at
// 1 GiB, for up to eight parts. Like their number it does not shrink, so a flush leaves the earlier changes.
func (s *State) Bound(size int64) uint64 {
	parts := int64(1)
	for parts < 8 && size > parts<<30 {
		parts *= 2
	}
	return max(uint64(parts)*MaxBytes, s.Bytes)
}

// Tx is the state of a tablet while it applies an entry.
type Tx interface {
	Set(key, value []byte)
	DeleteRange(lower, upper []byte)
	Scan(lower, upper []byte, fn func(key, value []byte) bool) error
}

// Entry is the log entry that a tablet with some slots is applying. Time, Layout and Prepared are as in a Record.
type Entry struct {
	Tx       Tx
	Slots    slot.Range
	Index    uint64
	Time     int64
	Layout   uint64
	Prepared int64
}

// Differs reports whether Adopt would change what the tablet keeps.
func (s *State) Differs(wanted Settings) bool {
	newer := wanted.Revision >= s.Revision
	wanted.Revision = s.Revision
	return newer && wanted != s.Settings
}

// Adopt changes the settings. With another id, the history begins anew.
func (s *State) Adopt(e *Entry, wanted Settings) {
	switch {
	case !s.Differs(wanted):
	case wanted.ID == s.ID:
		s.Settings = wanted
	default:
		*s = State{Settings: wanted}
		s.Clear(e)
	}
}

// Clear deletes all records, so that readers can only begin at this entry.
func (s *State) Clear(e *Entry) {
	all := Range(e.Slots)
	e.Tx.DeleteRange(all[0], all[1])
	if s.ID != 0 {
		s.start, s.oldest = s.end, 0
		s.setFloor(e.Tx, e.Slots.First, e.Index)
	}
}

func (s *State) setFloor(tx Tx, first uint16, floor uint64) {
	s.floor = floor
	k := key(first, 0, 0)
	tx.Set(k, kv.Seal(k, appendNumbers(nil, uint64(s.ID), floor)))
}

// Add stores the record of an entry, whose Kind, Tablets, Batch and Commands are set. It copies them.
func (s *State) Add(e *Entry, r Record) {
	if s.start == s.end {
		s.oldest = e.Time
	}
	r.Index, r.offset, r.Time, r.Layout, r.Prepared = e.Index, s.end, e.Time, e.Layout, e.Prepared
	for rest := r.Commands; r.Piece == 0 || len(rest) > 0; r.Piece++ {
		n := firstPiece(rest)
		r.Commands, rest, r.More = rest[:n], rest[n:], n < len(rest)
		k, value := r.stored(e.Slots.First)
		e.Tx.Set(k, value)
		s.end += uint64(len(k) + len(value))
	}
}

// Split records that the slots from upper on become a new tablet, and returns its state.
func (s *State) Split(e *Entry, upper uint16) State {
	next := State{Settings: s.Settings}
	if s.ID != 0 {
		s.Add(e, Record{Kind: Split, Tablets: []uint32{uint32(upper)}})
		next.setFloor(e.Tx, upper, e.Index)
	}
	return next
}

// Records are trimmed when they exceed their age by a part of it, or by leastSlack milliseconds. Beyond their size, this part of it is
// freed. So few entries have to trim.
const slackShare, leastSlack = 16, 1000

// TrimDue reports whether Trim should be called at a tablet time.
func (s *State) TrimDue(now int64) bool {
	return s.end > s.start && (s.end-s.start > s.Bytes || distance(now, s.oldest) > s.Millis+max(s.Millis/slackShare, leastSlack))
}

// distance also ages the records from before a time that was set far back.
func distance(a, b int64) int64 { return max(a-b, b-a) }

// Trim deletes the records that are too old or too many. It bisects the indexes, so it reads only a few. After an error, which may wrap
// kv.ErrCorrupt, it has changed nothing.
func (s *State) Trim(e *Entry) error {
	room := s.Bytes
	if s.end-s.start > room {
		room -= room / slackShare
	}
	floor, kept := s.floor, Record{offset: s.end}
	for low, high := s.floor+1, e.Index+1; low < high; {
		middle := low + (high-low)/2
		r, found, err := firstFrom(e, middle)
		switch {
		case err != nil:
			return err
		case !found:
			high = middle
		case s.end-r.offset > room || distance(e.Time, r.Time) > s.Millis:
			floor, low = r.Index, r.Index+1
		default:
			kept, high = r, middle
		}
	}
	if floor > s.floor {
		e.Tx.DeleteRange(key(e.Slots.First, s.floor+1, 0), key(e.Slots.First, floor+1, 0))
		s.setFloor(e.Tx, e.Slots.First, floor)
	}
	s.start, s.oldest = kept.offset, kept.Time
	return nil
}

// firstFrom returns the first record from an index on, without its commands.
func firstFrom(e *Entry, index uint64) (r Record, found bool, err error) {
	scanErr := e.Tx.Scan(key(e.Slots.First, index, 0), key(e.Slots.First, e.Index+1, 0), func(k, sealed []byte) bool {
		var value []byte
		if value, err = kv.Unseal(k, sealed); err != nil {
			return false
		}
		if r, found = decodeRecord(k, value); !found {
			err = fmt.Errorf("%w: the record of history with the stored key %q", kv.ErrCorrupt, k)
		}
		r.Commands = nil
		return false
	})
	if err == nil {
		err = scanErr
	}
	return r, found, err
}
