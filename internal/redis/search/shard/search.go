package shard

import (
	"bytes"
	"unsafe"
)

// Host reads vectors for a Search, and limits its time and memory. Each method may panic to end the search, which then holds no lock.
type Host interface {
	// Spend is told the estimated time of the work, about every 10 µs. The search ignores the result.
	Spend(nanoseconds int) (sum int)
	// Hold is told of memory before it is allocated. A negative number gives memory back.
	Hold(bytes int)
	// Vector returns the vectors of a document in a field, as they were given to Put. It may reuse the memory at its next call.
	Vector(at Place, field int) []float64
}

// The estimated times of a search's steps, in nanoseconds.
const (
	stepTime       = 100 // for a node of the query, or the lookup of a word
	listTime       = 40  // for opening a list
	occurrenceTime = 4
	rowTime        = 3  // for a row of a column, or a word that is compared with a part
	pointTime      = 25 // for testing a place on the earth
	scoreTime      = 8
	compareTime    = 15

	// reportTime is how much time a search collects before it calls Host.Spend.
	reportTime = 10_000
)

const (
	// batchSize is the number of the occurrences that are decoded at once.
	batchSize = 128
	// onlyBytes is the size of a list with the occurrence of a head.
	onlyBytes = 10
)

// Search is the use of a View at one time, by one goroutine. It names documents by numbers, which mean nothing to other searches.
type Search struct {
	view *View
	host Host
	// documents are those of the view, without the due ones.
	documents
	changed   []uint32
	latest    uint32
	latestDue int64

	unreported, held int
	spare            []bitset
	rows             []int // by field: where Value has found the last one
	batch            [batchSize]occurrence
	room             [onlyBytes]byte
}

// Search begins a search at the time now, in milliseconds since 1970. It leaves out the documents that are due by then.
func (v *View) Search(host Host, now int64) *Search {
	s := &Search{view: v, host: host, documents: v.documents}
	if v.earliestDue <= now {
		s.leaveOutDue(now)
	}
	return s
}

// Documents returns the number of the indexed documents that the search sees.
func (s *Search) Documents() int { return s.liveCount }

// Failures returns the number of the documents that cannot be indexed. Of the one with the lowest key, it also returns that and the reason.
func (s *Search) Failures() (n int, key, reason []byte) {
	first, found := uint32(0), false
	for document := range s.failed.ascending {
		if s.spend(compareTime); !s.isExcluded(document) && (!found || bytes.Compare(s.Key(document), s.Key(first)) < 0) {
			first, found = document, true
		}
	}
	if !found {
		return 0, nil, nil
	}
	return s.failedCount, s.Key(first), s.reason(first)
}

// Key returns the key of a document. It must not be modified.
func (s *Search) Key(document uint32) []byte { return keyOf(s.places.at(document)) }

// Place returns the place of a document.
func (s *Search) Place(document uint32) Place { return placeOf(s.places.at(document)) }

// Value returns the first value of a document in a field for which HasValues is true. A text is in the form of text.AppendSortValue. It
// is fastest for documents in the order of their numbers.
func (s *Search) Value(field int, document uint32) Value {
	if s.rows == nil {
		s.rows = make([]int, len(s.view.fields))
	}
	c := &s.view.fields[field].values
	row := seek(c.documents, s.rows[field], document)
	switch s.rows[field] = row; {
	case row == len(c.documents) || c.documents[row] != document:
		return Value{}
	case len(c.numbers) > 0:
		return NumberValue(c.numbers[row])
	}
	return TextValue(c.texts.at(uint32(row)))
}

func (s *Search) spend(nanoseconds int) {
	if s.unreported += nanoseconds; s.unreported >= reportTime {
		s.report()
	}
}

func (s *Search) report() {
	s.host.Spend(s.unreported)
	s.unreported = 0
}

func (s *Search) hold(bytes int) {
	s.held += bytes
	s.host.Hold(bytes)
}

// makeHeld is like make, but reports the memory first.
func makeHeld[T any](s *Search, n int) []T {
	var element T
	size := n * int(unsafe.Sizeof(element))
	s.hold(size)
	s.spend(size / 8)
	return make([]T, n)
}

// appendHeld is like append, but reports the growth of the slice first.
func appendHeld[T any](s *Search, to []T, elements ...T) []T {
	if n := len(to) + len(elements); n > cap(to) {
		larger := makeHeld[T](s, max(n, 2*cap(to), 8))
		s.hold(-int(bytesOf(to)))
		to = append(larger[:0], to...)
	}
	return append(to, elements...)
}

// newSet returns an empty set that covers all documents.
func (s *Search) newSet() bitset {
	s.spendOnSet()
	last := len(s.spare) - 1
	if last < 0 {
		return makeHeld[uint64](s, len(s.live))
	}
	set := s.spare[last]
	s.spare = s.spare[:last]
	clear(set)
	return set
}

// spendOnSet counts one pass over a set.
func (s *Search) spendOnSet() { s.spend(stepTime + len(s.live)) }

// release lets newSet use a set again.
func (s *Search) release(set bitset) { s.spare = append(s.spare, set) }

func (s *Search) clone(set bitset) bitset {
	clone := s.newSet()
	copy(clone, set)
	return clone
}
