package coordinator

import "slices"

// An answer to TIME in a batch exceeds all earlier ones of the tablets that its command uses, and these then continue after it.

// microsBefore returns the latest answer to TIME among the items before one, and in the tablets that have answered.
func (e *evaluation) microsBefore(i int) int64 {
	if i == 0 {
		return e.data.micros
	}
	return max(e.data.micros, e.items[i-1].micros)
}

// firstEarly returns the first item before limit that has to be evaluated again because of TIME, or else limit. Such an item has used a
// tablet that had not answered yet, and that tablet has given a later TIME before.
func (e *evaluation) firstEarly(limit int) int {
	for i := e.confirmed; i < limit; i++ {
		it := &e.items[i]
		later := func(p *part) bool { return p.first != nil && p.first.Micros > it.microsBefore }
		if it.micros != it.microsBefore && slices.ContainsFunc(it.parts, later) {
			return i
		}
	}
	return limit
}

// microsFor returns txn.Prepare.Micros for a tablet. It passes on those of the other tablets too, because the batch may have moved a key.
func (e *evaluation) microsFor(p *part) int64 {
	latest := e.microsBefore(len(e.items))
	if latest < p.first.Time*1000 || latest == p.first.Micros {
		return 0
	}
	return latest
}
