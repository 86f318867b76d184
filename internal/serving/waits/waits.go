// Package waits holds the clients that wait for data at the tablets that this node leads.
//
// Clients that wait for data (BLPOP, XREAD BLOCK) wait at the leader of the tablet, whatever their node. Their node asks a
// condition: how many clients could have a result now (eval.Blocking)? The leader answers when the number is not 0. Then the
// node tries the command itself, through the log. So a wrong answer costs time, and never an element.
//
// When elements come, as many clients are told as there are elements, in the order in which they began to wait. Each of them has a
// promise for an element (promises.go).
//
// A change of a key costs one evaluation of that key for each line of its queue (queue.go), however many clients wait and whatever their
// other keys are. That suffices because of this invariant: between two turns, no client waits for a key with an element that it could take
// and that is not promised. So the leader looks at a key when it has changed, and when a promise of one of its elements has ended.
//
// A client with keys in several tablets asks each of their leaders, and withdraws the other questions when one is answered.
//
// Concurrency: One goroutine uses a Waits. Only Idle and Note may run on several at once, while no other method does.
package waits

import (
	"container/heap"
	"container/list"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/router"
)

const (
	// Limit bounds the conditions that wait at this node, and also the promises.
	Limit = 1 << 17
	// maxWait is the longest time until the answer. Then the node asks again.
	maxWait = router.MaxWait
)

// Waits holds the conditions that wait at this node.
type Waits struct {
	serving.Passive
	node    *serving.Host
	keys    map[waitKey]*queue
	lines   map[conditionName]*line
	ends    heapOf[*wait]
	tickets map[string]*wait // the conditions that a client may withdraw
	begun   uint64           // the number of the latest wait

	stakes   map[stakeName]*stake
	promises *list.List                   // of *promise, the oldest first
	promised map[conditionName][]*promise // by the condition of their clients, the oldest first

	changed []Change        // since the last turn
	tried   []conditionName // of clients that have tried to take an element since the last turn
	added   []addition      // since the last turn
}

// New returns a Waits without conditions.
func New(node *serving.Host) Waits {
	return Waits{
		node: node, keys: map[waitKey]*queue{}, lines: map[conditionName]*line{}, tickets: map[string]*wait{},
		stakes: map[stakeName]*stake{}, promises: list.New(), promised: map[conditionName][]*promise{},
	}
}

// Len returns the number of conditions that wait.
func (w *Waits) Len() int { return len(w.ends) }

// Idle reports whether no client waits or has a promise.
func (w *Waits) Idle() bool { return len(w.keys) == 0 && len(w.stakes) == 0 }

// Await answers a condition, at once or when it holds. The client has already waited for some time, and the answer comes after
// another wait at the latest. A negative limit declines a promise, because the client has gone or takes no element
// here. The limit eval.Withdrawn ends the condition with the same ticket.
func (w *Waits) Await(t uint32, r *tablet.Request, limit, waited time.Duration) request.Outcome {
	cmd := r.Commands[0]
	ticket := eval.Ticket(cmd.Args)
	if limit < 0 {
		if limit != eval.Withdrawn {
			w.decline(nameOf(t, &cmd))
		} else if open := w.tickets[ticket]; open != nil {
			w.answer(open, false, request.Done)
		}
		reply(r.Waiter, false, request.Done)
		return request.Accepted
	}
	if len(w.ends) >= Limit {
		return request.QueueFull
	}
	q := &wait{
		condition: newCondition(t, cmd), ticket: ticket, waiter: r.Waiter, from: r.From,
		since: w.node.Now - waited, until: w.node.Now + min(limit, maxWait),
	}
	if w.cutOff(q) {
		return request.NoMajority
	}
	ready, o := w.check(t, cmd)
	if o != request.Done || w.grant(&q.condition, ready) {
		reply(q.waiter, true, o)
		return request.Accepted
	}
	if ready > 0 {
		if len(q.keys) > maxLooks { // grant may have overlooked an element
			q.until = w.node.Now
		}
		q.until = max(q.until, w.node.Now+w.node.Links.Wait(declineWithin, 2))
	}
	own, _ := request.Clone(r.Commands[:1]) // the arguments alias a buffer
	q.Command = own[0]
	eval.HasWaited(q.Args)
	w.add(q)
	w.hasten(q, ready)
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

// answer ends a wait.
func (w *Waits) answer(q *wait, ready bool, o request.Outcome) {
	if !q.ended {
		w.remove(q)
		reply(q.waiter, ready, o)
	}
}

// reply tells a client whether it should try its command, or that its question has failed.
func reply(to tablet.Waiter, ready bool, o request.Outcome) {
	switch {
	case o != request.Done:
		to.Ended(o, nil)
	case ready:
		to.Ended(o, [][]byte{resp.AppendInt(nil, 1)})
	default:
		to.Ended(o, [][]byte{resp.AppendInt(nil, 0)})
	}
}

// Tick ends the conditions that have waited long enough, and the promises of clients that have not tried to take an element.
func (w *Waits) Tick() {
	for len(w.ends) > 0 && w.ends[0].until <= w.node.Now {
		w.answer(w.ends[0], false, request.Done)
	}
	w.wakeAll(w.expirePromises())
}

// Next returns when Tick has something to do.
func (w *Waits) Next() time.Duration {
	next := tablet.Never
	if len(w.ends) > 0 {
		next = w.ends[0].until
	}
	if p := w.oldestPromise(); p != nil {
		next = min(next, p.ends)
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
			w.answer(q, false, o)
		}
	}
}
