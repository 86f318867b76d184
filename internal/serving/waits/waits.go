// Package waits holds the clients that wait for data at the tablets that this node leads.
//
// Clients that wait for data (BLPOP, XREAD BLOCK) wait at the leader of the tablet, whatever their node. Their node asks a
// condition: how many clients could have a result now (eval.Blocking)? The leader answers when the number is not 0. Then the
// node tries the command itself, through the log. So a wrong answer costs time, and never an element.
//
// When elements come, as many clients are told as there are elements, in the order in which they began to wait. Each of them has a
// promise for an element (promises.go).
//
// A client with keys in several tablets asks each of their leaders, and withdraws the other questions when one is answered.
//
// Concurrency: One goroutine uses a Waits. Only Idle and Note may run on several at once, while no other method does.
package waits

import (
	"bytes"
	"cmp"
	"container/heap"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/router"
)

const (
	// Limit bounds the conditions that wait at this node.
	Limit = 1 << 17
	// maxWait is the longest time until the answer. Then the node asks again.
	maxWait = router.MaxWait
)

// Waits holds the conditions that wait at this node.
type Waits struct {
	serving.Passive
	node    *serving.Host
	keys    map[waitKey]*waitQueue
	ends    waitHeap
	tickets map[string]*wait // the conditions that a client may withdraw
	changed []Change         // since the last turn
	told    []*waitQueue     // queues with promises, by the time at which the first of them ends
	tried   []claim          // of clients that have tried to take an element since the last turn
	added   []addition       // since the last turn
}

// New returns a Waits without conditions.
func New(node *serving.Host) Waits {
	return Waits{node: node, tickets: map[string]*wait{}}
}

// Len returns the number of conditions that wait.
func (w *Waits) Len() int { return len(w.ends) }

// Idle reports whether no client waits or has a promise.
func (w *Waits) Idle() bool { return len(w.keys) == 0 }

// queue returns the queue of a key.
func (w *Waits) queue(k waitKey) *waitQueue {
	if w.keys == nil {
		w.keys = map[waitKey]*waitQueue{}
	}
	queue := w.keys[k]
	if queue == nil {
		queue = &waitQueue{key: k}
		w.keys[k] = queue
	}
	return queue
}

// lookLater puts a queue into told.
func (w *Waits) lookLater(queue *waitQueue, at time.Duration) {
	queue.lookAt = at
	i, _ := slices.BinarySearchFunc(w.told, at, func(o *waitQueue, at time.Duration) int { return cmp.Or(cmp.Compare(o.lookAt, at), -1) })
	w.told = slices.Insert(w.told, i, queue)
}

// drop forgets a queue that has no content.
func (w *Waits) drop(queue *waitQueue) {
	if len(queue.list) == 0 && queue.lookAt == 0 && w.keys[queue.key] == queue {
		delete(w.keys, queue.key)
	}
}

type waitKey struct {
	tablet   uint32
	database uint8
	key      string
}

// Change is a change of a key for which clients wait.
type Change struct {
	waitKey
	all bool // all keys of the database may have changed
}

// Await answers a condition, at once or when it holds. The client has already waited for some time, and the answer comes after
// another wait at the latest. A negative limit declines a promise, because the client has gone or takes no element
// here. The limit eval.Withdrawn ends the condition with the same ticket.
func (w *Waits) Await(t uint32, r *tablet.Request, limit, waited time.Duration) request.Outcome {
	if len(w.ends) >= Limit && limit >= 0 {
		return request.QueueFull
	}
	q := &wait{
		tablet: t, commands: r.Commands[:1], claim: claimOf(t, &r.Commands[0]), waiter: r.Waiter, from: r.From,
		since: w.node.Now - waited, until: w.node.Now + min(limit, maxWait),
	}
	ticket := eval.Ticket(r.Commands[0].Args)
	if limit < 0 {
		if limit != eval.Withdrawn {
			w.endPromise(q.claim)
		} else if open := w.tickets[ticket]; open != nil {
			w.answer(open, 0, request.Done)
		}
		w.reply(q, 0, request.Done)
		return request.Accepted
	}
	if w.cutOff(q) {
		return request.NoMajority
	}
	ready, o := w.check(q)
	if ready > w.promised(q.claim) || o != request.Done {
		w.reply(q, ready, o)
		return request.Accepted
	}
	if ready > 0 {
		q.until = max(q.until, w.node.Now+w.node.Links.Wait(declineWithin, 2))
	}
	q.remember()
	for _, k := range q.claim.keys {
		w.queue(k).add(q)
	}
	heap.Push(&w.ends, q)
	w.hasten(q, ready)
	if ticket != "" {
		q.ticket, w.tickets[ticket] = ticket, q
	}
	return request.Accepted
}

// hasten lets a waiting condition end when time alone will make it hold, if its result tells so (see eval.Blocking). The client asks again then.
func (w *Waits) hasten(q *wait, result int) {
	if result >= 0 || q.ended {
		return
	}
	if at := w.node.Now + time.Duration(min(int64(-result), maxWait.Milliseconds()))*time.Millisecond; at < q.until {
		q.until = at
		heap.Fix(&w.ends, q.index)
	}
}

// remember copies the arguments of a condition, which aliased a buffer.
func (q *wait) remember() {
	cmd := q.commands[0]
	args := make([][]byte, len(cmd.Args))
	for i, a := range cmd.Args {
		args[i] = bytes.Clone(a)
	}
	eval.HasWaited(args)
	cmd.Args = args
	q.commands = []request.Command{cmd}
}

// check evaluates a condition.
func (w *Waits) check(q *wait) (ready int, o request.Outcome) {
	g := w.node.Replica(q.tablet)
	if g == nil || !g.Leading() {
		return 0, request.NotLeader
	}
	reply, o := g.Peek(w.node.Now, q.commands)
	if o != request.Done {
		return 0, o
	}
	v, _, err := resp.Parse(reply)
	if err != nil || v.Kind != ':' {
		return 1, request.Done // an error, which the client's command will report
	}
	n, _ := resp.ParseInt(v.Text)
	return int(n), request.Done
}

// answer ends a condition that waits.
func (w *Waits) answer(q *wait, ready int, o request.Outcome) {
	if !q.ended {
		w.remove(q)
		w.reply(q, ready, o)
	}
}

// remove removes a condition that waits.
func (w *Waits) remove(q *wait) {
	q.ended = true
	heap.Remove(&w.ends, q.index)
	if w.tickets[q.ticket] == q {
		delete(w.tickets, q.ticket)
	}
	for _, k := range q.claim.keys {
		queue := w.keys[k]
		queue.remove(q)
		w.drop(queue)
	}
}

// reply tells a client whether an element is ready, which is then promised to it.
func (w *Waits) reply(q *wait, ready int, o request.Outcome) {
	if o != request.Done {
		q.waiter.Ended(o, nil)
		return
	}
	if ready > 0 {
		w.promise(q.tablet, &q.commands[0], q.claim)
	}
	q.waiter.Ended(o, [][]byte{resp.AppendInt(nil, int64(min(ready, 1)))})
}

// Note appends a change of a tablet's key to list, if it may end a wait.
func (w *Waits) Note(list []Change, t uint32, change statemachine.Change) []Change {
	switch {
	case change.Key == nil:
		return append(list, Change{waitKey: waitKey{t, change.Database, ""}, all: true})
	case command.EndsWaits(change.Kind, change.Grown):
		if k := (waitKey{t, change.Database, string(change.Key)}); w.keys[k] != nil {
			return append(list, Change{waitKey: k})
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
	room := maxTold
	for _, a := range added {
		room = w.tellAdded(a, changed, room)
	}
	for _, cl := range tried {
		w.endPromise(cl)
	}
	woken := map[Change]bool{}
	for _, change := range changed {
		if woken[change] {
			continue
		}
		woken[change] = true
		if change.all {
			w.wakeDatabase(change.tablet, change.database)
		} else if queue := w.keys[change.waitKey]; queue != nil {
			w.wake(queue)
		}
	}
}

// wakeDatabase looks at all conditions on a database of a tablet.
func (w *Waits) wakeDatabase(t uint32, database uint8) {
	w.recheck(func(q *wait) bool { return q.claim.keys[0].tablet == t && q.claim.keys[0].database == database })
}

// Recheck ends the conditions on keys that a split has moved to another tablet.
func (w *Waits) Recheck(t uint32) { w.recheck(func(q *wait) bool { return q.tablet == t }) }

// recheck looks at all conditions for which fn returns true.
func (w *Waits) recheck(fn func(q *wait) bool) {
	for _, q := range slices.Clone(w.ends) {
		if !fn(q) {
			continue
		}
		ready, o := w.check(q)
		if ready > w.promised(q.claim) || o != request.Done {
			w.answer(q, ready, o)
		}
		w.hasten(q, ready)
	}
}

// wake tells as many clients as there are elements at a key that are not promised yet.
func (w *Waits) wake(queue *waitQueue) {
	if len(queue.list) == 0 {
		return
	}
	type result struct {
		ready   int
		outcome request.Outcome
		failed  bool // so do all later conditions with this text
	}
	results, failed := map[string]*result{}, 0
	for _, q := range queue.list {
		if q.ended {
			continue
		}
		r := results[q.claim.text]
		if r == nil {
			r = &result{}
			r.ready, r.outcome = w.check(q)
			results[q.claim.text] = r
		}
		switch {
		case r.failed:
		case r.ready < 0:
			w.hasten(q, r.ready)
		case r.outcome == request.Done && r.ready <= w.promised(q.claim):
			r.failed = true
			if failed++; failed == len(queue.texts) {
				return
			}
		default:
			w.answer(q, r.ready, r.outcome)
		}
	}
}

// Tick ends the conditions that have waited long enough, and the promises of clients that have not tried to take an element.
func (w *Waits) Tick() {
	now := w.node.Now
	for len(w.ends) > 0 && w.ends[0].until <= now {
		w.answer(w.ends[0], 0, request.Done)
	}
	for len(w.told) > 0 && w.told[0].lookAt <= now {
		queue := w.told[0]
		w.told = w.told[1:]
		queue.lookAt = 0
		if next := queue.expirePromises(now); next < tablet.Never {
			w.lookLater(queue, next)
		}
		w.wake(queue)
		w.drop(queue)
	}
}

// Next returns when Tick has something to do.
func (w *Waits) Next() time.Duration {
	next := tablet.Never
	if len(w.ends) > 0 {
		next = w.ends[0].until
	}
	if len(w.told) > 0 {
		next = min(next, w.told[0].lookAt)
	}
	return next
}

// EndTablet ends the conditions on a tablet, because its leader or its layout has changed.
func (w *Waits) EndTablet(t uint32, o request.Outcome) {
	w.end(o, func(q *wait) bool { return q.tablet == t })
}

// NodeDown ends the conditions of a node's clients, and those on tablets that have lost their majority.
func (w *Waits) NodeDown(node ident.NodeID) {
	w.end(request.Unknown, func(q *wait) bool { return q.from == node })
	w.end(request.NoMajority, w.cutOff)
}

// cutOff reports whether the tablet of a condition lacks a majority here. Data may then come to another leader.
func (w *Waits) cutOff(q *wait) bool {
	g := w.node.Replica(q.tablet)
	return g != nil && !w.node.HasMajority(g)
}

// end ends the conditions for which fn returns true.
func (w *Waits) end(o request.Outcome, fn func(q *wait) bool) {
	for _, q := range slices.Clone(w.ends) {
		if fn(q) {
			w.answer(q, 0, o)
		}
	}
}
