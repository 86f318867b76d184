package node

import (
	"sync"

	"github.com/quorddb/quord/internal/redis/request"
)

// To wake the worker costs more than the dry run of a poll. So a worker that has only polls to answer (driver.Driver.Polled) lends the core
// while it sleeps. A session then passes its write to the core as the worker would, and the write meets the same checks.

// loan tells whether the worker has lent the core.
type loan struct {
	mu   sync.Mutex
	lent bool // guarded by mu: the worker sleeps, so the holder of mu may use the core and its driver, as handleInput does
}

// set begins or ends a loan. It waits for a session that uses the core.
func (l *loan) set(lent bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lent = lent
}

// submitLent passes a single write to the core on the caller's goroutine, and reports whether it did. It does not wait for the core, and does
// not overtake other input or a tick. It wakes the worker if the write leaves any work.
func (w *worker) submitLent(reqs []*request.Request) bool {
	if len(reqs) != 1 || !reqs[0].Write || w.inbox.signalled.Load() || !w.loan.mu.TryLock() {
		return false
	}
	submitted := w.loan.lent && w.submitBorrowed(reqs)
	w.loan.mu.Unlock() // not deferred: after a panic, nobody may use the core again
	return submitted
}

// submitBorrowed is the part of submitLent that uses the core.
func (w *worker) submitBorrowed(reqs []*request.Request) bool {
	now := w.clock.now()
	if now.Mono >= w.nextTick {
		return false
	}
	w.core.At(now)
	if writes := w.driver.Submit(reqs); !w.driver.Polled() {
		w.commits.current += writes
		w.loan.lent = false
		w.task.Wake()
	}
	return true
}
