// Package failover chooses the master that the nodes' Sentinels name to their clients.
//
// Every node serves every key, so the choice is only a hint: two masters at a time cost no correctness. But a change of
// the master makes clients connect again, so the nodes agree on one, and keep it as long as it can serve.
//
// Each node tells the others its role in its status (wire.Failover). Four rules decide:
//   - Only the master itself says that it is the master. Of several such nodes, the one with the highest epoch wins.
//   - A node claims the role only if no connected node has a master. So one broken link, or a restart, changes nothing.
//   - The node that leads most tablets claims it, with a new epoch. If no node leads any, it waits for an election.
//   - A node that has found no master after standInAfter names itself, without a claim.
//
// The package is pure. A Tracker belongs to one goroutine; a State is immutable.
package failover

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/cluster/wire"
)

const (
	// patience is how long a node waits for an election, or for the other nodes to give up a master.
	patience = time.Second
	// standInAfter is how long a node waits for a claim, which may come only after patience.
	standInAfter = patience + patience/2
	// CutOffAfter is how long a node must be unable to serve until it sends its clients away. Meanwhile the other nodes
	// choose a new master, so these clients find one.
	CutOffAfter = time.Second
)

// Member is the input about one member of the cluster.
type Member struct {
	ID ident.NodeID
	// Status is the latest status that the member has sent, or nil if it is not connected. Its Revision is 0 until the
	// first one has arrived.
	Status *wire.NodeStatus
}

// Node is a node with a Sentinel.
type Node struct {
	ID       ident.NodeID
	Sentinel string // the address of its Sentinel
	Addr     string // the address that Sentinels name for it
	Up       bool   // it can serve clients
}

// State is what a node's Sentinel tells its clients.
type State struct {
	// Serving is false if the node has not served since its start, or has been unable to for CutOffAfter.
	Serving bool
	// Master is zero while a master is being chosen.
	Master Node
	// Epoch increases with each new master.
	Epoch uint64
	// Nodes lists the members whose Sentinel this node has heard of, itself included, in the order of the input.
	Nodes []Node
}

// Equal reports whether two states are the same.
func (s *State) Equal(o *State) bool {
	return s.Serving == o.Serving && s.Master == o.Master && s.Epoch == o.Epoch && slices.Equal(s.Nodes, o.Nodes)
}

// Tracker is one node's part in the choice.
type Tracker struct {
	// Links makes the tracker wait longer for far nodes. It may be nil.
	Links *links.Table

	self  ident.NodeID
	own   wire.Failover
	state *State

	servedAt time.Duration // the latest Update at which the node could serve
	masterAt time.Duration // the latest Update at which it had a master, or could not serve
	settled  bool
}

// New returns the Tracker of a node with these addresses; see Node.
func New(self ident.NodeID, sentinel, addr string, now time.Duration) *Tracker {
	return &Tracker{self: self, own: wire.Failover{Sentinel: sentinel, Addr: addr}, state: &State{}, masterAt: now}
}

// Status returns this node's part of its status.
func (t *Tracker) Status() wire.Failover { return t.own }

// State returns the result of the latest Update. The pointer changes only if the state does.
func (t *Tracker) State() *State { return t.state }

// Settled reports whether time alone changes nothing. Otherwise the caller must repeat Update soon.
func (t *Tracker) Settled() bool { return t.settled }

// Update takes the present state of all members, this node included. serves is true if this node reaches the data. A node
// that is closing still names a master, but not itself.
func (t *Tracker) Update(now time.Duration, members []Member, serves, closing bool) {
	next := &State{Serving: true, Nodes: t.nodes(members, serves && !closing)}
	switch {
	case !serves:
		t.own.Role, t.masterAt = wire.RoleUnable, now
		next.Serving = t.state.Serving && now-t.servedAt < t.Links.Wait(CutOffAfter, 4)
		t.settled = !next.Serving
	default:
		t.servedAt = now
		master := t.choose(now, members, closing)
		if i := slices.IndexFunc(next.Nodes, func(n Node) bool { return n.ID == master }); i >= 0 {
			next.Master = next.Nodes[i]
		}
		t.settled = !master.IsZero()
	}
	next.Epoch = t.own.Epoch
	if !next.Equal(t.state) {
		t.state = next
	}
}

// nodes returns the members with a Sentinel. Those that are not connected keep their last addresses.
func (t *Tracker) nodes(members []Member, up bool) (nodes []Node) {
	for _, m := range members {
		switch s := m.Status; {
		case m.ID == t.self:
			nodes = append(nodes, Node{m.ID, t.own.Sentinel, t.own.Addr, up})
		case s == nil || s.Revision == 0:
			if i := slices.IndexFunc(t.state.Nodes, func(n Node) bool { return n.ID == m.ID }); i >= 0 {
				lost := t.state.Nodes[i]
				lost.Up = false
				nodes = append(nodes, lost)
			}
		case s.Failover.Sentinel != "":
			nodes = append(nodes, Node{m.ID, s.Failover.Sentinel, s.Failover.Addr, available(s)})
		}
	}
	return nodes
}

// available reports whether another node may be the master.
func available(s *wire.NodeStatus) bool {
	return s.Failover.Role != wire.RoleUnable && !s.Closing && !s.DiskStalled
}

// Agreed returns the master if all connected members that can serve name it, and otherwise zero.
func Agreed(members []Member) (master ident.NodeID) {
	var epoch uint64
	for _, m := range members {
		s := m.Status
		if s == nil || !available(s) {
			continue
		}
		own := s.Failover
		if own.Role == wire.RoleSearching || epoch != 0 && own.Epoch != epoch || own.Role == wire.RoleMaster && !master.IsZero() {
			return ident.NodeID{}
		}
		if epoch = own.Epoch; own.Role == wire.RoleMaster {
			master = m.ID
		}
	}
	return master
}

// rank orders nodes by a number, and then by their identifiers. The zero value is below all nodes.
type rank struct {
	by uint64
	id ident.NodeID
}

func higher(a, b rank) rank {
	if cmp.Or(cmp.Compare(a.by, b.by), a.id.Compare(b.id)) > 0 {
		return a
	}
	return b
}

// choose sets the role of this node, which can serve. It returns the master, or zero if there is none yet.
func (t *Tracker) choose(now time.Duration, members []Member, closing bool) ident.NodeID {
	var claim, best rank // by epoch; by tablets led
	if t.own.Role == wire.RoleMaster && !closing {
		claim = rank{t.own.Epoch, t.self}
	}
	newest, followed := t.own.Epoch, false
	for _, m := range members {
		switch s := m.Status; {
		case s == nil:
		case m.ID == t.self:
			if !closing {
				best = higher(best, rank{s.Leads, m.ID}) // as sent, so that all nodes compare the same numbers
			}
		case s.Revision == 0:
			followed = true // it may have a master
		case available(s):
			newest, best = max(newest, s.Failover.Epoch), higher(best, rank{s.Leads, m.ID})
			followed = followed || s.Failover.Role == wire.RoleReplica
			if s.Failover.Role == wire.RoleMaster {
				claim = higher(claim, rank{s.Failover.Epoch, m.ID})
			}
		}
	}
	waited := now-t.masterAt >= t.Links.Wait(patience, 2)
	if claim.id.IsZero() && !followed && best.id == t.self && (best.by > 0 || waited) {
		claim = rank{newest + 1, t.self}
	}
	switch {
	case claim.id == t.self:
		t.own.Role = wire.RoleMaster
	case !claim.id.IsZero():
		t.own.Role = wire.RoleReplica
	default:
		t.own.Role, t.own.Epoch = wire.RoleSearching, newest
		if now-t.masterAt >= t.Links.Wait(standInAfter, 3) && !closing {
			return t.self
		}
		return ident.NodeID{}
	}
	t.own.Epoch, t.masterAt = claim.by, now
	return claim.id
}
