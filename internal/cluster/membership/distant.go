package membership

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// All nodes are connected. But pings and a status each second on a thousand connections would keep an idle node busy. So in a large
// cluster of format 2 only the close members get these: those that share a group with this node, and its neighbours by
// identifier. The other members are distant. They get the status in turn, and pings only while requests use their connection.
//
// Distant members still notice a death as soon as close ones do. A node that has missed a member's pongs for half of the time limit
// tells all others (wire.Suspicion), and each of them gives the member the other half to answer a ping of its own. So a suspicion
// alone closes no connection. This is like the suspicion of SWIM (Das, Gupta and Motivala, DSN 2002).

const (
	// allCloseUpTo is the number of members up to which none is distant.
	allCloseUpTo = 24
	// neighbours is the number of close members on each side of this node's identifier. They connect all members, whatever
	// groups these have. Members that are marked down do not count.
	neighbours = 2
	// Each heartbeat also goes to the next distant members: at least minTurn, and to all within distantRounds heartbeats.
	minTurn, distantRounds = 32, 8
	// suspectEvery is the shortest time between two suspicions of one member, and between two probes of all. A member
	// that has answered a probe cannot be late again sooner.
	suspectEvery = 400 * time.Millisecond
)

// distance is the division of the members into close and distant ones.
type distance struct {
	distant  []ident.NodeID // ascending; never changed in place
	partners []ident.NodeID // the nodes that share a group with this one, ascending
	turnAt   time.Duration  // of the next heartbeat
	lastTurn ident.NodeID   // the last distant member that got a heartbeat
	toAll    bool           // the next status goes to all members
	probeAt  time.Duration  // the earliest time of the next probe of all
	watch    Watch
}

// Watch tells the owner of the connections which ones need pings.
type Watch struct {
	// Distant lists the members that need none while their connections are unused. It is valid if Changed is set.
	Distant []ident.NodeID
	Changed bool
	// Suspects have to answer a ping within half of the usual time.
	Suspects []ident.NodeID
	// ProbeAll demands a ping on all connections, because this node may be cut off.
	ProbeAll bool
}

// TakeWatch returns the news for the connections since the last call.
func (m *Membership) TakeWatch() Watch {
	w := m.distance.watch
	m.distance.watch = Watch{}
	return w
}

// SetPartners sets the nodes that share a group with this one, in any order and with repetitions. It takes over the slice.
func (m *Membership) SetPartners(nodes []ident.NodeID) {
	slices.SortFunc(nodes, ident.NodeID.Compare)
	if nodes = slices.Compact(nodes); !slices.Equal(nodes, m.distance.partners) {
		m.distance.partners = nodes
		m.updateDistant()
	}
}

// Large reports whether the cluster can have distant members.
func (v *View) Large() bool {
	return len(v.members) > allCloseUpTo && v.registry.Settings().Has(format.LargeClusters)
}

// updateDistant divides the members anew.
func (m *Membership) updateDistant() {
	d := &m.distance
	var distant []ident.NodeID
	if self, member := slices.BinarySearchFunc(m.members, m.self, ident.NodeID.Compare); member && m.Large() {
		near := append(m.neighbours(self, 1), m.neighbours(self, len(m.members)-1)...)
		distant = slices.DeleteFunc(m.Members(), func(id ident.NodeID) bool {
			return id == m.self || slices.Contains(near, id) || contains(d.partners, id)
		})
	}
	if m.ring != nil {
		m.ring.AllowRest(m.Large())
	}
	if !slices.Equal(distant, d.distant) {
		d.distant, d.watch.Distant, d.watch.Changed = distant, distant, true
	}
}

// neighbours returns the next members from the index of this node on, in steps around the list of members.
func (m *Membership) neighbours(self, step int) (near []ident.NodeID) {
	for i := (self + step) % len(m.members); i != self && len(near) < neighbours; i = (i + step) % len(m.members) {
		if !m.markedDown(m.members[i]) {
			near = append(near, m.members[i])
		}
	}
	return near
}

func contains(sorted []ident.NodeID, id ident.NodeID) bool {
	_, found := slices.BinarySearchFunc(sorted, id, ident.NodeID.Compare)
	return found
}

// closeOthers returns the connected members that are close.
func (m *Membership) closeOthers() []ident.NodeID {
	distant := m.distance.distant
	var near []ident.NodeID
	for _, id := range m.members {
		switch {
		case len(distant) > 0 && distant[0] == id:
			distant = distant[1:]
		case id != m.self && m.Live(id):
			near = append(near, id)
		}
	}
	return near
}

// StatusToAllSoon is like StatusSoon for news that distant members need at once, too.
func (m *Membership) StatusToAllSoon() { m.StatusToAllWithin(0) }

// StatusToAllWithin is the same for StatusWithin.
func (m *Membership) StatusToAllWithin(d time.Duration) {
	m.distance.toAll = true
	m.StatusWithin(d)
}

// concernsAll reports whether a status has news by which distant members act.
func concernsAll(old, s *wire.NodeStatus) bool {
	return old.Closing != s.Closing || old.DiskFull != s.DiskFull || old.Format != s.Format || old.Failover != s.Failover
}

// sendToDistant sends a status to the distant members that are due, that have just connected, or to all if it concerns them.
// Distant members are no witnesses, so it lacks the list of disconnected members. It has only the longest link.
func (m *Membership) sendToDistant(old *wire.NodeStatus, s wire.NodeStatus) {
	d := &m.distance
	all, turn := d.toAll || concernsAll(old, &s), 0
	if m.now >= d.turnAt {
		d.turnAt, turn = m.statusAt, max(minTurn, (len(d.distant)+distantRounds-1)/distantRounds)
	}
	d.toAll, s.Disconnected, s.Links = false, nil, s.Links[:min(len(s.Links), 1)]
	first, found := slices.BinarySearchFunc(d.distant, d.lastTurn, ident.NodeID.Compare)
	if found {
		first++
	}
	for i := range d.distant {
		id := d.distant[(first+i)%len(d.distant)]
		if i < turn {
			d.lastTurn = id
		}
		if p := m.peers[id]; p != nil && (all || i < turn || !p.greeted) && m.Live(id) {
			p.greeted = true
			m.out.Add(id, false, &s)
			if a, known := m.guard.accounts[id]; known {
				m.sendAccount(id, id, a)
			}
		}
	}
}

// PeerLate reports that a node has not answered pings for half of the time after which its connection ends.
func (m *Membership) PeerLate(id ident.NodeID) {
	d := &m.distance
	if len(d.distant) == 0 || !m.IsMember(id) || !m.Live(id) {
		return
	}
	if m.now >= d.probeAt {
		d.probeAt, d.watch.ProbeAll = m.now+suspectEvery, true
	}
	if p := m.peer(id); m.now >= p.suspectAt {
		p.suspectAt = m.now + suspectEvery
		for _, to := range m.Others() {
			if to != id {
				m.out.Add(to, false, &wire.Suspicion{Node: id})
			}
		}
	}
}

// handleSuspicion has a member probed that another one suspects. The other one has told everybody, so this node will not.
func (m *Membership) handleSuspicion(id ident.NodeID) {
	if p := m.peers[id]; p != nil && m.Live(id) && m.now >= p.suspectAt {
		p.suspectAt = m.now + suspectEvery
		m.distance.watch.Suspects = append(m.distance.watch.Suspects, id)
	}
}
