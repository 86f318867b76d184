package tablet

import (
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/request"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// election decides when this replica campaigns and when it must not vote. The library's own election timer is never
// started: its jitter cannot be seeded, and it counts ticks, whereas a lease counts time.
type election struct {
	started     time.Duration
	lastHeard   time.Duration // when the leader of the current or a later term was last heard
	everHeard   bool
	leaderBusy  time.Duration // when the node of the leader last said that it is busy
	campaignAt  time.Duration // 0: no campaign is scheduled
	campaigns   int           // campaigns since this replica last knew a leader
	heartbeatAt time.Duration // when a leader sends its next heartbeat
	heldAt      time.Duration // when the group last began to wait for a sync, as it does for a vote
	// votedUntil is until when the candidate that got this replica's vote may need to win, and to send its first append.
	votedUntil time.Duration
	// yieldUntil is until when this replica lets the candidate yieldTo, which has a better rank, campaign alone.
	yieldUntil time.Duration
	yieldTo    uint64
	// handedTerm is the latest term for which a leader has asked this replica to succeed it.
	handedTerm uint64
}

func (e *election) start(now time.Duration) { e.started = now }

func (e *election) heardLeader(now time.Duration) {
	e.lastHeard, e.everHeard, e.campaignAt, e.campaigns = now, true, 0, 0
}

// maxDoublings bounds the exponential backoff between campaigns: at most 16 leases, and as much again as jitter.
const maxDoublings = 4

// timeout returns how long this replica waits for an election to end before it campaigns again. The time doubles
// with each campaign: on a busy machine or a slow network, responses may take longer than a lease, and a candidate
// that restarts earlier never receives them. Part of it is random, so that two candidates do not stay in step.
func (e *election) timeout(g *Group) time.Duration {
	t := &g.cfg.Timing
	doublings := min(max(e.campaigns-1, 0), maxDoublings)
	d := g.cfg.Links.Wait(t.Lease<<doublings, 3) // for the pre-votes, the votes and the first append
	if doublings == 0 {
		return d + g.jitter(t.Stagger)
	}
	return d + g.jitter(d)
}

// yield postpones this replica's campaign in favour of a replica that asks for a pre-vote, if that one has a better
// rank and a log that can win. Otherwise both could become candidates at the same time and split the vote.
func (e *election) yield(g *Group, now time.Duration, m *pb.Message) {
	last, err := g.log.Term(g.log.last)
	if err != nil || m.GetLogTerm() < last || m.GetLogTerm() == last && m.GetIndex() < g.log.last {
		return
	}
	for _, r := range g.Succession() {
		switch r.ID {
		case g.replica:
			return
		case m.GetFrom():
			e.yieldUntil, e.yieldTo = now+e.timeout(g), r.ID
			if e.campaignAt != 0 {
				e.campaignAt = max(e.campaignAt, e.yieldUntil)
			}
			return
		}
	}
}

// Succession returns the voters in the order in which they campaign: those in a leader zone first.
func (g *Group) Succession() []Replica {
	voters := g.head.descriptor.Voters()
	if preferred := g.cfg.Preferred; preferred != nil && slices.ContainsFunc(voters, func(r Replica) bool { return preferred(r.Node) }) {
		voters = slices.Clone(voters)
		slices.SortStableFunc(voters, func(a, b Replica) int { return int(b2u(preferred(b.Node))) - int(b2u(preferred(a.Node))) })
	}
	return voters
}

// ignoresVote reports whether this replica must ignore a request for a vote. It must while a lease may depend on it:
// for one lease after the last message from a leader, and for one lease after its own start, because it may have heard
// a leader before. A transfer of leadership is exempt, because the leader asked for it.
//
// Two more rules protect a live leader from candidates that have only lost their own connection to it. A leader
// grants no votes, and a replica that still hears from its leader grants no pre-votes.
func (e *election) ignoresVote(g *Group, now time.Duration, m *pb.Message) bool {
	if string(m.GetContext()) == campaignTransfer {
		return false
	}
	if g.leading {
		return true
	}
	lease := g.cfg.Timing.Lease
	if m.GetType() == pb.MsgPreVote && g.leader != 0 && g.leader != m.GetFrom() &&
		(g.quiesce.on || now < max(e.lastHeard, g.quiesce.wokeAt)+g.cfg.Timing.Heartbeat+lease) {
		return true
	}
	return e.everHeard && now < e.lastHeard+lease || now < e.started+lease
}

// campaignTransfer is the library's mark on the campaign of a replica that the leader asked to take over.
const campaignTransfer = "CampaignTransfer"

// Tick performs the time-driven work of the group, such as a leader's heartbeat or a follower's campaign, and returns
// when it must be called next. live reports whether a node is alive; rank is this replica's position in the order of
// succession among the replicas on live nodes.
func (g *Group) Tick(now time.Duration, rank int, live func(ident.NodeID) bool) (next time.Duration) {
	e, t := &g.elect, &g.cfg.Timing
	g.plan.checkpoint.prepare(&g.cfg, &g.head.descriptor, g.head.state.Sizes.Bytes.Total(), now)
	if g.leading {
		if g.quiesce.on {
			return Never
		}
		if now >= e.heartbeatAt {
			g.quiesce.announcing, g.quiesce.active = g.canQuiesce(live), false
			g.planComparison(g.quiesce.announcing)
			g.earlier.note(g, now)
			g.pace.note(g, now)
			g.raft.Tick()
			if !g.raft.HasReady() {
				g.maybeQuiesce() // no other replica needs a heartbeat
			}
			g.endTransition(now)
			if g.isOutgoing() && g.Serving() {
				g.HandOver(now, live)
			}
			e.heartbeatAt = now + t.Heartbeat
		}
		g.stepHandover(now)
		return min(e.heartbeatAt, g.HandoverAt())
	}
	if !g.canCampaign() {
		// A replica without a vote cannot campaign, but it must forget a silent leader: that leader may have removed
		// it.
		if g.leader != 0 && !g.quiesce.on && now >= max(g.silentSince(), e.started)+g.silence() {
			g.forgetLeader()
		}
		return now + g.silence()
	}
	if e.campaignAt == 0 {
		alone := len(g.head.descriptor.Voters()) == 1
		switch {
		case alone && !g.head.descriptor.Joint:
			e.campaignAt = now
		case g.leader == 0:
			e.schedule(g, now, rank)
		case g.quiesce.on:
			return Never
		case now >= g.silentSince()+g.silence():
			g.forgetLeader()
			e.schedule(g, now, rank)
		default:
			return g.silentSince() + g.silence()
		}
	}
	if now < e.campaignAt {
		return e.campaignAt
	}
	// A vote counts only after its sync, also a candidate's own, and a new campaign would make it worthless. The other votes may wait for
	// a sync that is under way and then for their own, so they get twice the time that this one has taken.
	if g.work.held && g.log.hard.Vote != 0 {
		e.votedUntil = now + g.cfg.Links.Wait(t.Stagger+min(2*(now-e.heldAt), t.Lease<<maxDoublings), 2)
	}
	if now < e.votedUntil || refusesToLead(g) {
		return now + t.Stagger
	}
	e.campaignAt = 0
	if err := g.raft.Campaign(); err == nil {
		// Schedule the next attempt in case no candidate wins. Replicas further down the line of succession wait
		// longer.
		e.campaigns++
		e.campaignAt = now + e.timeout(g) + time.Duration(rank)*g.stagger()
	}
	return max(e.campaignAt, now+t.Stagger)
}

// schedule sets the time of the next campaign. It is not before the end of any lease that may depend on this replica.
func (e *election) schedule(g *Group, now time.Duration, rank int) {
	at := max(now, e.started+g.cfg.Timing.Lease, e.votedUntil)
	if e.everHeard {
		at = max(at, e.lastHeard+g.cfg.Timing.Lease)
	}
	e.campaignAt = at + time.Duration(rank)*g.stagger() + g.jitter(g.cfg.Timing.Stagger/2)
}

func (g *Group) jitter(d time.Duration) time.Duration {
	return time.Duration(g.cfg.Random.Int64N(int64(d)))
}

// NodeLost handles the loss of the connection to a node, or the node's restart. If the node led this group, or this
// replica had yielded to its campaign, NodeLost schedules a campaign and returns true.
func (g *Group) NodeLost(now time.Duration, node ident.NodeID, rank int) bool {
	if e := &g.elect; now < e.yieldUntil && e.campaignAt != 0 {
		if n, ok := g.node(e.yieldTo); ok && n == node {
			e.yieldUntil = 0
			e.schedule(g, now, rank)
			return true
		}
	}
	// The library may already know of a newer leader than the last turn did.
	if l, ok := g.node(g.raft.BasicStatus().Lead); !ok || l != node || g.leading {
		return false
	}
	g.quiesce = quiescence{}
	g.forgetLeader()
	if g.canCampaign() {
		g.elect.schedule(g, now, rank)
	}
	return true
}

// NodeBack handles a new connection to a node, and reports whether that matters to this group. A leader sends a
// heartbeat. A quiescent follower asks its leader for one, because it may have been removed in the meantime. A
// candidate tries again soon, because it may now get the votes that it lacked.
func (g *Group) NodeBack(now time.Duration, node ident.NodeID, rank int) bool {
	if _, ok := g.head.descriptor.Find(node); !ok {
		return false
	}
	switch e := &g.elect; {
	case g.leading || g.quiesce.on:
		g.Unquiesce(now)
	case e.campaigns > 0:
		due := e.campaignAt
		e.campaigns = 0
		e.schedule(g, now, rank)
		e.campaignAt = min(e.campaignAt, due)
	default:
		return false
	}
	return true
}

func (g *Group) forgetLeader() {
	if err := g.raft.ForgetLeader(); err == nil {
		g.leader, g.forgotLeader = 0, true
	}
}

// canCampaign reports whether this replica may campaign. An outgoing voter must be able to: it may be the only one with
// the latest entries. It hands leadership over afterwards.
func (g *Group) canCampaign() bool {
	r, ok := g.head.descriptor.Replica(g.replica)
	return ok && r.Role.Votes()
}

// updateLeadership updates term and leadership from a raft.Ready.
func (g *Group) updateLeadership(now time.Duration, rd *raft.Ready) {
	if hs := rd.HardState; hs != nil && hs.GetTerm() > g.term {
		if g.leading {
			g.dropProposals()
			g.Abandon() // even if it leads again, its earlier proposals may be lost
		}
		g.lease.reset()
		g.term = hs.GetTerm()
		if hs.GetVote() != 0 && hs.GetVote() != g.replica {
			g.elect.votedUntil = now + g.cfg.Links.Wait(0, 2)
		}
		if hs.GetVote() != 0 && g.elect.campaignAt != 0 {
			// Gives the candidate that got its vote time to win.
			g.elect.campaignAt = max(g.elect.campaignAt, now+g.elect.timeout(g))
		}
	}
	soft := rd.SoftState
	if soft == nil && g.forgotLeader {
		// The library was told to forget its leader and has heard from it again since, so it reports no change.
		soft = &raft.SoftState{Lead: g.raft.BasicStatus().Lead, RaftState: raft.StateFollower}
	}
	g.forgotLeader = false
	if soft == nil {
		return
	}
	g.leader, g.quiesce = soft.Lead, quiescence{}
	leading := soft.RaftState == raft.StateLeader
	if leading != g.leading {
		g.handover.reset(now)
		g.pace = pace{begun: now, commit: g.log.hard.Commit}
		g.ForgetExpiries()
	}
	g.handover.forgive(g.leader)
	switch {
	case leading && !g.leading:
		g.compare, g.earlier = comparison{}, earlierCommit{g.log.hard.Commit, g.log.hard.Commit, now}
		g.clock.lead(g.head.state.Time, now)
		g.elect.campaignAt, g.elect.campaigns = 0, 0
		g.elect.heartbeatAt = now + g.cfg.Timing.Heartbeat
	case !leading && g.leading:
		g.leading, g.retention.rounds = false, nil
		g.dropProposals()
		g.Abandon()
		g.elect.heardLeader(now) // the new leader will send its first message soon
	case !leading:
		g.reads.abandon() // the entries for which they wait may be replaced
	}
	g.leading = leading
}

// Abandon ends all waiting writes and reads with request.Unknown.
func (g *Group) Abandon() {
	for _, k := range slices.SortedFunc(maps.Keys(g.waiting), waitKey.compare) { // in a deterministic order
		w := g.waiting[k]
		delete(g.waiting, k)
		w.Ended(request.Unknown, nil)
	}
	g.reads.abandon()
	g.endLockedReads(request.Unknown)
}
