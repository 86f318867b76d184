package core

import (
	"bytes"
	"cmp"
	"container/heap"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/router"
)

// Clients that wait for data (BLPOP, XREAD BLOCK) wait at the leader of the tablet, whatever their node. Their node asks a
// condition: how many clients could have a result now (command.Blocking)? The leader answers when the number is not 0. Then the
// node tries the command itself, through the log. So a wrong answer costs time, and never an element.
//
// When elements come, as many clients are told as there are elements, in the order in which they began to wait. Each of them has a
// promise for an element (promises.go).

const (
	// maxWaits bounds the conditions that wait at this node.
	maxWaits = 1 << 17
	// maxWait is the longest time until the answer. Then the node asks again.
	maxWait = router.MaxWait
)

// waits holds the conditions that wait at this node.
type waits struct {
	keys    map[waitKey]*waitQueue
	ends    waitHeap
	changed []keyChange  // since the last turn
	told    []*waitQueue // queues with promises, by the time at which the first of them ends
	tried   []claim      // of clients that have tried to take an element since the last turn
}

// queue returns the queue of a key.
func (w *waits) queue(k waitKey) *waitQueue {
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
func (w *waits) lookLater(queue *waitQueue, at time.Duration) {
	queue.lookAt = at
	i, _ := slices.BinarySearchFunc(w.told, at, func(o *waitQueue, at time.Duration) int { return cmp.Or(cmp.Compare(o.lookAt, at), -1) })
	w.told = slices.Insert(w.told, i, queue)
}

// drop forgets a queue that has no content.
func (w *waits) drop(queue *waitQueue) {
	if len(queue.list) == 0 && queue.lookAt == 0 && w.keys[queue.key] == queue {
		delete(w.keys, queue.key)
	}
}

type waitKey struct {
	tablet   uint32
	database uint8
	key      string
}

type keyChange struct {
	waitKey
	all bool // all keys of the database may have changed
}

// waitQueue holds the conditions on one key, the client that waits for the longest time first.
type waitQueue struct {
	key   waitKey
	list  []*wait
	ended int // number of ended ones in list, less than half
	// texts and rivals count the others by wait.text and claim.rivals.
	texts, rivals map[string]int
	// promises holds the promises to clients, in the order in which they end, by claim.rivals.
	promises map[string][]promise
	lookAt   time.Duration // when the first promise ends; 0 if the queue is not in waits.told
}

// add adds a condition.
func (queue *waitQueue) add(q *wait) {
	at, _ := slices.BinarySearchFunc(queue.list, q.since, func(o *wait, since time.Duration) int {
		return cmp.Or(cmp.Compare(o.since, since), -1) // behind those of the same time
	})
	queue.list = slices.Insert(queue.list, at, q)
	if queue.texts == nil {
		queue.texts, queue.rivals = map[string]int{}, map[string]int{}
	}
	queue.texts[q.claim.text]++
	queue.rivals[q.claim.rivals]++
}

// remove removes a condition that has ended. Thousands may end at once, so the list is shortened only if half of it has ended. wake may
// still use the old one.
func (queue *waitQueue) remove(q *wait) {
	decrease(queue.texts, q.claim.text)
	decrease(queue.rivals, q.claim.rivals)
	queue.ended++
	if 2*queue.ended < len(queue.list) {
		return
	}
	others := make([]*wait, 0, len(queue.list)-queue.ended)
	for _, o := range queue.list {
		if !o.ended {
			others = append(others, o)
		}
	}
	queue.list, queue.ended = others, 0
}

func decrease(counts map[string]int, text string) {
	if counts[text]--; counts[text] == 0 {
		delete(counts, text)
	}
}

// wait is one condition.
type wait struct {
	tablet   *tabletState
	commands []request.Command // one internal command
	since    time.Duration     // when the client began to wait
	until    time.Duration
	claim    claim
	waiter   tablet.Waiter
	index    int // in waits.ends
	ended    bool
}

// waitHeap sorts conditions by the time at which they end.
type waitHeap []*wait

// Len implements heap.Interface.
func (h waitHeap) Len() int { return len(h) }

// Less implements heap.Interface.
func (h waitHeap) Less(i, j int) bool { return h[i].until < h[j].until }

// Swap implements heap.Interface.
func (h waitHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

// Push implements heap.Interface.
func (h *waitHeap) Push(x any) {
	w := x.(*wait)
	w.index = len(*h)
	*h = append(*h, w)
}

// Pop implements heap.Interface.
func (h *waitHeap) Pop() any {
	last := len(*h) - 1
	w := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return w
}

// await answers a condition, at once or when it holds. The client has already waited for some time, and the answer comes after
// another wait at the latest. A negative limit declines a promise, because the client has gone.
func (c *Core) await(p *tabletState, commands []request.Command, limit, waited time.Duration, w tablet.Waiter) request.Outcome {
	if len(c.waits.ends) >= maxWaits {
		return request.Busy
	}
	q := &wait{
		tablet: p, commands: commands[:1], claim: claimOf(p.id, &commands[0]), waiter: w,
		since: c.now.Mono - waited, until: c.now.Mono + min(limit, maxWait),
	}
	if limit < 0 {
		c.endPromise(q.claim)
		c.reply(q, 0, request.Done)
		return request.Accepted
	}
	if ready, o := c.check(q); ready > c.promised(q.claim) || o != request.Done {
		c.reply(q, ready, o)
		return request.Accepted
	}
	q.remember()
	for _, k := range q.claim.keys {
		c.waits.queue(k).add(q)
	}
	heap.Push(&c.waits.ends, q)
	return request.Accepted
}

// remember copies the arguments of a condition, which aliased a buffer.
func (q *wait) remember() {
	cmd := q.commands[0]
	args := make([][]byte, len(cmd.Args))
	for i, a := range cmd.Args {
		args[i] = bytes.Clone(a)
	}
	command.HasWaited(args)
	cmd.Args = args
	q.commands = []request.Command{cmd}
}

// check evaluates a condition.
func (c *Core) check(q *wait) (ready int, o request.Outcome) {
	g := q.tablet.group
	if g == nil || !g.Leading() {
		return 0, request.NotLeader
	}
	reply, o := g.Peek(c.now.Mono, q.commands)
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
func (c *Core) answer(q *wait, ready int, o request.Outcome) {
	if q.ended {
		return
	}
	q.ended = true
	heap.Remove(&c.waits.ends, q.index)
	for _, k := range q.claim.keys {
		queue := c.waits.keys[k]
		queue.remove(q)
		c.waits.drop(queue)
	}
	c.reply(q, ready, o)
}

// reply tells a client whether an element is ready, which is then promised to it.
func (c *Core) reply(q *wait, ready int, o request.Outcome) {
	if o != request.Done {
		q.waiter.Ended(o, nil)
		return
	}
	if ready > 0 {
		c.promise(q.tablet, &q.commands[0], q.claim)
	}
	q.waiter.Ended(o, [][]byte{resp.AppendInt(nil, int64(min(ready, 1)))})
}

// changes holds the changes of a tablet in this turn that clients may have to know.
type changes struct {
	cached changedKeys // for clients that have them in a cache
	waited []keyChange // for clients that wait for data
}

// noteChange records a change of a key for which clients may wait, or which they may have in a cache. Several goroutines may
// call it for different tablets, but none of them runs at the same time as another method (tablet.Lanes).
func (c *Core) noteChange(t uint32, change statemachine.Change) {
	p := c.tablet(t)
	if c.caches.used.Load() && p.led {
		p.changes.cached.note(pubsub.ChangedKey{Name: bytes.Clone(change.Key), Origin: change.Write.Origin(t)})
	}
	if len(c.waits.keys) == 0 {
		return
	}
	switch {
	case change.Key == nil:
		c.noteForWaits(p, keyChange{waitKey: waitKey{t, change.Database, ""}, all: true})
	case change.Kind == record.Stream, change.Grown && (change.Kind == record.List || change.Kind == record.SortedSet):
		c.noteForWaits(p, keyChange{waitKey: waitKey{t, change.Database, string(change.Key)}})
	}
}

func (c *Core) noteForWaits(p *tabletState, change keyChange) {
	if _, waited := c.waits.keys[change.waitKey]; waited || change.all {
		p.changes.waited = append(p.changes.waited, change)
	}
}

// takeChanges collects the changes of a tablet.
func (c *Core) takeChanges(p *tabletState) {
	c.caches.take(&p.changes.cached)
	c.waits.changed = append(c.waits.changed, p.changes.waited...)
	p.changes.waited = nil
}

// wakeWaits ends the promises of clients that have tried to take an element in this turn, and tells others of its changes, which
// are now visible.
func (c *Core) wakeWaits() {
	tried, changed := c.waits.tried, c.waits.changed
	c.waits.tried, c.waits.changed = nil, nil
	for _, cl := range tried {
		c.endPromise(cl)
	}
	woken := map[keyChange]bool{}
	for _, change := range changed {
		if woken[change] {
			continue
		}
		woken[change] = true
		if change.all {
			c.wakeDatabase(change.tablet, change.database)
		} else if queue := c.waits.keys[change.waitKey]; queue != nil {
			c.wake(queue)
		}
	}
}

// wakeDatabase looks at all conditions on a database of a tablet.
func (c *Core) wakeDatabase(t uint32, database uint8) {
	c.recheck(func(q *wait) bool { return q.claim.keys[0].tablet == t && q.claim.keys[0].database == database })
}

// recheckWaits ends the conditions on keys that a split has moved to another tablet.
func (c *Core) recheckWaits(p *tabletState) { c.recheck(func(q *wait) bool { return q.tablet == p }) }

// recheck looks at all conditions for which fn returns true.
func (c *Core) recheck(fn func(q *wait) bool) {
	for _, q := range slices.Clone(c.waits.ends) {
		if !fn(q) {
			continue
		}
		if ready, o := c.check(q); ready > c.promised(q.claim) || o != request.Done {
			c.answer(q, ready, o)
		}
	}
}

// wake tells as many clients as there are elements at a key that are not promised yet.
func (c *Core) wake(queue *waitQueue) {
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
			r.ready, r.outcome = c.check(q)
			results[q.claim.text] = r
		}
		switch {
		case r.failed:
		case r.outcome == request.Done && r.ready <= c.promised(q.claim):
			r.failed = true
			if failed++; failed == len(queue.texts) {
				return
			}
		default:
			c.answer(q, r.ready, r.outcome)
		}
	}
}

// tickWaits ends the conditions that have waited long enough, and the promises of clients that have not tried to take an element.
func (c *Core) tickWaits() {
	now := c.now.Mono
	for len(c.waits.ends) > 0 && c.waits.ends[0].until <= now {
		c.answer(c.waits.ends[0], 0, request.Done)
	}
	for len(c.waits.told) > 0 && c.waits.told[0].lookAt <= now {
		queue := c.waits.told[0]
		c.waits.told = c.waits.told[1:]
		queue.lookAt = 0
		if next := queue.expirePromises(now); next < tablet.Never {
			c.waits.lookLater(queue, next)
		}
		c.wake(queue)
		c.waits.drop(queue)
	}
}

// nextWait returns when tickWaits has something to do.
func (c *Core) nextWait() time.Duration {
	next := tablet.Never
	if len(c.waits.ends) > 0 {
		next = c.waits.ends[0].until
	}
	if len(c.waits.told) > 0 {
		next = min(next, c.waits.told[0].lookAt)
	}
	return next
}

// endWaits ends the conditions for which fn returns true, because their client or the leader has gone.
func (c *Core) endWaits(o request.Outcome, fn func(q *wait) bool) {
	for _, q := range slices.Clone(c.waits.ends) {
		if fn(q) {
			c.answer(q, 0, o)
		}
	}
}
