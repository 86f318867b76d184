package router

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
)

// Members is the router's view of the cluster.
type Members interface {
	// Live reports whether a node is connected. This node always is.
	Live(id ident.NodeID) bool
	// IsMember reports whether the registry lists a node.
	IsMember(id ident.NodeID) bool
	// Members returns all members.
	Members() []ident.NodeID
}

// Tablets is the router's view of this node's tablets.
type Tablets interface {
	// Replica returns the state of this node's replica of a tablet.
	Replica(tablet uint32) Replica
	// Held tells the keys of a tablet whose writes would wait for a transaction across tablets. It is nil if this node knows none.
	Held(tablet uint32) KeyFilter
	// Format returns the format of the cluster.
	Format() format.Number
	// Read and Write pass a request to this node's replica. If they return request.Accepted, the waiter receives the outcome, possibly
	// before they return. Otherwise the commands were not executed.
	Read(t uint32, r tablet.Request) request.Outcome
	Write(t uint32, r tablet.Request) request.Outcome
	// MustYield reports whether the data that commands wait for is for clients that have waited longer. A request that yields then
	// ends with request.NoData.
	MustYield(tablet uint32, commands []request.Command) bool
	// ReadQuorum is like Read for reads that several replicas answer (request.Quorum); 0 stands for a majority. It needs a replica on
	// this node. After request.NotLeader, the leader has to answer.
	ReadQuorum(t uint32, replicas uint8, r tablet.Request) request.Outcome
	// Unquiesce wakes this node's replica, because the leader that it knows does not lead.
	Unquiesce(tablet uint32)
	// Moved reports that a tablet was split, or has a newer layout. end is the slot after its last one. It is 0 if this node
	// knows the change already.
	Moved(tablet uint32, end uint16, layout *slot.Layout)
	// Acknowledged reports that the leader's replica of a tablet, which has answered a request of this node's clients, had
	// applied the log up to an index. begun is when the request began, or 0 if it was a write.
	Acknowledged(tablet uint32, applied uint64, begun time.Duration)
	// Seen is like Acknowledged for the answer of replicas that do not lead.
	Seen(tablet uint32, applied uint64)
	// Prepared is like Seen for a tablet that a request to the coordinator has used. It appends the tablets that have its slots now to used.
	Prepared(used []uint32, p txn.Position) []uint32
	// LookUp asks the ring for the replicas of a tablet. If it returns true, Router.LookedUp receives the answer,
	// possibly before LookUp returns.
	LookUp(tablet uint32) bool
	// FirstTarget returns the node that should lead a tablet according to the placement, or zero if that is not known yet.
	FirstTarget(tablet uint32) ident.NodeID
	// Name returns the name of a tablet in messages.
	Name(tablet uint32) string
}

// Replica is the state of this node's replica of a tablet. It is zero if there is none, or none with a state.
type Replica struct {
	Leading    bool
	Leader     ident.NodeID // zero if the replica knows none
	Descriptor *tablet.Descriptor
}

// Config configures a router.
type Config struct {
	Self ident.NodeID
	// Boot identifies this process among those of the node.
	Boot uint64
	// Timeout is how long a request is repeated before it fails.
	Timeout time.Duration
	// Delays reports whether leaders refuse a write until they have evicted keys of its keyspace. It may be nil.
	Delays func([]request.Command) bool
	// Links makes attempts wait longer for far nodes and for long messages. It may be nil.
	Links *links.Table
}

// MaxPending bounds the requests of this node's clients that are under way.
const MaxPending = 1 << 17

// MaxWait is the longest time for which the leader of a tablet may hold back the answer to a condition (command.Blocking).
const MaxWait = 10 * time.Second

// Router holds the requests under way. The package comment describes it.
type Router struct {
	cfg     Config
	members Members
	tablets Tablets
	out     *wire.Outbox
	now     time.Duration

	routes    map[uint32]*route          // by tablet
	nextID    uint64                     // the last request id
	pending   map[uint64]*pendingRequest // by request id
	waiting   []*pendingRequest          // the requests in state waiting
	timeouts  timeouts                   // of all requests but conditions
	patient   timeouts                   // of conditions, which may take MaxWait longer
	patients  int                        // number of conditions in pending
	lookups   wire.Lookups               // that other nodes have done for the requests of this one
	sent      uint64                     // attempts at other nodes
	refusals  request.Refusals
	forwarded forwardTable

	backlogged  []*route // those with waiting writes
	queued      int      // number of these writes
	spareMerged []*merged

	gathers   bool     // Together is running
	gathering []*route // those with gathered reads
}

// bootShift is the number of bits for the request ids of one process.
const bootShift = 40

// New returns a router without tablets. The request ids depend on the boot: a leader may answer a request of this
// node's earlier process late, and that response must not match a new request.
func New(cfg Config, members Members, tablets Tablets, out *wire.Outbox) *Router {
	return &Router{
		cfg: cfg, members: members, tablets: tablets, out: out,
		routes: map[uint32]*route{}, nextID: cfg.Boot << bootShift, pending: map[uint64]*pendingRequest{},
	}
}

// Add adds a tablet. All other methods take only tablets that were added.
func (r *Router) Add(t uint32) { r.routes[t] = &route{tablet: t} }

// Split adds a tablet that was part of another one until a split. The writes to it continue the numbers of the other one,
// because the tablet remembers the results of writes from before the split. Probably the nodes are the same.
func (r *Router) Split(from, t uint32) {
	old := r.routes[from]
	r.routes[t] = &route{tablet: t, leader: old.leader, replicas: old.replicas, time: old.time, timeAt: old.timeAt, sequence: writeSequence{next: old.sequence.next}}
	r.routes[t].givenUp = old.givenUp
}

// At sets the time of the events that follow.
func (r *Router) At(now time.Duration) { r.now = now }

// Submit starts a request of a client, or ends it with an error if a limit is reached.
func (r *Router) Submit(req *request.Request) {
	if !r.gather(req) {
		r.submit(req, admission{})
	}
}

var tooMany = &request.Failure{Outcome: request.Busy, Message: fmt.Sprintf("this node has %d requests under way, its bound", MaxPending)}

func (r *Router) submit(req *request.Request, admitted admission) {
	t := r.routes[req.Tablet]
	var refusal *request.Failure
	step := statemachine.IsStep(req.Commands)
	switch {
	case step && len(r.pending) < MaxPending+maxSteps: // the requests of clients wait for it
	case len(r.pending) >= MaxPending:
		refusal = tooMany
	case req.Write && len(t.sequence.inFlight) >= maxInFlight:
		refusal = &request.Failure{Outcome: request.Busy, Message: fmt.Sprintf("this node has %d writes to one tablet under way, its bound", maxInFlight)}
	case req.Deadline > 0 && r.now >= req.Deadline:
		refusal = &request.Failure{Outcome: request.Busy, Message: "earlier requests of the client have used up its time; nothing was applied"}
	case req.Write:
		refusal = checkSize(encodedSize(req.Commands))
	}
	if refusal != nil {
		req.End(nil, refusal)
		return
	}
	r.nextID++
	q := &pendingRequest{router: r, req: req, route: t, id: r.nextID, timeouts: &r.timeouts, begun: r.now, admission: admitted}
	t.backlog.bytes += admitted.weight
	if _, _, ok := req.Commands[0].Spec.ConditionTimes(req.Commands[0].Args); ok {
		q.timeouts, q.patience = &r.patient, MaxWait
		r.patients++
	}
	if latest := r.now + r.cfg.Timeout + q.patience; req.Deadline == 0 || req.Deadline > latest {
		req.Deadline = latest
	}
	q.deadline = req.Deadline
	if req.Write && step {
		q.number = unsequenced | q.id
	} else if req.Write {
		q.takeNumber()
	}
	r.pending[q.id] = q
	q.timeouts.deadlines.push(timeout{request: q, at: q.deadline})
	r.try(q)
}

// Tick ends requests that have reached their deadline, gives up slow attempts, and starts the next ones.
func (r *Router) Tick() {
	r.endQueued(r.expired)
	for _, t := range []*timeouts{&r.timeouts, &r.patient} {
		t.deadlines.compact(len(r.pending))
		t.attempts.compact(len(r.pending))
		r.expire(t)
		for w, ok := t.attempts.due(r.now); ok; w, ok = t.attempts.due(r.now) {
			switch q := w.request; {
			case q.state != remote || q.attempt != w.attempt:
			case r.now < q.movingUntil:
				w.at = q.movingUntil
				t.attempts.push(w)
			case r.mayBeCrossing(q):
				w.at = r.now + r.attemptTimeout(q.req.Coordinated, 0)
				t.attempts.push(w)
			default:
				q.maybeExecuted, q.leaderless = true, false
				q.route.drop(q.asked)
				r.retryLater(q)
			}
		}
	}
	r.giveUpQueued()
	r.endWaits()
	r.tickForwarded()
}

// Expire is the part of Tick that ends requests at their deadline. It starts no attempts.
func (r *Router) Expire() {
	r.expire(&r.timeouts)
	r.expire(&r.patient)
	r.endQueued(r.expired)
}

func (r *Router) expire(t *timeouts) {
	for w, ok := t.deadlines.due(r.now); ok; w, ok = t.deadlines.due(r.now) {
		r.timedOut(w.request)
	}
}

// endWaits starts the next attempt of the requests whose pause is over or whose tablet has a new leader.
func (r *Router) endWaits() {
	all := r.waiting
	r.waiting = nil
	for _, q := range all {
		switch {
		case q.state == ended:
		case q.givesUp():
			r.finish(q, nil, request.NoLeader)
		case q.until > r.now && q.route.leaderChangedAt <= q.since:
			r.waiting = append(r.waiting, q)
		default:
			r.try(q)
		}
	}
}

// NodeDown handles the end of the connection to a node. The requests that it had are tried elsewhere.
func (r *Router) NodeDown(node ident.NodeID) {
	var asked []*pendingRequest
	for _, q := range r.pending {
		if q.state == remote && q.asked == node {
			asked = append(asked, q)
		}
	}
	slices.SortFunc(asked, func(a, b *pendingRequest) int { return cmp.Compare(a.id, b.id) })
	for _, q := range asked {
		q.maybeExecuted = true
		r.retryAfter(q, firstBackoff)
	}
	for _, t := range r.routes {
		t.drop(node)
	}
	r.dropForwarded(node)
}

// Stop ends all requests, with the given failure if they have certainly not been executed.
func (r *Router) Stop(f *request.Failure) {
	for _, id := range slices.Sorted(maps.Keys(r.pending)) { // in a fixed order, for reproducible simulations
		q := r.pending[id]
		if q.req.Write && (q.maybeExecuted || q.underWay()) {
			r.finish(q, nil, uncertain("the node that took it is stopping"))
		} else {
			r.finish(q, nil, f)
		}
	}
	r.endQueued(func(*route, *queuedWrite) *request.Failure { return f })
}

// Lookups returns the keys that other nodes have looked up for the requests of this one.
func (r *Router) Lookups() wire.Lookups { return r.lookups }

// Refusals returns how many attempts were refused as busy, by this node or another.
func (r *Router) Refusals() request.Refusals { return r.refusals }

// Sent returns how often a request was sent to another node.
func (r *Router) Sent() uint64 { return r.sent }

// Pending returns the number of requests of this node's clients that are under way.
func (r *Router) Pending() int { return len(r.pending) + r.queued }

// Idle reports whether Tick has nothing to do until the next event or the time Next.
func (r *Router) Idle() bool {
	return r.Pending() == r.patients && len(r.waiting) == 0 && len(r.forwarded.order) == 0
}

// Next returns the next timeout of a condition.
func (r *Router) Next() time.Duration {
	return min(r.patient.deadlines.next(), r.patient.attempts.next())
}

// Footprint returns the size and limit of each queue and map. It visits everything, so it is meant for tests.
func (r *Router) Footprint() []tablet.Usage {
	largest, writes := 0, 0
	for _, q := range r.pending {
		largest = max(largest, len(q.encoded))
	}
	for _, t := range r.routes {
		writes = max(writes, len(t.sequence.inFlight))
	}
	return []tablet.Usage{
		{Name: "requests under way", Size: r.Pending(), Limit: MaxPending + maxSteps},
		{Name: "bytes of one request under way", Size: largest, Limit: maxRequest},
		{Name: "writes to one tablet under way", Size: writes, Limit: maxInFlight},
		{Name: "forwarded requests of other nodes", Size: len(r.forwarded.pending), Limit: maxForwarded},
		{Name: "forwarded requests in order of time", Size: len(r.forwarded.order), Limit: 2 * maxForwarded},
	}
}
