// Package quota keeps the work of one user at one node within a share of a processor.
//
// A Limiter is a token bucket. It fills with the user's share of the time, up to the work of one second. A pipeline may begin while the
// bucket is not empty, and the others wait in the order of their arrival.
//
// The work of a pipeline is known only at its end, and by then any number of others could have begun. So a pipeline pays in advance
// what recent ones of its Kind have cost, and settles the difference at its end. Costly pipelines therefore begin one at a time, and
// cheap ones side by side. A kind that turns costly at once can overdraw the bucket with many connections, but the user then waits
// for as long as the debt takes.
//
// The package is pure: the callers pass the time. Any goroutine may use a Limiter, which calls Turn.Wake under its lock.
package quota

import (
	"container/list"
	"math"
	"sync"
	"time"
)

const (
	// burst is the time whose share a full bucket holds.
	burst = time.Second
	// maxDebt bounds the time in which a user pays for earlier work.
	maxDebt = 10 * time.Minute
	// firstGuess is the time whose share a pipeline of a new kind pays in advance. Two of them can begin at once.
	firstGuess = burst * 6 / 10
	// Never is the time of an event for which a Turn is woken.
	Never = time.Duration(math.MaxInt64)
)

// Kind groups the pipelines that probably cost the same, such as those that begin with one script.
type Kind uint8

// Limiter holds the budget of a user. The zero value has no limit.
type Limiter struct {
	mu sync.Mutex
	// The bucket is counted in the time that it takes to fill: it is, or was, empty at emptyAt.
	share   float64 // of one processor
	emptyAt time.Duration
	queue   list.List // of *Turn
	costs   *[math.MaxUint8 + 1]cost
}

// cost is the work of the recent pipelines of a kind. It rises at once, and falls by an eighth with each cheaper pipeline.
type cost struct {
	known bool
	work  time.Duration
}

// Turn is the claim of one pipeline. It can be used again after End or Withdraw.
type Turn struct {
	// Wake tells the owner of a waiting turn to call Poll. It must not block.
	Wake func()

	// These are guarded by Limiter.mu.
	kind    Kind
	waiting *list.Element
	paid    time.Duration // in advance, as the time in which the bucket regains it
}

// SetShare sets the limit, as a share of one processor; 0 ends it. Another share begins with a full bucket.
func (l *Limiter) SetShare(share float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if share == l.share {
		return
	}
	if l.share, l.emptyAt = share, -Never; l.costs == nil {
		l.costs = new([math.MaxUint8 + 1]cost)
	}
	l.wakeFirst()
}

// Ask puts a turn into the queue, and is then like Poll.
func (l *Limiter) Ask(t *Turn, kind Kind, now time.Duration) (granted bool, next time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t.kind = kind
	if l.queue.Len() == 0 && l.hasCredit(now) {
		l.grant(t, now)
		return true, now
	}
	t.waiting = l.queue.PushBack(t)
	return l.poll(t, now)
}

// Poll reports whether the pipeline may begin. Otherwise the owner calls it again at next, or when it is woken.
func (l *Limiter) Poll(t *Turn, now time.Duration) (granted bool, next time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.poll(t, now)
}

func (l *Limiter) poll(t *Turn, now time.Duration) (granted bool, next time.Duration) {
	if l.admit(now) {
		l.wakeFirst()
	}
	switch t.waiting {
	case nil:
		return true, now
	case l.queue.Front():
		return false, l.emptyAt
	}
	return false, Never
}

// End settles a granted turn whose pipeline was so much work.
func (l *Limiter) End(t *Turn, work, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.share > 0 {
		c := &l.costs[t.kind]
		c.known, c.work = true, max(work, c.work-c.work/8)
	}
	l.settle(t, work, now)
}

// Withdraw ends a turn, granted or not, whose pipeline has not begun.
func (l *Limiter) Withdraw(t *Turn, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.waiting == nil {
		l.settle(t, 0, now)
		return
	}
	first := t.waiting == l.queue.Front()
	l.queue.Remove(t.waiting)
	if t.waiting = nil; first {
		l.wakeFirst()
	}
}

// Charge takes work that had no turn of its own.
func (l *Limiter) Charge(work, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.take(l.timeFor(work), now)
}

func (l *Limiter) hasCredit(now time.Duration) bool { return l.share == 0 || l.emptyAt <= now }

// timeFor returns the time in which the bucket regains some work.
func (l *Limiter) timeFor(work time.Duration) time.Duration {
	if l.share == 0 {
		return 0
	}
	return time.Duration(min(float64(work)/l.share, float64(maxDebt)))
}

// take takes what the bucket regains in some time. A negative time gives it back.
func (l *Limiter) take(d, now time.Duration) {
	l.emptyAt = min(max(l.emptyAt, now-burst)+d, now+maxDebt)
}

func (l *Limiter) grant(t *Turn, now time.Duration) {
	t.paid = 0
	if l.share == 0 {
		return
	}
	t.paid = firstGuess
	if c := l.costs[t.kind]; c.known {
		t.paid = l.timeFor(c.work)
	}
	l.take(t.paid, now)
}

func (l *Limiter) settle(t *Turn, work, now time.Duration) {
	owed := l.timeFor(work) - t.paid
	t.paid = 0
	l.take(owed, now)
	if l.admit(now) || owed < 0 {
		l.wakeFirst()
	}
}

// admit grants the first turns while there is credit, and reports whether it has granted any.
func (l *Limiter) admit(now time.Duration) (some bool) {
	for l.queue.Len() > 0 && l.hasCredit(now) {
		t := l.queue.Remove(l.queue.Front()).(*Turn)
		t.waiting, some = nil, true
		l.grant(t, now)
		t.Wake()
	}
	return some
}

// wakeFirst lets the first waiting turn learn when the credit returns. The others need no timer.
func (l *Limiter) wakeFirst() {
	if first := l.queue.Front(); first != nil {
		first.Value.(*Turn).Wake()
	}
}
