package feed

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/replica/backlog"
)

// recordBytes is about the size of a record without its commands.
const recordBytes = 32

// merge passes the records that can follow, as long as the reply has room.
func (r *Read) merge() {
	for r.err == nil && r.passed < MaxReplyBytes {
		if r.inside.Pieces > 0 {
			at, _ := r.find(r.inside.Tablet)
			if len(r.tablets[at].records) == 0 {
				if r.tablets[at].endedIn > 0 { // a record is written whole
					r.err = errors.New("ERR " + history.ErrCursor.Error())
				}
				return
			}
			if r.tablets[at].needsCommands() {
				return
			}
			r.deliver(r.tablets[at], r.inside.Time)
			continue
		}
		s, time := r.earliest()
		if s == nil || r.passed >= replyBytes || s.needsCommands() {
			return
		}
		r.begin(s, time)
	}
}

// needsCommands reports whether only the head of the next piece has arrived. The next round then fetches all of it.
func (s *source) needsCommands() bool {
	s.fetches = s.records[0].head
	return s.fetches
}

// earliest returns the tablet whose next record follows, and the time of its transaction. It returns nil if that is not certain yet.
func (r *Read) earliest() (first *source, firstTime int64) {
	layout, confirmed, firstRound := r.oldestLayout(), math.MaxInt, 0
	for _, s := range r.tablets {
		if len(s.records) == 0 {
			confirmed = min(confirmed, s.endedIn)
			continue
		}
		if s.layout != layout {
			continue
		}
		if time, round, ready := r.ready(&s.records[0]); ready && (first == nil || time < firstTime) {
			first, firstTime, firstRound = s, time, round
		}
	}
	if firstRound >= confirmed {
		return nil, 0
	}
	return first, firstTime
}

// oldestLayout sets the layout of each tablet with a next record, and returns the oldest one.
func (r *Read) oldestLayout() uint64 {
	for _, s := range r.tablets {
		if s.layout = 0; len(s.records) > 0 {
			s.layout = s.records[0].Layout
		}
	}
	for {
		oldest, newest := uint64(math.MaxUint64), uint64(0)
		for _, s := range r.tablets {
			if len(s.records) > 0 {
				oldest, newest = min(oldest, s.layout), max(newest, s.layout)
			}
		}
		if oldest >= newest || !r.raiseBatches() {
			return oldest
		}
	}
}

// raiseBatches gives each tablet whose next record belongs to a batch the newest layout of the tablets that it waits for, and reports
// whether that has changed one. That layout was in use before the batch was committed, so no key has waited for a later record of this tablet.
func (r *Read) raiseBatches() (raised bool) {
	for _, s := range r.tablets {
		if len(s.records) == 0 || s.records[0].Kind != backlog.Carrier && s.records[0].Kind != backlog.Part {
			continue
		}
		for _, tablet := range s.records[0].Tablets {
			at, found := r.find(tablet)
			if !found {
				at-- // it waits for the split
			}
			if other := r.tablets[at].layout; other > s.layout {
				s.layout, raised = other, true
			}
		}
	}
	return raised
}

// ready reports whether a tablet's next record begins a transaction that waits for no other tablet. It returns the time of the
// transaction, and the round in which its last record has arrived.
func (r *Read) ready(p *piece) (time int64, round int, ready bool) {
	if p.Kind != backlog.Carrier {
		return p.Time, p.round, p.Kind != backlog.Part
	}
	time, round = p.Earliest(), p.round
	for _, tablet := range p.Tablets {
		at, found := r.find(tablet)
		if !found || len(r.tablets[at].records) == 0 {
			return 0, 0, false
		}
		part := &r.tablets[at].records[0]
		if part.Kind != backlog.Part || part.Batch != p.Batch {
			return 0, 0, false
		}
		time, round = min(time, part.Earliest()), max(round, part.round)
	}
	return time, round, true
}

// begin passes the next record of a tablet, or its first piece.
func (r *Read) begin(s *source, time int64) {
	switch p := &s.records[0]; p.Kind {
	case backlog.Lost:
		r.err = fmt.Errorf("%s the changes at %v are not recorded: they were too large or damaged, or history had just been switched on",
			history.Gap, history.Position{Tablet: s.Tablet, Index: p.Index})
		return
	case backlog.Split:
		if at, found := r.find(p.Tablets[0]); !found {
			r.tablets = slices.Insert(r.tablets, at, r.newSource(history.Position{Tablet: p.Tablets[0], Index: p.Index}, int(s.next.Bytes)))
			r.tablets[at].time = min(p.Time, s.time) // it has acknowledged nothing before
		}
	case backlog.Carrier:
		for _, tablet := range p.Tablets {
			at, _ := r.find(tablet)
			r.pass(r.tablets[at])
		}
	case backlog.Changes, backlog.Part:
	}
	r.deliver(s, time)
}

// pass moves the cursor over the next piece of a tablet.
func (r *Read) pass(s *source) *piece {
	p := &s.records[0]
	s.Index, s.records = p.Index, s.records[1:]
	r.passed += recordBytes + len(p.Commands)
	return p
}

// deliver passes the next piece of a tablet, and adds its commands to the transaction with a time.
func (r *Read) deliver(s *source, time int64) {
	p := r.pass(s)
	r.inside = history.Inside{}
	if p.More {
		r.inside = history.Inside{Position: s.Position, Time: time, Pieces: p.Piece + 1}
	}
	if !r.add(s.Position, time, &p.Record) {
		r.err, r.passed = backlog.ErrPage, 0
	}
}
