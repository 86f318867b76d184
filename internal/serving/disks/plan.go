package disks

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// member is a connected member with its disk.
type member struct {
	id   ident.NodeID
	disk wire.Disk
	// full is true if the disk has been full for long enough to give up replicas.
	full bool

	// plan.count sets the following fields.

	held, awaited []*survey.Tablet // the tablets whose target it is, with and without a voter
	gives         bool             // it has a replica of which it is no target, and which is leaving
	stuck         []*survey.Tablet // it has a replica of which it is no target, but a target is down
	room          int64            // after the awaited tablets have come
}

// move is the choice of another target for one replica.
type move struct {
	tablet   uint32
	from, to ident.NodeID
	// replaces is the target whose place to takes: from, or a dead node to which from has wanted to give the replica.
	replaces ident.NodeID
	// returns is true if to has given the tablet up before.
	returns bool
	// bytes is about the space that the move frees. It is 0 if the replica has not reached from yet.
	bytes int64
}

// plan is a picture of the cluster, from which one move is chosen.
type plan struct {
	registry *registry.Registry
	placed   *placement.Map
	tablets  *survey.Summary
	members  []*member
	scale    Scale
	// returned has the replicas that have lately gone back to a node which had given them up. They do not do so again.
	returned map[replica]time.Duration
}

// replica is the place of a tablet on a node.
type replica struct {
	tablet uint32
	node   ident.NodeID
}

// next returns the move that relieves the fullest disk for which there is one.
func (p *plan) next() (_ move, ok bool) {
	p.count()
	freePart := func(m *member) float64 { return float64(m.disk.Free) / float64(m.disk.Size) }
	slices.SortStableFunc(p.members, func(a, b *member) int { return cmp.Compare(freePart(a), freePart(b)) })
	for _, m := range p.members {
		if m.full || m.disk.Declines {
			if found, ok := p.largest(m, m.awaited); ok {
				return found, true
			}
		}
		if m.full && !m.gives {
			if found, ok := p.giveUp(m); ok {
				found.bytes = p.scale.takes(int64(p.tablets.Tablet(found.tablet).Load.Bytes))
				return found, true
			}
		}
	}
	return move{}, false
}

// giveUp returns a move that frees space on a member. A replica that waits for a dead receiver comes first.
func (p *plan) giveUp(m *member) (_ move, ok bool) {
	for _, t := range m.stuck {
		if dead, _ := p.deadTarget(t.Number); !votes(t, dead) && p.othersHold(t, dead) {
			if found, ok := p.replace(t, m.id, dead); ok {
				return found, true
			}
		}
	}
	return p.largest(m, slices.DeleteFunc(m.held, func(t *survey.Tablet) bool { return !p.othersHold(t, m.id) }))
}

// deadTarget returns a target of a tablet that is down. While there is one, no replica leaves the tablet.
func (p *plan) deadTarget(tablet uint32) (_ ident.NodeID, ok bool) {
	for _, id := range p.placed.Targets(tablet) {
		if m, _ := p.registry.Member(id); m.State == registry.Down {
			return id, true
		}
	}
	return ident.NodeID{}, false
}

// count compares the replicas of each member with the placement.
func (p *plan) count() {
	byID := make(map[ident.NodeID]*member, len(p.members))
	for _, m := range p.members {
		byID[m.id], m.room = m, Room(m.disk)
		p.scale.Add(m.disk)
	}
	for number := range p.registry.Slots().Tablets() {
		t, targets := p.tablets.Tablet(number), p.placed.Targets(number)
		for _, r := range t.Replicas {
			m := byID[r.Node]
			if m == nil || slices.Contains(targets, r.Node) {
				continue
			}
			if _, dead := p.deadTarget(number); dead {
				m.stuck = append(m.stuck, t)
			} else {
				m.gives = true
			}
		}
		for _, id := range targets {
			switch m := byID[id]; {
			case m == nil:
			case votes(t, id):
				m.held = append(m.held, t)
			case !t.Leads:
				m.room = min(m.room, 0) // only a leader reports the size
			default:
				m.awaited, m.room = append(m.awaited, t), m.room-p.scale.Needs(int64(t.Load.Bytes))
			}
		}
	}
}

// votes reports whether a node has a whole replica of a tablet.
func votes(t *survey.Tablet, id ident.NodeID) bool {
	return slices.ContainsFunc(t.Replicas, func(r survey.Replica) bool {
		return r.Node == id && (r.Role == tablet.Voter || r.Role == tablet.Incoming)
	})
}

// othersHold reports whether all targets of a tablet but one have caught up. Otherwise its leader would not let that one go.
func (p *plan) othersHold(t *survey.Tablet, but ident.NodeID) bool {
	return t.Leads && !slices.ContainsFunc(p.placed.Targets(t.Number), func(id ident.NodeID) bool { return id != but && !t.Holds(id) })
}

// largest returns the move of the largest of some tablets that another member can take. A tablet returns to a node that has given it up
// only if none can go elsewhere.
func (p *plan) largest(from *member, tablets []*survey.Tablet) (best move, ok bool) {
	slices.SortStableFunc(tablets, func(a, b *survey.Tablet) int { return cmp.Compare(b.Load.Bytes, a.Load.Bytes) })
	for _, t := range tablets {
		switch found, possible := p.replace(t, from.id, from.id); {
		case possible && !found.returns:
			return found, true
		case possible && !ok:
			best, ok = found, true
		}
	}
	return best, ok
}

// replace returns the move that gives the place of a target to another member, for the sake of the disk of from.
func (p *plan) replace(t *survey.Tablet, from, target ident.NodeID) (_ move, ok bool) {
	avoided := p.registry.Avoided(t.Number)
	var others, former []*member
	for _, m := range p.members {
		switch _, again := p.returned[replica{t.Number, m.id}]; {
		case !slices.Contains(avoided, m.id):
			others = append(others, m)
		case !again:
			former = append(former, m)
		}
	}
	m := move{tablet: t.Number, from: from, replaces: target}
	to := p.receiver(t, target, others)
	if to == nil || len(avoided) >= registry.MaxAvoided {
		to, m.returns = p.receiver(t, target, former), true
	}
	if to == nil {
		return move{}, false
	}
	m.to = to.id
	return m, true
}

// receiver returns the candidate that should take a target's place, or nil. That is one which still has the replica, or else the one with
// the most room.
func (p *plan) receiver(t *survey.Tablet, from ident.NodeID, candidates []*member) (best *member) {
	targets := p.placed.Targets(t.Number)
	rest := slices.DeleteFunc(slices.Clone(targets), func(id ident.NodeID) bool { return id == from })
	zone := p.registry.Domains()
	addsZone := func(id ident.NodeID) bool {
		return !slices.ContainsFunc(rest, func(other ident.NodeID) bool { return zone(other) == zone(id) })
	}
	needsZone, needs := addsZone(from), p.scale.Needs(int64(t.Load.Bytes))
	for _, m := range candidates {
		switch {
		case m.room <= 0 || slices.Contains(targets, m.id) || needsZone && !addsZone(m.id):
		case votes(t, m.id):
			return m
		case m.room >= needs && (best == nil || m.room > best.room):
			best = m
		}
	}
	return best
}

// command returns the change of the registry for a move. It also prefers the other targets, because some may be substitutes themselves.
func (p *plan) command(m move) registry.Command {
	slots := p.registry.Slots().Range(m.tablet)
	d := placement.Diversion{First: slots.First, End: slots.End, Prefer: []ident.NodeID{m.to}}
	d.Avoid = slices.DeleteFunc(slices.Clone(p.registry.Avoided(m.tablet)), func(id ident.NodeID) bool { return id == m.to })
	if !slices.Contains(d.Avoid, m.replaces) {
		d.Avoid = append(d.Avoid, m.replaces)
	}
	for _, id := range p.placed.Targets(m.tablet) {
		if !slices.Contains(d.Avoid, id) {
			d.Prefer = append(d.Prefer, id)
		}
	}
	return registry.Command{Divert: &registry.Divert{Diversion: d, Revision: p.registry.Revision()}}
}
