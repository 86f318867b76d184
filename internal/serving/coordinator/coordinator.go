package coordinator

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/notices"
)

const (
	// maxQueue and maxQueueBytes bound the requests that wait or are in the batch.
	maxQueue      = 1 << 16
	maxQueueBytes = 256 << 20
	// retryAfter is the pause before a batch that has failed twice in a row is repeated.
	retryAfter = 5 * time.Millisecond
	// cacheFor is how long the cache outlives the latest commit. After the recovery of a tablet, versions can be used a second time.
	cacheFor = 2 * time.Second
)

// Host is the node of the coordinator.
type Host interface {
	// Room returns the outcome that a write to a tablet led here would get if it needed space.
	Room(t uint32) request.Outcome
	// Submit gives a request to the router.
	Submit(r *request.Request)
	// Draft returns the configuration of a draft, without Source, Slots and Layout.
	Draft() statemachine.DraftConfig
	// Committed publishes the messages of a batch, and returns them if their delivery has to be awaited. failure is the cause of an internal
	// error in a reply, or nil.
	Committed(events statemachine.Events, failure error) *notices.Batch
}

// Coordinator holds the requests for several tablets while this node leads tablet 0.
type Coordinator struct {
	serving.Passive
	host Host
	node *serving.Host
	// timeout is that of this node's requests.
	timeout time.Duration

	// group leads tablet 0 in term; it is nil until the first request of a leadership.
	group  *tablet.Group
	term   uint64
	serial uint64 // of the latest batch

	requests map[requestKey]*pending // those in the queue and in the batch
	queue    []*pending
	bytes    int  // of requests
	crowded  bool // requests have waited long since the latest batch began

	batch       *batch // nil between two batches
	retry       retry
	pausedUntil time.Duration
	cache       cache
	layout      uint64 // version of the layout of the cache
	committedAt time.Duration
	progressAt  time.Duration // the latest commit, answer to a share, or tick during an evaluation
	pace        pace
	dividing    dividing

	ended   []*call // not yet handled
	work    bool
	silence silence
	turns   turns
	stats   Stats
	window  window
}

// retry says how the next batch differs after failures.
type retry struct {
	failures int
	at       time.Duration
	// whole reserves whole tablets, all reserves all of them, and alone takes one command only.
	whole, all, alone bool
	// format is that of a tablet which has not followed a raise yet, or 0.
	format format.Number
}

// pending is a request of a client.
type pending struct {
	id       statemachine.RequestID
	commands []request.Command
	bytes    int
	copies   uint8
	waiter   tablet.Waiter
	since    time.Duration
	deadline time.Duration // that of its tablet.Request
	toldAt   time.Duration // when it has arrived, or was last told of progress
	// problem is an error that replaces the evaluation of the first command, or empty.
	problem string
	moves   bool // it moves keys
	urgent  bool // see request.Request.Urgent
	// divisible is set while the tablets may evaluate it.
	divisible bool
	// ahead is the number of earlier requests of its node in the queue, or -1 if it is urgent; see takeTurns.
	ahead int
}

type requestKey struct {
	node         ident.NodeID
	boot, number uint64
}

func (p *pending) key() requestKey { return requestKey{p.id.Node, p.id.Boot, p.id.Number} }

// New returns a Coordinator without requests. timeout is that of the node's requests.
func New(node *serving.Host, host Host, timeout time.Duration) *Coordinator {
	return &Coordinator{node: node, host: host, timeout: timeout, requests: map[requestKey]*pending{}, turns: turns{holds: map[string]time.Duration{}}}
}

// Take takes a request while g leads tablet 0. If it returns request.Accepted, the waiter receives the outcome. The replies end with one more, see
// txn.AppendPositions. Take copies the commands.
func (c *Coordinator) Take(g *tablet.Group, r *tablet.Request) request.Outcome {
	if !g.Format().Has(format.Transactions) || statemachine.Needs(r.Commands) > g.Format() {
		return request.FormatRising // its sender knows that the format is about to be raised
	}
	c.checkLeadership()
	if c.group == nil {
		c.group, c.term, c.serial = g, g.Term(), g.Term()<<32 // mostly above all serial numbers of earlier terms
	}
	p := &pending{id: r.ID, copies: r.Copies, waiter: r.Waiter, since: c.node.Now, deadline: r.Deadline, urgent: r.Urgent, toldAt: c.node.Now}
	if first := c.requests[p.key()]; first != nil {
		first.waiter = r.Waiter // the earlier attempt has given up
		return request.Accepted
	}
	if !c.node.HasMajority(g) {
		return request.NoMajority
	}
	if len(c.requests) >= maxQueue || c.bytes >= maxQueueBytes {
		return request.QueueFull
	}
	p.moves = movesKeys(r.Commands)
	if p.moves {
		if !c.turns.admit(moves, c.node.Now) {
			return request.KeysMoving
		}
		c.turns.moving++
		c.turns.taken++
	}
	p.commands, p.bytes = request.Clone(r.Commands)
	p.divisible = txn.Divisible(p.commands)
	c.requests[p.key()] = p
	c.enqueue(p)
	c.bytes += p.bytes
	c.work = true
	return request.Accepted
}

// remove forgets a request that is neither in the queue nor in a batch any more.
func (c *Coordinator) remove(p *pending) {
	delete(c.requests, p.key())
	c.bytes -= p.bytes
	if p.moves {
		c.turns.moving--
	}
}

// refuse ends a request that is neither in the queue nor in a batch any more.
func (c *Coordinator) refuse(p *pending, o request.Outcome) {
	c.remove(p)
	p.waiter.Ended(o, nil)
}

// checkLeadership ends all requests if the leadership has ended.
func (c *Coordinator) checkLeadership() {
	g := c.group
	if g == nil || c.node.Replica(0) == g && g.Leading() && g.Term() == c.term {
		return
	}
	if b := c.batch; b != nil && b.phase == committing {
		c.batch = nil // the next leader knows the outcome, and the participants ask it
		for _, p := range b.requests {
			c.refuse(p, request.Unknown)
		}
	} else if b != nil && b.phase == publishing {
		c.batch = nil // it ends after the delivery all the same
	} else if b != nil {
		b.abort()
	}
	queue := c.queue
	c.group, c.queue, c.cache, c.retry = nil, nil, cache{}, retry{}
	for _, p := range queue {
		c.refuse(p, request.NotLeader)
	}
}

// HasWork reports whether Step has something to do now.
func (c *Coordinator) HasWork() bool { return c.work }

// Next returns when Tick has something to do at the latest.
func (c *Coordinator) Next() time.Duration {
	switch {
	case len(c.requests) > 0:
		return c.node.Now
	case len(c.cache.entries) > 0:
		return c.committedAt + cacheFor
	}
	return tablet.Never
}

// Observe is called after each turn of this node's replica of tablet 0.
func (c *Coordinator) Observe() { c.work = c.work || len(c.requests) > 0 }

// Tick is like Step, and also ends what has lasted too long.
func (c *Coordinator) Tick() {
	if c.batch == nil && c.node.Now >= c.committedAt+cacheFor {
		c.cache = cache{}
	}
	c.Observe()
	c.Step()
	if c.batch != nil && c.batch.phase == evaluating {
		c.progressAt = c.node.Now
	}
	c.attendQueue()
	if c.batch != nil {
		c.tellProgress(c.batch.requests)
		c.batch.tick()
	}
}

// Step handles the answers of tablets, and begins the next batch.
func (c *Coordinator) Step() {
	if !c.work {
		return
	}
	c.work = false
	c.handleEnded()
	c.checkLeadership()
	if c.batch != nil || len(c.queue) == 0 || !c.group.Serving() || c.node.Now < max(c.retry.at, c.pausedUntil) {
		return
	}
	if l := c.group.Locks(); l != nil && l.Whole {
		return // the libraries of functions may be about to change
	}
	if c.attendQueue(); len(c.queue) > 0 { // it may have the requests of a batch that has failed
		c.takeTurns()
		c.begin()
	}
}

func (c *Coordinator) pop() *pending {
	p := c.queue[0]
	c.queue[0], c.queue = nil, c.queue[1:]
	return p
}

// requeue puts requests of a batch back in front of the queue.
func (c *Coordinator) requeue(list []*pending) {
	c.queue = slices.Concat(list, c.queue)
	c.work = true
}

// Pause keeps batches from beginning until a time.
func (c *Coordinator) Pause(until time.Duration) {
	c.pausedUntil = until
	c.Observe()
}

// Idle reports whether no batch is under way. Its Finish may be.
func (c *Coordinator) Idle() bool { return c.batch == nil }

// Publishes reports whether a batch that is committed, or whose commit is in the log, has messages that are not delivered yet.
func (c *Coordinator) Publishes() bool {
	b := c.batch
	return b != nil && (b.phase == publishing || b.phase == committing && b.proposeAt == 0 && len(b.events) > 0)
}

// Decide returns the waiter for a read of tablet 0 that asks for the decision about a batch. It corrects the reply while the batch is
// under way, in the same step in which the tablet was read.
func (c *Coordinator) Decide(question []byte, w tablet.Waiter) tablet.Waiter {
	q, _ := txn.DecodeQuestion(question) // the tablet refuses a damaged one
	return &decisionWaiter{w, c, q.Batch}
}

type decisionWaiter struct {
	tablet.Waiter
	coordinator *Coordinator
	batch       txn.ID
}

// Ended implements tablet.Waiter.
func (w *decisionWaiter) Ended(o request.Outcome, replies [][]byte) {
	if b := w.coordinator.batch; o == request.Done && b != nil && b.id == w.batch {
		if n, _, _ := txn.Decision(replies[0]); n == txn.Aborted || b.phase == publishing {
			replies = [][]byte{resp.AppendInt(nil, txn.Pending)}
		}
	}
	w.Waiter.Ended(o, replies)
}

// Footprint returns the size and the limit of the queue and the cache.
func (c *Coordinator) Footprint() []tablet.Usage {
	return []tablet.Usage{
		{Name: "requests at the coordinator", Size: len(c.requests), Limit: maxQueue},
		{Name: "bytes in the cache of the coordinator", Size: c.cache.bytes, Limit: maxCache},
	}
}
