package shard

import (
	"cmp"
	"math"
)

const (
	never = math.MaxInt64
	// blockRows is the number of rows in a block. A shard keeps the earliest expiry of each block.
	blockRows = 256
)

// expiry holds the times of Document.ExpireAt and FieldsExpireAt, with never in the place of 0.
type expiry struct{ key, fields int64 }

func expiryOf(d *Document) expiry {
	return expiry{cmp.Or(d.ExpireAt, never), cmp.Or(d.FieldsExpireAt, never)}
}

func (e expiry) due() int64 { return min(e.key, e.fields) }

// expiries is a column with a row for each document that is ever due.
type expiries struct {
	documents []uint32
	times     []expiry
	// earliest has the earliest time of the present documents in each block of rows. So a search looks only at blocks with a due one.
	earliest []int64
}

func (e *expiries) add(document uint32, at expiry) {
	if at.due() == never {
		return
	}
	block := len(e.times) / blockRows
	if block == len(e.earliest) {
		e.earliest = append(e.earliest, never)
	}
	e.documents, e.times = append(e.documents, document), append(e.times, at)
	e.earliest[block] = min(e.earliest[block], at.due())
}

// row returns the row of a document.
func (e *expiries) row(document uint32) (row int, found bool) {
	row = seek(e.documents, min(int(document), len(e.documents)), document)
	return row, row < len(e.documents) && e.documents[row] == document
}

func (e *expiries) of(document uint32) expiry {
	if row, found := e.row(document); found {
		return e.times[row]
	}
	return expiry{never, never}
}

// rowsOf returns the first row of a block, and the one after its last.
func (e *expiries) rowsOf(block int) (first, end int) {
	return block * blockRows, min((block+1)*blockRows, len(e.times))
}

func (e *expiries) bytes() int64 {
	return bytesOf(e.documents) + bytesOf(e.times) + bytesOf(e.earliest)
}

// forgetExpiry updates the earliest time in the block of a document that was just removed.
func (d *documents) forgetExpiry(document uint32) {
	e := &d.expiries
	row, found := e.row(document)
	block := row / blockRows
	if !found || e.times[row].due() > e.earliest[block] {
		return
	}
	e.earliest[block] = never
	for row, end := e.rowsOf(block); row < end; row++ {
		if d.has(e.documents[row]) {
			e.earliest[block] = min(e.earliest[block], e.times[row].due())
		}
	}
}

// leaveOutDue removes the documents that are due at a time from the search.
func (s *Search) leaveOutDue(now int64) {
	e := &s.expiries
	s.hold(8 * len(s.failed))
	s.live, s.failed = s.clone(s.live), append(bitset(nil), s.failed...)
	s.spend(len(e.earliest))
	for block, earliest := range e.earliest {
		if earliest > now {
			continue
		}
		s.spend(blockRows * rowTime)
		for row, end := e.rowsOf(block); row < end; row++ {
			document, at := e.documents[row], e.times[row]
			if at.due() > now || !s.has(document) {
				continue
			}
			s.leaveOut(document)
			due := at.key
			if due > now {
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
