package statemachine

import (
	"sync/atomic"

	"github.com/quorddb/quord/internal/cluster/growth"
)

// Lookups counts the keys that reads of a tablet have looked up on a node. It fills a cache line, because many processors
// change it all the time.
type Lookups struct {
	found, missed atomic.Uint64
	Meter         growth.Meter // reads and writes
	// Those of writes count apart, because they are no measure of the load of reads.
	foundByWrites, missedByWrites atomic.Uint64
}

// add adds the lookups of one request. l may be nil.
func (l *Lookups) add(found, missed uint64) {
	if l == nil {
		return
	}
	if found > 0 {
		l.found.Add(found)
	}
	if missed > 0 {
		l.missed.Add(missed)
	}
}

// Load returns how many keys existed, and how many did not.
func (l *Lookups) Load() (found, missed uint64) { return l.found.Load(), l.missed.Load() }

// AddOfWrites adds the lookups of writes, scripts and transactions. l may be nil.
func (l *Lookups) AddOfWrites(h Hits) {
	if l != nil && h != (Hits{}) {
		l.foundByWrites.Add(h.Found)
		l.missedByWrites.Add(h.Missed)
	}
}

// OfWrites returns the sum of AddOfWrites.
func (l *Lookups) OfWrites() Hits { return Hits{l.foundByWrites.Load(), l.missedByWrites.Load()} }
