package survey

import (
	"cmp"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// Summary merges the reports of all nodes that answered.
type Summary struct {
	slots    *slot.Map
	system   uint32
	reports  map[uint32]*Tablet // by tablet
	leaders  map[uint32]ident.NodeID
	answered []ident.NodeID
}

// New returns an empty Summary of a cluster with the given tablets and the system group, which has the number system.
func New(slots *slot.Map, system uint32) *Summary {
	return &Summary{slots: slots, system: system, reports: make(map[uint32]*Tablet, slots.Len()), leaders: make(map[uint32]ident.NodeID, slots.Len())}
}

// Add merges the report of a node. For each tablet the report of the leader with the highest term is kept, or, if no
// leader has reported, the one with the newest descriptor.
func (p *Summary) Add(from ident.NodeID, report []Tablet) {
	p.answered = append(p.answered, from)
	for i := range report {
		t := &report[i]
		if t.Number != p.system {
			if t.Number >= slot.Count {
				continue
			}
			if !p.slots.Begins(uint16(t.Number)) || t.End < slot.Count && !p.slots.Begins(t.End) {
				p.slots = p.slots.With(uint16(t.Number), t.End)
			}
		}
		if known := p.reports[t.Number]; known == nil || newer(t, known) {
			p.reports[t.Number] = t
			if t.Leads {
				p.leaders[t.Number] = from
			}
		}
	}
}

func newer(a, b *Tablet) bool {
	switch {
	case a.Leads != b.Leads:
		return a.Leads
	case a.Leads:
		return a.Term > b.Term
	}
	return a.Epoch > b.Epoch
}

// Tablet returns the merged report of a tablet. It has no replicas if no node has reported the tablet.
func (p *Summary) Tablet(number uint32) *Tablet {
	if t := p.reports[number]; t != nil {
		return t
	}
	return &Tablet{Number: number}
}

// Slots returns the tablets of the cluster, including those that only a report has shown.
func (p *Summary) Slots() *slot.Map { return p.slots }

// Leader returns the node that leads a tablet, or the zero NodeID if none has reported that.
func (p *Summary) Leader(number uint32) ident.NodeID { return p.leaders[number] }

// Holds reports whether the node has an up-to-date voter of the tablet, according to the leader.
func (t *Tablet) Holds(node ident.NodeID) bool {
	r := t.find(node)
	return t.Leads && r != nil && r.Role == tablet.Voter && r.UpToDate
}

// Lags reports whether the node has a voter of the tablet that is not up to date, according to the leader.
func (t *Tablet) Lags(node ident.NodeID) bool {
	r := t.find(node)
	return t.Leads && r != nil && r.Role.Votes() && !r.UpToDate
}

// Loss is the effect of losing a node.
type Loss struct {
	Tablets int // number of tablets in the cluster
	// Leaderless counts the tablets without a leader now, with or without the node. LosingMajority counts the tablets that
	// have a leader, but would lose their majority of up-to-date replicas with the node.
	Leaderless, LosingMajority int
	// Unrecoverable counts the tablets that would lose their majority for good if the node never returned: too many of
	// their replicas are on it and on removed nodes.
	Unrecoverable int
	// Lost tells that a tablet or the system group has lost its majority for good already.
	Lost bool
	// System is the effect on the system group.
	System Effect
	// Absent lists the absent nodes that should return, and Behind the connected ones that have to catch up. Both begin
	// with the node that would help the most tablets.
	Absent, Behind []Help
}

// Effect is the effect of losing a node on one group.
type Effect struct{ Leaderless, LosesMajority, Unrecoverable bool }

// Help is a node and the number of tablets that it would help, the system group included.
type Help struct {
	Node    ident.NodeID
	Tablets int
}

// None reports whether the cluster can lose the node without harm.
func (l *Loss) None() bool {
	return l.Leaderless+l.LosingMajority+l.Unrecoverable == 0 && l.System == Effect{}
}

// Without returns the effect of losing a node. members lists all members of the cluster.
func (p *Summary) Without(node ident.NodeID, members []ident.NodeID) Loss {
	l := Loss{Tablets: p.slots.Len()}
	back, behind := map[ident.NodeID]int{}, map[ident.NodeID]int{}
	effect := func(number uint32) Effect {
		t := p.Tablet(number)
		fate := p.effect(t, node, members)
		l.Lost = l.Lost || fate.Unrecoverable && !t.majority(func(r *Replica) bool { return slices.Contains(members, r.Node) })
		if fate.Leaderless || fate.LosesMajority {
			p.helpers(t, node, members, back, behind)
		}
		return fate
	}
	for t := range p.slots.Tablets() {
		fate := effect(t)
		l.Leaderless += count(fate.Leaderless)
		l.LosingMajority += count(fate.LosesMajority)
		l.Unrecoverable += count(fate.Unrecoverable)
	}
	l.System = effect(p.system)
	l.Absent, l.Behind = ranked(back), ranked(behind)
	return l
}

// Short returns the number of tablets that would keep fewer than needed up-to-date voters without a node, although they have enough
// other voters. So waiting can help them.
func (p *Summary) Short(node ident.NodeID, needed int) (tablets int) {
	for number := range p.slots.Tablets() {
		t, others, upToDate := p.Tablet(number), 0, 0
		for _, r := range t.Replicas {
			if r.Role.Votes() && r.Node != node {
				others, upToDate = others+1, upToDate+count(r.UpToDate)
			}
		}
		tablets += count(t.Holds(node) && others >= needed && upToDate < needed)
	}
	return tablets
}

func (p *Summary) effect(t *Tablet, node ident.NodeID, members []ident.NodeID) (f Effect) {
	if len(t.Replicas) == 0 {
		return Effect{Leaderless: true}
	}
	f.Leaderless = !t.Leads
	if r := t.find(node); r != nil && (r.Role.Votes() || t.hasFormer()) {
		without := t.majority(func(r *Replica) bool { return r.UpToDate && r.Node != node })
		f.LosesMajority = t.Leads && (!without || t.hasFormer())
	}
	f.Unrecoverable = !t.majority(func(r *Replica) bool { return r.Node != node && slices.Contains(members, r.Node) })
	return f
}

// helpers counts, for each node, the tablets that its return or its catching up would help. If no node reports a
// tablet, any absent member may hold a replica of it.
func (p *Summary) helpers(t *Tablet, node ident.NodeID, members []ident.NodeID, back, behind map[ident.NodeID]int) {
	if len(t.Replicas) == 0 {
		for _, m := range members {
			if !slices.Contains(p.answered, m) {
				back[m]++
			}
		}
		return
	}
	for _, r := range t.Replicas {
		switch {
		case !r.Role.Votes() || r.UpToDate || !slices.Contains(members, r.Node):
		case !slices.Contains(p.answered, r.Node):
			back[r.Node]++
		case t.Leads && r.Node != node:
			behind[r.Node]++
		}
	}
}

func ranked(helps map[ident.NodeID]int) []Help {
	var out []Help
	for n, tablets := range helps {
		out = append(out, Help{n, tablets})
	}
	slices.SortFunc(out, func(a, b Help) int { return cmp.Or(b.Tablets-a.Tablets, a.Node.Compare(b.Node)) })
	return out
}

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}
