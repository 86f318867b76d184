package shard

import (
	"cmp"
	"math"
	"slices"
)

const (
	never = math.MaxInt64
	// blockRows is the number of the documents in a block of expiries.
	blockRows = 256
)

// expiry holds the times of Document.ExpireAt and FieldsExpireAt, with never in the place of 0.
type expiry struct{ key, fields int64 }

var noExpiry = expiry{never, never}

func expiryOf(d *Document) expiry {
	return expiry{cmp.Or(d.ExpireAt, never), cmp.Or(d.FieldsExpireAt, never)}
}

func (e expiry) due() int64 { return min(e.key, e.fields) }

// expiries holds the expiries by document. Unlike all other data they change in place, because a cache renews them with every hit.
// Documents that are no longer present have noExpiry. So have those behind the last block, or behind the last row of their block.
type expiries struct {
	blocks   []block
	rowBytes int64
}

type block struct {
	rows []expiry
	// earliest is the earliest time in rows. So a search looks only at blocks with a due document.
	earliest int64
	// shared is set if a view has the rows. They are then copied before a change.
	shared bool
}

func (e *expiries) of(document uint32) expiry {
	if i, row := int(document/blockRows), int(document%blockRows); i < len(e.blocks) && row < len(e.blocks[i].rows) {
		return e.blocks[i].rows[row]
	}
	return noExpiry
}

// set sets the expiry of a document, and reports whether that has changed it.
func (e *expiries) set(document uint32, at expiry) bool {
	old := e.of(document)
	if at == old {
		return false
	}
	for int(document/blockRows) >= len(e.blocks) {
		e.blocks = append(e.blocks, block{earliest: never})
	}
	b, row := &e.blocks[document/blockRows], int(document%blockRows)
	before := bytesOf(b.rows)
	if b.shared && row < len(b.rows) { // no view sees an appended row
		b.rows, b.shared = slices.Clone(b.rows), false
	}
	for row >= len(b.rows) {
		b.rows = append(b.rows, noExpiry)
	}
	b.rows[row] = at
	e.rowBytes += bytesOf(b.rows) - before
	if old.due() == b.earliest && at.due() > b.earliest {
		b.earliest = slices.MinFunc(b.rows, func(x, y expiry) int { return cmp.Compare(x.due(), y.due()) }).due()
	}
	b.earliest = min(b.earliest, at.due())
	return true
}

// share returns a copy that later calls of set do not change, and its earliest time.
func (e *expiries) share() (_ expiries, earliest int64) {
	earliest = never
	for i := range e.blocks {
		e.blocks[i].shared, earliest = true, min(earliest, e.blocks[i].earliest)
	}
	return expiries{blocks: slices.Clone(e.blocks)}, earliest
}

func (e *expiries) bytes() int64 { return bytesOf(e.blocks) + e.rowBytes }

// leaveOutDue removes the documents that are due at a time from the search.
func (s *Search) leaveOutDue(now int64) {
	s.hold(8 * len(s.failed))
	s.live, s.failed = s.clone(s.live), append(bitset(nil), s.failed...)
	s.spend(len(s.expiries.blocks))
	for i, b := range s.expiries.blocks {
		if b.earliest > now {
			continue
		}
		s.spend(blockRows * rowTime)
		for row, at := range b.rows {
			if at.due() > now {
				continue
			}
			document, due := uint32(i*blockRows+row), at.key
			if s.leaveOut(document); due > now {
				due, s.changed = at.fields, appendHeld(s, s.changed, document)
			}
			if due > s.latestDue {
				s.latestDue, s.latest = due, document
			}
		}
	}
}

// LatestDue returns the key that became due last, among the documents that the search leaves out. at is 0 if there is none.
func (s *Search) LatestDue() (key []byte, at int64) {
	if s.latestDue == 0 {
		return nil, 0
	}
	return s.Key(s.latest), s.latestDue
}

// Changed yields the hashes that the search leaves out because a field of theirs may have expired. Their keys have not.
func (s *Search) Changed(yield func(Place) bool) {
	for _, document := range s.changed {
		if !yield(s.Place(document)) {
			return
		}
	}
}
