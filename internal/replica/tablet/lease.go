package tablet

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// lease is the read lease of a leader: the time until which no other replica can be elected.
//
// Each request of a leader (append, heartbeat) carries its send time on the leader's monotonic clock. Each response
// returns the latest send time that the replica has received in the current term. A replica that responds has promised
// not to vote for another candidate for Timing.Lease (election.ignoresVote), counted on its own clock from the arrival
// of the request, which is later than the send time. The leader can therefore compute from the responses of a majority
// until when no other leader can be elected, and until then answer reads from its own store. Clocks of different nodes
// are never compared; only their rates must agree, to one part in driftShare.
type lease struct {
	acks      []ack // on the leader: the responses of this term
	revoked   bool  // on the leader: a transfer of leadership has begun in this term
	renew     bool  // on the leader: a majority must confirm the lease, even if no read waits
	renewedAt time.Duration

	heardTerm uint64        // on a follower: the term of the leader's latest request
	heardSent time.Duration // on a follower: the send time of that request, on the leader's clock
}

// ack is the latest request that a replica has responded to, by its send time on this leader's clock.
type ack struct {
	replica uint64
	sent    time.Duration
}

// driftShare bounds the drift between the monotonic clocks of two machines: during a lease they differ by at most one
// part in driftShare. Quartz oscillators and NTP stay below one in a thousand.
const driftShare = 20

// leaseDuration returns the duration of the read lease, from the send time of the request that a majority has answered.
// It is shorter than the time for which these replicas refuse to vote, by the possible clock drift.
func (t *Timing) leaseDuration() time.Duration { return t.Lease - t.Lease/driftShare }

// renewBefore returns how long before its expiry a read renews the lease, so that later reads need not wait.
func (t *Timing) renewBefore() time.Duration { return t.Lease / 3 }

// extensionOf returns Quord's fields for a message of this replica. They include the send time of a request, or the one
// that a response returns.
func (g *Group) extensionOf(now time.Duration, m *pb.Message) extension {
	switch m.GetType() {
	case pb.MsgApp, pb.MsgHeartbeat:
		return extension{sent: now, quiesce: g.quiesce.on && m.GetType() == pb.MsgHeartbeat, compared: g.comparedHead(m.GetType())}
	case pb.MsgAppResp, pb.MsgHeartbeatResp:
		// A replica that has moved on to a later term has promised nothing to the leader of this one.
		if g.lease.heardTerm == g.term && m.GetTerm() == g.term {
			return extension{sent: g.lease.heardSent, compared: g.comparedHead(m.GetType()), readers: m.GetType() == pb.MsgAppResp && g.wantsNotices()}
		}
	}
	return extension{}
}

// heardRequest records a request of a leader, to which this replica has just renewed its promise.
func (l *lease) heardRequest(term uint64, sent time.Duration) {
	if term > l.heardTerm {
		l.heardTerm, l.heardSent = term, sent
	} else if term == l.heardTerm {
		l.heardSent = max(l.heardSent, sent) // requests may arrive out of order
	}
}

// heardResponse records the response of a replica in this term. The promise counts from the send time of the request;
// the arrival time of the response does not tell when it began.
func (l *lease) heardResponse(replica uint64, sent, now time.Duration) {
	if sent == 0 || sent > now {
		return // not a response to a request that this leader sent in this term
	}
	for i := range l.acks {
		if a := &l.acks[i]; a.replica == replica {
			a.sent = max(a.sent, sent)
			return
		}
	}
	if len(l.acks) < maxReplicas {
		l.acks = append(l.acks, ack{replica, sent})
	}
}

// prune drops the responses of removed replicas.
func (l *lease) prune(d *Descriptor) {
	l.acks = slices.DeleteFunc(l.acks, func(a ack) bool {
		_, there := d.Replica(a.replica)
		return !there
	})
}

// reset resets the lease for a new term.
func (l *lease) reset() { l.acks, l.revoked, l.renew, l.renewedAt = l.acks[:0], false, false, 0 }

// Lease returns until when this replica may answer reads from its own store, or 0 if it may not. From renewAt on, reads
// must go through Read, which renews the lease; a tablet without reads therefore has no lease. Only the only voter has
// a lease without an end.
//
// There is no lease while a split is under way. The upper half elects a leader of its own as soon as one replica has
// applied the split, and no promise to this leader prevents that.
//
// The result follows the membership that is applied now, so a membership change may shorten it. A read is linearizable
// if the lease is checked after the read has arrived and before the state is read.
func (g *Group) Lease(now time.Duration) (end, renewAt time.Duration) {
	switch {
	case !g.Serving(), g.Splitting(), g.AwaitsTime():
		return 0, 0
	case g.OnlyVoter():
		return Never, Never
	case g.lease.revoked || g.corruption.stuck:
		return 0, 0
	}
	confirmed := g.confirmedAt(now, Incoming)
	if g.head.descriptor.Joint {
		confirmed = min(confirmed, g.confirmedAt(now, Outgoing))
	}
	if confirmed == 0 {
		return 0, 0
	}
	end = confirmed + g.cfg.Timing.leaseDuration()
	return end, end - g.cfg.Timing.renewBefore()
}

// confirmedAt returns the latest time such that a majority has answered requests sent at that time or later. half
// selects the voters of a joint configuration: Incoming for the new half, Outgoing for the old one.
func (g *Group) confirmedAt(now time.Duration, half Role) time.Duration {
	var sent [maxReplicas]time.Duration
	n := 0
	for i := range g.head.descriptor.Replicas {
		r := &g.head.descriptor.Replicas[i]
		if r.Role != Voter && r.Role != half {
			continue // the promise of a learner cannot prevent an election
		}
		switch {
		case r.ID == g.replica:
			sent[n] = now // a leader votes for no other candidate
		default:
			sent[n] = g.lease.lastAck(r.ID)
		}
		n++
	}
	if n == 0 {
		return 0
	}
	slices.Sort(sent[:n])
	return sent[(n-1)/2]
}

func (l *lease) lastAck(replica uint64) time.Duration {
	for i := range l.acks {
		if l.acks[i].replica == replica {
			return l.acks[i].sent
		}
	}
	return 0
}

// renewLease has a majority confirm the lease, unless it was asked a moment ago.
func (g *Group) renewLease(now time.Duration) {
	if now >= g.lease.renewedAt+g.cfg.Timing.renewBefore() {
		g.lease.renew, g.lease.renewedAt = true, now
		g.touch(now)
	}
}

// revokeLease disables the lease for the rest of the term. The target of a leadership transfer campaigns at once and
// gets votes despite the lease. It may do so at any time, even after the transfer was given up.
func (g *Group) revokeLease() { g.lease.revoked = true }
