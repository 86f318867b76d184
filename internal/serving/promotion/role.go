package promotion

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
)

// standing is what a cluster says about its role.
type standing struct {
	// lowest and role are the lowest and the highest role of a tablet. They differ after a change that was interrupted.
	lowest, role role.Role
	// record is nil unless a follower of this period has stored one.
	record *admin.Standby
	// discarded is admin.Backups.Discarded.
	discarded int64
}

func askStanding(h Host) (s standing, err error) {
	s.lowest, s.role, err = h.Roles()
	if err == nil && s.lowest.IsStandby() { // this raises no tablet, but a node that has been away first catches up with the registry
		s.lowest, s.role, err = h.Raise(s.lowest)
	}
	if err == nil {
		err = s.readRegistry(h)
	}
	return s, err
}

// readRegistry sets record and discarded.
func (s *standing) readRegistry(h Host) error {
	records, err := h.Records()
	s.record, s.discarded = nil, records.Discarded
	if r := records.Standby; r.IsRole() && r.Period == s.role.Period() {
		s.record = r
	}
	return err
}

// raise gives all tablets a role.
func raise(h Host, to role.Role) error {
	_, highest, err := h.Raise(to)
	if err == nil && highest != to {
		return errors.New("another command has changed the role of the cluster meanwhile")
	}
	return err
}

// next returns the role with which the cluster follows a source, or why it must not. d is a result of Discard.Use.
func (s standing) next(source string, d Discard) (r role.Role, mustBeEmpty bool, err error) {
	period, flag := s.role.Period(), s.dueDiscard()
	switch {
	case d > 0 && int64(d) >= period:
		return role.Standby(int64(d) + 1), false, nil
	case s.role == 0:
		return role.Standby(1), true, nil
	case !s.role.IsStandby() && (s.lowest != s.role || s.record != nil):
		return 0, false, errors.New("a promotion of this cluster is unfinished: repeat `quord standby promote`")
	case !s.role.IsStandby():
		return 0, false, fmt.Errorf("this cluster was promoted, and programs may have written to it since: want %s to lose these writes. "+
			"With --dry-run, that names them", flag)
	case s.record != nil && s.record.Source != source:
		return 0, false, fmt.Errorf("this standby follows the cluster %s, and the archive is of %s: want %s to replace its keys", s.record.Source, source, flag)
	}
	return s.role, period == 1 && s.record == nil, nil
}
