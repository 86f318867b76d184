package membership

import (
	"errors"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/upgrade"
)

// announcement is the state of the steps before a process tells the registry that it knows a newer format than the cluster uses.
type announcement struct {
	probed bool // a command without effect has been committed, so changes.revision is from the life of this process
	begun  bool // upgrade.Begin has been committed
}

// mayAnnounce reports whether this process may update its member in the registry. Otherwise it takes the next step towards that.
// If the node's last process had an older version, the time until the raise of the format must first begin anew. Only a current registry
// can tell that, because the stored copy may lack the last changes.
func (m *Membership) mayAnnounce(self *registry.Member, knows uint32) bool {
	a := &m.announcement
	switch {
	case m.Registry().Settings().Format >= knows || a.begun:
		return true
	case !a.probed:
		m.tryStep(registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{}}}, &a.probed)
	case m.Registry().Revision() < m.changes.revision: // it is being fetched
	case self.Format >= knows:
		return true
	default:
		m.tryStep(upgrade.Begin(m.self, m.cfg.Boot), &a.begun)
	}
	return false
}

// tryStep proposes a command, and sets done once the registry has answered. A refusal does not keep the node out of its cluster.
func (m *Membership) tryStep(c registry.Command, done *bool) {
	m.tryChange(c, func(err error) {
		var refusal *registry.Error
		if err != nil && !errors.As(err, &refusal) {
			m.handleAdmission(err)
			return
		}
		*done, m.changes.at = true, m.now
	})
}

// isTooOld reports whether a process has a release before the previous one. The greetings of 0.5.0 to 0.7.0 are alike, so the registry has to
// tell. Its entry counts only for the process that has written it, because the node may have been upgraded since.
func (m *Membership) isTooOld(id ident.NodeID, p Process) bool {
	if m.Registry() == nil {
		return false
	}
	member, ok := m.Registry().Member(id)
	own := m.joiner().Format
	previous := own - 1 // each release has a format of its own
	return ok && member.Boot == p.Boot && member.Format < previous
}
