package ring

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// health records the observed state of other nodes. It affects timeouts and the choice of hops. Pointers change only
// through the steps of the protocol.
type health struct {
	nodes map[ident.NodeID]condition
}

// condition is the state of one node; the zero value means that no problem is known.
type condition struct {
	rtt        time.Duration // smoothed round trip; 0: not measured
	suspect    bool          // its connection is down
	found      time.Duration // when it was declared dead
	dead       time.Duration // lookups avoid it until then; 0: not dead
	avoidUntil time.Duration // lookups avoid it until then because it did not answer one of them
}

// heard records a message from the node, which clears any suspicion.
func (h *health) heard(node ident.NodeID) {
	c, ok := h.nodes[node]
	if ok && (c.suspect || c.dead != 0 || c.avoidUntil != 0) {
		h.nodes[node] = condition{rtt: c.rtt}
	}
}

func (h *health) change(node ident.NodeID, f func(*condition)) {
	if h.nodes == nil {
		h.nodes = make(map[ident.NodeID]condition)
	}
	c := h.nodes[node]
	f(&c)
	h.nodes[node] = c
}

// measured adds a round trip to the moving average, with TCP's weight of 1/8.
func (h *health) measured(node ident.NodeID, rtt time.Duration) {
	if c, ok := h.nodes[node]; ok && c.rtt != 0 {
		c.rtt += (max(rtt, 1) - c.rtt) / 8
		h.nodes[node] = c
		return
	}
	h.change(node, func(c *condition) { c.rtt = max(rtt, 1) })
}

// usable reports whether lookups should use the node.
func (h *health) usable(node ident.NodeID, now time.Duration) bool {
	if len(h.nodes) == 0 {
		return true
	}
	c := h.nodes[node]
	return !c.suspect && c.dead <= now && c.avoidUntil <= now
}

// lives reports whether the node is believed to be alive: its connection is up, and it has not been declared dead since
// its last message.
func (h *health) lives(node ident.NodeID) bool {
	if len(h.nodes) == 0 {
		return true
	}
	c := h.nodes[node]
	return c.dead == 0 && !c.suspect
}

// prune drops nodes that are neither in the routing table nor contacts, which bounds the map.
func (h *health) prune(known, contacts []ident.NodeID) {
	if len(h.nodes) <= 2*(len(known)+len(contacts))+16 {
		return
	}
	keep := make(map[ident.NodeID]condition, len(known))
	for _, nodes := range [...][]ident.NodeID{known, contacts} {
		for _, node := range nodes {
			if c, ok := h.nodes[node]; ok {
				keep[node] = c
			}
		}
	}
	h.nodes = keep
}

// NodeDown reports that the connection to a node is down. Queries to it then time out sooner, and tokens whose
// successor it holds stabilize at once. Pointers still change only after a missing answer.
func (r *Ring) NodeDown(now time.Duration, node ident.NodeID) {
	r.now = now
	r.endRest()
	r.health.change(node, func(c *condition) { c.suspect = true })
	for _, m := range r.members {
		switch {
		case m.op != idle && m.peer.Node == node:
			m.tries = r.cfg.Attempts
			m.deadline = min(m.deadline, now+r.cfg.SuspectTimeout)
		case m.phase == Member && len(m.list) > 0 && m.list[0].Node == node:
			m.due = now
		}
	}
	r.lookups.expireQueries(node, now)
}

// NodeUp reports that there is a connection to a node. While this node is in no ring, it also restarts join lookups
// that pause or wait for a node that seems to be down, because the connected node may know the ring.
func (r *Ring) NodeUp(now time.Duration, node ident.NodeID) {
	r.now = now
	r.endRest()
	r.health.heard(node)
	for _, l := range r.lookups.flight {
		if l.purpose == forJoin && !r.inRing() && (l.seq == 0 || !r.health.usable(l.hop.Node, now)) {
			l.seq, l.wake = 0, now
		}
	}
}

// timeout returns how long to wait for an answer from the node, and how many times to ask.
func (r *Ring) timeout(node ident.NodeID) (time.Duration, int) {
	if r.health.nodes[node].suspect {
		return r.cfg.SuspectTimeout, 1
	}
	return r.cfg.QueryTimeout, r.cfg.Attempts
}

// declareDead declares a token's node dead after Attempts unanswered queries.
func (r *Ring) declareDead(t Token) {
	if !r.health.nodes[t.Node].isDead(r.now) {
		r.emit(Event{Kind: NodeDead, Peer: t})
		r.dropFingers(t.Node)
	}
	r.health.change(t.Node, func(c *condition) { c.found, c.dead = r.now, r.now+r.cfg.DeadFor })
}

func (c condition) isDead(now time.Duration) bool { return c.dead > now }

// foundDead reports whether the node was declared dead at or after since and has not been heard from again.
func (r *Ring) foundDead(node ident.NodeID, since time.Duration) bool {
	c := r.health.nodes[node]
	return c.dead != 0 && c.found >= since
}
