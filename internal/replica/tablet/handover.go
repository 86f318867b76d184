package tablet

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// handover is the transfer of leadership to another replica, on the leader.
//
// During a transfer, the leader refuses writes, so a node that hangs must not prolong it. The leader first sends a
// heartbeat, and takes writes as usual until the other replica has responded. Then it begins the transfer, which it ends
// after a short time if no other replica leads by then. After a failure it pauses before it asks the same replica again.
//
// A transfer first waits for the leader's messages to subscribers (Config.Publishes), at most until their receivers are late.
type handover struct {
	to       uint64        // the replica that is to lead; 0: none
	since    time.Duration // when the leader asked it for a response
	until    time.Duration // when the leader gives up
	begun    bool          // the transfer has begun, and the leader refuses writes
	within   time.Duration // how long the transfer may take
	lookAt   time.Duration // while the transfer waits for messages: when the leader checks them again; otherwise 0
	failures []failure     // also of earlier terms
}

// failure records that a replica has not taken over.
type failure struct {
	replica uint64
	times   int
	until   time.Duration // when it may be asked again
	earlier bool          // it has not failed in this term, so a leader that has to go asks it at once
}

const (
	// answerWithin is how long a leader waits for the response of the replica that is to lead.
	answerWithin = time.Second
	// leadWithin is how long a leader refuses writes for a transfer, or three times the time of that response if that is
	// longer: the other replica may have to receive the last entries before it campaigns.
	leadWithin = 150 * time.Millisecond
	// messagesWithin is how long a transfer waits for messages. A node that has not taken one after a second is late, and has no order.
	messagesWithin = 1200 * time.Millisecond
	// lookEvery is the interval at which a transfer checks the messages for which it waits.
	lookEvery = time.Millisecond
	// firstPause is the pause after the first failure of a replica. It doubles with each further one, up to lastPause.
	firstPause, lastPause = 2 * time.Second, time.Minute
)

// startHandover prepares a transfer of leadership to a replica.
func (g *Group) startHandover(now time.Duration, replica uint64) {
	g.stopHandover()
	h := &g.handover
	h.to, h.since, h.until = replica, now, now+g.cfg.Links.Wait(answerWithin, 2)
	g.touch(now)
	g.recordTime(now)
	g.elect.heartbeatAt = now
}

// stepHandover begins the transfer if the replica that is to lead has responded, and ends it when its time is over.
func (g *Group) stepHandover(now time.Duration) {
	h := &g.handover
	switch {
	case h.to == 0:
	case !h.begun && g.lease.lastAck(h.to) >= h.since:
		g.transferTo(now, h.to)
	case h.lookAt > 0:
		g.transferAfterMessages(now)
	case now >= h.until:
		h.fail(now)
		g.stopHandover()
	}
}

// transferTo tells a replica to campaign as soon as it has the whole log. Until it has won, or the time is over, this
// leader refuses writes.
func (g *Group) transferTo(now time.Duration, replica uint64) {
	h := &g.handover
	took := time.Duration(0)
	if h.to == replica {
		took = now - h.since
	}
	h.to, h.begun, h.within = replica, true, max(g.cfg.Links.Wait(leadWithin, 3), 3*took)
	h.until = now + g.cfg.Links.Wait(messagesWithin, 4)
	g.revokeLease()
	g.touch(now)
	g.proposeAll()
	g.transferAfterMessages(now)
}

// transferAfterMessages lets the library transfer the leadership, unless it is still to wait for messages.
func (g *Group) transferAfterMessages(now time.Duration) {
	h := &g.handover
	if now < h.until && g.cfg.Publishes != nil && g.cfg.Publishes() {
		h.lookAt = now + lookEvery
		return
	}
	h.lookAt, h.until = 0, now+h.within
	g.raft.TransferLeader(h.to)
}

// stopHandover ends the transfer, so that this leader takes writes again. The other replica may still campaign and win.
func (g *Group) stopHandover() {
	if g.handover.begun {
		g.raft.TransferLeader(g.replica) // the library ends a transfer when it is told to transfer to the leader itself
		g.proposals.refused = false
	}
	g.handover.to, g.handover.begun, g.handover.lookAt = 0, false, 0
}

// HandoverAt returns when Tick must be called for a transfer of leadership at the latest.
func (g *Group) HandoverAt() time.Duration {
	if g.handover.to == 0 {
		return Never
	}
	return min(cmp.Or(g.handover.lookAt, g.handover.until), g.elect.heartbeatAt)
}

func (h *handover) fail(now time.Duration) {
	i := slices.IndexFunc(h.failures, func(f failure) bool { return f.replica == h.to })
	if i < 0 {
		if len(h.failures) == maxReplicas {
			h.failures = slices.Delete(h.failures, 0, 1)
		}
		i = len(h.failures)
		h.failures = append(h.failures, failure{replica: h.to})
	}
	f := &h.failures[i]
	f.until = now + min(firstPause<<min(f.times, 10), lastPause)
	f.times, f.earlier = f.times+1, false
}

// reset follows a change of this replica's role. A transfer that has ended the term counts as failed until its replica is known to lead:
// with a slow disk, that one may lose each election that it begins.
func (h *handover) reset(now time.Duration) {
	if h.begun {
		h.fail(now)
	}
	*h = handover{failures: h.failures}
	for i := range h.failures {
		h.failures[i].earlier = true
	}
}

// forgive forgets the failures of a replica, because it leads.
func (h *handover) forgive(leader uint64) {
	h.failures = slices.DeleteFunc(h.failures, func(f failure) bool { return f.replica == leader })
}

// pauses reports whether a replica has failed to take over and must not be asked yet. For an urgent transfer, only this term counts.
func (h *handover) pauses(now time.Duration, replica uint64, urgent bool) bool {
	return slices.ContainsFunc(h.failures, func(f failure) bool { return f.replica == replica && now < f.until && (!urgent || !f.earlier) })
}

// HandOver asks a voter that is able to lead and has caught up to take over. It reports whether there is such a
// voter, or one that may be asked later.
func (g *Group) HandOver(now time.Duration, able func(ident.NodeID) bool) bool {
	voters := g.Succession()
	if _, ok := g.askToLead(now, voters, able); ok {
		return true
	}
	return slices.ContainsFunc(voters, func(r Replica) bool { return r.ID != g.replica && able(r.Node) })
}

// askToLead asks the first of the voters that can take over leadership, and returns it. The voter must be able to lead
// and have caught up. An unready one is the last choice. A transfer in progress is left alone; after a failed one, the next
// voter is asked.
func (g *Group) askToLead(now time.Duration, voters []Replica, able func(ident.NodeID) bool) (Replica, bool) {
	fit := slices.DeleteFunc(slices.Clone(voters), func(r Replica) bool {
		return r.ID == g.replica || !able(r.Node) || !g.caughtUp(r.ID) || g.handover.pauses(now, r.ID, true)
	})
	if len(fit) == 0 {
		return Replica{}, false
	}
	if i := slices.IndexFunc(fit, func(r Replica) bool { return r.ID == g.handover.to }); i >= 0 {
		return fit[i], true
	}
	next := fit[max(slices.IndexFunc(fit, func(r Replica) bool { return !g.unready(r) }), 0)]
	g.startHandover(now, next.ID)
	return next, true
}

// unready reports whether a replica should lead only if this one has to stop leading now.
func (g *Group) unready(r Replica) bool { return g.cfg.Unready != nil && g.cfg.Unready(r.Node) }

// unreadyReason is the reason of a Step that waits for an unready replica.
const unreadyReason = "the next leader builds its search indexes"

// handOverToRemaining transfers leadership to a voter that stays, because this replica is to be removed.
func (g *Group) handOverToRemaining(now time.Duration, voters, surplus []Replica, able func(ident.NodeID) bool) (Step, string, bool) {
	stays := slices.DeleteFunc(slices.Clone(voters), func(r Replica) bool {
		return slices.ContainsFunc(surplus, func(x Replica) bool { return x.ID == r.ID })
	})
	if !slices.ContainsFunc(stays, func(r Replica) bool { return able(r.Node) && !g.unready(r) }) && slices.ContainsFunc(stays, g.unready) {
		return InProgress, unreadyReason, true
	}
	if r, ok := g.askToLead(now, stays, able); ok {
		return HandingOver, "to " + r.Node.Short() + ", because this replica is being removed", true
	}
	return Stuck, "this replica is being removed, and no other one can lead at present", true
}

// handOverToTarget transfers leadership to the first target that can lead, unless this replica is that target. After a transfer that
// failed, this leader has no lease for the rest of its term, and each read has to ask a majority. So another voter leads for a while,
// once all of them are able to.
func (g *Group) handOverToTarget(now time.Duration, targets []ident.NodeID, able func(ident.NodeID) bool) (Step, string) {
	for _, n := range targets {
		if n == g.cfg.Node {
			voters := g.Succession()
			if g.lease.revoked && !slices.ContainsFunc(voters, func(r Replica) bool { return !able(r.Node) }) {
				if r, ok := g.askToLead(now, voters, able); ok {
					return HandingOver, "to " + r.Node.Short() + ", because this leader has no lease"
				}
			}
			return Settled, ""
		}
		r, ok := g.head.descriptor.Find(n)
		if !ok || !able(n) || r.Role != Voter {
			continue
		}
		switch {
		case !g.caughtUp(r.ID) && g.keepsPace(r.ID):
			continue // this replica may never catch up
		case !g.caughtUp(r.ID):
			return CatchingUp, "the replica that should lead is behind"
		case g.handover.pauses(now, r.ID, false):
			return Settled, n.Short() + " has not taken over and is asked again later"
		case g.handover.to != r.ID && g.unready(r):
			return Settled, unreadyReason
		case g.handover.to != r.ID:
			g.startHandover(now, r.ID)
		}
		return HandingOver, "to " + n.Short() + ", which should lead"
	}
	return Settled, ""
}
