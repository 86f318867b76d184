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
// One costly script can leave a user in debt for longer than its clients wait. Its workers must still acknowledge the jobs that they have
// taken, and that of Celery ends at the first error. So a cheap pipeline may overdraw the bucket when it can wait no longer. A second
// bucket, the overdraft, bounds that to half of the share. The first one is charged too, so the user gains no work in the long run.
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
	// lastGuess takes the place of firstGuess for an overdraft. Three pipelines of new kinds can overdraw at once, unless they are Plain.
	lastGuess = burst / 8
	// Work counts overdraftPrice times in the overdraft, which has to hold overdraftNeed times the work. The rest is for cheaper pipelines.
	overdraftPrice, overdraftNeed = 2, 3
	// Never is the time of an event for which a Turn is woken.
	Never = time.Duration(math.MaxInt64)
)

// Kind groups the pipelines that probably cost the same, such as those that begin with one script. The caller bounds their number.
type Kind uint64

// Plain is a flag of the kinds that are hardly ever costly. Any number of their pipelines can overdraw before their cost is known.
const Plain Kind = 1 << 63

// bucket is counted in the time that it takes to fill: it is, or was, empty at this time.
type bucket time.Duration

const full = bucket(-Never)

func (b bucket) hasCredit(now time.Duration) bool { return time.Duration(b) <= now }

// take takes what the bucket regains in some time. A negative time gives it back.
func (b *bucket) take(d, now time.Duration) {
	*b = bucket(min(max(time.Duration(*b), now-burst)+d, now+maxDebt))
}

// Limiter holds the budget of a user. The zero value has no limit.
type Limiter struct {
	mu                sync.Mutex
	share             float64 // of one processor
	budget, overdraft bucket
	queue             list.List // of *Turn
	// costs has the work of the recent pipelines of each kind. It rises at once, and falls by an eighth with each cheaper pipeline.
	costs map[Kind]time.Duration
}

// Turn is the claim of one pipeline. It can be used again after End or Withdraw.
type Turn struct {
	// Wake tells the owner of a waiting turn to call Poll. It must not block.
	Wake func()

	// These are guarded by Limiter.mu.
	kind      Kind
	waiting   *list.Element
	paid      time.Duration // in advance, as the time in which the bucket regains it
	overdraws bool
}

// SetShare sets the limit, as a share of one processor; 0 ends it. Another share begins with a full bucket.
func (l *Limiter) SetShare(share float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if share == l.share {
		return
	}
	l.share, l.budget, l.overdraft, l.costs = share, full, full, map[Kind]time.Duration{}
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
		return false, time.Duration(l.budget)
	}
	return false, Never
}

// Overdraw is the last Poll of a turn that can wait no longer. It also grants a turn without credit, if the overdraft has room for it.
func (l *Limiter) Overdraw(t *Turn, now time.Duration) (granted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.waiting == nil {
		return true
	}
	guess := lastGuess
	if t.kind&Plain != 0 {
		guess = 0
	}
	cost := l.costOf(t.kind, guess)
	if need := overdraftNeed * cost; need > burst || !l.overdraft.hasCredit(now-need) {
		return false
	}
	l.dequeue(t)
	t.paid, t.overdraws = cost, true
	l.budget.take(cost, now)
	l.overdraft.take(overdraftPrice*cost, now)
	return true
}

// End settles a granted turn whose pipeline was so much work.
func (l *Limiter) End(t *Turn, work, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.share > 0 {
		before := l.costs[t.kind]
		l.costs[t.kind] = max(work, before-before/8)
	}
	l.settle(t, work, now)
}

// Rest settles the work so far of a granted turn whose pipeline waits for data. End follows, with the further work.
func (l *Limiter) Rest(t *Turn, work, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	overdraws := t.overdraws
	l.settle(t, work, now)
	t.overdraws = overdraws
}

// Withdraw ends a turn, granted or not, whose pipeline has not begun.
func (l *Limiter) Withdraw(t *Turn, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.waiting == nil {
		l.settle(t, 0, now)
	} else {
		l.dequeue(t)
	}
}

func (l *Limiter) dequeue(t *Turn) {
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
	l.budget.take(l.timeFor(work), now)
}

func (l *Limiter) hasCredit(now time.Duration) bool { return l.share == 0 || l.budget.hasCredit(now) }

// timeFor returns the time in which the bucket regains some work.
func (l *Limiter) timeFor(work time.Duration) time.Duration {
	if l.share == 0 {
		return 0
	}
	return time.Duration(min(float64(work)/l.share, float64(maxDebt)))
}

// costOf returns the time in which the bucket regains the work of a kind, or a guess if the kind is new.
func (l *Limiter) costOf(kind Kind, guess time.Duration) time.Duration {
	if work, known := l.costs[kind]; known || l.share == 0 {
		return l.timeFor(work)
	}
	return guess
}

func (l *Limiter) grant(t *Turn, now time.Duration) {
	t.paid = l.costOf(t.kind, firstGuess)
	l.budget.take(t.paid, now)
}

func (l *Limiter) settle(t *Turn, work, now time.Duration) {
	owed := l.timeFor(work) - t.paid
	l.budget.take(owed, now)
	if t.overdraws {
		l.overdraft.take(overdraftPrice*owed, now)
	}
	t.paid, t.overdraws = 0, false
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
