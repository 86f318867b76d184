package core

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/outage"
)

const (
	// Intervals at which tablets are compared with the placement. balanceStepEvery applies to tablets with a change
	// under way. balanceDueEvery applies to tablets that are due, duePerRound at a time.
	balanceStepEvery = 20 * time.Millisecond
	balanceDueEvery  = 50 * time.Millisecond
	duePerRound      = 1024
	// A slow scan visits all other tablets, scannedPerRound at a time, in case an event was missed. It is slow so that
	// an idle node can sleep.
	balanceScanEvery = 500 * time.Millisecond
	scannedPerRound  = 128
	// maxAdding bounds the tablets led here whose new replicas are catching up, and with them the snapshots that this
	// node causes.
	maxAdding     = 128
	maxInProgress = 4 * maxAdding
)

// target is the wanted placement of a tablet led here, and the progress towards it.
type target struct {
	nodes     []ident.NodeID
	since     time.Duration // when nodes last changed
	step      tablet.Step
	why       string        // the reason for step, for operators
	checkedAt time.Duration // when the placement was last compared
}

// moving reports whether the replicas of a tablet led here are being changed.
func (p *tabletState) moving() bool {
	switch p.target.step {
	case tablet.AddingLearners, tablet.CatchingUp, tablet.ChangingVoters, tablet.Waiting, tablet.Stuck:
		return true
	}
	return p.group.Descriptor().Changing()
}

// undecided reports whether the replicas may have to change. That is so if the placement changed after the last
// comparison, or if the new targets have not been stable for long enough.
func (b *balance) undecided(p *tabletState) bool {
	return p.target.step != tablet.Settled || p.target.checkedAt <= b.changedAt
}

// balance is the progress of comparing the tablets with the placement.
type balance struct {
	at      time.Duration // time of the next call of tickBalance
	roundAt time.Duration // time of the next round over due
	// inProgress holds the tablets with a change under way, at most maxInProgress. Others wait their turn.
	inProgress []*tabletState
	// due queues undecided tablets that this node leads, each once. all is true if every tablet has to be checked for
	// that.
	due []*tabletState
	all bool
	// waiting queues tablets that need new replicas while the budget of transfers is used up.
	waiting []*tabletState
	// next is the tablet that the slow scan visits next, at scanAt.
	next   int
	scanAt time.Duration
	// changedAt is when the placement last changed.
	changedAt time.Duration
	// placement maps tablets to nodes. It was computed from the registry at a revision, in which counted members can
	// hold tablets (see Membership.CanHold). At one revision, this number only decreases.
	placement *placement.Map
	revision  uint64
	counted   int
}

// interval returns the time until the next call of tickBalance.
func (b *balance) interval() time.Duration {
	switch {
	case len(b.inProgress) > 0:
		return balanceStepEvery
	case b.all || len(b.due)+len(b.waiting) > 0:
		return balanceDueEvery
	}
	return balanceScanEvery
}

// changed makes every tablet led here due for comparison.
func (b *balance) changed(now time.Duration) { b.changedAt, b.all = now, true }

// enqueueBalance queues a tablet led here for comparison if its replicas may have to change.
func (c *Core) enqueueBalance(p *tabletState) {
	if b := &c.balance; p.led && !p.due && !p.inProgress && b.undecided(p) {
		p.due = true
		if p.target.step == tablet.Waiting {
			b.waiting = append(b.waiting, p)
		} else {
			b.due = append(b.due, p)
		}
	}
}

// takeDue removes the first n tablets from a queue and returns them.
func takeDue(list *[]*tabletState, n int) []*tabletState {
	n = min(n, len(*list))
	out := slices.Clone((*list)[:n])
	*list = slices.Delete(*list, 0, n)
	for _, p := range out {
		p.due = false
	}
	return out
}

// tickBalance compares some of the tablets led here with the placement.
func (c *Core) tickBalance() {
	if c.closing || c.members.Joined() != nil {
		return
	}
	b := &c.balance
	c.updatePlacement()
	adding := c.stepInProgress()
	for _, p := range takeDue(&b.waiting, max(min(maxAdding-adding, maxInProgress-len(b.inProgress)), 0)) {
		c.checkPlacement(p, &adding)
	}
	if c.now.Mono < b.roundAt {
		return
	}
	b.roundAt = c.now.Mono + balanceDueEvery
	if c.system.led {
		c.reconcile(c.system, c.systemTargets(), 1)
	}
	if b.all {
		b.all = false
		for _, p := range c.tablets {
			c.enqueueBalance(p)
		}
	}
	for _, p := range takeDue(&b.due, duePerRound) {
		c.checkPlacement(p, &adding)
	}
	if c.now.Mono < b.scanAt {
		return
	}
	b.scanAt = c.now.Mono + balanceScanEvery
	for range min(scannedPerRound, len(c.tablets)) {
		p := c.tablets[b.next%len(c.tablets)]
		b.next = (b.next + 1) % len(c.tablets)
		if !p.inProgress && !p.due {
			c.checkPlacement(p, &adding)
		}
		// A quiescent tablet has no turn in which to propose these again.
		c.updateLayout(p)
		if p.led && p.group.RaiseFormat(c.now.Mono, c.Format()) {
			c.touch(p)
		}
	}
}

// checkPlacement compares a tablet that has no change under way. adding counts the tablets with new replicas that are
// being filled.
func (c *Core) checkPlacement(p *tabletState, adding *int) {
	b := &c.balance
	was, add := p.target.step, maxAdding-*adding
	if len(b.inProgress) >= maxInProgress {
		add = 0
	}
	stepped := c.stepPlacement(p, add)
	if stepped && p.target.step == tablet.AddingLearners && was != tablet.AddingLearners {
		*adding++
	}
	if stepped && c.canStep(p) && len(b.inProgress) < maxInProgress {
		p.inProgress = true
		b.inProgress = append(b.inProgress, p)
	}
	c.enqueueBalance(p)
}

// stepInProgress takes the next step of each tablet with a change under way. It returns how many of them are filling
// new replicas.
func (c *Core) stepInProgress() (adding int) {
	b := &c.balance
	for _, p := range b.inProgress {
		if p.led && p.target.step.Copies() {
			adding++
		}
	}
	b.inProgress = slices.DeleteFunc(b.inProgress, func(p *tabletState) bool {
		was := p.target.step
		if !c.stepPlacement(p, maxAdding-adding) || !c.canStep(p) {
			p.inProgress = false
		} else if p.target.step == tablet.AddingLearners && !was.Copies() {
			adding++
		}
		c.enqueueBalance(p)
		return !p.inProgress
	})
	return adding
}

// canStep reports whether a tablet is changing its replicas and can take the next step without waiting for budget.
func (c *Core) canStep(p *tabletState) bool {
	return p.target.step.Continues() && c.now.Mono >= p.target.since+c.cfg.Settle
}

// stepPlacement takes a tablet's next step towards its placement. It returns false if this node does not lead the
// tablet, or if no member can hold it.
func (c *Core) stepPlacement(p *tabletState, add int) bool {
	if !p.led || p.group == nil || !p.group.Serving() {
		return false
	}
	if c.balance.placement == nil {
		return false
	}
	targets := c.balance.placement.Targets(p.id)
	if len(targets) == 0 {
		return false
	}
	c.reconcile(p, outage.KeepAbsent(c.members, p.group.Descriptor(), targets, c.members.Registry().Settings().Replicas), add)
	return true
}

// updatePlacement computes the placement anew if the registry or the set of members that can hold tablets has changed.
// The placement depends on nothing else, so all leaders that know the same registry agree on it.
func (c *Core) updatePlacement() {
	b := &c.balance
	counted := 0
	members := c.members.Registry().Members()
	for i := range members {
		if c.members.CanHold(&members[i]) {
			counted++
		}
	}
	if b.revision == c.members.Rearranged() && b.counted == counted {
		return
	}
	if b.counted != counted && c.cfg.MovesSoon != nil {
		c.cfg.MovesSoon()
	}
	b.revision, b.counted = c.members.Rearranged(), counted
	b.changed(c.now.Mono)
	c.growAt = c.now.Mono
	var err error
	b.placement, err = c.members.Registry().Place(c.members.CanHold)
	if err != nil {
		c.log.Warn("the members' tokens do not form a ring", "error", err)
	} else if c.members.Registry().Settings().Has(format.EvenLeaders) {
		b.placement = b.placement.EvenLeaders().PreferLeaders(c.members.Registry().InLeaderZone)
	}
}

// reconcile takes the next step towards the targets once they have been stable for Config.Settle.
func (c *Core) reconcile(p *tabletState, targets []ident.NodeID, add int) {
	w := &p.target
	w.checkedAt = c.now.Mono
	if !slices.Equal(targets, w.nodes) {
		w.nodes, w.since = targets, c.now.Mono
		w.step, w.why = tablet.InProgress, "it waits a moment before it moves, in case more nodes come or go"
	}
	if c.now.Mono < w.since+c.cfg.Settle {
		return
	}
	if s := p.splitting; s != nil && s.counted && !s.moving && !p.group.Descriptor().Changing() || c.splitsFirst(p, len(targets)) {
		w.step, w.why = tablet.InProgress, "the tablet is split first"
		return
	}
	leaving := outage.Leaving(c.members, p.group.Descriptor())
	w.step, w.why = p.group.Plan(c.now.Mono, steadyFirst(c.members, c.leading.Order(p.group, targets)), c.members.Live, c.canLeadTablet(p), add, leaving...)
	c.tickHandover(p)
	c.touch(p)
}

// steadyFirst moves the targets that come and go to the end, if there are leader zones.
func steadyFirst(members *membership.Membership, targets []ident.NodeID) []ident.NodeID {
	if members.Registry().Settings().LeaderZones == "" {
		return targets
	}
	return moveToFront(targets, func(id ident.NodeID) bool { return !members.OnProbation(id) })
}

// moveToFront returns the selected nodes, followed by the others.
func moveToFront(nodes []ident.NodeID, selected func(ident.NodeID) bool) []ident.NodeID {
	front := slices.DeleteFunc(slices.Clone(nodes), func(id ident.NodeID) bool { return !selected(id) })
	return append(front, slices.DeleteFunc(slices.Clone(nodes), selected)...)
}

// systemTargets returns the nodes that should hold the system group: five, or three of four, or all if there are at
// most three. They are spread evenly over the zones. Current voters stay where possible. Those in a leader zone come first.
//
// A voter that is down is replaced at once, without the usual grace period, unless no other node can take its place.
// The registry is small to copy. And without a majority of this group, no member can be marked as down and no tablet is
// re-replicated.
func (c *Core) systemTargets() []ident.NodeID {
	var voters, others, down []ident.NodeID
	for _, m := range c.members.Registry().Members() {
		if !c.members.CanHold(&m) || m.State == registry.Joining {
			continue
		}
		if r, ok := c.system.group.Descriptor().Find(m.ID); ok && r.Role.Stays() {
			if m.State == registry.Down && !c.members.Live(m.ID) {
				down = append(down, m.ID)
			} else {
				voters = append(voters, m.ID)
			}
		} else if c.members.Live(m.ID) {
			others = append(others, m.ID)
		}
	}
	if i := slices.Index(voters, c.self); i > 0 {
		voters[0], voters[i] = voters[i], voters[0]
	}
	d := c.system.group.Descriptor()
	size := len(voters) + len(others) + len(down) + len(outage.AbsentVoters(c.members, d))
	switch {
	case size >= 5:
		size = 5
	case size == 4:
		size = 3
	}
	preferred := c.members.Registry().InLeaderZone
	targets := moveToFront(pickByZone(moveToFront(slices.Concat(voters, others), preferred), size, c.members.Registry().Domains()), preferred)
	targets = append(targets, down[:min(len(down), size-len(targets))]...)
	return outage.KeepAbsent(c.members, d, targets, size)
}

// pickByZone returns n of the nodes, or all if there are fewer. It repeatedly takes the first node of a zone from which
// the fewest were taken. With three zones, no zone then holds a majority of five.
func pickByZone(nodes []ident.NodeID, n int, zone placement.ZoneOf) []ident.NodeID {
	taken := map[string]int{}
	var out []ident.NodeID
	for len(out) < n && len(nodes) > 0 {
		best := 0
		for i, id := range nodes {
			if taken[zone(id)] < taken[zone(nodes[best])] {
				best = i
			}
		}
		taken[zone(nodes[best])]++
		out = append(out, nodes[best])
		nodes = slices.Delete(nodes, best, best+1)
	}
	return out
}
