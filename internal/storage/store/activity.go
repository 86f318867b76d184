package store

import (
	"sync"
	"time"
)

// calmAfter is how far apart two calls with the same version have to be, so that a store is not busy. It is longer than the pauses
// between bursts of writes, because the next burst would wait while the scrub sorts the keys of the last.
const calmAfter = 10 * time.Second

// activity detects recent Writes by comparing the versions of the store at two calls, so Apply needs no extra work.
type activity struct {
	mu      sync.Mutex
	version uint64    // guarded by mu: of the store at the last call
	since   time.Time // guarded by mu: the first call with that version
}

func (a *activity) busy(version uint64, now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if version != a.version {
		a.version, a.since = version, now
	}
	return now.Sub(a.since) < calmAfter
}
