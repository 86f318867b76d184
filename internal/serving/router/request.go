package router

import (
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
)

const (
	// maxRequest bounds the encoded commands of one request, in bytes. They have to fit into a frame with room to
	// spare.
	maxRequest = 48 << 20
	// attemptTimeout is how long one node may take to answer before another one is asked. It grows by attemptTrips round trips, in
	// which a leader refuses a write that waits for locks. The coordinator needs coordinatedTrips for the batch before and the request's own.
	attemptTimeout                 = time.Second
	attemptTrips, coordinatedTrips = 8, 12
	firstBackoff                   = 5 * time.Millisecond  // the first pause; doubles with each attempt
	lastBackoff                    = 80 * time.Millisecond // the longest pause
)

// state is the state of a request under way. The package comment has a table.
type state uint8

const (
	choosing state = iota
	local
	remote
	waiting
	ended
)

// pendingRequest is one request under way.
type pendingRequest struct {
	router   *Router
	req      *request.Request
	route    *route
	id       uint64 // identifies the request in messages
	number   uint64 // sequence number of a write
	low      uint64 // the least Low of its attempts
	encoded  []byte // the commands, once another node has been asked
	begun    time.Duration
	deadline time.Duration // when the request ends at the latest
	timeouts *timeouts     // those of its kind
	patience time.Duration // how much longer an answer may take
	state    state
	admission
	aside   bool          // it has neither a number nor weight now; see aside.go
	asideAt time.Duration // since when

	// The current attempt, in state remote.
	asked         ident.NodeID
	attempt       int  // counts the attempts at other nodes
	forward       bool // the node has to forward the request to the leader
	quorum        bool // several replicas answer, and not the leader
	askedReplicas bool // this or an earlier attempt has asked replicas that do not lead
	// movingUntil is the earliest timeout of the attempt; see progress.go.
	movingUntil time.Duration

	// The pause, in state waiting.
	since, until time.Duration
	pauses       int // number of pauses so far

	// What earlier attempts have shown.
	maybeExecuted bool            // one of them may have been executed
	refusal       request.Outcome // of the last attempt that was refused, with its reason
	leaderless    bool            // they have found no leader since leaderlessAt; see leaderless.go
	leaderlessAt  time.Duration
	refuser       ident.NodeID // the node that has just refused, so another one is asked next
	named         int          // how many times in a row a leader that a refusal named was asked at once
	rotation      int          // how many nodes were chosen without a known leader
}

// underWay reports whether a node has the request and has not answered.
func (q *pendingRequest) underWay() bool { return q.state == local || q.state == remote }

// yields reports whether the request may end without data (request.Request.Yields). It may not if an earlier attempt may have taken
// some.
func (q *pendingRequest) yields() bool { return q.req.Yields && !q.maybeExecuted }

// encodedSize estimates the size of encoded commands, in bytes.
func encodedSize(commands []request.Command) (n int) {
	for _, cmd := range commands {
		for _, arg := range cmd.Args {
			n += len(arg) + 8
		}
	}
	return n
}

// checkSize returns a failure if the encoded commands are too large for one request.
func checkSize(size int) *request.Failure {
	if size <= maxRequest {
		return nil
	}
	return &request.Failure{Outcome: request.Invalid, Message: fmt.Sprintf(
		"the request has about %d bytes for one tablet; the bound is %d", size, maxRequest)}
}

// try starts an attempt: at this node if it leads the tablet, otherwise at the most likely leader.
func (r *Router) try(q *pendingRequest) {
	q.state, q.forward = choosing, false
	if q.isMergedRead() && q.attempt+q.pauses > 0 {
		r.finish(q, nil, refusedMerge)
		return
	}
	if q.aside && !q.stepBack() {
		r.retryLater(q)
		return
	}
	replica := r.tablets.Replica(q.route.tablet)
	q.quorum = r.withoutLeader(q, &replica)
	if q.quorum {
		q.askedReplicas = true
		r.tryQuorum(q, &replica)
		return
	}
	withoutMajority := q.refuser == r.cfg.Self // this node leads, but another one may have been elected
	if replica.Leading && !withoutMajority {
		q.state = local
		o := r.serveHere(q)
		if o != request.Accepted {
			r.attemptFailed(q, wire.Refusal(q.id, o))
		}
		return
	}
	to := r.chooseNode(q, &replica)
	if to.IsZero() {
		q.noLeader()
		r.retryLater(q)
		return
	}
	q.forward = q.forward || withoutMajority
	r.send(q, to)
}

// serveHere passes the request to this node's replica, which leads.
func (r *Router) serveHere(q *pendingRequest) request.Outcome {
	switch t := q.route.tablet; {
	case q.yields() && r.tablets.MustYield(t, q.req.Commands):
		return request.Yielded
	case q.req.Write:
		return r.tablets.Write(t, r.attemptHere(q))
	default:
		return r.tablets.Read(t, r.attemptHere(q))
	}
}

// attemptHere returns the request as this node's replica takes it.
func (r *Router) attemptHere(q *pendingRequest) tablet.Request {
	return tablet.Request{
		Commands: q.req.Commands, Waiter: q, Known: q.req.Known(), From: r.cfg.Self, ID: r.requestID(q), Copies: q.req.Copies, Deadline: q.deadline,
		First: q.first(), Urgent: q.req.Urgent,
	}
}

// send sends the request to a node.
func (r *Router) send(q *pendingRequest, to ident.NodeID) {
	if q.encoded == nil {
		size := encodedSize(q.req.Commands)
		if f := checkSize(size); f != nil {
			r.finish(q, nil, f)
			return
		}
		q.encoded = statemachine.AppendCommands(make([]byte, 0, size+16), q.req.Commands)
	}
	q.state, q.asked = remote, to
	q.attempt++
	r.sent++
	q.timeouts.attempts.push(timeout{request: q, attempt: q.attempt, at: r.now + r.attemptTimeout(q.req.Coordinated, len(q.encoded)) + q.patience})
	id := r.requestID(q)
	r.out.Add(to, false, &wire.Request{
		ID: q.id, Tablet: q.route.tablet, Known: q.req.Known(), Write: q.req.Write, Forward: q.forward, Copies: q.req.Copies, Yields: q.yields(),
		Boot: id.Boot, Number: id.Number, Low: id.Low, Quorum: q.quorum, Replicas: q.req.Level.Replicas, Left: r.timeLeft(q), Commands: q.encoded,
		First: q.first() && r.tablets.Format().Has(format.DryRuns), Urgent: q.req.Urgent && q.req.Coordinated && r.tablets.Format().Has(format.UrgentRequests),
	})
}

// attemptTimeout returns how long another node may take to answer a request of a size. A write crosses two links, which are
// taken for slow if any node is far. Between near nodes, only an occupied link prolongs an attempt.
func (r *Router) attemptTimeout(coordinated bool, bytes int) time.Duration {
	trips := attemptTrips
	if coordinated {
		trips = coordinatedTrips
	}
	if r.cfg.Links.Longest() < links.Far {
		bytes = 0
	}
	return r.cfg.Links.Wait(attemptTimeout, trips) + 2*links.Crossing(bytes)
}

// mayBeCrossing reports whether a request or its answer may be the long message that occupies the link to the asked node. The answer
// may have any size, so only the deadline or another leader ends that wait.
func (r *Router) mayBeCrossing(q *pendingRequest) bool {
	leader, _ := r.Leader(q.route.tablet)
	replaced := !q.forward && !q.quorum && !leader.IsZero() && leader != q.asked
	return !replaced && r.cfg.Links.To(q.asked).Occupied
}

// requestID identifies a write by its node, process and sequence number, so that the tablet executes it only once.
func (r *Router) requestID(q *pendingRequest) statemachine.RequestID {
	if !q.req.Write {
		return statemachine.RequestID{}
	}
	return statemachine.RequestID{Node: r.cfg.Self, Boot: r.cfg.Boot, Number: q.number, Low: q.route.sequence.low()}
}

// retryLater schedules the next attempt, with exponential backoff.
func (r *Router) retryLater(q *pendingRequest) {
	q.named = 0
	r.retryAfter(q, min(firstBackoff<<min(q.pauses, 6), lastBackoff))
	q.pauses++
}

// retryAfter schedules the next attempt after a fixed pause.
func (r *Router) retryAfter(q *pendingRequest, pause time.Duration) {
	q.since, q.until = r.now, r.now+pause
	if q.state != waiting {
		q.state = waiting
		r.waiting = append(r.waiting, q)
	}
}

// HandleResponse handles a node's response to a request of this node's clients or to a forwarded one.
func (r *Router) HandleResponse(from ident.NodeID, m *wire.Response) {
	if r.returnResponse(from, m) {
		return
	}
	q, ok := r.pending[m.ID]
	if !ok {
		return
	}
	if m.Dry && q.maybeExecuted {
		return // the attempt was given up, and its dry run may have seen the effect of the next one
	}
	if q.state != remote || q.asked != from {
		// The response is late: the request has moved on to another node. It is still valid, because the sequence
		// number is the same. But if this node's own replica has the request, it uses the request's buffers and has to
		// end it.
		if m.Outcome == request.Done && q.state != local && r.members.IsMember(from) {
			r.finishReplies(q, m)
		}
		return
	}
	switch {
	case m.Outcome == request.Accepted:
		q.MovedUp()
		return
	case m.Outcome != request.Done:
		r.attemptFailed(q, m)
		return
	case q.quorum:
		r.finishReplies(q, m)
		return
	}
	leader := from
	q.route.forwarder = ident.NodeID{}
	if !m.Leader.IsZero() {
		leader, q.route.forwarder = m.Leader, from
	}
	q.route.update(leader, m.Epoch, nil)
	r.finishReplies(q, m)
}

// finishReplies ends a request with the replies in a response.
func (r *Router) finishReplies(q *pendingRequest, m *wire.Response) {
	replies, err := statemachine.DecodeReplies(m.Replies)
	if n := len(replies); err != nil || n == 0 || n > len(q.req.Commands)+q.extraReplies() {
		q.maybeExecuted = true
		r.retryLater(q)
		return
	}
	r.lookups.Add(m.Lookups)
	if m.Time > 0 {
		q.route.time, q.route.timeAt = m.Time, r.now
	}
	switch {
	case q.askedReplicas, q.patience > 0, statemachine.IsStep(q.req.Commands): // perhaps not from a leader with a majority
		r.tablets.Seen(q.route.tablet, m.Applied)
	case q.req.Write:
		r.tablets.Acknowledged(q.route.tablet, m.Applied, 0)
	default:
		r.tablets.Acknowledged(q.route.tablet, m.Applied, q.begun)
	}
	r.finish(q, replies, nil)
}

// Ended implements tablet.Waiter, for requests that this node's own replica executes.
func (q *pendingRequest) Ended(o request.Outcome, replies [][]byte) {
	switch {
	case q.state == ended:
	case o == request.Done:
		q.router.finish(q, replies, nil)
	default:
		q.router.attemptFailed(q, wire.Refusal(q.id, o))
	}
}

// attemptFailed handles the outcome of an attempt without replies.
func (r *Router) attemptFailed(q *pendingRequest, m *wire.Response) {
	if m.Outcome == request.Busy {
		r.refusals.Add(request.BusyFor(m.Text))
	}
	if q.isMergedRead() {
		r.finish(q, nil, refusedMerge)
		return
	}
	if m.Outcome == request.Busy && request.BusyFor(m.Text) == request.Overdue {
		r.overdue(q)
		return
	}
	if m.Outcome == request.Busy && q.yields() && len(q.req.Commands) > 1 {
		r.finish(q, nil, refusedMerge)
		return
	}
	if m.Outcome == request.Busy && q.yields() {
		r.finish(q, [][]byte{[]byte(request.NoData)}, nil) // the client has to wait
		return
	}
	if m.Outcome == request.Busy && q.merged && !q.maybeExecuted && request.BusyFor(m.Text) != request.CoordinatorBehind {
		r.finish(q, nil, refusedMerge)
		return
	}
	switch m.Outcome {
	case request.NotLeader, request.Busy, request.NoMajority:
		q.renumber()
		r.refused(q, m)
	case request.Invalid:
		r.deny(q, &request.Failure{Outcome: m.Outcome, Message: m.Text})
	case request.DiskFull, request.OutOfMemory:
		r.deny(q, request.NoRoom(m.Outcome))
	case request.Forgotten:
		r.finish(q, nil, uncertain("its result is no longer known"))
	case request.Moved:
		// No other attempt was executed either, and none will be.
		r.tablets.Moved(q.route.tablet, m.End, m.Layout)
		r.finish(q, nil, &request.Failure{Outcome: m.Outcome, Message: r.tablets.Name(q.route.tablet) + " was split, or the layout of the keys has changed; nothing was applied"})
	default:
		q.maybeExecuted = true
		r.retryLater(q)
	}
}

// deny ends a request that was refused for good. If an earlier attempt to write may have been executed, the outcome is
// uncertain instead.
func (r *Router) deny(q *pendingRequest, f *request.Failure) {
	if q.req.Write && q.maybeExecuted {
		f = uncertain("tried again, it was refused with " + f.Outcome.Word())
	}
	r.finish(q, nil, f)
}

// timedOut ends a request at its deadline, with the most exact outcome known.
func (r *Router) timedOut(q *pendingRequest) {
	after := max(q.deadline-q.begun-q.patience, 0)
	if q.req.Write && (q.maybeExecuted || q.underWay()) {
		r.finish(q, nil, uncertain(fmt.Sprintf("no answer within %v", after.Round(time.Millisecond))))
	} else {
		r.finish(q, nil, r.notApplied(q.route, q.req, q.refusal, after))
	}
}

// notApplied returns the failure of a request that has timed out without being executed. refusal is the outcome of its last attempt.
func (r *Router) notApplied(t *route, req *request.Request, refusal request.Outcome, after time.Duration) *request.Failure {
	f, name := &request.Failure{}, r.tablets.Name(t.tablet)
	after = after.Round(time.Millisecond)
	switch {
	case refusal == request.NoMajority || r.LacksMajority(t.tablet):
		f.Outcome, f.Message = request.NoMajority, fmt.Sprintf(
			"a majority of the replicas of %s is out of reach; nothing was applied within %v. `quord status` names the nodes to start, or how to go on without them", name, after)
	case refusal.Kind() == request.Busy && req.Write && r.delays(req):
		f.Outcome, f.Message = request.Busy, fmt.Sprintf(
			"the keyspace is far beyond its maxmemory, and its keys are being evicted (`quord keyspace list`); nothing was applied within %v", after)
	case refusal.Kind() == request.Busy:
		if req.Coordinated {
			name = "the keys are in several tablets, and their coordinator"
		}
		f.Outcome, f.Message = request.Busy, fmt.Sprintf("%s is busy: %s; nothing was applied within %v", name, refusal.Reason().Text, after)
	default:
		f.Outcome, f.Message = request.NotLeader, fmt.Sprintf("%s has no leader that answers; nothing was applied within %v", name, after)
	}
	return f
}

// uncertain returns the failure of a write that may have been executed.
func uncertain(why string) *request.Failure {
	return &request.Failure{Outcome: request.Unknown, Message: "the write may or may not have been applied: " + why}
}

// finish ends a request, unless it has ended already.
func (r *Router) finish(q *pendingRequest, replies [][]byte, f *request.Failure) {
	if q.state == ended {
		return
	}
	if f == nil && q.req.Coordinated && len(replies) == q.extraReplies() {
		r.notExecuted(q)
		return
	}
	q.state = ended
	delete(r.pending, q.id)
	if q.timeouts == &r.patient {
		r.patients--
	}
	if q.req.Write {
		q.leave()
		q.noteEnd(f)
		if f == nil {
			q.route.backlog.progressAt = r.now
		}
	}
	req := q.req
	if req.Coordinated && f == nil {
		replies = r.takePositions(req, replies)
	}
	req.ByQuorum = q.quorum && f == nil
	q.req, q.encoded = nil, nil // the queues keep q until its timeout, and these may be large
	req.End(replies, f)
}
