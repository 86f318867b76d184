package disks

import (
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/surveys"
)

const (
	// lookEvery is the least time between two looks at the disks. A survey adds surveyPause for each tablet, because it costs all nodes work.
	lookEvery, surveyPause = 2 * time.Second, 2 * time.Millisecond
	// patience is how long a disk is full before it gives up replicas, since a compaction may end the shortage. A low disk does not wait.
	patience = 30 * time.Second
	// showsWithin is the time after a move in which the statuses may not show it yet, because a store frees space with a delay.
	showsWithin = time.Minute
	// returnAgain is the least time between two returns of a replica to the same node. So wrong estimates cannot keep data moving.
	returnAgain = time.Hour
)

// Relief diverts replicas from full disks while its node leads the system group. A new leader needs nothing from the old one.
type Relief struct {
	serving.Passive
	node    *serving.Host
	surveys *surveys.Surveys

	at        time.Duration // of the next look
	busy      bool          // a survey or a change of the registry is under way
	fullSince map[ident.NodeID]time.Duration
	recent    []recentMove
	returned  map[replica]time.Duration // until when each may not return again
}

// recentMove is a move that the statuses may not show before a time.
type recentMove struct {
	move
	until time.Duration
}

// NewRelief returns the Relief of a node.
func NewRelief(node *serving.Host, s *surveys.Surveys) *Relief {
	return &Relief{node: node, surveys: s, returned: map[replica]time.Duration{}}
}

// Next implements serving.Service. Even an idle node ticks often enough for its status.
func (r *Relief) Next() time.Duration { return tablet.Never }

// Tick implements serving.Service.
func (r *Relief) Tick() {
	if r.busy || r.node.Now < r.at {
		return
	}
	r.at = r.node.Now + lookEvery
	reg := r.node.Members.Registry()
	if !r.node.LeadsSystem() || !reg.Settings().Has(format.FullDisks) {
		r.fullSince, r.recent = nil, nil
		return
	}
	members := r.measure()
	needed := slices.ContainsFunc(members, func(m *member) bool { return m.full || m.disk.Declines })
	possible := len(members) > reg.Settings().Replicas && slices.ContainsFunc(members, func(m *member) bool { return Room(m.disk) > 0 })
	if len(r.recent) == 0 && (!needed || !possible) {
		return
	}
	r.busy, r.at = true, r.at+time.Duration(reg.Slots().Len())*surveyPause
	if err := r.surveys.Start(r.node.Now, r.surveyed); err != nil {
		r.busy = false // the next look tries again
	}
}

// measure returns the members that are up and connected, with their disks as they will be after the recent moves.
func (r *Relief) measure() (members []*member) {
	fullSince := map[ident.NodeID]time.Duration{}
	for _, m := range r.node.Members.Registry().Members() {
		n, live := r.node.Members.Node(m.ID)
		if !live || m.State != registry.Up || n.Status.Closing || n.Status.Disk.Size == 0 {
			continue
		}
		d := n.Status.Disk
		since, was := r.fullSince[m.ID]
		if !was {
			since = r.node.Now
		}
		if IsFull(d) {
			fullSince[m.ID] = since
		}
		for _, moved := range r.recent {
			switch {
			case moved.from == m.ID && IsFull(d):
				d.Free = min(d.Free+uint64(moved.bytes), d.Size*(100-roomPercent)/100) // space that is not free yet is no room for others
			case moved.to == m.ID && Room(d) > 0:
				d.Free -= uint64(min(moved.bytes, Room(d)))
			}
		}
		members = append(members, &member{id: m.ID, disk: d, full: IsFull(d) && (n.Status.DiskLow || r.node.Now >= since+patience)})
	}
	r.fullSince = fullSince
	return members
}

// surveyed records the next move in the registry, if there is one.
func (r *Relief) surveyed(tablets *survey.Summary) {
	r.busy = false
	p := plan{registry: r.node.Members.Registry(), placed: r.node.Placement(), tablets: tablets, returned: r.returned}
	if p.placed == nil || !r.node.LeadsSystem() || !tablets.Slots().Equal(p.registry.Slots()) {
		return
	}
	for i, m := range r.recent {
		switch _, dead := p.deadTarget(m.tablet); {
		case !votes(tablets.Tablet(m.tablet), m.from) || slices.Contains(p.placed.Targets(m.tablet), m.from):
		case dead:
			r.recent[i].until = r.node.Now // the move frees nothing
		default:
			r.recent[i].until = r.node.Now + showsWithin
		}
	}
	maps.DeleteFunc(r.returned, func(_ replica, until time.Duration) bool { return r.node.Now >= until })
	r.recent = slices.DeleteFunc(r.recent, func(m recentMove) bool { return r.node.Now >= m.until })
	p.members = r.measure()
	m, ok := p.next()
	if !ok {
		return
	}
	r.busy = true
	r.node.Change(p.command(m), func(err error) {
		if r.busy = false; err != nil {
			r.node.Log.Debug("a replica was not diverted from a full disk", "tablet", m.tablet, "error", err)
			return
		}
		r.recent = append(r.recent, recentMove{m, r.node.Now + showsWithin})
		if m.returns {
			r.returned[replica{m.tablet, m.to}] = r.node.Now + returnAgain
		}
		r.node.Log.Info("a full disk gives up a replica", "tablet", m.tablet, "from", m.from, "to", m.to)
	})
}
