package router

import (
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
)

// maxNamed is how many times in a row a request goes straight to the leader that a refusing node has named. After that,
// it pauses first.
const maxNamed = 3

// refused handles a refusal after which another attempt makes sense. The attempt was certainly not executed.
func (r *Router) refused(q *pendingRequest, m *wire.Response) {
	q.refusal = m.Outcome
	q.noteRefusal(m)
	if q.quorum && m.Outcome == request.NotLeader {
		q.route.update(m.Leader, m.Epoch, nil)
		r.try(q)
		return
	}
	if m.Outcome == request.Busy {
		q.refusal = request.BusyFor(m.Text)
		r.stepAside(q)
		r.retryLater(q)
		return
	}
	if q.state == local {
		if m.Outcome == request.NoMajority {
			q.refuser = r.cfg.Self
		}
		r.retryLater(q)
		return
	}
	asked, t := q.asked, q.route
	q.refuser = asked
	t.drop(asked)
	if r.tablets.Replica(t.tablet).Leader == asked {
		r.tablets.Unquiesce(t.tablet)
	}
	t.update(m.Leader, m.Epoch, nil)
	if m.Leader.IsZero() && m.Epoch > t.replicasEpoch {
		r.askForReplicas(t, asked)
	}
	if m.Leader.IsZero() || m.Leader == asked || q.named >= maxNamed {
		r.retryLater(q)
		return
	}
	q.named++
	if m.Leader == r.cfg.Self || r.members.Live(m.Leader) || q.forward {
		r.try(q)
		return
	}
	q.forward = true // this node cannot reach the leader, but the refusing node may
	r.send(q, asked)
}

// askForReplicas asks a node for a tablet's descriptor, unless this node has a replica. The ring names only live nodes, so its
// answer cannot show that a tablet has lost its majority.
func (r *Router) askForReplicas(t *route, node ident.NodeID) {
	if r.now >= t.askAt && r.tablets.Replica(t.tablet).Descriptor == nil {
		t.askAt = r.now + askAgainAfter
		r.out.Add(node, false, &wire.DescriptorRequest{Tablet: t.tablet})
	}
}

// withoutLeader reports whether the next attempt asks replicas that need no leader. If they cannot answer, the leader is asked next,
// and then replicas again. Reads at the levels request.Session and request.Stale get here when this node's replica is not recent
// enough. A quorum is, but costs more than the leader, so it answers while there is no leader.
func (r *Router) withoutLeader(q *pendingRequest, replica *Replica) bool {
	if q.quorum || q.req.Write {
		return false
	}
	switch q.req.Level.Kind {
	case request.Quorum:
		return true
	case request.Session, request.Stale:
		leader, _ := q.route.knownLeader(replica)
		if leader.IsZero() && replica.Descriptor == nil {
			r.askForLeader(q.route, ident.NodeID{}) // for the next read
		}
		return leader.IsZero() || !r.members.Live(leader)
	}
	return false
}

// tryQuorum starts an attempt that needs no leader: at this node's replica, or at another one.
func (r *Router) tryQuorum(q *pendingRequest, replica *Replica) {
	if replica.Descriptor != nil {
		q.state = local
		o := r.tablets.ReadQuorum(q.route.tablet, q.req.Level.Replicas, r.attemptHere(q))
		if o != request.Accepted {
			r.attemptFailed(q, wire.Refusal(q.id, o))
		}
		return
	}
	nodes := slices.DeleteFunc(slices.Clone(q.route.replicas), func(n ident.NodeID) bool { return n == r.cfg.Self || !r.members.Live(n) })
	if len(nodes) == 0 {
		r.try(q)
		return
	}
	r.send(q, nodes[int(q.id%uint64(len(nodes)))])
}

// chooseNode returns the node for the next attempt, or zero if the request has to wait. The known leader comes first,
// unless it has just refused. Next comes a node that has forwarded requests to an unreachable leader before. After
// that, likely replicas and all other members take turns, since any hint may be wrong.
func (r *Router) chooseNode(q *pendingRequest, replica *Replica) ident.NodeID {
	t, refuser := q.route, q.refuser
	q.refuser = ident.NodeID{}
	if leader, _ := t.knownLeader(replica); !leader.IsZero() && leader != r.cfg.Self && leader != refuser && r.members.Live(leader) {
		return leader
	}
	if t.forwarder != refuser && !t.forwarder.IsZero() && r.members.Live(t.forwarder) {
		q.forward = true
		return t.forwarder
	}
	q.rotation++
	var list []ident.NodeID
	add := func(nodes []ident.NodeID) {
		earlier := list // nodes has no repetitions, and may hold thousands
		for _, n := range nodes {
			if n != r.cfg.Self && r.members.Live(n) && !slices.Contains(earlier, n) {
				list = append(list, n)
			}
		}
	}
	if replica.Descriptor != nil {
		add(replica.Descriptor.Nodes())
	}
	add(t.replicas)
	if len(list) == 0 {
		r.lookUp(t)
		if first := r.tablets.FirstTarget(t.tablet); q.rotation == 1 && !first.IsZero() && first != r.cfg.Self && r.members.Live(first) {
			return first // it usually leads, so the request need not wait for the ring
		}
		if q.rotation <= 2 {
			return ident.NodeID{} // wait for the ring's answer first
		}
	}
	index, anybody := rotate(q.rotation)
	if len(list) == 0 || anybody {
		add(r.members.Members())
	}
	if len(list) == 0 {
		return ident.NodeID{}
	}
	return list[index%len(list)]
}

// rotate returns which node to ask in the nth attempt without a known leader. Every third attempt goes to any member,
// and the others go to a likely replica. Each kind has its own index, so that no node is left out.
func rotate(n int) (index int, anybody bool) {
	if n%3 == 0 {
		return n / 3, true
	}
	return n - n/3, false
}
