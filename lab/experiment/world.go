package experiment

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// nodeID returns the identifier of the node with the given number, and number is its inverse.
func nodeID(n int) (id ident.NodeID) {
	binary.BigEndian.PutUint64(id[:8], uint64(n)+1)
	return id
}

func number(id ident.NodeID) int { return int(binary.BigEndian.Uint64(id[:8])) - 1 }

// world is a network of rings with a virtual clock. Messages are delivered in order of arrival, and simultaneous ones
// in the order in which they were sent. Messages to dead nodes are lost.
type world struct {
	rings []*ring.Ring // by number; nil: dead or not created yet
	now   time.Duration
	// delay returns the delay of a message; nil means no delay.
	delay func(from, to int) time.Duration
	// ticking enables the rings' periodic work. Otherwise only the timeouts of lookups pass, and pointers do not
	// change.
	ticking bool
	// still is the minimum time before the first stabilization of a ring in a world without ticking, in which lookups
	// still advance the clock.
	still time.Duration
	// accepting makes every token accept a query as the owner, regardless of its own check: see Failures.
	accepting bool

	// tune adjusts the configuration of each node of a constructed ring.
	tune func(*ring.Config)

	ended func(node int, res ring.Result)
	told  func(node int, e ring.Event)
	spied func(from, to int, m *ring.Message) // called with each message when it is sent
	// touched is called with a node after each event that it has handled.
	touched func(node int)

	events  queue
	letters []letter
	free    []int32
	wake    []time.Duration // time of the next scheduled Tick of each ring
	sent    uint64
}

type letter struct {
	from, to int
	msg      ring.Message
}

// clockless marks an event that only wakes a ring and carries no message.
const clockless = -1

func (w *world) alive(n int) bool { return n >= 0 && n < len(w.rings) && w.rings[n] != nil }

// put adds a ring to the world as the node with that number.
func (w *world) put(n int, r *ring.Ring) {
	for len(w.rings) <= n {
		w.rings = append(w.rings, nil)
		w.wake = append(w.wake, 0)
	}
	w.rings[n], w.wake[n] = r, never
	w.plan(n)
}

const never = time.Duration(1<<63 - 1)

// plan schedules the next Tick of a ring.
func (w *world) plan(n int) {
	if !w.ticking {
		return
	}
	if at := max(w.rings[n].Next(), w.now); at < w.wake[n] {
		w.wake[n] = at
		w.sent++
		w.events.push(event{at: at, order: w.sent, letter: clockless, node: int32(n)})
	}
}

// collect takes a ring's effects: it queues the messages and reports events and results.
func (w *world) collect(n int) {
	e := w.rings[n].Take()
	for i := range e.Messages {
		env := &e.Messages[i]
		to := number(env.To)
		if w.spied != nil {
			w.spied(n, to, &env.Msg)
		}
		if !w.alive(to) {
			continue
		}
		if w.accepting && env.Msg.Kind == ring.Route && env.Msg.Verdict == ring.Refused {
			env.Msg.Verdict = ring.Owner
		}
		at := w.now
		if w.delay != nil {
			at += w.delay(n, to)
		}
		w.post(at, letter{n, to, env.Msg})
	}
	if w.told != nil {
		for _, ev := range e.Events {
			w.told(n, ev)
		}
	}
	if w.ended != nil {
		for _, res := range e.Results {
			w.ended(n, res)
		}
	}
	if w.touched != nil {
		w.touched(n)
	}
	if w.alive(n) {
		w.plan(n)
	}
}

func (w *world) post(at time.Duration, l letter) {
	var slot int32
	if k := len(w.free); k > 0 {
		slot, w.free = w.free[k-1], w.free[:k-1]
		w.letters[slot] = l
	} else {
		slot = int32(len(w.letters))
		w.letters = append(w.letters, l)
	}
	w.sent++
	w.events.push(event{at: at, order: w.sent, letter: slot})
}

// step runs the next event if it is due by end, and reports whether it did.
func (w *world) step(end time.Duration) bool {
	if len(w.events) == 0 || w.events[0].at > end {
		return false
	}
	e := w.events.pop()
	w.now = max(w.now, e.at)
	if e.letter == clockless {
		n := int(e.node)
		if e.at == w.wake[n] {
			w.wake[n] = never
		}
		if !w.alive(n) {
			return true
		}
		if w.rings[n].Next() <= w.now {
			w.rings[n].Tick(w.now)
			w.collect(n)
		} else {
			w.plan(n)
		}
		return true
	}
	l := &w.letters[e.letter]
	if w.alive(l.to) {
		to := l.to
		msg := l.msg
		w.rings[to].Step(w.now, nodeID(l.from), &msg)
		w.letters[e.letter] = letter{}
		w.free = append(w.free, e.letter)
		w.collect(to)
		return true
	}
	w.letters[e.letter] = letter{}
	w.free = append(w.free, e.letter)
	return true
}

// lookup runs one lookup and returns its result. In a world without ticking, time passes only while the lookup waits
// for a dead node.
func (w *world) lookup(asker int, target ring.ID, mode ring.Mode) (ring.Result, error) {
	var got *ring.Result
	before := w.ended
	w.ended = func(n int, res ring.Result) {
		if n == asker && res.Target == target {
			got = &res
		}
	}
	defer func() { w.ended = before }()
	w.rings[asker].Lookup(w.now, target, mode, 0)
	w.collect(asker)
	for got == nil {
		if w.step(never) {
			continue
		}
		at := w.rings[asker].Next()
		if at == never || at < w.now {
			return ring.Result{}, fmt.Errorf("node %d waits for nothing, but its lookup of %v has not ended", asker, target.Short())
		}
		w.now = at
		w.rings[asker].Tick(at)
		w.collect(asker)
	}
	return *got, nil
}
