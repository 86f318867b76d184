package membership

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// leave is this node's departure from the cluster.
type leave struct {
	requested bool        // Leave has asked the registry for the state Leaving
	done      func(error) // called when the node has left, or stays after all
	cancelled bool        // this node stays, since no other node does
}

// ErrLeft is the error with which a node stops after it has left its cluster.
var ErrLeft = errors.New("this node has left the cluster")

// ErrRemoved is wrapped by the error with which a node stops after an operator has removed it.
var ErrRemoved = errors.New("this node was removed")

var errStays = errors.New("this node stays: no other node is left to take over its replicas")

func removedFrom(cluster ident.ClusterID) error {
	return fmt.Errorf("%w from cluster %s for good; start it with a new data directory to join as a new node", ErrRemoved, cluster)
}

// Leave makes the node hand over all its replicas and leave the cluster. It calls done with nil once the node has left,
// or with the reason why it cannot.
func (m *Membership) Leave(done func(error)) {
	if m.Registry() == nil {
		done(errors.New("this node is in no cluster"))
		return
	}
	if m.leave.requested || m.leave.done != nil {
		done(errors.New("this node is leaving already"))
		return
	}
	others := slices.DeleteFunc(m.Registry().Members(), func(o registry.Member) bool {
		return o.ID == m.self || o.State != registry.Up
	})
	switch {
	case len(others) == 0:
		done(errors.New("no other node is up to take over this node's replicas: add one first, or stop this node"))
		return
	case !slices.ContainsFunc(others, func(o registry.Member) bool { return m.Live(o.ID) }):
		done(errors.New("no other node that is up is connected to this one, which may have just started: try again in a moment, or stop this node"))
		return
	}
	m.leave.requested = true
	m.propose(setState(m.self, m.cfg.Boot, registry.Leaving), func(err error) {
		m.leave.requested = false
		switch {
		case m.phase == phaseRemoved:
			done(nil)
		case err != nil && !m.state.Leaving:
			done(err)
		default:
			// Decisions about an earlier Leave do not count. The handover starts here, because this node may never see
			// its state Leaving if it was marked down since.
			m.leave.done, m.leave.cancelled = done, false
			m.startLeave()
		}
	})
}

// startLeave starts the handover of all replicas, now or once the node is admitted.
func (m *Membership) startLeave() {
	m.recordLeaving(true)
	if m.phase == phaseUp || m.phase == phaseRing {
		m.phase = phaseLeaving
		m.log.Info("leaving: handing over all replicas")
	}
}

// Leaving reports whether the node hands over its replicas, so that TickLeave has to be called.
func (m *Membership) Leaving() bool { return m.phase == phaseLeaving }

// TickLeave takes this node out of the ring and the registry, once it no longer holds any replicas and its clients have finished.
func (m *Membership) TickLeave(holds bool) {
	self, ok := m.Registry().Member(m.self)
	switch {
	case ok && m.cancelLeave(&self, holds):
	case ok && self.State != registry.Leaving:
		m.setOwnState(registry.Leaving) // the node was marked down and up again, which replaced that state
	case !holds && (m.cfg.DismissClients == nil || m.cfg.DismissClients()):
		m.ring.Leave(m.now)
		m.drainRing()
		// This command may be delayed until the node was marked down and up again, and holds replicas again. The
		// registry then refuses it, because the state is no longer Leaving.
		m.setOwnState(registry.Removed)
	}
}

// cancelLeave cancels the leave if no node remains to take over the replicas: all members are leaving, or have been
// down for too long. The first leaving member stays if it holds replicas. cancelLeave reports whether this node
// stays.
func (m *Membership) cancelLeave(self *registry.Member, holds bool) bool {
	l, members := &m.leave, m.Registry().Members()
	if !l.cancelled && holds {
		first := slices.IndexFunc(members, func(o registry.Member) bool { return o.State == registry.Leaving })
		l.cancelled = first >= 0 && members[first].ID == m.self &&
			!slices.ContainsFunc(members, func(o registry.Member) bool { return m.CanHold(&o) })
	}
	switch {
	case !l.cancelled:
		return false
	case self.State == registry.Leaving:
		m.setOwnState(registry.Up)
		return true
	}
	l.cancelled = false
	m.phase = phaseRing
	m.recordLeaving(false)
	m.log.Info(errStays.Error())
	if !slices.ContainsFunc(m.ring.State().Tokens, func(t ring.TokenState) bool { return t.Phase != ring.Outsider }) {
		m.enterRing(self, len(members) > 1) // it had left the ring already
	}
	m.endLeave(errStays)
	return true
}

// endLeave answers the caller of Leave.
func (m *Membership) endLeave(err error) {
	if done := m.leave.done; done != nil {
		m.leave.done = nil
		done(err)
	}
}

// stopRemoved stops a node that is no longer a member. leaving is true if it left by its own wish.
func (m *Membership) stopRemoved(leaving bool) {
	if m.phase == phaseRemoved {
		return
	}
	m.phase = phaseRemoved
	m.endLeave(nil)
	if !leaving {
		m.fail(removedFrom(m.Cluster()))
		return
	}
	m.log.Info("this node is no longer a member of the cluster")
	m.fail(ErrLeft)
}
