package coordinator

import (
	"slices"

	"github.com/quorddb/quord/internal/replica/txn"
)

// An answer to TIME in a batch exceeds all earlier ones of the tablets that its command uses, and these then continue after it.

// learnMicros notes a tablet's latest answer to TIME. A key that is fetched in a later round may have been written since the first one.
// A later round without a record does not count: a script that names a new key by TIME would run again for as long as the tablet is busy.
func (f *fetched) learnMicros(p *part, a *txn.Answer) {
	if a == p.first || slices.ContainsFunc(a.Found, func(found txn.Found) bool { return found.Record != nil }) {
		p.micros, f.micros = max(p.micros, a.Micros), max(f.micros, a.Micros)
	}
}

// microsBefore returns the latest answer to TIME among the items before one, and in the tablets that have answered.
func (e *evaluation) microsBefore(i int) int64 {
	if i == 0 {
		return e.data.micros
	}
	return max(e.data.micros, e.items[i-1].micros)
}

// firstEarly returns the first item before limit that has to be evaluated again because of TIME, or else limit. A tablet of such an
// item has reported a later TIME since the item was evaluated.
func (e *evaluation) firstEarly(limit int) int {
	for i := e.confirmed; i < limit; i++ {
		it := &e.items[i]
		later := func(p *part) bool { return p.micros > it.microsBefore }
		if it.micros != it.microsBefore && slices.ContainsFunc(it.parts, later) {
			return i
		}
	}
	return limit
}

// microsFor returns txn.Prepare.Micros for a tablet. It passes on those of the other tablets too, because the batch may have moved a key.
func (e *evaluation) microsFor(p *part) int64 {
	latest := e.microsBefore(len(e.items))
	if latest < p.first.Time*1000 || latest == p.micros {
		return 0
	}
	return latest
}
