package pubsub

import (
	"cmp"
	"encoding/binary"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
)

// Stamp identifies a message of a script or a transaction. All replicas give it the same stamp, so any of them may send it again.
type Stamp struct {
	// Place and Term are those of the log entry. A batch of the coordinator has no slots, and its serial number as the index.
	Place
	Term uint64
	// Ordinal counts the messages of the entry.
	Ordinal uint64
	// Time is the tablet time of the write, in milliseconds since 1970.
	Time int64
	// Unlocked is the latest index up to this entry at which the tablet had no locks, or a lower one.
	Unlocked uint64
	// Prepared lists the entries by which a batch has locked its keys.
	Prepared []Place
	// Again is set if the message may have been sent before. Age is then the time since the write.
	Again bool
	Age   time.Duration
}

// Place is an index in the log of a tablet, which had these slots at that time.
type Place struct {
	Slots slot.Range
	Index uint64
}

// clockMargin allows for the difference between the clocks of two nodes, or for the way of a message.
const clockMargin = 100 * time.Millisecond

// Reaches reports whether a subscription gets a repeated message. That is only for subscriptions that are older than its write,
// because a newer one may belong to a client that has got it at a node that has died since. The clocks of the nodes and the age of the
// message must both say so.
func (s *Stamp) Reaches(subscribed, now time.Time) bool {
	return subscribed.Add(clockMargin).UnixMilli() < s.Time && now.Sub(subscribed) > s.Age+clockMargin
}

// Append appends the encoded stamp.
func (s *Stamp) Append(b []byte) []byte {
	var age uint64
	if s.Again {
		age = uint64(s.Age) + 1
	}
	b = s.Place.append(b)
	for _, n := range [...]uint64{s.Term, s.Ordinal, uint64(s.Time), s.Unlocked, age, uint64(len(s.Prepared))} {
		b = binary.AppendUvarint(b, n)
	}
	for _, p := range s.Prepared {
		b = p.append(b)
	}
	return b
}

// DecodeStamp decodes the output of Append.
func DecodeStamp(r *codec.Reader) *Stamp {
	s := &Stamp{Place: decodePlace(r), Term: r.Uvarint(), Ordinal: r.Uvarint(), Time: int64(r.Uvarint()), Unlocked: r.Uvarint()}
	if age := r.Uvarint(); age > 0 {
		s.Again, s.Age = true, time.Duration(age-1)
	}
	for range r.Count(3) {
		s.Prepared = append(s.Prepared, decodePlace(r))
	}
	return s
}

func (p Place) append(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(p.Slots.First)), uint64(p.Slots.End))
	return binary.AppendUvarint(b, p.Index)
}

func decodePlace(r *codec.Reader) Place {
	first, end := r.Uvarint(), r.Uvarint()
	if first > end || end > slot.Count {
		r.Fail()
	}
	return Place{slot.Range{First: uint16(first), End: uint16(end)}, r.Uvarint()}
}

// Seen remembers the latest stamp of each tablet that a node has delivered. The zero value is ready to use.
type Seen struct {
	// Overtaken counts the messages that were dropped to keep the order.
	Overtaken uint64

	tablets map[uint16]*progress // by first slot
	batches progress
}

// progress tells how far a node has delivered the messages of a tablet, or of the coordinator.
type progress struct {
	latest   Stamp
	prepared uint64 // the index at which the latest delivered batch has locked keys of the tablet
	gaps     []gap  // the latest maxGaps
}

// position is the place of a message in the order of its log.
type position struct{ term, index, ordinal uint64 }

func (s *Stamp) position() position { return position{s.Term, s.Index, s.Ordinal} }

func (p position) before(o position) bool {
	return cmp.Or(cmp.Compare(p.term, o.term), cmp.Compare(p.index, o.index), cmp.Compare(p.ordinal, o.ordinal)) < 0
}

// gap lies between two consecutive messages that may have come from different leaders. A message within it is lost, and no duplicate.
type gap struct{ from, to position }

const maxGaps = 64

// missed reports whether a message lies in a gap, but only the first time.
func (p *progress) missed(at position) bool {
	for i, g := range p.gaps {
		if g.from.before(at) && at.before(g.to) {
			p.gaps[i].from = at
			return true
		}
	}
	return false
}

// Admit reports whether a message is to be delivered. The caller delivers it before the next call.
func (x *Seen) Admit(s *Stamp) bool {
	p := x.progress(s.Slots)
	later := p.latest.position().before(s.position())
	recovered := !s.Again && s.Time > p.latest.Time // a recovery sets the log back, but not the time
	switch {
	case !later && !recovered:
		if p.missed(s.position()) {
			x.Overtaken++
		}
		return false
	case !later:
		p.gaps = nil
	case s.Term != p.latest.Term || s.Again && s.Index != p.latest.Index:
		p.gaps = append(p.gaps[max(len(p.gaps)+1-maxGaps, 0):], gap{p.latest.position(), s.position()})
	}
	p.latest = *s
	if s.Again && x.overtaken(s) {
		x.Overtaken++
		return false
	}
	for _, at := range s.Prepared {
		x.progress(at.Slots).prepared = at.Index
	}
	return true
}

// overtaken reports whether a later message about the same keys may have come from another log.
func (x *Seen) overtaken(s *Stamp) bool {
	for _, at := range s.Prepared {
		if x.progress(at.Slots).latest.Unlocked > at.Index || x.split(at.Slots) {
			return true
		}
	}
	return s.Index < x.progress(s.Slots).prepared || x.split(s.Slots)
}

// split reports whether a message has come from a tablet that was split off these slots.
func (x *Seen) split(slots slot.Range) bool {
	for first := range x.tablets {
		if slots.First < first && first < slots.End {
			return true
		}
	}
	return false
}

func (x *Seen) progress(slots slot.Range) *progress {
	if slots == (slot.Range{}) {
		return &x.batches
	}
	if x.tablets == nil {
		x.tablets = map[uint16]*progress{}
	}
	if x.tablets[slots.First] == nil {
		x.tablets[slots.First] = new(progress)
	}
	return x.tablets[slots.First]
}
