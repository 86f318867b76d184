package tablet

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/storage/kv"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// caughtUp is how many entries a replica may lack when it is to lead, or when it is promoted without having kept pace.
const caughtUp = 64

// almostCaughtUp is how many entries a voter may lack when others leave that the tablet has used until then. A slower node always lacks
// some while clients write.
const almostCaughtUp = 1024

// changeTimeout is how long the leader waits for a proposed membership change before it proposes a new one.
const changeTimeout = 2 * time.Second

// plan holds the latest steps of a leader to change the membership.
type plan struct {
	epoch         uint64 // of the last proposed descriptor, and the time of the proposal
	at            time.Duration
	transitionEnd kv.Position // position at which the next step out of a transition was last proposed
	checkpoint    checkpointWait
}

// Step is what the leader does next to move the replicas to their target nodes.
type Step uint8

// The steps.
const (
	// Settled: the replicas are on their target nodes, and the first live target leads.
	Settled Step = iota
	// InProgress: an earlier step has not ended yet.
	InProgress
	// AddingLearners: new learners were proposed.
	AddingLearners
	// CatchingUp: learners receive a snapshot or the log.
	CatchingUp
	// ChangingVoters: a joint configuration that changes the voters was proposed.
	ChangingVoters
	// HandingOver: leadership is being transferred.
	HandingOver
	// Waiting: the node's limit of concurrent transfers prevents new replicas.
	Waiting
	// Stuck: the targets cannot be reached at present; Plan returns the reason.
	Stuck
)

// String returns the step in readable form.
func (s Step) String() string {
	return [...]string{"settled", "underway", "adding learners", "catching up", "changing voters", "handing over", "waiting", "stuck"}[s]
}

// Copies reports whether this step transfers data to new replicas and so counts against the node's limit of
// transfers. A tablet that waits for the limit must not count, or waiting tablets could use it up and block each
// other for ever.
func (s Step) Copies() bool { return s == AddingLearners || s == CatchingUp }

// Continues reports whether another step can follow as soon as this one has ended.
func (s Step) Continues() bool { return s != Settled && s != Waiting && s != Stuck }

// Plan takes the next step towards the targets, if this replica leads and no other step is in progress, and returns
// it with an explanation. live reports whether a node is connected, able whether it may also lead and get new replicas, because
// it has disk space. add is the number of learners that the node's limit of transfers admits now.
//
// A new replica is a learner until it has caught up or keeps pace. A joint change removes at most as many voters as it adds. A
// group does not stay at two voters if three targets are live: two learners catch up and become voters together. A
// leader that is to be removed hands leadership over first. Nothing changes while a majority of the current or the
// future voters is unreachable: such a proposal would be decided later, when it may be wrong. While a voter is
// unreachable and stays, no living voter is removed, except those on the leaving nodes.
func (g *Group) Plan(now time.Duration, targets []ident.NodeID, live, able func(ident.NodeID) bool, add int, leaving ...ident.NodeID) (Step, string) {
	d := &g.head.descriptor
	if !g.Serving() || len(targets) == 0 {
		return InProgress, "the leader is new, and not ready yet"
	}
	if d.Joint {
		return InProgress, "a change of the replicas is being completed"
	}
	if d.HasFormer() {
		return InProgress, "removed replicas are being deleted"
	}
	if g.plan.epoch > d.Epoch && now < g.plan.at+g.cfg.Links.Wait(changeTimeout, 2) {
		return InProgress, "a change of the replicas is proposed"
	}
	g.plan.epoch, g.plan.at = 0, now // the last proposal was applied, or has timed out
	if !d.Majority(func(r Replica) bool { return live(r.Node) }) {
		return Stuck, "a majority of the replicas is out of reach"
	}
	if g.corruption.err != nil {
		if step, why, ok := g.planCorrupt(now); ok {
			return step, why
		}
	}
	wanted := func(n ident.NodeID) bool { return slices.Contains(targets, n) }
	var voters, ready, behind, surplus []Replica
	for _, r := range d.Replicas {
		switch {
		case r.Role == Learner && !wanted(r.Node):
			return g.change(func(next *Descriptor) { next.drop(r.ID) }, "drop learner "+r.Node.Short())
		case r.Role == Learner && (g.caughtUp(r.ID) || live(r.Node) && g.keepsPace(r.ID)):
			ready = append(ready, r)
		case r.Role == Learner:
			behind = append(behind, r)
		default:
			voters = append(voters, r)
			if !wanted(r.Node) {
				surplus = append(surplus, r)
			}
		}
	}
	// Remove replicas on dead nodes first, and this replica last.
	slices.SortStableFunc(surplus, func(a, b Replica) int {
		place := func(r Replica) int { return int(b2u(live(r.Node)) + b2u(r.ID == g.replica)) }
		return place(a) - place(b)
	})
	var missing []ident.NodeID
	for _, n := range targets {
		if _, ok := d.Find(n); !ok && able(n) {
			missing = append(missing, n)
		}
	}
	if n := min(len(missing), max(add, 0), max(1, len(targets)-len(voters)-len(ready)-len(behind))); n > 0 {
		return g.add(missing[:n])
	}
	held := false
	if slices.ContainsFunc(voters, func(r Replica) bool { return !live(r.Node) && wanted(r.Node) }) {
		// A learner that would replace a living voter stays a learner. As one more voter, it would be one more node that must not fail.
		before := len(surplus)
		surplus = slices.DeleteFunc(surplus, func(r Replica) bool { return live(r.Node) && !slices.Contains(leaving, r.Node) })
		if held = len(surplus) < before; held {
			ready = ready[:min(len(ready), max(0, len(targets)-len(voters)+len(surplus)))]
		}
	}
	if step, why, ok := g.promote(now, voters, ready, behind, surplus, missing, len(targets), live, able); ok {
		return step, why
	}
	if copying(behind, able) {
		return CatchingUp, fmt.Sprintf("new replicas that are being filled: %d", len(behind))
	}
	if len(behind) > 0 {
		return Stuck, "the nodes of the new replicas do not answer or lack disk space"
	}
	if len(missing) > 0 {
		return Waiting, "this node is copying too many other tablets"
	}
	g.plan.checkpoint.waiting = false // no change is wanted any more
	step, why := g.handOverToTarget(now, targets, able)
	if step == Settled && held {
		return Stuck, "a voter does not answer, so the others stay until it is back or replaced"
	}
	return step, why
}

// promote turns the learners that are ready into voters and removes as many surplus voters.
func (g *Group) promote(
	now time.Duration, voters, ready, behind, surplus []Replica, missing []ident.NodeID, want int, live, able func(ident.NodeID) bool,
) (Step, string, bool) {
	self := func(r Replica) bool { return r.ID == g.replica }
	var out []Replica
	switch {
	case len(ready) == 0 && len(behind) == 0 && len(missing) == 0:
		// Every able target has a voter. Remove all surplus voters at once, except those that replace a dead target.
		out = surplus[:min(len(surplus), max(0, len(voters)-want))]
	case len(ready) > 0:
		after := len(voters) + len(ready)
		for _, r := range surplus {
			if len(out) < len(ready) && !self(r) && after-len(out) > want {
				out = append(out, r)
			}
		}
		if after-len(out) == 2 && want > 2 {
			switch {
			case copying(behind, able):
				return CatchingUp, "two replicas would survive no failure, so the change waits for a third", true
			case len(missing) > 0:
				return Waiting, "the change waits for a third replica, but this node is copying too many other tablets", true
			}
		}
	}
	if slices.ContainsFunc(out, self) {
		return g.handOverToRemaining(now, voters, surplus, able)
	}
	if len(ready) == 0 && len(out) == 0 {
		return 0, "", false
	}
	transition := func(next *Descriptor) {
		for i := range next.Replicas {
			r := &next.Replicas[i]
			if slices.ContainsFunc(ready, func(x Replica) bool { return x.ID == r.ID }) {
				r.Role = Incoming
			}
			if slices.ContainsFunc(out, func(x Replica) bool { return x.ID == r.ID }) {
				r.Role = Outgoing
			}
		}
		next.Joint = true
	}
	// A joint configuration cannot be rolled back, and without a majority of the remaining voters it would never end. While one of them
	// receives a snapshot, all writes would wait for it.
	next := g.head.descriptor.Clone()
	transition(&next)
	if !next.Majority(func(r Replica) bool { return live(r.Node) && g.isWithin(r.ID, almostCaughtUp) }) {
		return Stuck, "too few of the replicas that would stay can be reached and have caught up", true
	}
	step, why := g.change(transition, fmt.Sprintf("%d in, %d out", len(ready), len(out)))
	return step, why, true
}

// copying reports whether one of the learners is on a node that can receive data.
func copying(behind []Replica, able func(ident.NodeID) bool) bool {
	return slices.ContainsFunc(behind, func(r Replica) bool { return able(r.Node) })
}

func (g *Group) add(nodes []ident.NodeID) (Step, string) {
	step, why := g.change(func(next *Descriptor) {
		for _, n := range nodes {
			next.Replicas = append(next.Replicas, Replica{ID: next.NextID, Node: n, Role: Learner})
			next.NextID++
		}
		next.Joint = len(nodes) > 1
	}, fmt.Sprintf("%d learners", len(nodes)))
	if step == ChangingVoters {
		step = AddingLearners
	}
	return step, why
}

// change proposes the descriptor that edit derives from the current one, with the matching change for the library.
func (g *Group) change(edit func(*Descriptor), what string) (Step, string) {
	if g.plan.checkpoint.holds(&g.cfg, g.plan.at) {
		return InProgress, "the store takes a checkpoint first"
	}
	d := &g.head.descriptor
	next := d.Clone()
	next.Epoch++
	edit(&next)
	var changes []*pb.ConfChangeSingle
	single := func(t pb.ConfChangeType, id uint64) {
		changes = append(changes, &pb.ConfChangeSingle{Type: &t, NodeId: &id})
	}
	for _, r := range next.Replicas {
		old, had := d.Replica(r.ID)
		switch {
		case !had && r.Role == Learner:
			single(pb.ConfChangeAddLearnerNode, r.ID)
		case r.Role == Incoming && old.Role == Learner:
			single(pb.ConfChangeAddNode, r.ID)
		case r.Role == Outgoing:
			single(pb.ConfChangeRemoveNode, r.ID)
		}
	}
	for _, r := range d.Replicas {
		if _, stays := next.Replica(r.ID); !stays {
			single(pb.ConfChangeRemoveNode, r.ID)
		}
	}
	transition := pb.ConfChangeTransitionAuto
	if next.Joint {
		transition = pb.ConfChangeTransitionJointExplicit
	}
	alone := g.fastPath.on
	err := g.leaveFastPath(g.plan.at)
	if err == nil && alone {
		// The library would refuse the change before that entry is applied.
		return InProgress, "the log's first entry with others is awaited"
	}
	if err == nil {
		err = g.proposeMembership(&pb.ConfChangeV2{Transition: &transition, Changes: changes, Context: next.Append(nil)})
	}
	if err != nil {
		return InProgress, "the change was not taken: " + err.Error()
	}
	g.touch(g.plan.at)
	g.plan.epoch = next.Epoch
	return ChangingVoters, what
}

func (d *Descriptor) drop(id uint64) {
	d.Replicas = slices.DeleteFunc(d.Replicas, func(r Replica) bool { return r.ID == id })
}

// caughtUp reports whether a replica is close enough to the end of the log to be promoted or to lead.
func (g *Group) caughtUp(id uint64) bool { return g.follows(id, caughtUp) }

// follows reports whether a replica receives the log, and lacks at most so many entries.
func (g *Group) follows(id, entries uint64) bool {
	ok := false
	commit := g.expectedIndex()
	g.raft.WithProgress(func(at uint64, _ raft.ProgressType, pr progress) {
		if at == id {
			ok = pr.State == tracker.StateReplicate && pr.Match+entries >= commit
		}
	})
	return ok
}

// HasLagging reports whether some replica may need a snapshot; Lagging returns which. A damaged replica cannot send
// one.
func (g *Group) HasLagging() bool {
	return g.leading && g.retention.needSnapshot && g.corruption.err == nil && !g.corruption.stuck
}

// Lagging returns the replicas that need a snapshot because the log no longer contains their next entry.
func (g *Group) Lagging() []Replica {
	if !g.HasLagging() {
		return nil
	}
	g.retention.needSnapshot = false
	var out []Replica
	g.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr progress) {
		if id != g.replica && pr.Next <= g.log.start.Index && pr.RecentActive {
			if r, ok := g.head.descriptor.Replica(id); ok {
				out = append(out, r)
			}
		}
	})
	return out
}

// UpToDate reports whether a replica is this leader, has caught up with it, or keeps pace.
func (g *Group) UpToDate(id uint64) bool { return g.isWithin(id, caughtUp) || g.keepsPace(id) }

// isWithin reports whether a replica is this leader, or lacks at most so many entries.
func (g *Group) isWithin(id, entries uint64) bool {
	return id == g.replica || g.quiesce.on || g.follows(id, entries)
}

// MissingVoters returns the number of voters that are unreachable or not up to date. Only a leader knows it.
func (g *Group) MissingVoters(live func(ident.NodeID) bool) (n int) {
	for i := range g.head.descriptor.Replicas {
		r := &g.head.descriptor.Replicas[i]
		if r.Role != Voter && r.Role != Incoming {
			continue
		}
		if !live(r.Node) || !g.UpToDate(r.ID) {
			n++
		}
	}
	return n
}
