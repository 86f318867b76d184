package router

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// One broken link must not make keys unavailable through a node. A node that cannot reach a leader asks the node that
// named the leader to forward the request. The request keeps the origin and sequence number of the asking node, so a
// write that arrives on both ways is executed once. A forwarded request is not forwarded again, which rules out loops.

// maxForwarded bounds the unanswered requests that this node has forwarded for others.
const maxForwarded = 1 << 14

// forwardedRequest is a request that this node forwarded to a leader.
type forwardedRequest struct {
	id     uint64        // request id between this node and the leader
	from   ident.NodeID  // the node that asked for it
	fromID uint64        // request id between the asking node and this one
	to     ident.NodeID  // the leader
	until  time.Duration // when the asking node tries another way
}

// forwardTable holds the forwarded requests.
type forwardTable struct {
	pending map[uint64]*forwardedRequest
	order   []*forwardedRequest // the oldest first; answered ones are removed later
}

// isPending reports whether a forwarded request is still unanswered.
func (f *forwardTable) isPending(r *forwardedRequest) bool { return f.pending[r.id] == r }

// add registers a forwarded request. It returns false if there are maxForwarded already.
func (f *forwardTable) add(r *forwardedRequest) bool {
	if len(f.pending) >= maxForwarded {
		return false
	}
	if f.pending == nil {
		f.pending = map[uint64]*forwardedRequest{}
	}
	if len(f.order) >= 2*maxForwarded {
		f.order = slices.DeleteFunc(f.order, func(r *forwardedRequest) bool { return !f.isPending(r) })
	}
	f.pending[r.id] = r
	f.order = append(f.order, r)
	return true
}

// Redirect handles a node's request for a tablet that this node does not lead. It forwards the request if the node asks
// for that and the leader is connected. Otherwise it refuses the request and names the leader. asker is the node that
// has the request from its client.
func (r *Router) Redirect(from, asker ident.NodeID, m *wire.Request) {
	leader, epoch := r.Leader(m.Tablet)
	unknown := leader.IsZero() || leader == from
	if m.Forward && unknown {
		r.askForLeader(r.routes[m.Tablet], from) // so that the next attempt finds the leader
	}
	if m.Forward && !unknown && leader != r.cfg.Self && r.members.Live(leader) {
		r.forward(from, m, leader)
		return
	}
	if leader == asker {
		leader = ident.NodeID{} // the asking node has just found that it does not lead
	}
	r.out.Add(from, false, &wire.Response{ID: m.ID, Outcome: request.NotLeader, Leader: leader, Epoch: epoch})
}

// forward forwards a request to the leader, or refuses it if there are too many.
func (r *Router) forward(from ident.NodeID, m *wire.Request, leader ident.NodeID) {
	r.nextID++
	f := &forwardedRequest{id: r.nextID, from: from, fromID: m.ID, to: leader, until: r.now + r.attemptTimeout(m.Known.Coordinated, len(m.Commands))}
	if isCondition(m) {
		f.until += MaxWait
	}
	if !r.forwarded.add(f) {
		r.out.Add(from, false, wire.Refusal(m.ID, request.QueueFull))
		return
	}
	// Forward is not set, so the request is not forwarded again.
	r.out.Add(leader, false, &wire.Request{
		ID: f.id, Tablet: m.Tablet, Known: m.Known, Write: m.Write, ForwardedFor: from, Copies: m.Copies, Yields: m.Yields,
		Boot: m.Boot, Number: m.Number, Low: m.Low, Left: m.Left, Commands: m.Commands, First: m.First, Urgent: m.Urgent,
	})
}

// isCondition reports whether the leader may hold back the answer to a request until there is data.
func isCondition(m *wire.Request) (is bool) {
	if m.Write {
		return false
	}
	if commands, _ := statemachine.DecodeCommands(m.Commands); len(commands) > 0 { // the leader refuses damaged ones
		_, _, is = commands[0].Spec.ConditionTimes(commands[0].Args)
	}
	return is
}

// askAgainAfter is the least time between questions for the leader of a tablet, because many requests may need it.
const askAgainAfter = 20 * time.Millisecond

// askForLeader asks the replicas of a tablet, except for one node, for the leader.
func (r *Router) askForLeader(t *route, but ident.NodeID) {
	if r.now < t.askAt {
		return
	}
	t.askAt = r.now + askAgainAfter
	if len(t.replicas) == 0 {
		r.lookUp(t)
	}
	for _, n := range t.replicas {
		if n != but && n != r.cfg.Self && r.members.Live(n) {
			r.out.Add(n, false, &wire.DescriptorRequest{Tablet: t.tablet})
		}
	}
}

// returnResponse returns a leader's response to the node that asked. It reports whether the response belongs to a
// forwarded request.
func (r *Router) returnResponse(from ident.NodeID, m *wire.Response) bool {
	f, ok := r.forwarded.pending[m.ID]
	if !ok || f.to != from {
		return false
	}
	if m.Outcome == request.Accepted {
		f.until = max(f.until, r.now+r.attemptTimeout(true, 0))
	} else {
		delete(r.forwarded.pending, f.id)
	}
	back := *m
	back.ID = f.fromID
	if back.Outcome == request.Done {
		back.Leader = from
	}
	r.out.Add(f.from, false, &back)
	return true
}

// tickForwarded drops forwarded requests after attemptTimeout, when the asking node tries another way. An occupied link
// adds at most the timeout of a request.
func (r *Router) tickForwarded() {
	f := &r.forwarded
	for len(f.order) > 0 {
		first := f.order[0]
		if f.isPending(first) && (r.now <= first.until || r.now <= first.until+r.cfg.Timeout && r.cfg.Links.To(first.to).Occupied) {
			return
		}
		delete(f.pending, first.id)
		f.order = f.order[1:]
	}
}

// dropForwarded ends the forwarded requests that a lost connection interrupts. The asking node must not wait for a
// leader that may be dead.
func (r *Router) dropForwarded(node ident.NodeID) {
	for _, f := range r.forwarded.order {
		if !r.forwarded.isPending(f) || f.to != node && f.from != node {
			continue
		}
		delete(r.forwarded.pending, f.id)
		if f.to == node {
			r.out.Add(f.from, false, &wire.Response{ID: f.fromID, Outcome: request.Unknown})
		}
	}
}
