package pubsub

import (
	"slices"
	"time"
)

// The messages for a node that is out of reach wait at their publisher's node, and die with its process. No notice of the loss can
// come then. So a node assumes the loss if two of its connections have broken together, and only one of the other processes is still
// there. The end of a process alone, as in a failover, disconnects no subscriber.

// together is how far apart the ends of two connections may be if they have the same cause. It is also how long a node has to return
// after the first one has.
const together = 5 * Patience

// outage is what a node knows of the latest time at which it may have been out of reach.
type outage struct {
	// from and until are the times of the latest absence of a process that has returned. until is 0 without one.
	from, until time.Duration
	// deaths holds the absences that have ended with a new process, the latest one of each member.
	deaths []*absence
}

// noteReturn notes the end of an absence. survived is true if the member's process is the same as before.
func (h *Hub) noteReturn(a *absence, survived bool) {
	o := &h.outage
	if survived {
		o.from, o.until = a.since, h.now
	} else {
		o.deaths = append(slices.DeleteFunc(o.deaths, func(d *absence) bool { return d.id == a.id || !h.members[d.id] }), a)
	}
	for _, other := range h.absent {
		o.covers(other)
	}
	for _, d := range o.deaths {
		if o.covers(d) {
			h.reportOrphans(d)
		}
	}
}

// covers reports whether an absence has begun with this outage or an earlier one. The absence remembers that.
func (o *outage) covers(a *absence) bool {
	if a.met && a.reachedAt == 0 && (a.since-o.from).Abs() <= together {
		a.reachedAt = o.until
	}
	return a.reachedAt > 0
}

// awaitReturn takes the process of an absent member for dead if it has not returned with the others.
func (h *Hub) awaitReturn(a *absence) {
	if h.outage.covers(a) && h.now-a.reachedAt >= together {
		h.reportOrphans(a)
	}
}

// reportOrphans tells the caller, once, that the messages of a process for this node are lost.
func (h *Hub) reportOrphans(dead *absence) {
	if !dead.reported {
		dead.reported = true
		h.release(&Arrival{Message: Message{Age: h.now - dead.reachedAt + 1}, From: dead.id, Loss: true, at: h.now})
	}
}
