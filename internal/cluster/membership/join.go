package membership

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// phase is a node's progress into the cluster and out of it.
type phase uint8

const (
	phaseNoCluster phase = iota // in no cluster; asks other nodes for the registry
	phaseAdmitted               // knows the cluster; asks to be admitted with its current boot and addresses
	phaseRing                   // its tokens join the ring
	phaseUp                     // a full member; the registry marks it up
	phaseLeaving                // hands over its replicas
	phaseRemoved                // has left or was removed
)

// changeEvery is the pause between two requests for the registry, or between two changes of it.
const changeEvery = 300 * time.Millisecond

// changes are the changes of the registry that this node has proposed.
type changes struct {
	pending bool                  // a change that concerns this node is under way
	at      time.Duration         // earliest time of the next one
	marking map[ident.NodeID]bool // members whose new state is being recorded
	// revision is that of the registry after the latest change that this process has requested.
	revision uint64
}

// propose proposes a change of the registry to the system group.
func (m *Membership) propose(cmd registry.Command, done func(error)) { m.emit(Change{cmd, done}) }

// tryChange proposes a change that concerns this node, unless one is under way or the last one was less than
// changeEvery ago.
func (m *Membership) tryChange(cmd registry.Command, done func(error)) {
	c := &m.changes
	if c.pending || m.now < c.at {
		return
	}
	c.pending = true
	m.propose(cmd, func(err error) {
		c.pending, c.at = false, m.now+changeEvery
		done(err)
	})
}

// setState returns the command that changes the state of a member, if its process is still the same.
func setState(id ident.NodeID, boot uint64, state registry.State) registry.Command {
	return registry.Command{SetState: &registry.SetState{ID: id, State: state, Boot: boot}}
}

// setOwnState has the registry change this node's state.
func (m *Membership) setOwnState(state registry.State) {
	m.tryChange(setState(m.self, m.cfg.Boot, state), func(err error) {
		if err == nil && state == registry.Removed {
			m.stopRemoved(true)
		} else if err != nil {
			m.log.Info("waiting for the registry to change the state of this node", "to", state.String(), "because", err.Error())
		}
	})
}

// enter makes a node go on in the cluster of its registry. told is true if the registry came from another node.
func (m *Membership) enter(told bool) {
	if m.state.OutdatedIn == m.Cluster() {
		m.fail(errMarked)
		return
	}
	m.phase, m.started = phaseAdmitted, m.now
	m.emit(Entered{})
	if self, ok := m.Registry().Member(m.self); ok { // otherwise the node asks for its admission
		m.recordAdmitted()
		m.enterRing(&self, told)
	}
}

// tickJoin takes the next step into the cluster.
func (m *Membership) tickJoin() {
	switch m.phase {
	case phaseNoCluster:
		if m.now >= m.gossip.askedAt+changeEvery {
			m.findCluster()
		}
		m.tickBootstrap()
	case phaseAdmitted:
		m.tickRevive()
		m.admit()
	case phaseRing:
		m.tickRevive()
		m.markUp()
	case phaseUp:
		m.nameMemory()
	}
}

// joiner describes this node in the format of its cluster.
func (m *Membership) joiner() registry.Joiner {
	j := m.cfg.Joiner()
	if m.Registry().Settings().Has(format.CommandMemory) {
		j.CommandMemory = m.cfg.CommandMemory
	}
	return j
}

// nameMemory makes the registry list the memory of this node, after the format was raised.
func (m *Membership) nameMemory() {
	if m.cfg.CommandMemory == 0 || !m.Registry().Settings().Has(format.CommandMemory) {
		return
	}
	if self, ok := m.Registry().Member(m.self); ok && self.CommandMemory != m.cfg.CommandMemory {
		update := registry.UpdateOf(m.joiner())
		m.tryChange(registry.Command{Update: &update}, func(error) {}) // the next Tick tries again
	}
}

// findCluster asks all connected nodes for the registry. Those in no cluster do not answer.
func (m *Membership) findCluster() {
	for _, id := range m.connected() {
		m.gossip.askedAt = m.now
		m.ask(id)
	}
}

// admit makes the registry list this node with its current boot and addresses.
func (m *Membership) admit() {
	j := m.joiner()
	if self, ok := m.Registry().Member(m.self); ok {
		if self.Boot == j.Boot && self.Addresses == j.Addresses && self.Zone == j.Zone {
			m.takePlace(&self)
			return
		}
		if m.mayAnnounce(&self, j.Format) {
			update := registry.UpdateOf(j)
			m.tryChange(registry.Command{Update: &update}, m.handleAdmission)
		}
		return
	}
	if m.changes.pending || m.now < m.changes.at {
		return // choosing tokens is expensive
	}
	tokens, chosenFor, err := m.Registry().Choose(m.cfg.Key, m.cfg.Zone, m.cfg.Tokens, m.cfg.Weight)
	if err != nil {
		m.fail(fmt.Errorf("choose tokens: %w", err))
		return
	}
	j.Tokens = tokens
	application := &registry.Admit{Joiner: j, Ring: chosenFor}
	// The members may ask for a token although this node would not, because only they have a password.
	if _, valid := m.Registry().JoinToken(m.cfg.Token.Verifier().Key); !m.cfg.Token.IsZero() && (valid || m.AsksForToken()) {
		application.Token, application.Application = m.cfg.Token.Verifier().Key, m.cfg.Token.Apply(m.Cluster(), m.self)
	}
	m.tryChange(registry.Command{Admit: application}, m.handleAdmission)
}

// handleAdmission handles the registry's answer to an admission. The node stops if the refusal is final.
func (m *Membership) handleAdmission(err error) {
	var refusal *registry.Error
	switch {
	case err == nil, errors.Is(err, registry.ErrStale):
	case errors.As(err, &refusal):
		m.fail(fmt.Errorf("the cluster does not take this node: %w", err))
	default:
		m.log.Info("waiting to be admitted to the cluster", "because", err.Error())
	}
}

// takePlace lets this node's tokens join the ring once the registry lists its process.
func (m *Membership) takePlace(self *registry.Member) {
	m.phase = phaseRing
	if m.ring == nil {
		m.log.Info("admitted to the cluster", "cluster", m.Cluster(), "tokens", len(self.Tokens))
		m.enterRing(self, true)
	}
	if m.state.Leaving {
		m.startLeave()
	}
}

// markUp has the registry mark this node up once all its tokens have joined the ring.
func (m *Membership) markUp() {
	outside := slices.ContainsFunc(m.ring.State().Tokens, func(t ring.TokenState) bool { return t.Phase != ring.Member })
	switch self, ok := m.Registry().Member(m.self); {
	case outside || !ok:
	case self.State == registry.Up:
		m.phase = phaseUp
		m.log.Info("up: this node has joined the cluster", "members", len(m.Registry().Members()))
	default:
		m.setOwnState(registry.Up)
	}
}

// handleState reacts to this node's state in the registry.
func (m *Membership) handleState(s registry.State) {
	switch {
	case m.phase == phaseUp && s == registry.Down:
		m.phase = phaseRing // marked down by mistake; markUp corrects it
	case s == registry.Leaving:
		m.startLeave()
	}
}

// Joined returns nil if the node is a member and its tokens have joined the ring, or the reason why not.
func (m *Membership) Joined() error {
	switch m.phase {
	case phaseNoCluster:
		if v := m.bootstrap.voter; v != nil {
			return errors.New(v.Waiting())
		}
		return errors.New("no member of the cluster has answered yet")
	case phaseAdmitted:
		return errors.New("waiting to be admitted to the cluster")
	case phaseRing:
		return errors.New("waiting for the other members to learn of this node")
	case phaseRemoved:
		return errors.New("this node has left the cluster")
	default:
		return nil
	}
}
