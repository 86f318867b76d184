package waits

import (
	"container/list"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// A client that was told of an element has a promise: until it has tried to take the element, clients that began to wait later
// are not told of it, and the first attempt of a client that has not waited finds nothing. So the client that has waited longest
// gets the element, as in Redis. A promise ends with the attempt, when the client's node declines it, or after promiseLasts.
// A command that does not wait, such as LPOP, can still take the element. Then the client goes on waiting.

// promiseLasts is how long a promise holds up other clients at most, if the node of its client has failed.
const promiseLasts = time.Second

// declineWithin is the shortest timeout of a client that finds only promised elements. A client with several keys may decline one of them
// just after its reply, and a shorter timeout would then hide that element.
const declineWithin = 100 * time.Millisecond

// maxLooks bounds the keys of a condition that grant evaluates one by one, and those that reserve evaluates.
const maxLooks = 1024

// stakeName names the clients that compete for the elements of a key.
type stakeName struct {
	waitKey
	rivals string // see eval.Rivals
}

// stake holds the interest of such clients in the key. It exists while some of them wait or have a promise.
type stake struct {
	name     stakeName
	lines    int // in which they wait
	promises []*promise
}

// promise is the promise of an element to a client.
type promise struct {
	to    conditionName
	ends  time.Duration
	entry *list.Element // in Waits.promises
	stake *stake
	index int // in stake.promises
}

func (p *promise) setIndex(i int) { p.index = i }

// stakeOf returns the stake in the key at position i of a condition. It creates the stake if there is none.
func (w *Waits) stakeOf(c *condition, i int) *stake {
	name := stakeName{c.keys[i], c.rivals}
	s := w.stakes[name]
	if s == nil {
		s = &stake{name: name}
		w.stakes[name] = s
	}
	return s
}

// dropStake forgets a stake if it is empty.
func (w *Waits) dropStake(s *stake) {
	if s.lines == 0 && len(s.promises) == 0 {
		delete(w.stakes, s.name)
	}
}

// promisedAt returns how many elements of the key at position i of a condition are promised to rivals.
func (w *Waits) promisedAt(c *condition, i int) int {
	if s := w.stakes[stakeName{c.keys[i], c.rivals}]; s != nil {
		return len(s.promises)
	}
	return 0
}

// interest returns whether rivals wait for any key of a condition, and how many elements of its keys are promised to rivals.
func (w *Waits) interest(c *condition) (awaited bool, promised int) {
	for _, k := range c.keys {
		if s := w.stakes[stakeName{k, c.rivals}]; s != nil {
			awaited, promised = awaited || s.lines > 0, promised+len(s.promises)
		}
	}
	return awaited, promised
}

// grant reports whether a client should try its command, given the result of its whole condition. If so, it promises the client an element
// of the first key that has a free one. Beyond maxLooks keys it only compares the sums, and books the promise on the last key.
func (w *Waits) grant(c *condition, ready int) bool {
	if ready <= 0 || ready == eval.ForAll || c.rivals == "" {
		return ready > 0
	}
	for i := range min(len(c.keys), maxLooks) {
		elements := ready
		if len(c.keys) > 1 {
			elements, _ = w.check(c.tablet, c.part(i)) // the whole condition has not failed
		}
		for elements > w.promisedAt(c, i) {
			if w.reserve(c, i) {
				return true
			}
		}
	}
	_, promised := w.interest(c)
	return len(c.keys) > maxLooks && ready > promised && w.reserve(c, len(c.keys)-1)
}

// reserve promises a free element of the key at position at to a client, and returns true.
//
// But another key of the client may have more promises than elements, because a rival has taken from a key of higher priority, or LPOP has
// come first. The client with such a promise will probably take this element. Then reserve moves that promise here, and returns false.
func (w *Waits) reserve(c *condition, at int) bool {
	looks := 0
	for i, k := range c.keys {
		other := w.stakes[stakeName{k, c.rivals}]
		if other == nil || len(other.promises) == 0 || k == c.keys[at] {
			continue
		}
		if looks++; looks > maxLooks {
			break
		}
		if ready, o := w.check(c.tablet, c.part(i)); o == request.Done && ready < len(other.promises) {
			p := other.promises[len(other.promises)-1]
			w.unbook(p)
			p.book(w.stakeOf(c, at))
			return false
		}
	}
	if w.promises.Len() < Limit {
		p := &promise{to: nameOf(c.tablet, &c.Command), ends: w.node.Now + w.node.Links.Wait(promiseLasts, 2)}
		p.entry, w.promised[p.to] = w.promises.PushBack(p), append(w.promised[p.to], p)
		p.book(w.stakeOf(c, at))
	}
	return true
}

// book counts a promise against the elements of a key.
func (p *promise) book(s *stake) {
	p.stake, p.index, s.promises = s, len(s.promises), append(s.promises, p)
}

// unbook undoes book.
func (w *Waits) unbook(p *promise) {
	p.stake.promises = removeAt(p.stake.promises, p.index)
	w.dropStake(p.stake)
}

// endPromise ends the promise of a client that has tried or declined, and returns the key of its element. ok is false if there is no promise.
// The last promise to equal clients ends first: an older one may be that of a client that has gone.
func (w *Waits) endPromise(to conditionName) (k waitKey, ok bool) {
	equal := w.promised[to]
	if len(equal) == 0 {
		return waitKey{}, false
	}
	last := len(equal) - 1
	p := equal[last]
	return w.forget(p, slices.Delete(equal, last, last+1)), true
}

// forget ends a promise, and returns the key of its element. others are the remaining promises to equal clients.
func (w *Waits) forget(p *promise, others []*promise) waitKey {
	if w.promised[p.to] = others; len(others) == 0 {
		delete(w.promised, p.to)
	}
	w.promises.Remove(p.entry)
	w.unbook(p)
	return p.stake.name.waitKey
}

// decline passes the element that was promised to a client on to the next one.
func (w *Waits) decline(to conditionName) {
	if k, ok := w.endPromise(to); ok {
		w.wake(k)
	}
}

// oldestPromise returns nil if there is no promise.
func (w *Waits) oldestPromise() *promise {
	if first := w.promises.Front(); first != nil {
		return first.Value.(*promise)
	}
	return nil
}

// expirePromises ends the promises that have lasted too long, and returns the keys of their elements.
func (w *Waits) expirePromises() (freed []Change) {
	for p := w.oldestPromise(); p != nil && p.ends <= w.node.Now; p = w.oldestPromise() {
		equal := w.promised[p.to]
		equal[0] = nil
		freed = append(freed, Change{waitKey: w.forget(p, equal[1:])})
	}
	return freed
}

// MustYield reports whether the elements that a command would find are for clients that have waited longer, and perhaps come just
// before it in the log. Otherwise its client may take one. If rivals have promises, it has one too from now on.
func (w *Waits) MustYield(t uint32, commands []request.Command) bool {
	if len(w.stakes) == 0 {
		return false
	}
	for i := range commands {
		question, ok := questionOf(&commands[i])
		if !ok {
			continue
		}
		c := newCondition(t, question)
		switch awaited, promised := w.interest(&c); {
		case awaited || promised > 0 && len(commands) > 1:
			return true
		case promised > 0:
			ready, o := w.check(t, question)
			return o == request.Done && !w.grant(&c, ready)
		}
	}
	return false
}

// attemptWaiter is the tablet.Waiter of an attempt to take an element.
type attemptWaiter struct {
	tablet.Waiter
	waits *Waits
	name  conditionName
}

// Ended implements tablet.Waiter.
func (w *attemptWaiter) Ended(o request.Outcome, replies [][]byte) {
	w.waits.tried = append(w.waits.tried, w.name)
	w.Waiter.Ended(o, replies)
}

// NoteAttempt returns the waiter for a write. If that is an attempt to take an element, the promise ends with it.
func (w *Waits) NoteAttempt(t uint32, commands []request.Command, waiter tablet.Waiter) tablet.Waiter {
	if len(w.promised) == 0 || len(commands) > 1 {
		return waiter
	}
	question, ok := questionOf(&commands[0])
	if !ok {
		return waiter
	}
	name := nameOf(t, &question)
	if w.promised[name] == nil {
		return waiter
	}
	return &attemptWaiter{waiter, w, name}
}
