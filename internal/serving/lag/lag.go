// Package lag looks after replicas that are behind.
//
// The leader of each large tablet tells its followers which entries all voters have, so that they keep the others (tablet.KeptLog). And each
// node tells all members how far the replicas are behind that it feeds with its log or with a snapshot, so that any node can show that.
// A node also reports on its own replicas that have much of their log still to apply.
// Both messages are optional: older versions skip them.
//
// Concurrency: One goroutine uses a Tracker. The package is pure.
package lag

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

const (
	// surveyEvery is the least time between two computations of a floor. Each replica keeps at least the entries of that time.
	surveyEvery = 200 * time.Millisecond
	// repeatEvery is the interval at which a floor is sent although it has not changed, for followers that have missed it.
	repeatEvery = 10 * time.Second
	// minLag is the least number of bytes that a replica has to lack to be reported. A busy follower always lacks some.
	minLag = 2 << 20
)

// Replica is a replica that lacks so many bytes.
type Replica struct {
	Node   ident.NodeID
	Tablet uint32
	Bytes  uint64
	// Copy says that it receives a snapshot, or needs one.
	Copy bool
}

// Tracker is the serving.Service of this package.
type Tracker struct {
	serving.Passive
	node   *serving.Host
	copies func() []Replica

	large    []largeTablet // ordered by their numbers
	surveyAt time.Duration
	reports  reports
}

// largeTablet is a tablet whose replica on this node keeps a log.
type largeTablet struct {
	id       uint32
	floor    uint64 // as last sent
	repeatAt time.Duration
}

// New returns a Tracker. copies returns the receivers of the snapshots that the node is sending.
func New(node *serving.Host, copies func() []Replica) *Tracker {
	return &Tracker{node: node, copies: copies, reports: reports{node: node}}
}

// Observe is called after each turn of a replica.
func (t *Tracker) Observe(g *tablet.Group) {
	if !tablet.KeptLogOf(g).Wanted() {
		return
	}
	if i, known := t.find(g.Tablet()); !known {
		t.large = slices.Insert(t.large, i, largeTablet{id: g.Tablet()})
	}
}

func (t *Tracker) find(id uint32) (i int, known bool) {
	return slices.BinarySearchFunc(t.large, id, func(l largeTablet, id uint32) int { return cmp.Compare(l.id, id) })
}

// Next implements serving.Service. The other ticks of a node are frequent enough.
func (t *Tracker) Next() time.Duration { return tablet.Never }

// Tick implements serving.Service.
func (t *Tracker) Tick() {
	if t.node.Now < t.surveyAt {
		return
	}
	t.surveyAt = t.node.Now + surveyEvery
	var behind []Replica
	large := t.large[:0]
	for _, l := range t.large {
		g := t.node.Replica(l.id)
		if g == nil {
			continue
		}
		log := tablet.KeptLogOf(g)
		if log.Wanted() && log.Leads() {
			behind = t.survey(&l, g, behind)
		}
		if bytes := log.Unapplied(); bytes > 0 {
			behind = append(behind, Replica{Node: t.node.Self, Tablet: l.id, Bytes: bytes})
		}
		if log.Trim() {
			t.node.Touch(l.id)
		}
		if log.Wanted() || log.Bytes() > minLag { // a tablet that has shrunk stays until its log is gone
			large = append(large, l)
		}
	}
	t.large = large
	if t.node.Now >= t.reports.dueAt {
		t.report(behind)
	}
}

// report reports the replicas that are behind, and those that receive a snapshot. For these, only the rest of the snapshot counts.
func (t *Tracker) report(behind []Replica) {
	copies := t.copies()
	behind = slices.DeleteFunc(behind, func(r Replica) bool {
		return slices.ContainsFunc(copies, func(c Replica) bool { return c.Node == r.Node && c.Tablet == r.Tablet })
	})
	t.reports.send(slices.DeleteFunc(append(behind, copies...), func(r Replica) bool { return r.Bytes < minLag }))
}

// survey sends the floor of a tablet led here to its followers, and appends them to behind.
func (t *Tracker) survey(l *largeTablet, g *tablet.Group, behind []Replica) []Replica {
	floor, lags := tablet.KeptLogOf(g).Survey()
	due := floor != l.floor || t.node.Now >= l.repeatAt
	if due {
		l.floor, l.repeatAt = floor, t.node.Now+repeatEvery
	}
	for _, follower := range lags {
		if due && !follower.Copy && t.node.Live(follower.Node) {
			t.node.Out.Add(follower.Node, false, &wire.LogFloor{Tablet: l.id, Index: floor})
		}
		behind = append(behind, Replica{Node: follower.Node, Tablet: l.id, Bytes: follower.Bytes, Copy: follower.Copy})
	}
	return behind
}

// Receive implements serving.Service.
func (t *Tracker) Receive(from ident.NodeID, m any) {
	switch m := m.(type) {
	case *wire.LogFloor:
		if g := t.node.Replica(m.Tablet); g != nil {
			tablet.KeptLogOf(g).Hear(from, m.Index)
		}
	case *wire.Lag:
		t.reports.hear(from, *m)
	}
}

// KeptBytes returns about the size of the logs of this node's large tablets.
func (t *Tracker) KeptBytes() (n uint64) {
	for _, l := range t.large {
		if g := t.node.Replica(l.id); g != nil {
			n += tablet.KeptLogOf(g).Bytes()
		}
	}
	return n
}
