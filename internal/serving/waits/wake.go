package waits

import (
	"container/heap"
	"slices"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// Change is a change of a key for which clients wait.
type Change struct {
	waitKey
	all bool // all keys of the database may have changed
}

// Note appends a change of a tablet's key to list, if it may end a wait.
func (w *Waits) Note(list []Change, t uint32, change statemachine.Change) []Change {
	switch {
	case change.Key == nil:
		return append(list, Change{waitKey: waitKey{t, change.Database, ""}, all: true})
	case command.EndsWaits(change.Kind, change.Grown):
		if waiting := w.keys[waitKey{t, change.Database, string(change.Key)}]; waiting != nil {
			return append(list, Change{waitKey: waiting.key})
		}
	}
	return list
}

// Changed keeps the changes that Note has collected for the next call of Wake.
func (w *Waits) Changed(list []Change) { w.changed = append(w.changed, list...) }

// Wake ends the promises of clients that have tried to take an element in this turn, and tells others of its changes, which
// are now visible.
func (w *Waits) Wake() {
	tried, changed, added := w.tried, w.changed, w.added
	w.tried, w.changed, w.added = nil, nil, nil
	w.tellAdded(added, changed)
	var freed []Change
	for _, name := range tried {
		if k, ok := w.endPromise(name); ok {
			freed = append(freed, Change{waitKey: k})
		}
	}
	w.wakeAll(append(freed, changed...))
}

// wakeAll looks once at each of the keys and databases.
func (w *Waits) wakeAll(changes []Change) {
	woken := map[Change]bool{}
	for _, change := range changes {
		if woken[change] {
			continue
		}
		woken[change] = true
		if change.all {
			w.recheck(func(q *wait) bool { return q.tablet == change.tablet && q.Database == change.database })
		} else {
			w.wake(change.waitKey)
		}
	}
}

// Recheck ends the conditions on keys that a split has moved to another tablet.
func (w *Waits) Recheck(t uint32) { w.recheck(func(q *wait) bool { return q.tablet == t }) }

// recheck evaluates all conditions for which fn returns true.
func (w *Waits) recheck(fn func(q *wait) bool) {
	for _, q := range slices.SortedFunc(slices.Values(w.ends), bySeniority) {
		if q.ended || !fn(q) {
			continue
		}
		ready, o := w.check(q.tablet, q.Command)
		if o != request.Done || w.grant(&q.condition, ready) {
			w.answer(q, true, o)
		}
		w.hasten(q, ready)
	}
}

// offer is a line whose clients could take elements now. ready is the result of its evaluation.
type offer struct {
	line  *line
	ready int
	first *wait // of the line, when the offer was last put in order
}

func (o *offer) before(other *offer) bool { return bySeniority(o.first, other.first) < 0 }
func (o *offer) setIndex(int)             {}

// wake tells as many clients as there are elements at a key that are not promised yet, those that have waited longest first.
func (w *Waits) wake(k waitKey) {
	waiting := w.keys[k]
	if waiting == nil {
		return
	}
	var offers heapOf[*offer]
	for _, l := range slices.Clone(waiting.lines) {
		if ready := w.evaluate(l); ready > 0 {
			heap.Push(&offers, &offer{l, ready, l.places[0].wait})
		}
	}
	for len(offers) > 0 {
		o := offers[0]
		l := o.line
		if len(l.places) == 0 || l.stake != nil && len(l.stake.promises) >= o.ready {
			heap.Pop(&offers)
			continue
		}
		if p := l.places[0]; p.wait != o.first {
			o.first = p.wait
			heap.Fix(&offers, 0)
		} else if l.stake == nil || o.ready == eval.ForAll || w.reserve(&p.wait.condition, p.key) {
			w.answer(p.wait, true, request.Done)
		}
	}
}

// evaluate returns for how many clients of a line its key has data. It ends their waits if the key is no longer served here.
func (w *Waits) evaluate(l *line) (ready int) {
	if len(l.places) == 0 {
		return 0
	}
	ready, o := w.check(l.name.tablet, l.places[0].part())
	switch {
	case o != request.Done:
		for len(l.places) > 0 {
			w.answer(l.places[0].wait, false, o)
		}
	case ready < 0:
		for _, p := range l.places {
			w.hasten(p.wait, ready)
		}
	}
	return ready
}
