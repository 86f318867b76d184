package pubsub

import (
	"slices"
	"time"
)

// The messages for a node that is out of reach wait at their publisher's node, and die with its process. Then nobody is left to tell of
// the loss. So a node concludes it by itself if two of its connections have broken together, and only one of the other processes is still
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
	for _, d := range o.deaths {
		h.reportOrphans(d)
	}
}

// awaitReturn takes the process of an absent member for dead if it has not returned with the others.
func (h *Hub) awaitReturn(a *absence) {
	if h.now-h.outage.until >= together {
		h.reportOrphans(a)
	}
}

// reportOrphans tells the caller of a loss, once, if this node was out of reach when it lost its connection to a process that has ended.
func (h *Hub) reportOrphans(dead *absence) {
	o := &h.outage
	if dead.met && !dead.mourned && o.until > 0 && (dead.since-o.from).Abs() <= together {
		dead.mourned = true
		h.release(&Arrival{Message: Message{Age: h.now - o.until + 1}, From: dead.id, Loss: true, at: h.now})
	}
}
