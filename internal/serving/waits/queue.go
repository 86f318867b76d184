package waits

import (
	"cmp"
	"container/heap"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// wait is a condition that does not hold yet.
type wait struct {
	condition
	since  time.Duration // when the client began to wait
	number uint64        // orders the waits with the same since
	until  time.Duration
	places []place // one for each key
	ticket string  // see eval.Ticket
	waiter tablet.Waiter
	from   ident.NodeID // the node that waits
	index  int          // in Waits.ends
	ended  bool
}

func (q *wait) before(other *wait) bool { return q.until < other.until }
func (q *wait) setIndex(i int)          { q.index = i }

// bySeniority orders waits, that of the client that has waited longest first.
func bySeniority(a, b *wait) int {
	return cmp.Or(cmp.Compare(a.since, b.since), cmp.Compare(a.number, b.number))
}

// queue holds the waits for one key.
type queue struct {
	key   waitKey
	lines []*line
}

// line holds the waits that ask the same of one key, whatever their other keys. So one evaluation answers for all of them.
type line struct {
	name   conditionName // of their part for this key
	queue  *queue
	stake  *stake // nil if the clients are no rivals
	places heapOf[*place]
	index  int // in queue.lines
}

func (l *line) setIndex(i int) { l.index = i }

// place is the entry of a wait in a line.
type place struct {
	wait  *wait
	line  *line
	key   int // position among the keys of the wait
	index int // in line.places
}

func (p *place) before(other *place) bool { return bySeniority(p.wait, other.wait) < 0 }
func (p *place) setIndex(i int)           { p.index = i }

// part returns the condition of the wait for the key of the line alone.
func (p *place) part() request.Command { return p.wait.part(p.key) }

// add adds a wait to a line at each of its keys.
func (w *Waits) add(q *wait) {
	w.begun++
	q.number, q.places = w.begun, make([]place, len(q.keys))
	for i := range q.places {
		l := w.lineOf(&q.condition, i)
		q.places[i] = place{wait: q, line: l, key: i}
		heap.Push(&l.places, &q.places[i])
	}
	heap.Push(&w.ends, q)
	if q.ticket != "" {
		w.tickets[q.ticket] = q
	}
}

// lineOf returns the line for the key at position i of a condition. It creates the line if there is none.
func (w *Waits) lineOf(c *condition, i int) *line {
	part, k := c.part(i), c.keys[i]
	name := nameOf(c.tablet, &part)
	if l := w.lines[name]; l != nil {
		return l
	}
	waiting := w.keys[k]
	if waiting == nil {
		waiting = &queue{key: k}
		w.keys[k] = waiting
	}
	l := &line{name: name, queue: waiting, index: len(waiting.lines)}
	w.lines[name], waiting.lines = l, append(waiting.lines, l)
	if c.rivals != "" {
		l.stake = w.stakeOf(c, i)
		l.stake.lines++
	}
	return l
}

// remove ends a wait without an answer.
func (w *Waits) remove(q *wait) {
	q.ended = true
	heap.Remove(&w.ends, q.index)
	if w.tickets[q.ticket] == q {
		delete(w.tickets, q.ticket)
	}
	for i := range q.places {
		p := &q.places[i]
		heap.Remove(&p.line.places, p.index)
		if len(p.line.places) == 0 {
			w.dropLine(p.line)
		}
	}
}

// dropLine forgets an empty line, and its queue if that has no other.
func (w *Waits) dropLine(l *line) {
	delete(w.lines, l.name)
	l.queue.lines = removeAt(l.queue.lines, l.index)
	if len(l.queue.lines) == 0 {
		delete(w.keys, l.queue.key)
	}
	if l.stake != nil {
		l.stake.lines--
		w.dropStake(l.stake)
	}
}
