package ring

import "time"

// In a large cluster, the successors of a node's tokens lie on as many nodes, and their stabilization is most of what an idle node sends.
// So the tokens may rest while nothing changes. They miss no death: the owner reports each broken connection, which ends the rest. A join
// and a leave are announced to the neighbours.

const (
	// restAfter is the number of intervals without a change after which the tokens rest.
	restAfter = 10
	// restFactor is how much longer an interval then is.
	restFactor = 4
)

// AllowRest sets whether the tokens stabilize less often while nothing changes. The owner must then report the loss of every node with
// NodeDown.
func (r *Ring) AllowRest(allowed bool) { r.mayRest = allowed }

// interval returns the present time between two stabilizations of a token.
func (r *Ring) interval() time.Duration {
	if r.mayRest && r.now >= r.changedAt+restAfter*r.cfg.StabilizeEvery {
		return restFactor * r.cfg.StabilizeEvery
	}
	return r.cfg.StabilizeEvery
}

// endRest notes a change of a connection or a pointer.
func (r *Ring) endRest() {
	rested := r.interval() > r.cfg.StabilizeEvery
	r.changedAt = r.now
	if !rested {
		return
	}
	for _, m := range r.members {
		if m.phase == Member {
			m.due = min(m.due, r.nextRound(m))
		}
	}
}
